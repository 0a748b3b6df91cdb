//! Extends the secret patterns of a branch to the new paths of files, also where a move is doubtful.

use model::ids::Principal;
use model::paths::Move;
use model::settings::PartitionWish;
use shared::read::partitions::Partition;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::SetPartition;

use crate::forge::ForgeError;
use crate::relay::{EffectError, Relay};

/// No value of a new path may be recorded before. `partitions`: those of the branch, which share their patterns.
pub(super) async fn follow(relay: &Relay, partitions: &[Partition], moved_files: Vec<Move>, commit: &str) -> Result<(), EffectError> {
    let Some(partition) = partitions.first() else { return Ok(()) };
    let patterns = &partition.settings.secrets;
    if patterns.clone().after_moves(&moved_files) == *patterns {
        return Ok(());
    }

    let reason = format!("secret patterns follow the files that have moved up to {commit}");
    let transaction = SetPartition {
        partition: partition.key.clone(),
        wish: PartitionWish { moved_files, read_location: Some(partition.settings.location()), ..PartitionWish::default() },
        command: Command::new("set_partition", Principal::muster(), reason),
    };
    let why = match relay.store.run(&transaction).await? {
        CommandOutcome::Done { .. } | CommandOutcome::Already { .. } => return Ok(()),
        CommandOutcome::Refused(refusal) => refusal.to_string(),
        CommandOutcome::Preempted | CommandOutcome::WouldDo { .. } => "another order has changed the partition".to_owned(),
    };
    Err(ForgeError::Busy { detail: format!("the secret patterns of {} cannot follow a moved file: {why}", partition.key) }.into())
}
