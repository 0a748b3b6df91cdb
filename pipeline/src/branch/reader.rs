//! Takes the rows of `unread_work`, does their steps, and stores how each attempt has ended.

use std::collections::BTreeSet;

use model::moment::Moment;
use shared::StoreError;
use shared::read::sweep::branches::Position;
use shared::read::sweep::unread::{self, Unread, Work, WorkKind};
use shared::transactions::sweep::note_work::{NoteWork, WorkNote};

use super::commit_list::CommitList;
use super::moves::{Needed, carry_left_holds};
use super::next::{self, FileRows, Goal, Run, is_unlisted, may_move};
use super::read::{self, Occasion};
use super::{Moved, accesses, own, places_of, position};
use crate::forge::{FileDifference, ForgeError, ProjectRef, SpareCalls};
use crate::relay::{EffectError, Relay};

/// A run ends after so many failures in a row, because the forge is then probably down.
const FAILURES_MAX: usize = 3;

/// Has moved the position of a branch to the head, and can do the work that is left.
pub struct Reader<'r> {
    pub(super) relay: &'r Relay,
    pub(super) project: &'r ProjectRef,
    /// The stored head. All steps work at this commit.
    pub(super) head: String,
    /// Just before the forge was asked for it.
    pub(super) read_at: Moment,
    /// Just before this reader has asked the forge for a head.
    asked_at: Moment,
    /// The last answers of the forge. The next row often needs the same ones.
    list: Option<CommitList>,
    pub(super) compared: Option<Compared>,
    /// In a row.
    failures: usize,
    pub(super) error: Option<ForgeError>,
}

/// The files that differ between two commits.
pub(super) struct Compared {
    pub before: String,
    pub after: String,
    pub files: Vec<FileDifference>,
}

/// How an attempt has ended.
#[derive(PartialEq, Eq)]
enum Attempt {
    Done,
    /// It has failed, or another process was quicker. The rows that were read are out of date.
    NotDone,
}

impl<'r> Reader<'r> {
    /// Asks the forge for the head, and moves the position there. One call if the branch has not moved.
    ///
    /// # Errors
    /// If the database or the forge does not answer. The position then stays.
    pub async fn at_head(relay: &'r Relay, project: &'r ProjectRef, occasion: Occasion) -> Result<Self, EffectError> {
        let read::Read { head, asked_at, list } = Box::pin(read::read(relay, project, occasion)).await?;
        Ok(Self { relay, project, head, read_at: asked_at, asked_at, list, compared: None, failures: 0, error: None })
    }

    pub fn head(&self) -> &str {
        &self.head
    }

    /// Does the rows that are due, while the forge has calls to spare.
    ///
    /// # Errors
    /// If the database does not answer, or a row has failed. That row stays.
    pub async fn catch_up(&mut self) -> Result<(), EffectError> {
        let rows = Box::pin(self.work(&mut Run::new(Goal::Due))).await?;
        if self.has_spare_calls() {
            Box::pin(self.compare_due_targets(&rows)).await?;
            Box::pin(carry_left_holds(self.relay, self.project, Needed::AllFiles)).await?;
        }

        let has_failed_row = rows.iter().any(|row| row.last_error.is_some());
        match self.error.take() {
            Some(error) if has_failed_row => Err(error.into()),
            _ => Ok(()),
        }
    }

    fn has_spare_calls(&self) -> bool {
        self.relay.forge.spare_calls() == SpareCalls::Available
    }

    /// Returns the rows that are left.
    pub(super) async fn work(&mut self, run: &mut Run<'_>) -> Result<Vec<Unread>, EffectError> {
        loop {
            let rows = self.read_rows().await?;
            if !self.may_go_on(run) {
                return Ok(rows);
            }

            if let Some(row) = run.commits(&rows) {
                self.attempt_commits(run, row, &rows).await?;
                continue;
            }

            let files = self.without_unlisted(run.files(&rows), &rows).await;
            if files.is_empty() {
                return Ok(rows);
            }
            for part in next::parts(files) {
                if !self.may_go_on(run) || self.attempt_files(run, &part).await? == Attempt::NotDone {
                    break;
                }
            }
        }
    }

