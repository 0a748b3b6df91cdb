//! Reads the values of a promotion from the files at the head of the branch.

use edits::Edit;
use model::decide::order::ChangedPlace;
use model::decide::values::{Kept, found};
use model::request::FileEdit;
use serde_json::Value;

use crate::deployed::is_literal;
use crate::layout::last_with;
pub(super) use crate::outline::Files;

pub(super) fn read(place: &FileEdit, files: &Files<'_>) -> Result<Kept, String> {
    let Some(file) = files.get(place.path.as_str()) else { return Ok(Kept::Missing) };
    let file = file.as_ref().map_err(String::clone)?;
    Ok(found(file.layout, &place.path, Some(file.text), &[&place.edit], file.patterns).pop().unwrap_or_default())
}

/// For a key that the table does not have, such as the name of an image: the last of these files with that key, and its value.
pub(super) fn read_last<'p>(place: &FileEdit, paths: &'p [String], files: &Files<'_>) -> Option<(&'p String, Kept)> {
    last_with(paths, |path| {
        // The documents of another file have other numbers.
        let edit = if *path == place.path { place.edit.clone() } else { Edit { named: None, document: None, ..place.edit.clone() } };
        read(&FileEdit { path: path.clone(), edit }, files).ok().filter(|value| matches!(value, Kept::Value(_)))
    })
}

pub(super) fn read_version(place: &FileEdit, files: &Files<'_>) -> Result<Kept, String> {
    let named = ChangedPlace(Some(&place.edit)).in_words(&place.path);
    match read(place, files)? {
        Kept::Unknown => Err(cause_at(place, files).unwrap_or_else(|| format!("Muster cannot read {named}"))),
        Kept::Digest(_) => Err(format!("{named} is a secret, a list or a map")),
        // A setting such as `pinDigest: true`.
        Kept::Value(Value::Bool(_)) => Ok(Kept::Missing),
        Kept::Value(value) if value.is_string() && value != "" && !is_literal(&value) => {
            Err(format!("{named} is no version, but {}", edits::in_words(&value)))
        }
        kept => Ok(kept),
    }
}

fn cause_at(place: &FileEdit, files: &Files<'_>) -> Option<String> {
    let file = files.get(place.path.as_str())?.as_ref().ok()?;
    edits::value_at(&place.path, file.text, &place.edit).err().map(|refusal| refusal.to_string())
}

/// A declared file can override any version, so Muster must understand all of it.
pub(super) fn check_readable(path: &str, files: &Files<'_>, is_declared: bool) -> Result<(), String> {
    let Some(file) = files.get(path) else { return Ok(()) };
    let file = file.as_ref().map_err(String::clone)?;
    if is_declared {
        edits::documents_resolved(path, file.text).map_err(|refusal| refusal.to_string())?;
    }
    Ok(())
}

/// The reason for which a round would reject these edits of one file now.
pub(super) fn try_edits(path: &str, own: Vec<Edit>, must_change: bool, files: &Files<'_>) -> Result<(), String> {
    let Some(Ok(file)) = files.get(path) else { return Ok(()) };
    if let Some(mistake) = edits::mistakes(path, file.text, &[own.as_slice()]).pop().flatten() {
        return Err(mistake.to_string());
    }
    match edits::apply(path, Some(file.text), &[own]).outcomes.pop() {
        Some(Err(refusal)) => Err(refusal.to_string()),
        // The number `1.1` does not replace `1.10`.
        Some(Ok(result)) if must_change && !result.changed => Err(format!("{path} reads both versions as one number; put them in quotes")),
        Some(Ok(_)) | None => Ok(()),
    }
}

pub(super) fn keys_of(map: &FileEdit, files: &Files<'_>) -> Vec<String> {
    let Some(Ok(file)) = files.get(map.path.as_str()) else { return Vec::new() };
    match edits::value_at(&map.path, file.text, &map.edit) {
        Ok(Some(Value::Object(members))) => edits::merged(members).into_iter().map(|(key, _)| key).collect(),
        _ => Vec::new(),
    }
}
