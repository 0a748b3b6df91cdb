//! Carries the target, the holds, the numbers and the history of a file that has surely moved to its new path.

use std::collections::BTreeSet;

use model::ids::BatchId;
use shared::read::moves::{self as stored, FileMove};
use shared::read::partitions::Partition;
use shared::transactions::values::move_files::{Carrying, MoveFiles, MoveFilesOutcome};

use super::outrun;
use super::rename::{Renaming, rename_targets};
use crate::branch::next::PART_FILES;
use crate::branch::partitions_of;
use crate::branch::stored::target_of;
use crate::forge::ProjectRef;
use crate::known_targets;
use crate::relay::{EffectError, Relay};

/// Leaves out the moves that are carried already. `merged`: the batches that the branch has, although they are not settled.
pub(in crate::branch) async fn carry(
    relay: &Relay,
    project: &ProjectRef,
    moves: &[FileMove],
    merged: &BTreeSet<BatchId>,
) -> Result<(), EffectError> {
    if moves.is_empty() {
        return Ok(());
    }

    let wanted: BTreeSet<u64> = moves.iter().map(|moved| moved.id).collect();
    let partitions = partitions_of(&relay.store, project).await?;
    while !partitions.is_empty() {
        let mut open = stored::to_carry(&relay.store, &project.path, &project.target_branch).await?;
        open.retain(|moved| wanted.contains(&moved.id));
        if open.is_empty() {
            break;
        }

        let mut group = first_group(open);
        let renamings = Box::pin(rename_targets(relay, project, &group)).await?;
        if renamings.contains(&Renaming::Renamed) {
            known_targets::forget(&relay.store, &partitions).await?;
        }

        let taken = group.iter().zip(renamings).filter(|(_, renaming)| *renaming == Renaming::NameTaken);
        let name_taken: Vec<u64> = taken.map(|(moved, _)| moved.id).collect();
        group.retain(|moved| !name_taken.contains(&moved.id));
        move_files(relay, project, &partitions, group, Carrying::All { merged: merged.clone(), name_taken }).await?;
    }
    Ok(())
}

/// Carries what a batch has changed, after Git has merged it into files that had moved. `moves`: the oldest first.
pub(crate) async fn carry_batch(
    relay: &Relay,
    project: &ProjectRef,
    mut moves: Vec<FileMove>,
    batch: BatchId,
    last_before_merge: u64,
) -> Result<(), EffectError> {
    while !moves.is_empty() {
        let group = first_group(moves.clone());
        moves.drain(..group.len());
        move_files(relay, project, &partitions_of(&relay.store, project).await?, group, Carrying::Batch { batch, last_before_merge })
            .await?;
    }
    Ok(())
}

/// The first moves that share no path. Their order does not matter.
fn first_group(moves: Vec<FileMove>) -> Vec<FileMove> {
    let mut paths = BTreeSet::new();
    moves.into_iter().take(PART_FILES).take_while(|moved| paths.insert(moved.from.clone()) && paths.insert(moved.to.clone())).collect()
}

pub(super) async fn move_files(
    relay: &Relay,
    project: &ProjectRef,
    partitions: &[Partition],
    moves: Vec<FileMove>,
    carrying: Carrying,
) -> Result<(), EffectError> {
    let Some(partition) = partitions.first() else { return Ok(()) };
    let transaction = MoveFiles {
        project: project.path.clone(),
        branch: project.target_branch.clone(),
        partition: partition.key.clone(),
        target: target_of(&relay.store, partition).await?,
        moves,
        carrying,
    };
    loop {
        match relay.store.run(&transaction).await? {
            // Another process has carried one of them. The caller reads the others again.
            MoveFilesOutcome::Moved | MoveFilesOutcome::NotSure => return Ok(()),
            MoveFilesOutcome::PartlyMoved => {}
            MoveFilesOutcome::Preempted => return Err(outrun(project)),
        }
    }
}
