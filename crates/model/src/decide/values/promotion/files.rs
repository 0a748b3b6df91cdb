//! Reads the values of a promotion from the files at the head of the branch.

use std::collections::BTreeMap;

use places::Places;
use serde_json::Value;

use crate::decide::order::ChangedPlace;
use crate::decide::values::deployed::is_literal;
use crate::decide::values::{Kept, found};
use crate::request::FileEdit;
use crate::secrets::Patterns;

/// A file at the head of the branch, with the settings of its partition.
pub struct File<'f> {
    pub text: &'f str,
    pub layout: &'f Places,
    pub patterns: &'f Patterns,
}

/// By path. An error says why the file is not available. A file that does not exist has no entry.
pub type Files<'f> = BTreeMap<&'f str, Result<File<'f>, String>>;

pub(super) fn read(place: &FileEdit, files: &Files<'_>) -> Result<Kept, String> {
    let Some(file) = files.get(place.path.as_str()) else { return Ok(Kept::Missing) };
    let file = file.as_ref().map_err(String::clone)?;
    Ok(found(file.layout, &place.path, Some(file.text), &[&place.edit], file.patterns).pop().unwrap_or_default())
}

pub(super) fn read_version(place: &FileEdit, files: &Files<'_>) -> Result<Kept, String> {
    let named = ChangedPlace(Some(&place.edit)).in_words(&place.path);
    match read(place, files)? {
        Kept::Unknown => Err(format!("Muster cannot read {named}")),
        Kept::Digest(_) => Err(format!("{named} is a secret, a list or a map")),
        // A setting such as `pinDigest: true`.
        Kept::Value(Value::Bool(_)) => Ok(Kept::Missing),
        Kept::Value(value) if value.is_string() && value != "" && !is_literal(&value) => {
            Err(format!("{named} is no version, but {}", edits::in_words(&value)))
        }
        kept => Ok(kept),
    }
}

pub(super) fn keys_of(map: &FileEdit, files: &Files<'_>) -> Vec<String> {
    let Some(Ok(file)) = files.get(map.path.as_str()) else { return Vec::new() };
    match edits::value_at(&map.path, file.text, &map.edit) {
        Ok(Some(Value::Object(members))) => members.into_iter().map(|(key, _)| key).collect(),
        _ => Vec::new(),
    }
}
