//! Carries holds, numbers and history to the new paths of moved files.

use std::collections::BTreeSet;

use model::decide::moves::Move;
use model::ids::BatchId;
use shared::transactions::values::move_files::{MoveFiles, MoveFilesOutcome};

use super::first::target_of;
use super::outrun;
use crate::branch::ChangedFile;
use crate::branch::spans::Scope;
use crate::relay::EffectError;

pub(super) async fn moved_files(scope: Scope<'_>, changed: &[ChangedFile], merged: &BTreeSet<BatchId>) -> Result<(), EffectError> {
    let moves: Vec<Move> =
        changed.iter().flat_map(|file| file.moved_from.iter().map(move |old| (old.clone(), file.path.clone()))).collect();
    if !moves.is_empty() {
        move_files(scope, &moves, merged, None).await?;
    }
    Ok(())
}

/// Returns whether the state is at the new paths. Otherwise another read has moved the position.
pub(super) async fn move_files(
    scope: Scope<'_>,
    moves: &[Move],
    merged: &BTreeSet<BatchId>,
    unless_recorded: Option<String>,
) -> Result<bool, EffectError> {
    let Scope { relay, moved, partitions, .. } = scope;
    let Some(partition) = partitions.first() else { return Ok(false) };
    let target = target_of(&relay.store, partition).await?;
    let transaction = MoveFiles {
        project: moved.project.path.clone(),
        branch: moved.project.target_branch.clone(),
        read_head: moved.from.map(str::to_owned),
        partition: partition.key.clone(),
        target,
        files: moves.iter().cloned().collect(),
        merged: merged.clone(),
        unless_recorded,
    };
    loop {
        match relay.store.run(&transaction).await? {
            MoveFilesOutcome::Moved => return Ok(true),
            MoveFilesOutcome::PositionMoved => return Ok(false),
            MoveFilesOutcome::PartlyMoved => {}
            MoveFilesOutcome::Preempted => return Err(outrun(moved.project)),
        }
    }
}
