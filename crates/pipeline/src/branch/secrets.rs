//! Extends the secret patterns of a branch to the new paths of files, also where a move is unclear.

use model::ids::Principal;
use model::settings::PartitionWish;
use shared::read::partitions::Partition;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::SetPartition;

use super::moves::Moves;
use super::spans::{Scope, Spans};
use super::unclear_moves::{self, UnclearMove};
use super::{ChangedFile, partitions_of};
use crate::forge::ForgeError;
use crate::relay::EffectError;

/// Returns the partitions with their new patterns. No value of a new path may be recorded before.
pub(super) async fn follow(
    scope: Scope<'_>,
    spans: &Spans,
    moves: &Moves<'_>,
    files: &[ChangedFile],
) -> Result<Vec<Partition>, EffectError> {
    let Some(partition) = scope.partitions.first() else { return Ok(Vec::new()) };
    let patterns = &partition.settings.secrets;
    let watched: Vec<&ChangedFile> = files.iter().filter(|file| patterns.names_file(&file.path)).collect();
    let unclear = unclear_moves::find(scope, spans, files, &watched).await?;
    let mut moved_files = moves.pairs();
    moved_files.extend(unclear.iter().flat_map(UnclearMove::pairs));
    if patterns.clone().after_moves(&moved_files) == *patterns {
        return Ok(scope.partitions.to_vec());
    }
    let reason = format!("secret patterns follow the files that have moved up to {}", scope.moved.head);
    let transaction = SetPartition {
        partition: partition.key.clone(),
        wish: PartitionWish { moved_files, read_location: Some(partition.settings.location()), ..PartitionWish::default() },
        command: Command::new("set_partition", Principal::muster(), reason),
    };
    let why = match scope.relay.store.run(&transaction).await? {
        CommandOutcome::Done { .. } | CommandOutcome::Already { .. } => {
            return Ok(partitions_of(&scope.relay.store, scope.moved.project).await?);
        }
        CommandOutcome::Refused(refusal) => refusal.to_string(),
        CommandOutcome::Preempted | CommandOutcome::WouldDo { .. } => "another order has changed the partition".to_owned(),
    };
    Err(ForgeError::Busy { detail: format!("the secret patterns of {} cannot follow a moved file: {why}", partition.key) }.into())
}
