//! When the next look is due, and which commits it reads.

use std::collections::BTreeSet;

use model::decide::values::apply::Line;
use model::state::ApplyStatus;
use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};
use shared::read::values::apply::{Backlog, LastLook, OpenRow, PAGE_ROWS};

/// So a partition makes at most 720 calls in an hour.
const PAUSE_FOR_A_CALL_S: u64 = 5;
/// Other work of the same process can raise the number of calls that a look counts.
const PAUSE_AFTER_CALLS_MAX_S: u64 = 1_800;
/// A result is most likely soon after a merge, so the pause grows with the time since then.
const PAUSES_IN_QUIET_TIME: u64 = 8;
const QUIET_PAUSE_MAX_S: u64 = 300;
/// While little is left of the forge's hourly rate limit.
const PAUSE_AT_LOW_BUDGET_S: u64 = 600;

/// Commits of each kind that one look reads. It chooses by chance if there are more.
const NEWEST: usize = 2;
const OF_PENDING: usize = 5;
const WATCHED: usize = 6;
const OF_FAILURES: usize = 1;
const OTHERS: usize = 3;
const OF_OLD_SUCCESSES: usize = 6;
/// Most commits that wait to be read.
const WATCHED_MAX: usize = 100;

/// Every second look takes the newest requests.
pub(super) fn page(rows: u64) -> u64 {
    if rand::random() { 0 } else { rand::random_range(0..rows.div_ceil(PAGE_ROWS).max(1)) }
}

pub(super) fn pause_after(calls: u64) -> u64 {
    (calls * PAUSE_FOR_A_CALL_S).min(PAUSE_AFTER_CALLS_MAX_S)
}

pub(super) fn pause_s(last: &LastLook, backlog: &Backlog, is_budget_low: bool) -> u64 {
    let least = if is_budget_low { PAUSE_AT_LOW_BUDGET_S } else { (backlog.quiet_s / PAUSES_IN_QUIET_TIME).min(QUIET_PAUSE_MAX_S) };
    last.pause_s.max(least)
}

/// The column `apply_look.progress`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Progress {
    /// The head of the branch at the last look.
    head: Option<String>,
    /// Commits that were never read, and those on which an awaited check was running.
    watched: BTreeSet<String>,
}

impl Progress {
    /// Adds the commits that are new since the last look.
    pub fn advance(&mut self, line: &Line) {
        let newest_first = || line.commits.iter().rev();
        self.watched.extend(newest_first().take_while(|commit| self.head.as_ref() != Some(*commit)).cloned());
        self.watched = newest_first().filter(|commit| self.watched.contains(*commit)).take(WATCHED_MAX).cloned().collect();
        self.head = line.commits.last().cloned();
    }

    pub fn note_read(&mut self, commit: &str, is_underway: bool) {
        if is_underway {
            self.watched.insert(commit.to_owned());
        } else {
            self.watched.remove(commit);
        }
    }

    /// The commits to read, the most promising first. The last ones are any, because a person can run an old job again.
    pub fn commits(&self, line: &Line, rows: &[OpenRow], applied: &[OpenRow]) -> Vec<String> {
        let own = |row: &OpenRow| row.commit_sha.clone();
        let kinds: [(BTreeSet<String>, usize); 8] = [
            (rows.iter().filter(|row| row.status == ApplyStatus::Pending).filter_map(own).collect(), OF_PENDING),
            (line.commits.iter().rev().take(NEWEST).cloned().collect(), NEWEST),
            (self.watched.clone(), WATCHED),
            (rows.iter().filter_map(|row| row.result_sha.clone()).collect(), OF_FAILURES),
            (rows.iter().filter_map(own).chain(line.commits.iter().cloned()).collect(), OTHERS),
            (commits_of_successes(applied.iter().take(1)), NEWEST),
            (commits_of_successes(applied.iter().filter(|row| row.is_overdue)), OF_OLD_SUCCESSES),
            (commits_of_successes(applied.iter().chain(rows)), OTHERS),
        ];
        let mut chosen = Vec::new();
        for (commits, most) in kinds {
            let mut commits: Vec<String> = commits.into_iter().filter(|commit| !chosen.contains(commit)).collect();
            commits.shuffle(&mut rand::rng());
            chosen.extend(commits.into_iter().take(most));
        }
        chosen
    }
}

fn commits_of_successes<'r>(rows: impl Iterator<Item = &'r OpenRow>) -> BTreeSet<String> {
    rows.flat_map(|row| &row.expected.passed).map(|success| success.commit.clone()).collect()
}
