//! The comments by which a team lets Flux's image automation write a value: `tag: 1.0.0 # {"$imagepolicy": "apps:shop:tag"}`.

use edits::{Action, Edit};
use serde_json::Value;

use crate::file::File;
use crate::leaves::{keys_of, text_of};
use crate::versions::whole_value;

pub(crate) const MARKER: &str = "$imagepolicy";

/// The key and the value of each marked line. A marker that ends in `:name` is for the name of an image, and does not count.
pub(crate) struct Markers<'t>(Vec<(&'t str, &'t str)>);

impl<'t> Markers<'t> {
    pub fn of(text: &'t str) -> Self {
        if !text.contains(MARKER) {
            return Self(Vec::new());
        }
        let marked = |line: &'t str| {
            let (entry, comment) = line.split_once(" #")?;
            if !comment.contains(MARKER) || comment.trim_end_matches([' ', '}', '"', '\r']).ends_with(":name") {
                return None;
            }
            let (key, value) = entry.trim_start_matches([' ', '-']).split_once(':')?;
            Some((key.trim(), value.trim().trim_matches(['"', '\''])))
        };
        Self(text.lines().filter_map(marked).collect())
    }

    pub fn has(&self, key: &str, value: &Value) -> bool {
        self.0.iter().any(|(marked, text)| *marked == key && *text == text_of(value))
    }
}

/// Whether Flux writes this place too.
pub(crate) fn is_marked(file: &File<'_>, place: &Edit) -> bool {
    let markers = Markers::of(file.text);
    if markers.0.is_empty() {
        return false;
    }

    let whole = Edit { at: whole_value(&place.at).to_vec(), ..place.clone() };
    let Ok(Some(value)) = file.raw_value(&whole) else { return false };
    let Some(key) = keys_of(&whole.at).pop().filter(|key| markers.has(key, &value)) else { return false };

    // Another key can have the same name and the same value. A trial edit shows which line this one has.
    let probe = Value::from("muster-probe");
    let edit = Edit { action: Action::Set(probe.clone()), was: None, anchors: true, anchored_value: true, ..file.with_format(&whole) };
    let applied = edits::apply(file.path, Some(file.text), &[vec![edit]]);
    applied.outcomes.iter().any(Result::is_err) || applied.text.is_some_and(|text| Markers::of(&text).has(key, &probe))
}
