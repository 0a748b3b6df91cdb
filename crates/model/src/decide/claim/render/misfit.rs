//! Checks whether a member can be rendered on the files of the start commit.

use std::collections::BTreeSet;

use sha2::{Digest, Sha256};

use super::encrypted::encrypted;
use super::{BaseFile, BaseFiles, Kind, at, difference, is_written, touched, written};
use crate::ids::OperationId;
use crate::paths;
use crate::request::{Base, Change, FileChange, is_same};

pub(super) type Misfit = (&'static str, String);

/// Why a member cannot be rendered: its code, and the reason for its requester.
pub(super) fn misfit(change: &Change, base: &BaseFiles, allowed_prefixes: &[String]) -> Option<Misfit> {
    // Deletions are not checked again: they were allowed at admission, or undo a grant. An access must stay revocable.
    if let Some(path) = written(change).find(|path| !paths::is_allowed(path, allowed_prefixes)) {
        return Some(("path_not_allowed", format!("{path:?} is outside the path prefixes that the partition allows")));
    }
    if let Some(refusal) = written(change).find_map(|path| encrypted(path, base)) {
        return Some(refusal);
    }
    let mut to_compare = change.all_files().filter(|file| !is_still_granted(change, file, base));
    obstructed(change, base).or_else(|| to_compare.find_map(|file| misplaced(file, at(base, &file.path))))
}

/// Whether the change repeats the grant in force, and the branch still has this file. Its `base` then names the content from before.
fn is_still_granted(change: &Change, file: &FileChange, base: &BaseFiles) -> bool {
    let Some(grant) = change.as_grant() else { return false };
    let is_repeated = grant.earlier.as_ref().is_some_and(|earlier| is_same(&earlier.granted, grant));
    is_repeated && matches!(file.base, Some(Base::Sha256(_))) && difference(file, at(base, &file.path)).is_none()
}

/// Code of a member if another object on the target branch, such as a folder or a link, blocks its path.
pub const OBSTRUCTED: &str = "path_obstructed";

/// Finds a path with an object that is not a file, or with a parent that is not a folder. With such a path, the forge would refuse the
/// whole commit, or write through a link.
fn obstructed(change: &Change, base: &BaseFiles) -> Option<Misfit> {
    let taken = |path: &str, kind: Kind| {
        (OBSTRUCTED, format!("{path:?} is {} on the target branch, so no request can change it as a file", kind.name()))
    };
    for (path, is_written) in touched(change) {
        match base.get(path).map(|found| found.kind) {
            None | Some(Kind::File) => {}
            // The path is a folder, so the file of the access does not exist. The sender of a change would think that the folder is gone.
            Some(Kind::Folder) if !is_written && !change.sets_values() => {}
            Some(kind) => return Some(taken(path, kind)),
        }
        if !is_written {
            continue;
        }
        let above = paths::folders_above(path);
        let blocked = above.filter_map(|folder| Some((folder, base.get(folder)?.kind))).find(|(_, kind)| *kind != Kind::Folder);
        if let Some((folder, kind)) = blocked {
            return Some((OBSTRUCTED, format!("{folder:?} is {} on the target branch, so nothing can be written below it", kind.name())));
        }
    }
    None
}

/// Compares the file with the member's `base`.
fn misplaced(file: &FileChange, found: Option<&BaseFile>) -> Option<Misfit> {
    let path = &file.path;
    let hash = |found: &BaseFile| found.sha256.clone().unwrap_or_else(|| "the SHA-256 of its content".into());
    let mismatch = |reason: String| Some(("base_mismatch", reason));
    match (&file.base, found) {
        (None | Some(Base::Absent | Base::Written(_)), None) => None,
        (None, Some(found)) => {
            // A deletion needs no base.
            let is_free = file.content.is_none() || is_written(file, found);
            (!is_free).then(|| {
                let reason = format!(
                    "{path:?} exists with different content, which this access did not write; to add an entry, send change.edits; to \
                     replace the file, send \"base\": \"{}\"",
                    hash(found)
                );
                ("base_missing", reason)
            })
        }
        (Some(Base::Absent), Some(_)) => mismatch(format!("{path:?} exists, but its base says that it is absent")),
        (Some(Base::Sha256(_)), None) => mismatch(format!("{path:?} does not exist, but its base is the hash of a content")),
        (Some(Base::Sha256(expected)), Some(found)) if found.sha256.as_ref() == Some(expected) => None,
        (Some(Base::Sha256(expected)), Some(found)) => {
            let cause = if is_by_line_ends(found, expected) {
                "; only the line endings differ, because your copy was checked out with other line endings (core.autocrlf); send the hash \
                 of the content in Git"
            } else {
                ""
            };
            mismatch(format!("{path:?} has a different content than its base says: {} instead of {expected}{cause}", hash(found)))
        }
        (Some(Base::Written(expected)), Some(found)) if has_id(found, expected) || is_written(file, found) => None,
        (Some(Base::Written(_)), Some(found)) => mismatch(format!(
            "{path:?} has changed since the grant; send \"change\" (command line: --change) with edits that remove the access, or with the whole new file \
             (\"content\", or \"delete\": true) and \"base\": \"{}\"",
            hash(found)
        )),
    }
}

fn has_id(file: &BaseFile, id: &str) -> bool {
    file.blob_id == id || file.sha256.as_deref() == Some(id)
}

/// Files with a content that differs from a member's `base`. Their text shows whether only the line endings differ.
pub fn mismatched(members: &[(OperationId, Change)], base: &BaseFiles) -> BTreeSet<String> {
    let files = members.iter().flat_map(|(_, change)| change.files());
    let differs = |file: &&FileChange| {
        let found = at(base, &file.path).and_then(|found| found.sha256.as_ref());
        matches!((&file.base, found), (Some(Base::Sha256(expected)), Some(found)) if found != expected)
    };
    files.filter(differs).map(|file| file.path.clone()).collect()
}

/// Whether the expected hash is that of the same text with the other line endings (CRLF or LF).
fn is_by_line_ends(found: &BaseFile, expected: &str) -> bool {
    let Some(Ok(text)) = &found.text else { return false };
    let unix = text.replace("\r\n", "\n");
    [unix.replace('\n', "\r\n"), unix].iter().any(|text| hex::encode(Sha256::digest(text)) == expected)
}

/// Files for which a refusal must contain the hash, so that the requester knows which `base` to send.
pub fn unexplained(members: &[(OperationId, Change)], base: &BaseFiles) -> Vec<String> {
    let files = members.iter().flat_map(|(_, change)| change.all_files());
    let refused = files.filter(|file| {
        let found = at(base, &file.path);
        found.is_some_and(|found| found.sha256.is_none()) && misplaced(file, found).is_some()
    });
    refused.map(|file| file.path.clone()).collect()
}
