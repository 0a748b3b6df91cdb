//! Reads a file of places, as `muster init` writes it.

use std::path::Path;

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
        match Option::<Written>::deserialize(file) {
            Ok(None) => Ok(Self::default()),
            Ok(Some(Written::List(places))) => Ok(Self { places, no_access: Vec::new() }),
            Ok(Some(Written::BelowKeys { places, no_access })) => {
                Ok(Self { places: places.unwrap_or_default(), no_access: no_access.unwrap_or_default() })
            }
            Err(_) => Err(wrong(path, "the file has no list of places below `places`, or no list of paths below `no_access`")),
        }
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
