//! One look at the checks of a partition: reads commits, their checks and some files, and judges the open requests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use model::decide::values::apply::{Awaited, CheckResult, FileAt, FilesAt, Line, Seen, Verdict, deciding};
use model::settings::Settings;
use shared::read::values::apply::OpenRow;
use shared::transactions::values::record_apply::Judged;

use super::schedule::Progress;
use crate::branch;
use crate::contents::texts;
use crate::forge::{Forge, ForgeError, ForgeResult, Kind, PathQuery, ProjectRef};
use crate::relay::{EffectError, Relay};

/// Many requests for a large file take long to judge. The next look continues.
const JUDGING_MAX: Duration = Duration::from_secs(5);

pub(super) struct Look<'l> {
    forge: &'l dyn Forge,
    project: ProjectRef,
    /// The setting `apply_checks`.
    entries: &'l [String],
    /// The merged requests that wait for a check, the last merge first.
    rows: Vec<OpenRow>,
    /// The applied requests whose checks can still fail, the newest first.
    applied: Vec<OpenRow>,
    /// The rows that need no check any more.
    obsolete: Vec<OpenRow>,
    line: Line,
    seen: Seen,
    /// The head of the branch, if a request without a known commit has got it.
    assigned_head: Option<String>,
    pub progress: Progress,
}

impl<'l> Look<'l> {
    pub fn new(forge: &'l dyn Forge, settings: &'l Settings, rows: Vec<OpenRow>, applied: Vec<OpenRow>, progress: Progress) -> Self {
        let entries = &settings.apply_checks[..];
        let (rows, obsolete) = rows.into_iter().partition(|row| row.is_merged && !row.expected.checks(entries).is_empty());
        let project = ProjectRef::of(settings);
        Self {
            forge,
            project,
            entries,
            rows,
            applied,
            obsolete,
            line: Line::default(),
            seen: Seen::default(),
            assigned_head: None,
            progress,
        }
    }

    /// What was read before an error stays.
    pub async fn read(&mut self, relay: &Relay) -> Result<(), EffectError> {
        self.assign_head(relay).await?;
        if let Some(oldest) = self.rows.last().and_then(|row| row.commit_sha.clone()) {
            self.line = Line::of(&branch::commits_after(relay, &self.project, &oldest).await?);
            self.progress.advance(&self.line);
        }
        self.read_checks().await?;
        Ok(self.read_files().await?)
    }

    /// The stored head can be older than a change that an operator has declared merged, so the branch is read first.
    async fn assign_head(&mut self, relay: &Relay) -> Result<(), EffectError> {
        if self.rows.iter().any(|row| row.commit_sha.is_none()) {
            let head = branch::head(relay, &self.project).await?;
            for row in &mut self.rows {
                row.commit_sha.get_or_insert_with(|| head.clone());
            }
            self.assigned_head = Some(head);
        }
        Ok(())
    }

    async fn read_checks(&mut self) -> ForgeResult<()> {
        let awaited: BTreeSet<String> = self.rows.iter().flat_map(|row| row.expected.missing(self.entries)).collect();
        let commits = self.progress.commits(&self.line, &self.rows, &self.applied);
        for commit in commits {
            let checks = match self.forge.branch_checks(&self.project, &commit).await {
                Err(ForgeError::NotFound { .. }) => Vec::new(),
                checks => checks?,
            };
            let is_underway = awaited.iter().filter_map(|name| deciding(&checks, name)).any(|check| check.result == CheckResult::Underway);
            self.progress.note_read(&commit, is_underway);
            self.seen.checks.insert(commit, checks);
        }
        Ok(())
    }

    async fn read_files(&mut self) -> ForgeResult<()> {
        // By commit and path: whether the text is needed.
        let mut wanted: BTreeMap<String, BTreeMap<String, bool>> = BTreeMap::new();
        for row in &self.rows {
            for (commit, file) in self.awaited(row, &row.verdict()).files_to_read(&self.seen) {
                *wanted.entry(commit).or_default().entry(file.path.clone()).or_default() |= file.needs_text();
            }
        }
        for (commit, paths) in wanted {
            let files = self.files_at(&commit, &paths).await?;
            self.seen.files.insert(commit, files);
        }
        Ok(())
    }

    async fn files_at(&self, commit: &str, paths: &BTreeMap<String, bool>) -> ForgeResult<FilesAt> {
        let queries: Vec<PathQuery> = paths.keys().map(|path| PathQuery { path: path.clone(), hash: false }).collect();
        let mut found = self.forge.existing_paths(&self.project, commit, &queries).await?;
        found.retain(|_, file| file.kind == Kind::File);
        let with_text = found.iter().filter(|(path, _)| paths.get(*path) == Some(&true));
        let with_text: Vec<(String, String)> = with_text.map(|(path, file)| (path.clone(), file.blob_id.clone())).collect();
        let read = texts(self.project.at(self.forge, commit), &with_text).await?;
        let mut read: BTreeMap<String, _> = with_text.into_iter().map(|(path, _)| path).zip(read).collect();
        let mut files = FilesAt::new();
        for (path, file) in found {
            let text = read.remove(&path).and_then(Result::ok);
            files.insert(path, FileAt { blob_id: file.blob_id, text });
        }
        Ok(files)
    }

    fn awaited<'a>(&'a self, row: &'a OpenRow, before: &'a Verdict) -> Awaited<'a> {
        // A request has no commit only if the forge did not answer, and then no check was read.
        let commit = row.commit_sha.as_deref().unwrap_or_default();
        Awaited { expected: &row.expected, before, commit, is_overdue: row.is_overdue, entries: self.entries, line: &self.line }
    }

    /// The rows that must be written or deleted.
    pub fn changes(&self) -> Vec<Judged> {
        let judged = |row: &OpenRow, state| Judged {
            operation: row.operation_id.clone(),
            read_version: row.version,
            commit: row.commit_sha.clone(),
            state,
        };
        let mut changes: Vec<Judged> = self.obsolete.iter().map(|row| judged(row, None)).collect();
        let stop_at = Instant::now() + JUDGING_MAX;
        for row in self.applied.iter().chain(&self.rows).take_while(|_| Instant::now() < stop_at) {
            let before = row.verdict();
            let state = self.awaited(row, &before).judge(&self.seen);
            let is_same = state.as_ref().is_some_and(|(verdict, expected)| *verdict == before && *expected == row.expected);
            let has_new_commit = self.assigned_head.is_some() && row.commit_sha == self.assigned_head;
            if !is_same || has_new_commit {
                changes.push(judged(row, state));
            }
        }
        changes
    }
}
