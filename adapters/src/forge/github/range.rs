//! Lists the commits between two commits without diffs. GitHub's comparison computes a diff, and fails if that is too large.
//!
//! The route `commits` lists all ancestors of one commit. So Muster reads the ancestors of both ends until they meet.

use std::collections::BTreeSet;

use pipeline::past::Commits;

use super::repository::Repository;
use crate::forge::ForgeResult;
use crate::forge::git::{Commit, ListedCommit};

/// Most ranges are short, and the messages of batches are long.
const FIRST_PAGE_SIZE: usize = 10;
const PAGE_SIZE: usize = 100;

impl Repository<'_> {
    /// The commits of `head` that `start` does not contain, the newest first. If there are `most` or more, the list may be cut.
    pub async fn range(&self, start: &str, head: &str, most: usize) -> ForgeResult<Vec<Commit>> {
        if head == start {
            return Ok(Vec::new());
        }
        let mut listed = Listed { start, of_head: self.page(head, FIRST_PAGE_SIZE, 1).await?, of_start: Vec::new() };
        if !listed.has_met() {
            listed.of_head.clear();
            for page in 1..=most.div_ceil(PAGE_SIZE) {
                listed.of_head.extend(self.page(head, PAGE_SIZE, page).await?);
                if !listed.has_start() && listed.of_start.len() == (page - 1) * PAGE_SIZE {
                    listed.of_start.extend(self.page(start, PAGE_SIZE, page).await?);
                }
                if listed.has_met() || listed.of_head.len() < page * PAGE_SIZE {
                    break;
                }
            }
        }
        let old = listed.old();
        Ok(listed.of_head.iter().filter(|commit| !old.contains(commit.id.as_str())).cloned().collect())
    }

    pub async fn ancestors(&self, tip: &str) -> ForgeResult<Vec<Commit>> {
        self.page(tip, PAGE_SIZE, 1).await
    }

    async fn page(&self, tip: &str, size: usize, page: usize) -> ForgeResult<Vec<Commit>> {
        let listed: Vec<ListedCommit> = self.get("list commits", &format!("commits?sha={tip}&per_page={size}&page={page}")).await?;
        Ok(listed.into_iter().map(Commit::from).collect())
    }
}

struct Listed<'l> {
    start: &'l str,
    of_head: Vec<Commit>,
    of_start: Vec<Commit>,
}

impl Listed<'_> {
    /// The start and its known ancestors.
    fn old(&self) -> BTreeSet<&str> {
        Commits::of(self.of_head.iter().chain(&self.of_start)).ancestors(self.start, &BTreeSet::new())
    }

    fn has_start(&self) -> bool {
        self.of_head.iter().any(|commit| commit.id == self.start)
    }

    /// Whether each parent of a new commit is old or listed.
    fn has_met(&self) -> bool {
        let old = self.old();
        let listed: BTreeSet<&str> = self.of_head.iter().map(|commit| commit.id.as_str()).collect();
        let mut parents = self.of_head.iter().filter(|commit| !old.contains(commit.id.as_str())).flat_map(|commit| &commit.parents);
        (self.has_start() || !self.of_start.is_empty()) && parents.all(|id| old.contains(id.as_str()) || listed.contains(id.as_str()))
    }
}
