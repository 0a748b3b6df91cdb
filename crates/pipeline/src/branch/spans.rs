//! Asks the forge which files the commits of others have changed.

use model::paths::is_allowed;
use shared::read::admit::rewritten::{FOUND, is_recorded};
use shared::read::partitions::Partition;
use shared::read::sweep::branches::{Position, RecentBatch};

use super::Moved;
use super::line::{Line, parts};
use crate::forge::trailer::token_of;
use crate::forge::{Commit, FileDifference, ForgeError, ForgeResult};
use crate::relay::{EffectError, Relay};

/// After about so many comparisons, a series of commits counts as one commit without an author.
const COMPARISONS_MAX: usize = 24;
/// A comparison counts once more for each so many files.
const FILES_A_COMPARISON: usize = 100;
/// A longer series is halved. A shorter one is divided into its commits.
const SHORT_SERIES: usize = 4;

/// The files that differ between two commits.
pub(super) struct Span {
    pub before: String,
    pub after: String,
    /// Known if it is one commit.
    pub author: Option<String>,
    pub files: Vec<FileDifference>,
}

#[derive(Default)]
pub(super) struct Spans {
    /// From the position to the head, without Muster's own commits; the oldest first.
    pub of_line: Vec<Span>,
    /// From each commit that the database knows and that the line does not pass, to the head.
    pub of_others: Vec<Span>,
    /// More files may have changed.
    pub has_gap: bool,
    /// The last span of a file has the content that the head has.
    pub reaches_head: bool,
}

/// What a read knows before it looks at files.
#[derive(Clone, Copy)]
pub(super) struct Scope<'s> {
    pub relay: &'s Relay,
    pub moved: &'s Moved<'s>,
    pub position: &'s Position,
    pub recent: &'s [RecentBatch],
    /// The open ones of the branch.
    pub partitions: &'s [Partition],
}

impl Scope<'_> {
    pub fn owner(&self, path: &str) -> Option<&Partition> {
        self.partitions.iter().find(|one| is_allowed(path, &one.settings.allowed_prefixes))
    }

    /// `None`: the forge has lost a commit.
    pub async fn compare(&self, before: &str, after: &str) -> ForgeResult<Option<Span>> {
        match self.relay.forge.changed_files(self.moved.project, before, after).await {
            Err(ForgeError::NotFound { .. }) => Ok(None),
            files => Ok(Some(Span { before: before.to_owned(), after: after.to_owned(), author: None, files: files? })),
        }
    }

    /// A comparison of the two heads would miss a person who undoes a commit that the database knows. So such commits divide the line.
    pub async fn spans(&self) -> Result<Spans, EffectError> {
        let moved = self.moved;
        let Some(from) = moved.from else { return Ok(Spans { has_gap: true, ..Spans::default() }) };
        let line = Line::of(moved);
        let mut ranges = line.ranges(|commit| may_be_own(moved, commit) || self.position.begun_heads.contains(&commit.id));
        ranges.retain(|&(before, after)| !line.commit(after).is_some_and(|commit| self.merges_only_a_batch(&line, before, commit)));
        let mut spans = Spans::default();
        if moved.is_complete && ranges.len() <= COMPARISONS_MAX {
            spans.reaches_head =
                ranges.windows(2).all(|two| two[0].1 == two[1].0) && ranges.last().is_some_and(|last| line.id(last.1) == moved.head);
            self.divide(&line, ranges, &mut spans).await?;
        } else {
            spans.of_line.extend(self.compare(from, moved.head).await?);
            spans.has_gap = spans.of_line.is_empty() || moved.commits.iter().any(|commit| may_be_own(moved, commit));
            spans.reaches_head = true;
        }
        let passed = self.passed_by(&line).await?;
        for commit in passed.iter().take(SHORT_SERIES) {
            spans.of_others.extend(self.compare(commit, moved.head).await?);
        }
        spans.has_gap |= spans.of_others.len() < passed.len();
        Ok(spans)
    }

    /// The newest series comes first, so the present state gets its authors.
    async fn divide(&self, line: &Line<'_>, mut open: Vec<(usize, usize)>, spans: &mut Spans) -> ForgeResult<()> {
        let mut cost = 0;
        while let Some((before, after)) = open.pop() {
            let Some(mut span) = self.compare(line.id(before), line.id(after)).await? else {
                spans.has_gap = true;
                spans.reaches_head = false;
                continue;
            };
            cost += 1 + span.files.len() / FILES_A_COMPARISON;
            if !span.files.iter().any(|file| self.owner(&file.path).is_some()) {
                continue;
            }
            if before + 1 == after {
                span.author = line.commit(after).map(|commit| commit.author.clone());
                spans.of_line.push(span);
            } else if cost + open.len() >= COMPARISONS_MAX {
                spans.of_line.push(span);
            } else {
                open.extend(parts(before, after, SHORT_SERIES));
            }
        }
        spans.of_line.reverse();
        Ok(())
    }

    /// Whether the commit merges a batch that is not settled yet, and no commit of others.
    fn merges_only_a_batch(&self, line: &Line<'_>, before: usize, commit: &Commit) -> bool {
        let [first, second] = &commit.parents[..] else { return false };
        let listed = |id: &String| self.moved.commits.iter().find(|one| one.id == *id);
        let is_unsettled = self.recent.iter().any(|batch| batch.ended_at.is_none() && batch.head_sha.as_ref() == Some(second));
        let starts_on_line = |own: &Commit| own.parents.iter().all(|start| listed(start).is_none() || line.number_of(start).is_some());
        first == line.id(before) && is_unsettled && self.moved.own.contains(second) && listed(second).is_some_and(starts_on_line)
    }

    /// The merges and the heads of unfinished reads that a force-push has removed, or that a `git pull` has put on a side branch.
    async fn passed_by(&self, line: &Line<'_>) -> Result<Vec<String>, EffectError> {
        let is_passed = |id: &str| id != self.moved.head && (!self.moved.is_complete || line.number_of(id).is_none());
        let mut passed: Vec<String> = self.position.begun_heads.split_whitespace().filter(|id| is_passed(id)).map(str::to_owned).collect();
        for batch in self.recent {
            if let Some(merge) = &batch.merge_sha
                && !batch.is_followed
                && is_passed(merge)
                && (self.moved.contains(merge) || is_recorded(&self.relay.store, FOUND, batch.id).await?)
            {
                passed.push(merge.clone());
            }
        }
        Ok(passed)
    }
}

/// Whether it may merge a batch that is not settled yet.
fn may_be_own(moved: &Moved<'_>, commit: &Commit) -> bool {
    token_of(&commit.message).is_some() || commit.parents.iter().skip(1).any(|parent| moved.own.contains(parent))
}
