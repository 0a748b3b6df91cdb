//! A place that a change sets, and its name for people.

use edits::{Action, Edit, collide};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::place_of;

/// Hex digits that keep two shortened values apart.
pub(crate) const HASH_DIGITS: usize = 8;

/// A key or a list entry, as an edit without its value. `None`: the whole file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChangedPlace<'e>(pub Option<&'e Edit>);

impl ChangedPlace<'_> {
    /// Whether both may be the same place, or one may contain the other.
    pub fn touches(self, other: ChangedPlace<'_>) -> bool {
        self.0.zip(other.0).is_none_or(|(own, other)| collide(own, other))
    }

    /// Whether a value for this place surely replaces the whole value of the other place.
    pub fn covers(self, other: ChangedPlace<'_>) -> bool {
        let Some(own) = self.0 else { return true };
        let Some(other) = other.0 else { return false };
        if own.named != other.named || own.document.unwrap_or_default() != other.document.unwrap_or_default() {
            return false;
        }
        match own.action {
            Action::Set(_) | Action::Unset => other.at.starts_with(&own.at),
            Action::Add { .. } | Action::Remove { .. } => own.at == other.at && own.action == other.action,
        }
    }

    /// Empty for a whole file, and for a file with one value. A key of one document begins with it: `#Deployment/shop image.tag`.
    pub fn key(self) -> String {
        let Some(edit) = self.0 else { return String::new() };
        match edit.named.clone().or(edit.document.map(|number| number.to_string())) {
            Some(document) => format!("#{document} {}", edits::place(&edit.at)),
            None => edits::place(&edit.at),
        }
    }

    /// As [`Self::key`], but each item of a list has its own name: `resources[pr-1]`.
    pub fn key_with_item(self) -> String {
        self.key() + &self.item()
    }

    /// `[pr-1]`. Empty unless the place is an item of a list.
    pub fn item(self) -> String {
        match self.0.map(|edit| place_of(edit.clone()).action) {
            Some(Action::Remove { value, .. }) => format!("[{}]", distinct_words(&value)),
            _ => String::new(),
        }
    }

    /// The file with the key, for a person.
    pub fn in_words(self, path: &str) -> String {
        format!("{path} {}", self.key()).trim_end().to_owned()
    }
}

/// A shortened value ends with a hash of the whole. Otherwise a change of its end would read as "stays", and `--to` would fit both values.
pub(crate) fn distinct_words(value: &Value) -> String {
    let words = edits::in_words(value);
    if !words.ends_with('…') {
        return words;
    }
    format!("{words}~{}", &hex::encode(Sha256::digest(value.to_string()))[..HASH_DIGITS])
}
