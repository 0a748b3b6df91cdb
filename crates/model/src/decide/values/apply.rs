//! Decides whether a merged request is applied, from the checks of its merge commit and of later commits.

mod expected;
mod line;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::rules::Pattern;
use crate::settings::apply_checks::checks_of;
use crate::state::ApplyStatus;
pub use expected::{Expected, ExpectedFile, FileAt, FilesAt, Passed, expected_of};
pub use line::Line;

/// Most checks of a commit that a request names.
const NAMES_MAX: usize = 20;
const NAME_CHARS_MAX: usize = 200;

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
    /// Its other names, with its workflow or its trigger: `CD / apply`, `CD / apply (push)`.
    pub long_names: Vec<String>,
    /// Its run may not have applied the commit. So it counts only for a pattern with this end, such as ` (schedule)`.
    pub required_end: Option<String>,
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
    /// While it waits: the checks that its commit has, if they were read.
    pub found_checks: Option<Vec<String>>,
    /// It is replaced, and its check had failed before.
    pub had_failed: bool,
}

impl Verdict {
    pub fn new(status: ApplyStatus, check: String, url: Option<String>, commit: Option<String>) -> Self {
        Self { status, check, url, commit, found_checks: None, had_failed: false }
    }
}

/// A merged request whose state can still change.
pub struct Awaited<'a> {
    pub expected: &'a Expected,
    pub before: &'a Verdict,
    /// The first commit that has its change.
    pub commit: &'a str,
    /// `apply_limit_s` has passed since its merge; for an applied request, since its success.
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

/// The check that decides among those whose names match, under the name that matches.
pub fn deciding(checks: &[BranchCheck], pattern: &str) -> Option<BranchCheck> {
    // Otherwise `deploy*` would match each job of a workflow `deploy`.
    let is_long = pattern.contains(" / ");
    let is_asked_for = |check: &&BranchCheck| check.required_end.as_ref().is_none_or(|end| pattern.ends_with(end.as_str()));
    let pattern = Pattern::new(pattern);
    let matching = checks.iter().filter(is_asked_for).filter_map(|check| {
        let long_names = if is_long { &check.long_names[..] } else { &[] };
        Some((std::iter::once(&check.name).chain(long_names).find(|name| pattern.matches_text(name))?, check))
    });
    let (name, check) = matching.max_by_key(|(_, check)| check.result)?;
    Some(BranchCheck { name: name.clone(), ..check.clone() })
}

/// The names of some checks. Those that share the longest start with the awaited one come first, because it may have a typing error.
fn names_of(checks: &[BranchCheck], awaited: &str) -> Vec<String> {
    let names: BTreeSet<&String> = checks.iter().map(|check| check.long_names.first().unwrap_or(&check.name)).collect();
    let mut names = Vec::from_iter(names);
    names.sort_by_key(|name| Reverse(name.chars().zip(awaited.chars()).take_while(|(one, other)| one == other).count()));
    names.into_iter().take(NAMES_MAX).map(|name| name.chars().take(NAME_CHARS_MAX).collect()).collect()
}

