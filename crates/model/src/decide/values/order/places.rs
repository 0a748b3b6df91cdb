//! The conditions of a change for each of its places, such as the value that it expects there.

use edits::{Action, Edit};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::request::{Base, Writes, canonical};

/// The column `place_mark.terms`. It has hashes, and no names or values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The number of files of the whole change.
    pub files: usize,
    /// Equal for changes with equal places and values.
    pub digest: u64,
    /// One for each place in this file.
    pub places: Vec<PlaceTerms>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlaceTerms {
    /// The content that the place must have before: `was`, or the base of a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expects: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub creates: bool,
    /// The edit, if it adds or removes a list entry. Its result depends on the edits before, so only an equal edit replaces it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub list_edit: Option<u64>,
    /// The place had a later value, so the change has left it as it was.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_skipped: bool,
}

fn hash(value: &Value) -> u64 {
    canonical::hash(value).into_iter().take(8).fold(0, |number, byte| number << 8 | u64::from(byte))
}

impl Terms {
    /// The terms for each file of a change, in the order of [`Writes::paths`].
    pub fn of(writes: &Writes) -> Vec<Self> {
        let files = writes.paths().len();
        let digest = hash(&json!([writes.files, writes.edits]));
        let whole = writes.files.iter().map(|file| {
            // A file without a base is written only if it is absent.
            let base = file.base.clone().or(file.content.as_ref().map(|_| Base::Absent));
            vec![PlaceTerms { expects: base.map(|base| hash(&json!(base))), ..PlaceTerms::default() }]
        });
        let edited = writes.edits_by_path().into_values().map(|edits| edits.iter().map(PlaceTerms::of).collect());
        whole.chain(edited).map(|places| Self { files, digest, places }).collect()
    }
}

impl PlaceTerms {
    fn of(edit: &Edit) -> Self {
        let is_of_list = matches!(edit.action, Action::Add { .. } | Action::Remove { .. });
        Self {
            expects: edit.was.as_ref().map(|was| hash(&json!([edit.named, edit.document.unwrap_or_default(), edit.at, was]))),
            creates: edit.create,
            list_edit: is_of_list.then(|| hash(&json!(edit))),
            is_skipped: false,
        }
    }
}
