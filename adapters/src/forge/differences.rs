//! Finds the files that differ between two commits. A forge's own comparison can be cut or fail, so the folders are the second way.

use std::collections::{BTreeMap, BTreeSet};

use pipeline::contents::file_ids;

use super::{At, FileDifference, FolderEntry, ForgeError, ForgeResult, Kind};

/// Object ids by path.
type Ids = BTreeMap<String, String>;

fn between(mut before: Ids, mut after: Ids) -> Vec<FileDifference> {
    let paths: BTreeSet<String> = before.keys().chain(after.keys()).filter(|path| before.get(*path) != after.get(*path)).cloned().collect();
    paths.into_iter().map(|path| FileDifference { before: before.remove(&path), after: after.remove(&path), path }).collect()
}

/// The entries of this kind that differ between two lists.
pub(super) fn of_lists(kind: Kind, before: &[FolderEntry], after: &[FolderEntry]) -> Vec<FileDifference> {
    let ids =
        |list: &[FolderEntry]| list.iter().filter(|one| one.kind == kind).map(|one| (one.path.clone(), one.blob_id.clone())).collect();
    between(ids(before), ids(after))
}

/// `named`: the paths in the forge's comparison. `None`: it may lack some.
pub(super) async fn of_comparison(
    before: At<'_>,
    after: At<'_>,
    named: ForgeResult<Option<BTreeSet<String>>>,
) -> ForgeResult<Vec<FileDifference>> {
    let paths = match named {
        Ok(Some(paths)) => Vec::from_iter(paths),
        // A large diff ends in a time-out or a server error.
        Ok(None) | Err(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. }) => return of_folders(before, after).await,
        Err(error) => return Err(error),
    };
    Ok(between(file_ids(before, &paths).await?, file_ids(after, &paths).await?))
}

pub(super) async fn of_folders(before: At<'_>, after: At<'_>) -> ForgeResult<Vec<FileDifference>> {
    let differing = pipeline::difference::between(before, after).await?;
    let old: Vec<FolderEntry> = differing.values().filter_map(|one| one.before.clone()).collect();
    let new: Vec<FolderEntry> = differing.into_values().filter_map(|one| one.after).collect();
    Ok(of_lists(Kind::File, &old, &new))
}
