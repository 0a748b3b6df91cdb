//! Without a list of commits, the stored commits of the batches still show which values Muster itself has set.

use model::ids::BatchId;
use model::request::Change;
use shared::read::marks::OwnCommits;

use super::History;
use crate::forge::{ForgeError, ForgeResult};

/// Each batch costs up to four calls of the forge.
const BATCHES_MAX: usize = 50;

pub(super) fn ends_if_merged(batch: &OwnCommits) -> Option<(BatchId, [String; 2])> {
    batch.merge_sha.as_ref()?;
    Some((batch.id, [batch.start_sha.clone()?, batch.head_sha.clone()?]))
}

impl History<'_> {
    /// Whether merged batches lead from the values at `since` to those at the head, with no other change between two of them.
    pub(super) async fn is_changed_by_batches(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        match self.undo_batches(since, path, change).await {
            Err(ForgeError::NotFound { .. }) => Ok(false),
            result => result,
        }
    }

    async fn undo_batches(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        let first = self.replaced(since, path, change).await?;
        let mut values = self.replaced(self.head, path, change).await?;

        let newest_first: Vec<[String; 2]> = self.merged.values().rev().take(BATCHES_MAX).cloned().collect();
        for [start, head] in newest_first {
            let before = self.replaced(&start, path, change).await?;
            let after = self.replaced(&head, path, change).await?;
            if before == after {
                continue;
            }
            if after != values {
                return Ok(false);
            }
            if before == first {
                return Ok(true);
            }
            values = before;
        }
        Ok(false)
    }
}
