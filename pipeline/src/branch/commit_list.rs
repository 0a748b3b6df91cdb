//! Lists the commits that a branch has got since one of its earlier heads.

use model::moment::Moment;

use super::{Moved, lost_batches};
use crate::forge::{Commit, ForgeError, ForgeResult, LISTED_COMMITS_MAX, ProjectRef};
use crate::past::Pages;
use crate::relay::{EffectError, Relay};

/// The commits after `start` up to `head`, the newest first. Empty if the forge has not given them.
pub(super) struct CommitList {
    pub start: String,
    pub head: String,
    pub commits: Vec<Commit>,
    /// It may lack older commits.
    pub is_cut: bool,
}

impl CommitList {
    pub fn empty(start: &str, head: &str) -> Self {
        Self { start: start.to_owned(), head: head.to_owned(), commits: Vec::new(), is_cut: false }
    }

    pub async fn read(relay: &Relay, project: &ProjectRef, start: &str, head: &str) -> ForgeResult<Self> {
        let forge = &relay.forge;
        let commits = match forge.commits_between(project, start, head).await {
            // A replica of the forge can answer with an old head. That is no force-push.
            Ok(commits) if commits.is_empty() && forge.is_on_target(project, start).await? => {
                return Err(ForgeError::Busy { detail: format!("it gave the old head {head}") });
            }
            Ok(commits) => commits,
            // A force-push has removed the start. Some forges answer that with a server error.
            Err(_) if !forge.is_on_target(project, start).await? => Vec::new(),
            Err(error) => return Err(error),
        };
        Ok(Self { is_cut: commits.len() >= LISTED_COMMITS_MAX, commits, ..Self::empty(start, head) })
    }

    /// The list is not cut if it may have a lost batch, whose holds and expiries need its commit.
    /// `seen_at`: when `start` was the head. Without that time, the forge would have to name all merges of the repository.
    pub async fn with_lost(relay: &Relay, project: &ProjectRef, start: &str, seen_at: Moment, head: &str) -> Result<Self, EffectError> {
        let mut list = Self::read(relay, project, start, head).await?;
        if !list.is_cut || !relay.forge.is_on_target(project, start).await? {
            return Ok(list);
        }

        if seen_at == Moment::EPOCH || !lost_batches::merged_after(relay, project, seen_at, |_| true).await?.is_empty() {
            list.commits = Box::pin(Pages::completed(list.commits, project.at(&*relay.forge, head), start)).await?;
            list.is_cut = false;
        }
        Ok(list)
    }

    pub fn fill(&self, moved: &mut Moved<'_>) {
        moved.commits.clone_from(&self.commits);
        moved.is_complete = moved.from.is_some() && moved.contains(&self.start) && !self.is_cut;
    }
}
