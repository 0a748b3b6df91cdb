//! The linked names of a person in words.

use api::ops::persons::PersonNames;

pub fn other_names(state: Option<&PersonNames>) -> String {
    state.map(|names| names.other_names.join(", ")).unwrap_or_default()
}
