//! Reads a file of places, as `muster init` writes it.

use std::path::Path;

use model::slips::{LISTS_OF_PLACE, Slip, sentences};
use serde::Deserialize;
use serde_json::Value;

use crate::client::failure::{Failure, Kind};
use crate::input;

#[derive(Debug, Default)]
pub struct PlacesFile {
    pub places: Vec<Value>,
    /// Folders and files that give no access.
    pub no_access: Vec<String>,
}

/// A key whose items are all comments has the value null.
#[derive(Deserialize)]
#[serde(untagged)]
enum Written {
    List(Vec<Value>),
    BelowKeys { places: Option<Vec<Value>>, no_access: Option<Vec<String>> },
}

impl PlacesFile {
    /// Both lists may be empty.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let text = input::unicode(path).map_err(|why| wrong(path, &why))?;
        let file =
            edits::settings(&text, edits::Format::Yaml).map_err(|why| wrong(path, &format!("this is neither YAML nor JSON: {why}")))?;
        let file = match Option::<Written>::deserialize(file) {
            Ok(None) => Self::default(),
            Ok(Some(Written::List(places))) => Self { places, no_access: Vec::new() },
            Ok(Some(Written::BelowKeys { places, no_access })) => {
                Self { places: places.unwrap_or_default(), no_access: no_access.unwrap_or_default() }
            }
            Err(_) => return Err(wrong(path, "the file has no list of places below `places`, or no list of paths below `no_access`")),
        };

        // The server refuses the other slips, but it does not see the quotes.
        let unquoted = edits::unquoted(&text);
        let lists = file.places.iter().flat_map(|place| LISTS_OF_PLACE.map(|name| &place[name]));
        let slips: Vec<String> = lists.flat_map(|list| sentences(list, &|text| Slip::in_yaml(text, &unquoted))).collect();
        if slips.is_empty() { Ok(file) } else { Err(wrong(path, &slips.join("; "))) }
    }

    /// Reads the file of `--places`, which must not be empty.
    pub fn of_option(path: &Path) -> Result<Self, Failure> {
        let file = Self::read(path)?;
        if file.places.is_empty() && file.no_access.is_empty() {
            return Err(wrong(path, "the file has no list of places; `muster init` writes one, and --set places=null removes all"));
        }
        Ok(file)
    }
}

fn wrong(path: &Path, why: &str) -> Failure {
    Failure::new(Kind::Usage, format!("--places {}: {why}", path.display()))
}