    fn may_go_on(&self, run: &Run<'_>) -> bool {
        let can_wait = matches!(run.goal, Goal::Due);
        if can_wait && !self.has_spare_calls() {
            return false;
        }
        self.failures < FAILURES_MAX
    }

    /// Also takes the position to which they belong. Another process may have moved it.
    async fn read_rows(&mut self) -> Result<Vec<Unread>, StoreError> {
        let store = &self.relay.store;
        loop {
            let Position { head_sha, last_number, read_at, .. } = position(store, self.project).await?;
            let rows = unread::of_branch(store, &self.project.path, &self.project.target_branch).await?;

            let is_ahead = rows.iter().any(|row| row.work.number > last_number);
            if is_ahead && position(store, self.project).await?.last_number != last_number {
                continue;
            }
            if let Some(head) = head_sha {
                self.head = head;
                self.read_at = read_at;
            }
            return Ok(rows);
        }
    }

    /// Leaves out the files that commits without a list have changed, because they may have moved.
    async fn without_unlisted<'u>(&mut self, mut files: Vec<FileRows<'u>>, rows: &[Unread]) -> Vec<FileRows<'u>> {
        for row in rows.iter().filter(|row| is_unlisted(row)) {
            // The process that lists them goes on with the files.
            if !next::has_failed(row) {
                return Vec::new();
            }
            files.truncate(next::PART_FILES);
            let paths: BTreeSet<String> = files.iter().map(|file| file.path.clone()).collect();
            match self.differing(row, &paths).await {
                Ok(differing) => files.retain(|file| differing.iter().all(|other| other.path != *file.path)),
                Err(error) => {
                    self.error = Some(error);
                    return Vec::new();
                }
            }
        }
        files
    }

    async fn attempt_commits(&mut self, run: &mut Run<'_>, row: &Unread, rows: &[Unread]) -> Result<(), EffectError> {
        if !self.take(&[row]).await? {
            return Ok(());
        }
        let result = match row.work.kind {
            WorkKind::Commits => Box::pin(self.list_files(row)).await,
            WorkKind::Comparison => Box::pin(self.find_moves(row, rows)).await,
            WorkKind::Moves => Box::pin(self.carry_moves(row, rows)).await,
            WorkKind::AllFiles => Box::pin(self.list_all_files(row)).await,
            WorkKind::LostMerges => Box::pin(self.search_lost_merges(row)).await,
            WorkKind::File => Err(StoreError::corrupt("the row of a file was taken as one of commits".to_owned()).into()),
        };
        if self.finish(&[row], result).await? == Attempt::NotDone {
            run.given_up.insert(row.id);
        }
        Ok(())
    }

    async fn attempt_files(&mut self, run: &mut Run<'_>, part: &[FileRows<'_>]) -> Result<Attempt, EffectError> {
        let rows: Vec<&Unread> = part.iter().flat_map(|file| file.rows.iter().copied()).collect();
        if !self.take(&rows).await? {
            return Ok(Attempt::NotDone);
        }
        let result = Box::pin(self.record_files(part)).await;
        let is_outrun = matches!(result, Err(EffectError::Forge(ForgeError::Busy { .. })));
        let attempt = self.finish(&rows, result.map(|()| Vec::new())).await?;

        if is_outrun {
            let read = Box::pin(read::read(self.relay, self.project, Occasion::Other)).await?;
            self.asked_at = read.asked_at;
            self.list = read.list;
        } else if attempt == Attempt::NotDone && part.len() == 1 {
            run.given_up.extend(rows.iter().map(|row| row.id));
        }
        Ok(attempt)
    }

    async fn take(&self, rows: &[&Unread]) -> Result<bool, StoreError> {
        let versions = rows.iter().map(|row| (row.id, row.version)).collect();
        self.note(versions, WorkNote::Taken { pause_s: next::pause_s(attempts(rows)) }).await
    }

    async fn finish(&mut self, rows: &[&Unread], result: Result<Vec<Work>, EffectError>) -> Result<Attempt, EffectError> {
        let versions = rows.iter().map(|row| (row.id, row.version + 1)).collect();
        let error = match result {
            Ok(next) => {
                self.failures = 0;
                let is_noted = self.note(versions, WorkNote::Done { next }).await?;
                return Ok(if is_noted { Attempt::Done } else { Attempt::NotDone });
            }
            Err(error) => error,
        };

        // A lost race and a rate limit say nothing about the row, and a part is tried again as smaller ones.
        let is_passing = matches!(error, EffectError::Forge(ForgeError::Busy { .. } | ForgeError::RateLimited { .. }));
        let is_part = rows.iter().any(|row| row.work.paths().next() != rows[0].work.paths().next());
        let pause_s = if is_passing || is_part { 0 } else { next::pause_s(attempts(rows)) };
        self.note(versions, WorkNote::Failed { pause_s, error: error.to_string() }).await?;

        let EffectError::Forge(error) = error else { return Err(error) };
        tell_unread(self.project, &error.clone().into());
        self.failures = if matches!(error, ForgeError::RateLimited { .. }) { FAILURES_MAX } else { self.failures + 1 };
        self.error = Some(error);
        Ok(Attempt::NotDone)
    }

    async fn note(&self, rows: Vec<(u64, u64)>, note: WorkNote) -> Result<bool, StoreError> {
        let transaction = NoteWork { project: self.project.path.clone(), branch: self.project.target_branch.clone(), rows, note };
        self.relay.store.run(&transaction).await
    }

    /// A comparison of a target whose file has moved would end its accesses. The row of a file knows the authors, so it goes first.
    pub(super) async fn compare_due_targets(&self, rows: &[Unread]) -> Result<(), EffectError> {
        let open: Vec<&Unread> = rows.iter().filter(|row| may_move(row) || row.taken_for_s.is_some()).collect();
        if !open.is_empty() {
            let places = places_of(&self.relay.store, self.project).await?;
            let has_entries = |path: &String| places.iter().any(|places| places.is_source(path, None));
            if open.iter().any(|row| is_unlisted(row) || row.work.paths().any(has_entries)) {
                return Ok(());
            }
        }
        accesses::record_due(self.relay, &Moved::new(self.project, Some(&self.head), &self.head), self.asked_at).await
    }

    /// The commits from the start of a row up to `head`. None if the forge refuses their list for good.
    pub(super) async fn commits_since<'m>(&mut self, row: &'m Unread, head: &'m str) -> Result<Moved<'m>, EffectError>
    where
        'r: 'm,
    {
        let since = row.work.since_sha.as_str();
        let mut moved = Moved::new(self.project, Some(since), head);
        if since == head {
            return Ok(moved);
        }

        let list = match self.list.take().filter(|list| list.start == since && list.head == head) {
            Some(list) => list,
            None => match CommitList::read(self.relay, self.project, since, head).await {
                Err(error) if read::may_last(&error) && self.has_given_up_list(row, &error).await? => return Ok(moved),
                list => list?,
            },
        };
        list.fill(&mut moved);
        self.list = Some(list);

        let recent = read::recent_batches(&self.relay.store, self.project, row.work.since_at).await?;
        own::identify(&self.relay.store, &mut moved, &recent).await?;
        Ok(moved)
    }

    /// The position may have moved without the list. The log says so, and a second attempt of the row then needs none either.
    async fn has_given_up_list(&self, row: &Unread, error: &ForgeError) -> Result<bool, StoreError> {
        let has_gap = position(&self.relay.store, self.project).await?.skipped_at >= Some(row.work.since_at);
        Ok(if has_gap { row.attempts >= 1 } else { next::is_final(row, error) })
    }
}

pub fn tell_unread(project: &ProjectRef, error: &EffectError) {
    tracing::warn!(event = "branch_not_checked", project = project.path, branch = project.target_branch, %error);
}

/// With the present one.
fn attempts(rows: &[&Unread]) -> u32 {
    rows.iter().map(|row| row.attempts).max().unwrap_or(0) + 1
}
