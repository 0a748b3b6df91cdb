//! The steps around a round that the rules of order need: noted heads, replaced values, and a batch that must give way.

use std::time::{Duration, Instant};

use model::batch_step::BatchStep;
use model::decide::settle::settlement::MEMBER_WITHDRAWN;
use model::decide::values::order::verdict::held_by;
use model::decide::values::order::{HELD, Mark, MarkIndex, Stage};
use model::ids::{BatchId, OperationId, PartitionKey};
use model::state::{FailCause, Trigger};
use shared::StoreError;
use shared::read::claim::changes::changes;
use shared::read::claim::gate::gate;
use shared::read::marks;
use shared::read::partitions;
use shared::read::settle::{batch, corrections};
use shared::read::siblings;
use shared::transactions::admit::{SendAgain, SendAgainOutcome};

use super::{EffectError, Relay, begin_fail};
use crate::branch::{follow_members, tell_unread};
use crate::forge::ProjectRef;
use crate::promotions;
use crate::settlement::{newer_values, settle};

/// A round reads the files of at most so many requests that wait for the reader.
const WAITING_FOR_READER_MAX: usize = 100;

impl Relay {
    /// [Notes the head](crate::branch::note_heads) for the new changes on the partition's branch.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn note_head(&self, partition: &PartitionKey) -> Result<(), StoreError> {
        let Some((path, id, branch)) = batch::project(&self.store, partition).await? else { return Ok(()) };
        crate::branch::note_heads(self, &ProjectRef::new(path, id, branch)).await
    }

    /// Tries the unread work that these requests wait for, also during its pause.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn read_files_of(&self, partition: &PartitionKey, requests: &[OperationId]) -> Result<(), StoreError> {
        let Some(found) = partitions::partition(&self.store, partition).await? else { return Ok(()) };
        let Some((path, id, branch)) = batch::project(&self.store, partition).await? else { return Ok(()) };
        let project = ProjectRef::new(path, id, branch);
        let places = found.settings.places();
        let first: Vec<&OperationId> = requests.iter().take(WAITING_FOR_READER_MAX).collect();
        let members = changes(&self.store, &first).await?;

        match follow_members(self, &project, &places, &members).await {
            Ok(_) => {}
            Err(EffectError::Store(error)) => return Err(error),
            Err(error) => tell_unread(&project, &error),
        }
        Ok(())
    }

    /// Sends the replaced values again that are due, and withdraws a batch that must give way. Returns whether the round has new work.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn prepare_round(&self, partition: &PartitionKey, deadline: Instant) -> Result<bool, StoreError> {
        let has_sent = self.send_replaced_again(partition, deadline).await?;
        let holds = marks::holds(&self.store).await?;
        let has_own = |stage: Stage| holds.iter().any(|hold| hold.partition_key == *partition && hold.stage() == stage);
        let has_holds = has_own(Stage::Waiting);
        // A round can take a hold that has begun after its own preparation.
        if has_holds || has_own(Stage::InBatch) {
            Box::pin(promotions::end_all_rolled_back(&self.store)).await?;
            Box::pin(self.stop_siblings(partition, deadline)).await?;
        }
        let Some(active) = corrections::active(&self.store, partition).await? else { return Ok(has_sent || has_holds) };
        // Such a hold may also have merged already, in any partition.
        let has_stopped = (!holds.is_empty() || active.has_withdrawn_member) && self.gives_way(partition, active.id).await?;
        // The settlement reads the reviews again before it decides.
        let may_be_replaced = active.step == BatchStep::WaitsForApproval && self.has_newer_values(active.id).await?;
        if has_stopped || may_be_replaced {
            let _ = settle(self, active.id, Duration::ZERO, deadline).await?;
        }
        Ok(has_sent || has_holds)
    }

    /// A forge with auto-merge does not ask Muster again. So the batches of the branch give way before the round takes a hold.
    async fn stop_siblings(&self, partition: &PartitionKey, deadline: Instant) -> Result<(), StoreError> {
        for sibling in siblings::keys(&self.store, partition).await?.iter().filter(|key| *key != partition) {
            if let Some(active) = corrections::active(&self.store, sibling).await?
                && self.gives_way(sibling, active.id).await?
            {
                let _ = settle(self, active.id, Duration::ZERO, deadline).await?;
            }
        }
        Ok(())
    }

    async fn has_newer_values(&self, id: BatchId) -> Result<bool, StoreError> {
        let Some(batch) = batch::find(&self.store, id).await? else { return Ok(false) };
        newer_values::are_due(&self.store, &batch).await
    }

    async fn send_replaced_again(&self, partition: &PartitionKey, deadline: Instant) -> Result<bool, StoreError> {
        let mut has_sent = false;
        while Instant::now() < deadline {
            let replaced = marks::replaced(&self.store, partition).await?;
            if replaced.is_empty() {
                break;
            }
            let transaction = SendAgain { replaced, operation: OperationId::new() };
            match self.store.run(&transaction).await? {
                SendAgainOutcome::Sent { replaced } => {
                    tracing::info!(event = "value_sent_again", %replaced, operation = %transaction.operation);
                    has_sent = true;
                }
                SendAgainOutcome::Ended => {}
                SendAgainOutcome::NotDue | SendAgainOutcome::Preempted => break,
            }
        }
        Ok(has_sent)
    }

    /// The holds of the partition whose requests wait.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn waiting_holds(&self, partition: &PartitionKey) -> Result<Vec<Mark>, StoreError> {
        let mut holds = marks::holds(&self.store).await?;
        holds.retain(|hold| hold.partition_key == *partition && hold.stage() == Stage::Waiting);
        Ok(holds)
    }

    /// Begins to fail the active batch if a member is withdrawn, a place or an environment of a member is held, a promoted version
    /// is rolled back, or a hold waits for its slot. The other members wait again.
    pub(super) async fn gives_way(&self, partition: &PartitionKey, batch: BatchId) -> Result<bool, StoreError> {
        let all = marks::of_batch(&self.store, batch).await?;
        let members: Vec<&Mark> = all.iter().filter(|mark| mark.stage() == Stage::InBatch).collect();
        let (code, message) = if corrections::active(&self.store, partition).await?.is_some_and(|active| active.has_withdrawn_member) {
            (MEMBER_WITHDRAWN, "a request of the batch was withdrawn")
        } else if held_by(&members, MarkIndex::of(&all).over(&all)).is_some() {
            (HELD, "a place that the batch changes is now held")
        } else if self.is_awaited_by_hold(partition, batch, &members).await? {
            (HELD, "a hold lands first; the requests of this batch wait again")
        } else if Box::pin(self.meets_new_hold(partition, batch, &members)).await? {
            (HELD, "an environment that the batch changes is now held; its requests wait again")
        } else if !members.is_empty() && Box::pin(promotions::has_rolled_back_source(&self.store, batch)).await? {
            (HELD, "a version that the batch promotes was rolled back in its source; the other requests wait again")
        } else {
            return Ok(false);
        };
        if !batch::find(&self.store, batch).await?.is_some_and(|now| now.may_proceed()) {
            return Ok(false);
        }
        let _ = self.store.run(&begin_fail(batch, FailCause::Infrastructure, code, message.to_owned())).await?;
        Ok(true)
    }

    /// Whether the next round would take a hold that no round has taken yet. A batch of holds gives way only to a newer hold of one of
    /// its places. Otherwise a series of holds would keep all of them from merging.
    async fn is_awaited_by_hold(&self, partition: &PartitionKey, batch: BatchId, members: &[&Mark]) -> Result<bool, StoreError> {
        let mut holds = self.waiting_holds(partition).await?;
        holds.retain(|hold| hold.batch_id.is_none());
        if holds.is_empty() {
            return Ok(false);
        }

        let Some(stored) = partitions::partition(&self.store, partition).await? else { return Ok(false) };
        let gate = gate(&stored, Trigger::Scheduled)?;
        holds.retain(|hold| gate.is_open_for(hold));
        if !members.iter().any(|member| member.holds) {
            return Ok(!holds.is_empty());
        }

        let Some(batch) = batch::find(&self.store, batch).await? else { return Ok(false) };
        Ok(holds.iter().any(|hold| hold.created_at > batch.created_at && members.iter().any(|member| member.touches(hold))))
    }
}
