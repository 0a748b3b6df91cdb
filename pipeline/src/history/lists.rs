//! Lists the new commits of the target branch.

use std::collections::BTreeMap;

use super::History;
use crate::forge::trailer::carries;
use crate::forge::{Commit, ForgeResult};
use crate::past::Commits;

impl History<'_> {
    /// Lists the commits after `since`. Returns them with those of earlier calls. `None`: they are too many, and the search is given up.
    pub async fn list(&mut self, since: &str) -> ForgeResult<Option<&BTreeMap<String, Commit>>> {
        if since == self.head || self.commits.contains_key(since) {
            return Ok(Some(&self.commits));
        }

        if !self.forks.contains_key(since) {
            let listed = self.pages.after(self.project.at(self.forge, self.head), since, self.gives_up).await?;
            let fork = listed.as_ref().and_then(|listed| Commits::of(listed).first_parents(self.head).pop().map(str::to_owned));
            self.forks.insert(since.to_owned(), fork);
            self.commits.extend(listed.into_iter().flatten().map(|commit| (commit.id.clone(), commit)));
            self.look_below_heads();
        }
        Ok(self.forks[since].is_some().then_some(&self.commits))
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
