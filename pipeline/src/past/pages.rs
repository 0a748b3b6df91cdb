//! Lists the commits between two commits. If the forge fails to list that range, or cuts it, the ancestors of both give the same commits.

use std::collections::{BTreeMap, BTreeSet};

use super::Commits;
use crate::forge::{At, Commit, ForgeError, ForgeResult, LISTED_COMMITS_MAX, Symptom};

/// So many pages of ancestors can be read in one invocation.
const SHORT_PAGES_MAX: usize = 10;

/// The commits that have been read since a range has failed or was cut, old and new ones.
///
/// With `gives_up`, a search that needs many pages or a failing page has the result `None`.
#[derive(Default)]
pub struct Pages {
    commits: BTreeMap<String, Commit>,
    calls: usize,
}

impl Pages {
    /// The commits of the head that `since` does not contain. After a force-push, they can be only the newest [`LISTED_COMMITS_MAX`].
    pub async fn after(&mut self, head: At<'_>, since: &str, gives_up: bool) -> ForgeResult<Option<Vec<Commit>>> {
        // If one range was cut, that of a start which it lacks would be cut too.
        let asks_range = self.commits.is_empty() || self.commits.contains_key(since);
        let listed = if asks_range { range(head, since).await? } else { None };
        let is_complete = listed.as_ref().is_some_and(|listed| listed.len() < LISTED_COMMITS_MAX);
        if is_complete && listed.iter().flatten().any(|commit| commit.parents.iter().any(|parent| parent == since)) {
            return Ok(listed);
        }

        let is_removed = !head.forge.is_on_target(head.project, since).await?;
        if !is_complete {
            self.add(listed.clone().unwrap_or_default());
        }
        if !is_removed {
            return self.walk(head, since, usize::MAX, gives_up).await;
        }
        if listed.is_some() {
            return Ok(listed);
        }
        // A force-push can replace all commits of the branch, so this walk has a limit.
        match self.walk(head, since, LISTED_COMMITS_MAX, gives_up).await {
            // The forge can lose a commit that a force-push has removed.
            Err(ForgeError::Busy { .. }) if !self.commits.contains_key(since) => Ok(Some(Vec::new())),
            listed => listed,
        }
    }

    /// Reads a list that the forge has cut to its end, the newest commit first. The head must contain `since`.
    pub async fn completed(cut: Vec<Commit>, head: At<'_>, since: &str) -> ForgeResult<Vec<Commit>> {
        let mut pages = Self::default();
        pages.add(cut);
        let all = pages.walk(head, since, usize::MAX, false).await?.unwrap_or_default();
        Ok(Commits::of(&all).newest_first(head.commit).into_iter().cloned().collect())
    }

    /// The newest commits of `removed` that the head does not contain.
    pub async fn removed(&mut self, head: At<'_>, removed: &str, gives_up: bool) -> ForgeResult<Option<Vec<Commit>>> {
        let tip = At { commit: removed, ..head };
        match range(tip, head.commit).await? {
            None => self.walk(tip, head.commit, LISTED_COMMITS_MAX, gives_up).await,
            listed => Ok(listed),
        }
    }

    /// The commits of `tip` that `other` does not contain. Each side is read up to `most` commits.
    ///
    /// A merged branch can begin before `other`. Only the ancestors of `other` show where it ends, so both sides are read.
    async fn walk(&mut self, tip: At<'_>, other: &str, most: usize, gives_up: bool) -> ForgeResult<Option<Vec<Commit>>> {
        loop {
            let listed = Commits::of(self.commits.values());
            let old = listed.ancestors(other, &BTreeSet::new());
            let new = listed.ancestors(tip.commit, &old);
            // If a walk has reached the first commit of the repository, it may have passed old commits that are not known as such yet.
            let has_met_old = new.iter().all(|id| listed.get(id).is_some_and(|commit| !commit.parents.is_empty()));

            let open_sides = [&old, &new].into_iter().filter(|side| side.len() < most);
            let unread: Vec<String> =
                open_sides.filter_map(|side| side.iter().find(|id| listed.get(id).is_none())).map(|id| (*id).to_owned()).collect();
            if has_met_old || unread.is_empty() {
                return Ok(Some(new.into_iter().filter_map(|id| listed.get(id)).cloned().collect()));
            }
            if gives_up && self.calls >= SHORT_PAGES_MAX {
                return Ok(None);
            }

            for commit in unread {
                match self.read(At { commit: &commit, ..tip }).await {
                    Err(error) if gives_up && (is_failed_list(&error) || matches!(error, ForgeError::Busy { .. })) => return Ok(None),
                    // Such an answer would block the batch before Muster gives the search up.
                    Err(error @ ForgeError::Unexpected { .. }) => return Err(ForgeError::unreachable(error.to_string())),
                    read => read?,
                }
            }
        }
    }

    async fn read(&mut self, tip: At<'_>) -> ForgeResult<()> {
        if self.commits.contains_key(tip.commit) {
            return Ok(());
        }

        self.calls += 1;
        match tip.forge.ancestors(tip.project, tip.commit).await {
            Ok(page) => self.add(page),
            Err(ForgeError::NotFound { .. }) => {}
            Err(error) => return Err(error),
        }
        // A replica of the forge can lack the commit.
        if !self.commits.contains_key(tip.commit) {
            return Err(ForgeError::Busy { detail: format!("it does not list commit {}", tip.commit) });
        }
        Ok(())
    }

    fn add(&mut self, listed: Vec<Commit>) {
        self.commits.extend(listed.into_iter().map(|commit| (commit.id.clone(), commit)));
    }
}

/// `None`: the forge does not list it.
async fn range(tip: At<'_>, other: &str) -> ForgeResult<Option<Vec<Commit>>> {
    match tip.forge.commits_between(tip.project, other, tip.commit).await {
        Err(error) if is_failed_list(&error) => Ok(None),
        listed => listed.map(Some),
    }
}

fn is_failed_list(error: &ForgeError) -> bool {
    match error {
        ForgeError::Unreachable { symptom, .. } => *symptom != Symptom::OutOfTime,
        ForgeError::NotFound { .. } | ForgeError::Unexpected { .. } => true,
        _ => false,
    }
}
