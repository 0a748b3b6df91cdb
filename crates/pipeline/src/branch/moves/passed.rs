//! Chooses the files to search when a merge that the head has left behind is compared with the head.
//!
//! That comparison spans the new commits, whose own rows find their moves. A second search would carry a move twice.
//! But these rows cannot see a file that only the merge has created.

use std::collections::BTreeSet;

use shared::read::moves as stored;
use shared::read::sweep::branches::RecentBatch;

use super::with_moved_contents;
use crate::contents::file_ids;
use crate::forge::{FileDifference, ProjectRef};
use crate::relay::{EffectError, Relay};

/// The files that the batch has created, and the added files that they may have become. No stored move names one of them.
pub(super) async fn unsearched_files(
    relay: &Relay,
    project: &ProjectRef,
    batch: &RecentBatch,
    files: &[FileDifference],
) -> Result<Vec<FileDifference>, EffectError> {
    let Some(start) = &batch.start_sha else { return Ok(Vec::new()) };
    let paths: BTreeSet<&str> = files.iter().map(|file| file.path.as_str()).collect();
    let mut moves = stored::from_paths(&relay.store, &project.path, &project.target_branch, &paths).await?;
    moves.extend(stored::to_paths(&relay.store, &project.path, &project.target_branch, &paths).await?);
    moves.retain(|found| found.found_at >= batch.created_at);
    let named: BTreeSet<&String> = moves.iter().flat_map(|found| [&found.from, &found.to]).collect();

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
