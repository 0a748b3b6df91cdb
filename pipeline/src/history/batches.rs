//! After a rebase, the stored commits of the batches still show which values Muster itself has set.

use model::moment::Moment;
use model::request::Change;
use shared::read::marks::OwnCommits;

use super::History;
use crate::forge::trailer::carries;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};

/// Each batch costs up to four calls of the forge.
const BATCHES_MAX: usize = 50;

#[derive(Clone)]
pub(super) struct MergedBatch {
    pub start: String,
    pub head: String,
    merge: String,
    pub token: String,
    ended_at: Option<Moment>,
}

impl MergedBatch {
    /// `None`: the batch has not merged into this branch.
    pub(super) fn of(batch: &OwnCommits, project: &ProjectRef) -> Option<Self> {
        if batch.target_branch != project.target_branch {
            return None;
        }
        Some(Self {
            start: batch.start_sha.clone()?,
            head: batch.head_sha.clone()?,
            merge: batch.merge_sha.clone()?,
            token: batch.token.hex(),
            ended_at: batch.ended_at,
        })
    }
}

impl History<'_> {
    /// Whether merged batches lead from the values at `since` to those at the head, with no other change between two of them.
    pub(super) async fn is_changed_by_batches(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        match self.undo_batches(since, path, change).await {
            Err(ForgeError::NotFound { .. }) => Ok(false),
            result => result,
        }
    }

    /// Whether a rebase has put this commit in the place of a merged batch, with the same old and new values.
    /// If the branch still has the merge, a person has repeated the batch, and that is a commit by hand.
    pub(super) async fn is_copy_of_batch(&mut self, [parent, commit]: [&str; 2], path: &str, change: &Change) -> ForgeResult<bool> {
        let Some(listed) = self.commits.get(commit) else { return Ok(false) };
        let batches: Vec<MergedBatch> = self.merged.values().filter(|batch| carries(&listed.message, &batch.token)).cloned().collect();
        for batch in batches {
            match self.is_same_step([&batch.start, &batch.head], [parent, commit], path, change).await {
                Ok(true) if !self.forge.is_on_target(self.project, &batch.merge).await? => return Ok(true),
                Ok(_) | Err(ForgeError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    /// Whether two pairs of commits have the same old values and the same new values.
    pub(super) async fn is_same_step(&mut self, one: [&str; 2], other: [&str; 2], path: &str, change: &Change) -> ForgeResult<bool> {
        let has_same_start = self.replaced(one[0], path, change).await? == self.replaced(other[0], path, change).await?;
        Ok(has_same_start && self.replaced(one[1], path, change).await? == self.replaced(other[1], path, change).await?)
    }

    /// The batches that may have merged after a noted head, the newest first.
    pub(super) fn batches_after(&self, since: &str) -> Vec<MergedBatch> {
        let Some(&noted_at) = self.noted_at.get(since) else { return Vec::new() };
        let later = self.merged.values().filter(|batch| batch.ended_at.is_none_or(|ended| ended >= noted_at));
        later.rev().take(BATCHES_MAX).cloned().collect()
    }

    async fn undo_batches(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<bool> {
        let first = self.replaced(since, path, change).await?;
        let mut values = self.replaced(self.head, path, change).await?;

        for MergedBatch { start, head, .. } in self.batches_after(since) {
            self.find_in_removed(&start, path).await?;
            self.find_in_removed(&head, path).await?;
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
