//! The answer of `GET /holds` and `DELETE /holds/{id}`.

use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct Holds<T = Hold> {
    pub holds: Vec<T>,
}

/// What one request holds in one file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hold {
    pub operation_id: String,
    pub partition: String,
    pub path: String,
    /// Empty: the whole file.
    pub keys: Vec<String>,
    /// Their service and environment, such as `cart · prod`.
    pub name: String,
    pub holder: String,
    pub reason: Option<String>,
    pub created_at: String,
    pub target_key: String,
    pub may_release: bool,
    /// Its request is FAILED, so its values are not merged.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
    /// Only in the answer of a release.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub overrides: Vec<KeptOverride>,
}

/// A key into which a rollback has written an inherited value. It outlives the hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptOverride {
    pub key: String,
    /// The file whose value no longer counts. `None`: the caller may not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_path: Option<String>,
}

/// The state before and after the action `reset_sequence`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Sequence {
    pub path: String,
    pub keys: Vec<String>,
    /// The highest number of these keys.
    pub sequence: Option<u64>,
}

/// Whether a change of `keys` meets one of the wanted keys. No `keys` stand for a whole file, and no wanted ones for the whole document.
pub fn meets_keys(keys: &[String], document: Option<&str>, wanted: &[String]) -> bool {
    let contains = |outer: &str, inner: &str| inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']));
    keys.is_empty()
        || keys.iter().any(|key| {
            let (own, key) =
                key.strip_prefix('#').and_then(|rest| rest.split_once(' ')).map_or((None, key.as_str()), |(own, key)| (Some(own), key));
            let is_in_document =
                own.zip(document).is_none_or(|(own, document)| own == document || own.split('/').any(|word| word == document));
            is_in_document && (wanted.is_empty() || wanted.iter().any(|one| contains(one, key) || contains(key, one)))
        })
}
