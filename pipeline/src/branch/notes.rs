//! Notes for each new change the head that the branch had at its admission. A later commit of others keeps its value.
//!
//! No forge says when a commit was pushed, and a commit's date can be much older than its push. So a date only proves that a commit came
//! later. In doubt, a commit counts as later.

use std::collections::BTreeMap;

use model::ids::{OperationId, PartitionKey};
use model::moment::Moment;
use shared::StoreError;
use shared::read::sweep::branches::{self, RecentBatch, Unnoted};
use shared::transactions::values::note_head::NoteHead;

use super::Moved;
use super::line::Line;
use crate::forge::Commit;
use crate::relay::Relay;

/// A head that arrives this soon after an admission counts as the head at the admission. It is enough for a queue and a cold start.
const PROMPT_US: i64 = 5_000_000;

/// What a read knows about the times of the new commits.
pub(super) struct Evidence<'e> {
    pub moved: &'e Moved<'e>,
    pub recent: &'e [RecentBatch],
    /// When the forge gave the head, by the database's clock.
    pub answered_at: Moment,
    /// If the list lacks commits: when the stored head was read.
    pub unlisted_since: Option<Moment>,
}

impl<'e> Evidence<'e> {
    /// `earlier`: the changes that were admitted before the forge was asked.
    pub async fn note(&self, relay: &Relay, earlier: &[Unnoted]) -> Result<(), StoreError> {
        let Moved { project, from, head, .. } = *self.moved;
        let line = Line::of(self.moved).newest_first();
        let mut meanwhile = Vec::new();
        if from != Some(head) {
            // The next read takes this head as older than each change without a note. That can be wrong for one that came during the call.
            meanwhile = branches::unnoted(&relay.store, &project.path, &project.target_branch).await?;
            meanwhile.retain(|change| self.head_at(change, &line) != head);
            meanwhile.retain(|change| earlier.iter().all(|known| known.operation_id != change.operation_id));
        }
        let mut groups: BTreeMap<(&str, &PartitionKey), Vec<OperationId>> = BTreeMap::new();
        for change in earlier.iter().chain(&meanwhile) {
            groups.entry((self.head_at(change, &line), &change.partition_key)).or_default().push(change.operation_id.clone());
        }
        for ((noted, partition), operations) in groups {
            let proposed = Box::pin(relay.proposed_over(project.at(&*relay.forge, head), partition, &operations)).await?;
            relay.store.run(&NoteHead { operations: operations.into_iter().collect(), head_sha: noted.to_owned(), proposed }).await?;
        }
        Ok(())
    }

    /// The newest commit that counts as older than an admission.
    fn head_at(&self, change: &Unnoted, line: &[&'e Commit]) -> &'e str {
        let asked_at = change.asked_at;
        let Some(from) = self.moved.from else { return self.moved.head };
        let is_prompt = self.answered_at <= asked_at.plus_us(PROMPT_US);
        // Without a list, no date shows whether the commits came first.
        if self.answered_at <= asked_at || is_prompt && line.is_empty() && self.unlisted_since.is_none() {
            return self.moved.head;
        }
        for &commit in line {
            let batch = self.recent.iter().find(|batch| batch.merge_sha.as_ref() == Some(&commit.id));
            let was_merged_before = batch.and_then(|batch| batch.ended_at).is_some_and(|ended_at| ended_at <= asked_at);
            let is_dated_later = commit.committed_at.is_some_and(|date| date > asked_at);
            if was_merged_before || is_prompt && !is_dated_later {
                return &commit.id;
            }
        }
        self.unlisted_merge_before(change).unwrap_or(from)
    }

    /// The last merge of the change's own partition before its admission. The database knows it also without a list.
    fn unlisted_merge_before(&self, change: &Unnoted) -> Option<&'e str> {
        let unlisted = self.unlisted_since?..=change.asked_at;
        let merged = self.recent.iter().filter(|batch| batch.partition_key == change.partition_key && batch.merge_sha.is_some());
        let earlier = merged.filter(|batch| !batch.is_followed && batch.ended_at.is_some_and(|ended_at| unlisted.contains(&ended_at)));
        earlier.max_by_key(|batch| batch.ended_at)?.merge_sha.as_deref()
    }
}
