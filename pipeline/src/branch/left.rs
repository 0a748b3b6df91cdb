//! Lists the work that a move of the position leaves. It asks the forge nothing.

use std::collections::BTreeSet;

use deploys::file_names::is_kustomization;
use shared::StoreError;
use shared::read::admit::rewritten::{FOUND, is_recorded};
use shared::read::sweep::branches::{Position, RecentBatch};
use shared::read::sweep::unread::{BEHIND_LINE, UnreadFile, Work, WorkKind};
use shared::read::values::current;
use shared::store::Store;

use super::line::Line;
use super::{Moved, values};
use crate::forge::Commit;
use crate::service_layouts;

/// So many merges that the head has left behind are compared with it.
const PASSED_MERGES_MAX: usize = 4;

/// What a read has found. `position` is the one before.
pub(super) struct Found<'f> {
    pub moved: &'f Moved<'f>,
    pub position: &'f Position,
    pub recent: &'f [RecentBatch],
    /// Of the new position.
    pub number: u64,
    /// The read has looked for lost merges.
    pub has_searched: bool,
}

impl Found<'_> {
    pub async fn work(&self, store: &Store) -> Result<Vec<Work>, StoreError> {
        let mut work = self.work_for_files(store).await?;
        if !self.has_searched {
            work.push(self.row(WorkKind::LostMerges, 0, self.moved.head, self.moved.head));
        }
        Ok(work)
    }

    async fn work_for_files(&self, store: &Store) -> Result<Vec<Work>, StoreError> {
        let moved = self.moved;
        let Some(from) = moved.from else {
            return Ok(self.files(values::known_files(store, moved.project).await?));
        };

        let line = Line::of(moved);
        let series = self.series(&line);
        let mut needs_all_files = false;
        let mut work = Vec::new();
        if moved.is_complete {
            work.extend(
                series.into_iter().map(|(before, after)| self.row(WorkKind::Commits, after as u32, line.id(before), line.id(after))),
            );
        } else {
            work.push(self.row(WorkKind::Commits, line.last_number() as u32, from, moved.head));
            // A comparison of the two heads would miss a person who undoes a batch.
            let may_hide_a_batch = moved.commits.is_empty() && self.recent.iter().any(|batch| !batch.is_followed);
            needs_all_files = may_hide_a_batch || !moved.batches.is_empty();
        }

        let passed = self.passed_merges(store, &line).await?;
        work.extend(passed.iter().take(PASSED_MERGES_MAX).map(|merge| self.row(WorkKind::Commits, BEHIND_LINE, merge, moved.head)));
        if needs_all_files || passed.len() > PASSED_MERGES_MAX {
            work.push(self.row(WorkKind::AllFiles, BEHIND_LINE, moved.head, moved.head));
        }

        // The first row of a file says where its commits begin.
        work.extend(self.files_of_failed_batches(store).await?);
        let mut files = self.files_out_of_order(store).await?;
        files.extend(self.sources_of_outlines(store).await?);
        work.extend(self.files(files));
        Ok(work)
    }

    fn row(&self, kind: WorkKind, step: u32, before: &str, after: &str) -> Work {
        Work {
            kind,
            number: self.number,
            step,
            since_sha: self.moved.from.unwrap_or(self.moved.head).to_owned(),
            since_at: self.position.read_at,
            before_sha: before.to_owned(),
            after_sha: after.to_owned(),
            files: None,
            found_at: self.position.now,
        }
    }

    fn files(&self, paths: BTreeSet<String>) -> Vec<Work> {
        let row = self.row(WorkKind::File, 0, self.moved.head, self.moved.head);
        paths.into_iter().map(|path| Work { files: Some(vec![UnreadFile::at(path)]), ..row.clone() }).collect()
    }

    /// The series of commits of others. A commit that brings a batch stands alone, because the next commit may undo it.
    fn series(&self, line: &Line<'_>) -> Vec<(usize, usize)> {
        let mut series = line.ranges(|commit| line.batch_of(commit).is_some());
        series.retain(|&(before, after)| !line.commit(after).is_some_and(|commit| self.is_plain_merge(line, before, commit)));
        series
    }

    /// Whether the commit only merges one of Muster's commits into the line. Until the settlement, the database does not know its id.
    fn is_plain_merge(&self, line: &Line<'_>, before: usize, commit: &Commit) -> bool {
        let [first, second] = &commit.parents[..] else { return false };
        let listed = |id: &String| self.moved.commits.iter().find(|listed| listed.id == *id);
        let is_unsettled = self.recent.iter().any(|batch| batch.ended_at.is_none() && batch.head_sha.as_ref() == Some(second));
        let starts_on_line = |own: &Commit| own.parents.iter().all(|start| listed(start).is_none() || line.number_of(start).is_some());
        first == line.id(before) && is_unsettled && self.moved.own.contains(second) && listed(second).is_some_and(starts_on_line)
    }

    /// The merges that a force-push has removed, or that a `git pull` has put on a side branch.
    async fn passed_merges(&self, store: &Store, line: &Line<'_>) -> Result<Vec<String>, StoreError> {
        let mut passed = Vec::new();
        for batch in self.recent.iter().filter(|batch| !batch.is_followed) {
            let Some(merge) = &batch.merge_sha else { continue };
            let is_on_line = self.moved.is_complete && line.number_of(merge).is_some();
            if is_on_line || merge == self.moved.head {
                continue;
            }
            if self.moved.contains(merge) || is_recorded(store, FOUND, batch.id).await? {
                passed.push(merge.clone());
            }
        }
        Ok(passed)
    }

    /// An outline rests on other files, such as templates and components. A batch does not record what its edits of those do, or
    /// which patches it gives to a kustomization.
    async fn sources_of_outlines(&self, store: &Store) -> Result<Vec<String>, StoreError> {
        let mut files = Vec::new();
        for batch in self.recent.iter().filter(|batch| batch.merge_sha.is_some() && batch.ended_at >= Some(self.position.read_at)) {
            files.extend(current::files_of_batch(store, batch.id).await?);
        }
        if files.is_empty() {
            return Ok(files);
        }

        let outlines = service_layouts::outlines(store, &self.moved.project.path, &self.moved.project.target_branch).await?;
        files.retain(|path| {
            is_kustomization(path) && outlines.contains_key(path) || outlines.values().any(|outline| outline.rests_on(path))
        });
        Ok(files)
    }

    /// A commit since the start of such a batch may have added one of its keys. So these rows begin there.
    async fn files_of_failed_batches(&self, store: &Store) -> Result<Vec<Work>, StoreError> {
        let mut work = Vec::new();
        for batch in self.recent.iter().filter(|batch| batch.ended_at.is_some() && batch.merge_sha.is_none()) {
            let Some(start) = &batch.start_sha else { continue };
            let rows = self.files(values::underway::files_of_failed(store, batch.id).await?);
            work.extend(rows.into_iter().map(|row| Work { since_sha: start.clone(), since_at: batch.created_at, ..row }));
        }
        Ok(work)
    }

    /// A commit that was found before the merge of a batch can follow that batch in the history.
    async fn files_out_of_order(&self, store: &Store) -> Result<BTreeSet<String>, StoreError> {
        let mut files = BTreeSet::new();
        for batch in self.recent {
            if let (Some(merge), Some(ended_at)) = (&batch.merge_sha, batch.ended_at) {
                let found_by = if self.moved.own.contains(merge) { self.position.now } else { ended_at };
                files.extend(current::files_after_batch(store, batch.id, found_by).await?);
            }
        }
        Ok(files)
    }
}
