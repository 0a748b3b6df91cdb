//! Carries holds, numbers and history to the new paths of moved files.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::BatchId;
use shared::transactions::values::move_files::{MoveFiles, MoveFilesOutcome, NewPath};

use super::first::target_of;
use super::outrun;
use crate::branch::ChangedFile;
use crate::branch::spans::Scope;
use crate::relay::EffectError;

pub(super) async fn moved_files(scope: Scope<'_>, changed: &[ChangedFile], merged: &BTreeSet<BatchId>) -> Result<(), EffectError> {
    let Scope { relay, moved, partitions, .. } = scope;
    let Some(partition) = partitions.first() else { return Ok(()) };
    if changed.iter().all(|file| file.moved_from.is_empty()) {
        return Ok(());
    }
    let target = target_of(&relay.store, partition).await?;
    let key_of = |path: &str| scope.owner(path).map(|owner| owner.key.clone());
    let mut files = BTreeMap::new();
    for file in changed {
        for old in &file.moved_from {
            let owner = if key_of(old) == key_of(&file.path) { None } else { key_of(&file.path) };
            files.insert(old.clone(), NewPath { path: file.path.clone(), owner: owner.map(|key| (key, target.clone())) });
        }
    }
    let transaction = MoveFiles {
        project: moved.project.path.clone(),
        branch: moved.project.target_branch.clone(),
        read_head: moved.from.map(str::to_owned),
        partition: partition.key.clone(),
        files,
        merged: merged.clone(),
    };
    loop {
        match relay.store.run(&transaction).await? {
            MoveFilesOutcome::Moved | MoveFilesOutcome::PositionMoved => return Ok(()),
            MoveFilesOutcome::PartlyMoved => {}
            MoveFilesOutcome::Preempted => return Err(outrun(moved.project)),
        }
    }
}
