//! Decides whether a merged request is applied, from the checks of its merge commit and of later commits.

mod expected;
mod line;

use std::collections::{BTreeMap, BTreeSet};

pub use expected::{Expected, ExpectedFile, FileAt, FilesAt, Passed, expected_of};
pub use line::Line;

use crate::rules::Pattern;
use crate::settings::apply_checks::checks_of;
use crate::state::ApplyStatus;

/// What a check reports. If a pattern matches several checks of a commit, the last of these results decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckResult {
    Passed,
    /// It was skipped or cancelled.
    NotRun,
    /// It runs, or waits for a person.
    Underway,
    Failed,
}

/// The newest report of one check on a commit of the target branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BranchCheck {
    pub name: String,
    pub result: CheckResult,
    pub url: Option<String>,
}

/// What one look has read on the forge, by commit.
#[derive(Debug, Default)]
pub struct Seen {
    pub checks: BTreeMap<String, Vec<BranchCheck>>,
    pub files: BTreeMap<String, FilesAt>,
}

/// The state of a request, with the check that explains it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    pub status: ApplyStatus,
    pub check: String,
    pub url: Option<String>,
    /// The commit on which the check has reported.
    pub commit: Option<String>,
}

/// A merged request that is neither applied nor replaced.
pub struct Awaited<'a> {
    pub expected: &'a Expected,
    pub before: &'a Verdict,
    /// The first commit that has its change.
    pub commit: &'a str,
    pub is_overdue: bool,
    /// The setting `apply_checks`.
    pub entries: &'a [String],
    pub line: &'a Line,
}

impl Expected {
    /// The checks that apply its files. Each must pass.
    pub fn checks(&self, entries: &[String]) -> BTreeSet<String> {
        self.files.iter().flat_map(|file| checks_of(entries, &file.path)).collect()
    }

    /// The checks that have not passed yet.
    pub fn missing(&self, entries: &[String]) -> BTreeSet<String> {
        let mut checks = self.checks(entries);
        checks.retain(|check| self.passed.iter().all(|passed| passed.pattern != *check));
        checks
    }

    fn files_of(&self, check: &str, entries: &[String]) -> Vec<&ExpectedFile> {
        self.files.iter().filter(|file| checks_of(entries, &file.path).contains(check)).collect()
    }
}

/// The check that decides among those whose names match.
pub fn deciding<'c>(checks: &'c [BranchCheck], pattern: &str) -> Option<&'c BranchCheck> {
    let pattern = Pattern::new(pattern);
    checks.iter().filter(|check| pattern.matches_text(&check.name)).max_by_key(|check| check.result)
}

impl<'a> Awaited<'a> {
    /// The reports of a check on the commits that have the change, the oldest first.
    fn reports<'s>(&self, pattern: &str, seen: &'s Seen) -> Vec<(&'s str, &'s BranchCheck)> {
        let read = self.line.starting_at(self.commit).filter_map(|commit| seen.checks.get_key_value(commit));
        read.filter_map(|(commit, checks)| Some((commit.as_str(), deciding(checks, pattern)?))).collect()
    }

    /// The first success. If that is on a later commit, whose files may be unreadable, also the newest one.
    fn successes<'s>(&self, pattern: &str, seen: &'s Seen) -> Vec<(&'s str, &'s BranchCheck)> {
        let mut all = self.reports(pattern, seen).into_iter().filter(|(_, check)| check.result == CheckResult::Passed);
        let Some(first) = all.next() else { return Vec::new() };
        let mut successes = vec![first];
        if first.0 != self.commit {
            successes.extend(all.next_back());
        }
        successes
    }

    /// A success on a later commit counts only after a look at the files there. Returns each such commit with a file.
    pub fn files_to_read(&self, seen: &Seen) -> Vec<(String, &'a ExpectedFile)> {
        let mut wanted = Vec::new();
        for pattern in self.expected.missing(self.entries) {
            for (commit, _) in self.successes(&pattern, seen) {
                if commit != self.commit {
                    wanted.extend(self.expected.files_of(&pattern, self.entries).into_iter().map(|file| (commit.to_owned(), file)));
                }
            }
        }
        wanted
    }

    fn passed(&self, pattern: &str, seen: &Seen) -> Option<Passed> {
        let files = self.expected.files_of(pattern, self.entries);
        let is_unclear = |commit: &str| {
            commit != self.commit && seen.files.get(commit).is_some_and(|there| files.iter().any(|file| file.may_hide_entry(there)))
        };
        let (commit, check) = self.successes(pattern, seen).into_iter().find(|&(commit, _)| !is_unclear(commit))?;
        let mut is_replaced = false;
        if commit != self.commit {
            let there = seen.files.get(commit)?;
            is_replaced = !files.iter().all(|file| file.is_in(there));
        }
        // Its own commit may have been applied before the later one.
        if is_replaced && self.before.status == ApplyStatus::Pending && !seen.checks.contains_key(self.commit) {
            return None;
        }
        Some(Passed {
            pattern: pattern.to_owned(),
            name: check.name.clone(),
            url: check.url.clone(),
            commit: commit.to_owned(),
            is_replaced,
        })
    }

    /// A failure counts unless the check still runs on an earlier commit, or has passed on another one.
    fn failure(&self, pattern: &str, seen: &Seen) -> Option<Verdict> {
        let (commit, check) = self.reports(pattern, seen).into_iter().find(|(_, check)| check.result != CheckResult::NotRun)?;
        if check.result != CheckResult::Failed || !self.successes(pattern, seen).is_empty() {
            return None;
        }
        Some(Verdict { status: ApplyStatus::Failed, check: check.name.clone(), url: check.url.clone(), commit: Some(commit.to_owned()) })
    }

    /// The new state, and all checks that have passed so far. `None`: no check applies its files any more.
    pub fn judge(&self, seen: &Seen) -> Option<(Verdict, Expected)> {
        let mut expected = self.expected.clone();
        let checks = expected.checks(self.entries);
        expected.passed.retain(|passed| checks.contains(&passed.pattern));
        expected.passed.extend(self.expected.missing(self.entries).iter().filter_map(|pattern| self.passed(pattern, seen)));
        let missing = expected.missing(self.entries);
        let Some(awaited) = missing.first() else {
            let last = expected.passed.iter().max_by_key(|passed| passed.is_replaced)?.clone();
            let status = if last.is_replaced { ApplyStatus::Replaced } else { ApplyStatus::Applied };
            return Some((Verdict { status, check: last.name, url: last.url, commit: Some(last.commit) }, expected));
        };
        // Only a success ends a failure, so a job that runs again causes no second event.
        let still_fails = self.before.status == ApplyStatus::Failed
            && missing.iter().any(|pattern| Pattern::new(pattern.as_str()).matches_text(&self.before.check));
        let status = if self.is_overdue { ApplyStatus::NotConfirmed } else { ApplyStatus::Pending };
        let verdict = match missing.iter().find_map(|pattern| self.failure(pattern, seen)) {
            _ if still_fails => self.before.clone(),
            Some(failure) => failure,
            None => Verdict { status, check: awaited.clone(), url: None, commit: None },
        };
        Some((verdict, expected))
    }
}
