//! Chooses the files to search when a merge that the head has left behind is compared with the head.
//!
//! That comparison spans the new commits, whose own rows find their moves. A second search would carry a move twice.
//! But these rows cannot see a file that only the merge has created.

use std::collections::BTreeSet;

use model::state::MoveEvidence;
use shared::StoreError;
use shared::read::moves::{self as stored, FileMove};
use shared::read::sweep::branches::RecentBatch;
use shared::store::Store;

use super::with_moved_contents;
use crate::contents::file_ids;
use crate::forge::{FileDifference, ProjectRef};
use crate::relay::{EffectError, Relay};

/// The files that the batch has created, and the added files that they may have become. Files with a stored move are left out.
pub(super) async fn unsearched_files(
    relay: &Relay,
    project: &ProjectRef,
    batch: &RecentBatch,
    files: &[FileDifference],
) -> Result<Vec<FileDifference>, EffectError> {
    let Some(start) = &batch.start_sha else { return Ok(Vec::new()) };
    let named = moved_paths(&relay.store, project, batch, files).await?;

    let deleted = files.iter().filter(|file| file.after.is_none());
    let mut gone: Vec<&FileDifference> = deleted.chain(with_moved_contents(files)).filter(|file| !named.contains(&file.path)).collect();
    let gone_paths: Vec<&String> = gone.iter().map(|file| &file.path).collect();
    let older = file_ids(project.at(&*relay.forge, start), &gone_paths).await?;
    gone.retain(|file| !older.contains_key(&file.path));
    if gone.is_empty() {
        return Ok(Vec::new());
    }

    let added = files.iter().filter(|file| file.before.is_none() && !named.contains(&file.path));
    Ok(added.chain(gone).cloned().collect())
}

/// The paths that files of the merge have left or may have left, and the paths at which they have arrived.
async fn moved_paths(
    store: &Store,
    project: &ProjectRef,
    batch: &RecentBatch,
    files: &[FileDifference],
) -> Result<BTreeSet<String>, StoreError> {
    let paths: BTreeSet<&str> = files.iter().filter(|file| file.before.is_some()).map(|file| file.path.as_str()).collect();
    let is_new = |found: &FileMove| found.found_at >= batch.created_at;

    let departures = stored::from_paths(store, &project.path, &project.target_branch, &paths).await?;
    let chains = stored::onwards(store, &project.path, &project.target_branch, &paths).await?;
    let mut named: BTreeSet<String> = chains.into_values().filter(|chain| is_new(&chain[0])).flatten().map(|found| found.to).collect();
    for found in departures.into_iter().filter(is_new) {
        named.insert(found.from);
        // Other files fit this path as well. The search does not see them, so it would take the batch's file for the only one.
        if found.evidence == MoveEvidence::SeveralFiles {
            named.insert(found.to);
        }
    }
    Ok(named)
}
