//! Lists the new commits of the target branch.

use std::collections::BTreeMap;

use super::History;
use crate::forge::trailer::carries;
use crate::forge::{Commit, ForgeError, ForgeResult, LISTED_COMMITS_MAX};

/// If the usual list is cut, or the commits of a file leave a doubt, so many commits are listed. That must fit into one invocation.
const LONG_LIST_MAX: usize = 3_000;

impl History<'_> {
    /// Lists the commits after `since`. Returns them with those of earlier calls.
    pub async fn list(&mut self, since: &str) -> ForgeResult<&BTreeMap<String, Commit>> {
        if since != self.head && !self.commits.contains_key(since) && self.cut_at.is_none() && self.starts.insert(since.to_owned()) {
            let listed = match self.forge.commits_between(self.project, since, self.head).await {
                Err(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. }) if self.has_gap => Vec::new(),
                Err(ForgeError::NotFound { .. }) => Vec::new(),
                listed => listed?,
            };
            self.add(listed, LISTED_COMMITS_MAX);
        }
        Ok(&self.commits)
    }

    /// Lists more commits than [`Self::list`], and does not go on without them. The branch must have commits after `since`.
    pub(super) async fn list_long(&mut self, since: &str) -> ForgeResult<()> {
        if self.gives_up || self.cut_at >= Some(LONG_LIST_MAX) {
            return Ok(());
        }
        let listed = match self.forge.newest_commits(self.project, since, self.head, LONG_LIST_MAX).await {
            // Such an answer would block the batch before Muster gives the search up.
            Err(error @ ForgeError::Unexpected { .. }) => return Err(ForgeError::unreachable(error.to_string())),
            listed => listed?,
        };
        if listed.is_empty() {
            return Err(ForgeError::Busy { detail: format!("it does not list the commits after {since} yet") });
        }
        self.add(listed, LONG_LIST_MAX);
        self.lines.retain(|_, line| line.is_some());
        Ok(())
    }

    pub(super) fn is_cut_before(&self, since: &str) -> bool {
        self.cut_at.is_some() && since != self.head && !self.commits.contains_key(since)
    }

    /// Whether [`Self::changer`] may have missed a commit after `since`, because the forge has not listed all those of the branch.
    pub fn lacks_list(&self, since: &str) -> bool {
        (self.has_gap || self.cut_at.is_some()) && self.lines.get(since).is_some_and(Option::is_none)
    }

    fn add(&mut self, listed: Vec<Commit>, most: usize) {
        self.cut_at = (listed.len() >= most).then_some(listed.len());
        self.commits.extend(listed.into_iter().map(|commit| (commit.id.clone(), commit)));
        self.look_below_heads();
    }

    /// Others may have added commits to the branch of a batch, so Muster's commit can lie below its head. A head that merges the target
    /// branch brings the commits of others with it.
    fn look_below_heads(&mut self) {
        let listed: Vec<(String, String)> = self.heads.extract_if(.., |head, _| self.commits.contains_key(head)).collect();
        for (head, token) in listed {
            if self.commits[&head].parents.len() > 1 {
                self.ours.remove(&head);
            }
            let mut line = std::iter::successors(self.commits.get(&head), |commit| self.commits.get(commit.parents.first()?));
            let own = line.find(|commit| carries(&commit.message, &token)).map(|commit| commit.id.clone());
            self.ours.extend(own);
        }
    }
}
