//! A force-push can remove a value that came and went. The heads that the reader of the branch has seen still show it.
//!
//! The history of values has such a value only after the reader has done its rows. Until then, these rows name the heads.

use model::request::Change;
use shared::StoreError;
use shared::read::sweep::unread::{self, Work};

use super::History;
use crate::forge::{ForgeError, ForgeResult};

/// Each head costs up to two calls of the forge.
const COMPARED_HEADS_MAX: usize = 10;

impl History<'_> {
    /// Call it before the history of values is read. A row that is done in between is then in one of them.
    pub async fn read_unread_work(&mut self, oldest: &str) -> Result<(), StoreError> {
        if !self.before_own_commits.contains(oldest) {
            let rows = unread::of_branch(self.store, &self.project.path, &self.project.target_branch).await?;
            self.unread = rows.into_iter().map(|row| row.work).collect();
        }
        Ok(())
    }

    /// Whether a head after `since` had other values than `since`, and no later batch has set them.
    pub(super) async fn has_unread_change(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        for head in self.unread_heads(since, path) {
            match self.has_values_of_others(&head, since, path, change).await {
                Ok(true) => return Ok(true),
                Ok(false) | Err(ForgeError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    /// The former heads after `since` at which the file may have changed, the newest first.
    fn unread_heads(&self, since: &str, path: &str) -> Vec<String> {
        let is_later = |work: &&Work| work.since_sha == since || self.noted_at.get(since).is_some_and(|noted_at| work.since_at > *noted_at);
        let may_change_file = |work: &&Work| work.files.is_none() || work.paths().any(|named| named == path);

        let rows = self.unread.iter().rev().filter(is_later).filter(may_change_file);
        // The history can have the value of the earlier head, but not yet its end.
        let both_ends = rows.flat_map(|work| [&work.after_sha, &work.since_sha]);
        let mut heads: Vec<String> = both_ends.filter(|head| *head != self.head && *head != since).cloned().collect();
        heads.dedup();
        heads.truncate(COMPARED_HEADS_MAX);
        heads
    }

    async fn has_values_of_others(&mut self, head: &str, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        self.find_in_removed(head, path).await?;
        let values = self.values(head, path, change).await?;
        // A syntax error and its repair change no value. Nor does a move away and back.
        if values.is_none() || values == self.values(since, path, change).await? || self.is_away(head, self.head, path).await? {
            return Ok(false);
        }

        // The reader can be ahead, and have the merge of this change.
        if self.replaced(head, path, change).await?.is_none() {
            return Ok(false);
        }

        for batch in self.batches_after(since) {
            self.find_in_removed(&batch.start, path).await?;
            self.find_in_removed(&batch.head, path).await?;
            // A batch of other keys only carries the values that it has found.
            if values == self.values(&batch.head, path, change).await? && values != self.values(&batch.start, path, change).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
