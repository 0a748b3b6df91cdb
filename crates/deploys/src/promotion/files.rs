//! Reads the values of a promotion from the files at the head of the branch.

use edits::Edit;
use model::decide::values::Kept;
use model::request::ChangedPlace;
use model::request::FileEdit;
use serde_json::Value;

use crate::deployed::is_literal;
use crate::file::Files;
use crate::layout::last_with;

pub(super) fn read(place: &FileEdit, files: &Files<'_>) -> Result<Kept, String> {
    let Some(file) = files.get(place.path.as_str()) else { return Ok(Kept::Missing) };
    Ok(file.as_ref().map_err(String::clone)?.value(&place.edit))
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
            let may_quote = matches!(files.get(place.path.as_str()), Some(Ok(file)) if file.may_quote(&place.edit.at, &value));
            Err(if may_quote {
                format!("{named} is no version, but {}", edits::in_words(&value))
            } else {
                format!("{named} is no version")
            })
        }
        kept => Ok(kept),
    }
}

fn cause_at(place: &FileEdit, files: &Files<'_>) -> Option<String> {
    let file = files.get(place.path.as_str())?.as_ref().ok()?;
    file.raw_value(&place.edit).err().map(|refusal| refusal.to_string())
}

/// A declared file can override any version, so Muster must understand all of it.
pub(super) fn check_readable(path: &str, files: &Files<'_>, is_declared: bool) -> Result<(), String> {
    let Some(file) = files.get(path) else { return Ok(()) };
    let file = file.as_ref().map_err(String::clone)?;
    if is_declared {
        file.documents().map_err(ToString::to_string)?;
    }
    Ok(())
}

pub(super) fn keys_of(map: &FileEdit, files: &Files<'_>) -> Vec<String> {
    let Some(Ok(file)) = files.get(map.path.as_str()) else { return Vec::new() };
    match file.raw_value(&map.edit) {
        Ok(Some(Value::Object(members))) => edits::merged(members).into_iter().map(|(key, _)| key).collect(),
        _ => Vec::new(),
    }
}