impl<'a> Awaited<'a> {
    /// The reports of a check on the commits that have the change, the oldest first.
    fn reports<'s>(&self, pattern: &str, seen: &'s Seen) -> Vec<(&'s str, BranchCheck)> {
        let taken_back = self.expected.taken_back.iter().find(|success| success.pattern == pattern);
        let first = taken_back.map_or(self.commit, |success| success.commit.as_str());
        let read = self.line.starting_at(first).filter_map(|commit| seen.checks.get_key_value(commit));
        read.filter_map(|(commit, checks)| Some((commit.as_str(), deciding(checks, pattern)?))).collect()
    }

    /// The first success. If that is on a later commit, whose files may be unreadable, also the newest one.
    fn successes<'s>(&self, pattern: &str, seen: &'s Seen) -> Vec<(&'s str, BranchCheck)> {
        let mut all = self.reports(pattern, seen).into_iter().filter(|(_, check)| check.result == CheckResult::Passed);
        let Some(first) = all.next() else { return Vec::new() };
        let mut successes = vec![first];
        if successes[0].0 != self.commit {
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
        Some(Passed { pattern: pattern.to_owned(), name: check.name, url: check.url, commit: commit.to_owned(), is_replaced })
    }

    /// A failure counts unless the check still runs on an earlier commit, or has passed on another one.
    fn failure(&self, pattern: &str, seen: &Seen) -> Option<Verdict> {
        let (commit, check) = self.reports(pattern, seen).into_iter().find(|(_, check)| check.result != CheckResult::NotRun)?;
        if check.result != CheckResult::Failed || !self.successes(pattern, seen).is_empty() {
            return None;
        }
        Some(Verdict::new(ApplyStatus::Failed, check.name, check.url, Some(commit.to_owned())))
    }

    /// Removes each success whose check has since failed on the same commit, and returns the last of these failures.
    fn take_back(expected: &mut Expected, seen: &Seen) -> Option<Verdict> {
        let mut failure = None;
        for success in std::mem::take(&mut expected.passed) {
            match seen.checks.get(&success.commit).and_then(|checks| deciding(checks, &success.pattern)) {
                Some(newest) if newest.result == CheckResult::Failed => {
                    failure = Some(Verdict::new(ApplyStatus::Failed, newest.name, newest.url, Some(success.commit.clone())));
                    expected.taken_back.retain(|earlier| earlier.pattern != success.pattern);
                    expected.taken_back.push(success);
                }
                _ => expected.passed.push(success),
            }
        }
        failure
    }

    fn has_failed(&self, patterns: &BTreeSet<String>, seen: &Seen) -> bool {
        let mut own = patterns.iter().filter_map(|pattern| deciding(seen.checks.get(self.commit)?, pattern));
        self.before.status == ApplyStatus::Failed || own.any(|check| check.result == CheckResult::Failed)
    }

    /// The new state, and all checks that have passed so far. `None`: no check applies its files any more.
    pub fn judge(&self, seen: &Seen) -> Option<(Verdict, Expected)> {
        let mut expected = self.expected.clone();
        let checks = expected.checks(self.entries);
        expected.passed.retain(|passed| checks.contains(&passed.pattern));
        if let Some(failure) = Self::take_back(&mut expected, seen) {
            return Some((failure, expected));
        }
        if self.before.status == ApplyStatus::Applied {
            // A success is final when it was read once more after the limit.
            if self.is_overdue {
                expected.passed.retain(|success| !seen.checks.contains_key(&success.commit));
            }
            return Some((self.before.clone(), expected));
        }
        expected.passed.extend(self.expected.missing(self.entries).iter().filter_map(|pattern| self.passed(pattern, seen)));
        let missing = expected.missing(self.entries);
        let Some(awaited) = missing.first() else {
            let last = expected.passed.iter().max_by_key(|passed| passed.is_replaced)?.clone();
            let status = if last.is_replaced { ApplyStatus::Replaced } else { ApplyStatus::Applied };
            let had_failed = last.is_replaced && self.has_failed(&checks, seen);
            return Some((Verdict { had_failed, ..Verdict::new(status, last.name, last.url, Some(last.commit)) }, expected));
        };
        // Only a success ends a failure, so a job that runs again causes no second event.
        let still_fails = self.before.status == ApplyStatus::Failed
            && missing.iter().any(|pattern| Pattern::new(pattern.as_str()).matches_text(&self.before.check));
        let status = if self.is_overdue { ApplyStatus::NotConfirmed } else { ApplyStatus::Pending };
        let verdict = match missing.iter().find_map(|pattern| self.failure(pattern, seen)) {
            _ if still_fails => self.before.clone(),
            Some(failure) => failure,
            None => {
                let found = seen.checks.get(self.commit).map(|checks| names_of(checks, awaited));
                Verdict {
                    found_checks: found.or_else(|| self.before.found_checks.clone()),
                    ..Verdict::new(status, awaited.clone(), None, None)
                }
            }
        };
        Some((verdict, expected))
    }
}
