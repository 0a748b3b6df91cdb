//! Finds the holds that a move has left at the old path of their file.
//!
//! A move carries no request that waits or is in an open batch. If such a hold then fails, no round gives it the new path.
//! Release 0.6.0 has also left the holds that were FAILED already.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::order::{Mark, Stage};
use model::state::MoveState;
use shared::StoreError;
use shared::read::claim::changes::changes;
use shared::read::marks;
use shared::read::moves::{self as stored, FileMove};
use shared::read::settle::batch;
use shared::store::Store;
use shared::transactions::values::move_files::Carrying;

use super::carry::move_files;
use crate::branch::partitions_of;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::relay::{EffectError, Relay};

/// A hold in force whose mark has an earlier path of its file.
pub(crate) struct LeftHold {
    pub hold: Mark,
    /// The move that has given the file its present path.
    pub last_move: FileMove,
}

/// The files that a caller needs. The forge is asked about no others.
#[derive(Clone, Copy)]
pub(crate) enum Needed<'n> {
    AllFiles,
    Paths(&'n BTreeSet<&'n str>),
}

impl Needed<'_> {
    fn has_end_of(self, moved: &FileMove) -> bool {
        match self {
            Self::AllFiles => true,
            Self::Paths(paths) => paths.contains(moved.from.as_str()) || paths.contains(moved.to.as_str()),
        }
    }
}

/// Carries the FAILED holds to their files. Returns the other left holds: a round or a settlement still decides about their paths.
pub(crate) async fn carry_left_holds(relay: &Relay, project: &ProjectRef, needed: Needed<'_>) -> Result<Vec<LeftHold>, EffectError> {
    let mut holds = marks::holds(&relay.store).await?;
    holds.retain(|hold| hold.stage() != Stage::Landed);

    // Most files have never moved, and one read shows that for all holds.
    let paths = holds.iter().map(|hold| hold.path.as_str()).collect();
    let departures = stored::from_paths(&relay.store, &project.path, &project.target_branch, &paths).await?;
    holds.retain(|hold| departures.iter().any(|moved| moved.from == hold.path));
    if holds.is_empty() {
        return Ok(Vec::new());
    }

    let partitions = partitions_of(&relay.store, project).await?;
    holds.retain(|hold| partitions.iter().any(|partition| partition.key == hold.partition_key));

    let mut underway = Vec::new();
    for hold in holds {
        let Some(last_move) = missed_move(relay, project, &hold, needed).await? else { continue };
        if hold.is_failed_hold() {
            let whole_way = FileMove { from: hold.path, ..last_move };
            move_files(relay, project, &partitions, vec![whole_way], Carrying::FailedHold { operation: hold.operation_id }).await?;
        } else {
            underway.push(LeftHold { hold, last_move });
        }
    }
    Ok(underway)
}

/// The last move of the held file. `None`: the mark is where that file is.
async fn missed_move(relay: &Relay, project: &ProjectRef, hold: &Mark, needed: Needed<'_>) -> Result<Option<FileMove>, EffectError> {
    let store = &relay.store;
    let from_mark = moves_after(store, project, hold, BTreeSet::from([hold.path.clone()])).await?;
    if !from_mark.iter().any(|moved| needed.has_end_of(moved)) {
        return Ok(None);
    }

    // A move may have brought the mark to a path that another file has left. So each way begins at a path of the request.
    let Some(start_sha) = start_of(store, hold).await? else { return Ok(None) };
    let Some((_, change)) = changes(store, &[&hold.operation_id]).await?.pop() else { return Ok(None) };
    let first_paths: BTreeSet<String> = change.writes().paths().into_iter().map(str::to_owned).collect();
    let moves = moves_after(store, project, hold, first_paths.clone()).await?;

    let mut missed = None;
    for first_path in &first_paths {
        let way = way_of(relay, project, &moves, first_path, &start_sha).await?;
        let present_path = way.last().map_or(first_path, |last| &last.to);
        if *present_path == hold.path {
            return Ok(None);
        }
        if way.iter().any(|moved| moved.from == hold.path) {
            missed = way.last().copied().cloned();
        }
    }
    Ok(missed)
}

/// A commit at which the paths of the request name the files that it means.
async fn start_of(store: &Store, hold: &Mark) -> Result<Option<String>, StoreError> {
    if let Some(id) = hold.batch_id
        && let Some(batch) = batch::find(store, id).await?
        && batch.start_sha.is_some()
    {
        return Ok(batch.start_sha);
    }
    Ok(hold.head_sha.clone())
}

/// The carried moves that Muster has found since the hold was sent, from these paths and from those that they lead to. The oldest first.
async fn moves_after(store: &Store, project: &ProjectRef, hold: &Mark, mut unread: BTreeSet<String>) -> Result<Vec<FileMove>, StoreError> {
    let mut moves = BTreeMap::new();
    while !unread.is_empty() {
        let paths = unread.iter().map(String::as_str).collect();
        let mut found = stored::from_paths(store, &project.path, &project.target_branch, &paths).await?;
        found.retain(|moved| moved.state == MoveState::Carried && moved.found_at >= hold.created_at && !moves.contains_key(&moved.id));

        unread = found.iter().map(|moved| moved.to.clone()).collect();
        moves.extend(found.into_iter().map(|moved| (moved.id, moved)));
    }
    Ok(moves.into_values().collect())
}

/// The moves of the file that has this path at `start_sha`, the oldest first.
async fn way_of<'m>(
    relay: &Relay,
    project: &ProjectRef,
    moves: &'m [FileMove],
    path: &str,
    start_sha: &str,
) -> ForgeResult<Vec<&'m FileMove>> {
    let mut way: Vec<&FileMove> = Vec::new();
    for moved in moves {
        let is_next = match way.last() {
            Some(last) => moved.from == last.to,
            None => moved.from == path && has_followed(relay, project, moved, start_sha).await?,
        };
        if is_next {
            way.push(moved);
        }
    }
    Ok(way)
}

/// Whether the file has moved after this commit. An earlier move is that of another file, which had the path before.
async fn has_followed(relay: &Relay, project: &ProjectRef, moved: &FileMove, commit: &str) -> ForgeResult<bool> {
    if moved.before_sha == commit {
        return Ok(true);
    }
    match relay.forge.commits_between(project, commit, &moved.before_sha).await {
        Err(ForgeError::NotFound { .. }) => Ok(false),
        commits => Ok(!commits?.is_empty()),
    }
}
