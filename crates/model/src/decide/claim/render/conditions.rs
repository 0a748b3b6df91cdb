//! Checks the conditions of a change on keys that it does not set.

use super::{BaseFiles, RenderedFile, at};
use crate::decide::values::values_of;
use crate::decide::values::{Kept, kept_at};
use crate::ids::OperationId;
use crate::request::ChangedPlace;
use crate::request::{Change, FileEdit};
use crate::secrets::Patterns;

/// The members with a condition that the files do not meet after the batch. So another member counts like an earlier commit.
///
/// A reason quotes no value, because the requester may not read that file.
pub(super) fn unmet(
    members: &[&(OperationId, Change)],
    base: &BaseFiles,
    edited: &[RenderedFile],
    patterns: &Patterns,
) -> Vec<(OperationId, String)> {
    let value_at = |FileEdit { path, edit }: &FileEdit| {
        let whole = members.iter().flat_map(|(_, change)| change.all_files()).find(|file| file.path == *path).map(|file| &file.content);
        let written = whole.or_else(|| edited.iter().find(|file| file.path == *path).map(|file| &file.content));
        match (written, at(base, path).map(|file| &file.text)) {
            (Some(Some(text)), _) | (None, Some(Some(Ok(text)))) => kept_at(path, text, edit, patterns),
            (Some(None), _) | (None, None) => Kept::Missing,
            (None, Some(_)) => Kept::Unknown,
        }
    };

    let mut unmet = Vec::new();
    for (operation, change) in members {
        let met: Vec<&FileEdit> = change.expects().iter().filter(|file| value_at(file) == values_of(&file.edit).1).collect();
        let is_met = |file: &FileEdit| {
            let place = ChangedPlace(Some(&file.edit));
            met.iter().any(|other| other.path == file.path && ChangedPlace(Some(&other.edit)).key() == place.key())
        };
        if let Some(file) = change.expects().iter().find(|file| !is_met(file)) {
            let place = ChangedPlace(Some(&file.edit)).in_words(&file.path);
            unmet.push((
                operation.clone(),
                format!("{place} has changed since the plan, and the environment reads that file; promote again"),
            ));
        }
    }
    unmet
}
