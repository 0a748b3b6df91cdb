//! The steps for a series of commits: list its files, find its moves, and carry them. Each returns the work that follows from it.

use std::collections::BTreeSet;

use edits::Format;
use model::paths::is_allowed;
use shared::StoreError;
use shared::read::moves::to_carry;
use shared::read::partitions::Partition;
use shared::read::sweep::branches::RecentBatch;
use shared::read::sweep::unread::{BEHIND_LINE, NEW_FOLDERS, Unread, UnreadFile, Work, WorkKind};

use super::line::{Line, parts};
use super::moves::{self, Comparison, PATH_BYTES_MAX};
use super::next::{PART_FILES, has_used_up_attempts, is_final, is_unlisted};
use super::reader::{Compared, Reader};
use super::{Moved, accesses, own, partitions_of, read, rewrites, values};
use crate::forge::{FileDifference, ForgeError, ForgeResult};
use crate::relay::EffectError;
use crate::service_layouts;

/// A longer series is halved. A shorter one is divided into its commits.
const SHORT_SERIES: usize = 4;

enum Change {
    /// No partition has one of the files.
    Elsewhere,
    /// All files have kept their paths.
    Edits,
    /// A file was added or deleted, or has the former content of another one. So it may have moved.
    Paths,
}

fn classify(files: &[FileDifference], partitions: &[Partition]) -> Change {
    if !files.iter().any(|file| is_owned(&file.path, partitions)) {
        Change::Elsewhere
    } else if files.iter().all(|file| file.before.is_some() && file.after.is_some()) && moves::with_moved_contents(files).is_empty() {
        Change::Edits
    } else {
        Change::Paths
    }
}

impl Reader<'_> {
    pub(super) async fn list_files(&mut self, row: &Unread) -> Result<Vec<Work>, EffectError> {
        let work = &row.work;
        let files = match self.compare(work).await {
            Ok(files) => files,
            Err(error) => return self.go_on_without_list(row, error).await,
        };
        let partitions = partitions_of(&self.relay.store, self.project).await?;

        let own = match classify(&files, &partitions) {
            Change::Elsewhere => Vec::new(),
            Change::Edits => file_rows(work, files.iter().map(with_ids), &partitions),
            Change::Paths => {
                let relevant = files.iter().filter(|file| is_owned(&file.path, &partitions) || may_be_end_of_move(file));
                let listed = Work { files: Some(relevant.map(with_ids).collect()), ..work.clone() };
                let smaller = self.divide(row, &listed).await?;
                if !smaller.is_empty() {
                    return Ok(smaller);
                }
                vec![Work { kind: WorkKind::Comparison, ..listed }]
            }
        };

        let resting = self.resting_on_others(&files, &partitions).await?;
        let mut next = file_rows(work, resting.into_iter().map(UnreadFile::at), &partitions);
        next.extend(own);

        // A new layout can name other files and other versions.
        if files.iter().any(|file| service_layouts::PATHS.contains(&file.path.as_str())) {
            next.push(Work { kind: WorkKind::AllFiles, files: None, ..work.clone() });
        }
        Ok(next)
    }

    /// The charts and kustomizations that use a changed file outside the partitions, such as a library. That file gets no row.
    async fn resting_on_others(&self, files: &[FileDifference], partitions: &[Partition]) -> Result<Vec<String>, StoreError> {
        let others: Vec<&str> = files.iter().map(|file| file.path.as_str()).filter(|path| !is_owned(path, partitions)).collect();
        if others.is_empty() {
            return Ok(Vec::new());
        }

        let mut outlines = service_layouts::outlines(&self.relay.store, &self.project.path, &self.project.target_branch).await?;
        outlines.retain(|path, outline| others.iter().any(|other| outline.rests_on(other)) && files.iter().all(|file| file.path != *path));
        Ok(outlines.into_keys().collect())
    }

    /// The forge may have lost a commit, or may refuse a very large comparison for good. Then all files are read.
    async fn go_on_without_list(&self, row: &Unread, error: ForgeError) -> Result<Vec<Work>, EffectError> {
        let gives_up = match error {
            _ if !is_final(row, &error) => false,
            ForgeError::NotFound { .. } => true,
            // The row stays if a held file may have moved.
            ForgeError::Refused { .. } | ForgeError::Unexpected { .. } => !self.may_continue(row, &BTreeSet::new()).await?,
            _ => false,
        };
        if !gives_up {
            return Err(error.into());
        }

        let Work { before_sha, after_sha, .. } = &row.work;
        let skipped = format!("the search for moved files ({error})");
        read::tell_of_skipped(&self.relay.store, self.project, Some(before_sha), after_sha, &skipped).await?;
        // The forge would not list these commits either.
        Ok(vec![Work { kind: WorkKind::AllFiles, files: None, since_sha: after_sha.clone(), ..row.work.clone() }])
    }

    /// Single commits show a move more clearly. Returns nothing if the series stays whole.
    async fn divide(&mut self, row: &Unread, listed: &Work) -> Result<Vec<Work>, EffectError> {
        if listed.step == BEHIND_LINE {
            return Ok(Vec::new());
        }

        let head = self.head.clone();
        let moved = self.commits_since(row, &head).await?;
        let line = Line::of(&moved);
        let (Some(first), Some(last)) = (line.number_of(&listed.before_sha), line.number_of(&listed.after_sha)) else {
            return Ok(Vec::new());
        };
        if !moved.is_complete || last <= first + 1 {
            return Ok(Vec::new());
        }

        let part = |(before, after): (usize, usize)| Work {
            step: listed.step.saturating_sub((last - after) as u32),
            before_sha: line.id(before).to_owned(),
            after_sha: line.id(after).to_owned(),
            ..listed.clone()
        };
        Ok(parts(first, last, SHORT_SERIES).into_iter().map(part).collect())
    }

    pub(super) async fn find_moves(&mut self, row: &Unread, rows: &[Unread]) -> Result<Vec<Work>, EffectError> {
        let work = &row.work;
        let paths: BTreeSet<String> = work.paths().cloned().collect();
        for earlier in rows.iter().take_while(|earlier| earlier.id != row.id) {
            if is_unlisted(earlier) && self.may_continue(earlier, &paths).await? {
                let why = "a later move may continue one of theirs".to_owned();
                return Err(ForgeError::Unread { commit: earlier.work.after_sha.clone(), why }.into());
            }
        }

        let files = match self.compare(work).await {
            Ok(files) => files,
            Err(error) => return self.go_on_without_list(row, error).await,
        };
        let passed = self.passed_batch(work).await?;
        let head = self.head.clone();
        let moved = self.commits_since(row, &head).await?;
        let (before, after) = (&work.before_sha, &work.after_sha);
        let author = Line::of(&moved).author_between(before, after);
        let has_inner_commits = !moved.commits.iter().any(|commit| commit.id == *after && commit.parents == [before.as_str()]);
        let comparison = Comparison { number: row.id, before, after, author, files: &files, passed: passed.as_ref(), has_inner_commits };
        let found = match moves::find(self.relay, self.project, &comparison).await {
            // The forge may refuse these commits for good.
            Err(EffectError::Forge(error)) if has_inner_commits && read::may_last(&error) && has_used_up_attempts(row) => {
                moves::find(self.relay, self.project, &Comparison { has_inner_commits: false, ..comparison }).await?
            }
            found => found?,
        };

        // An earlier commit may have made the first half of a move.
        let moving: BTreeSet<&String> = found.iter().flat_map(|found| [&found.from, &found.to]).collect();
        let listed: BTreeSet<&String> = files.iter().map(|file| &file.path).collect();
        let halves = moving.difference(&listed).map(|path| UnreadFile::at((*path).clone()));
        let changed: Vec<UnreadFile> = files.iter().map(with_ids).chain(halves).collect();

        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let mut next = file_rows(work, changed, &partitions);
        if !moving.is_empty() {
            let files = moving.into_iter().cloned().map(UnreadFile::at).collect();
            next.push(Work { kind: WorkKind::Moves, files: Some(files), ..work.clone() });
        }
        Ok(next)
    }

    /// The batch whose merge this row compares with the head.
    async fn passed_batch(&self, work: &Work) -> Result<Option<RecentBatch>, StoreError> {
        if work.step != BEHIND_LINE {
            return Ok(None);
        }
        let recent = read::recent_batches(&self.relay.store, self.project, work.since_at).await?;
        Ok(recent.into_iter().find(|batch| batch.merge_sha.as_ref() == Some(&work.before_sha)))
    }

    pub(super) async fn carry_moves(&mut self, row: &Unread, rows: &[Unread]) -> Result<Vec<Work>, EffectError> {
        let mut open = to_carry(&self.relay.store, &self.project.path, &self.project.target_branch).await?;
        open.retain(|found| found.commit_sha == row.work.after_sha);

        for part in open.chunks(PART_FILES) {
            let left: BTreeSet<&str> = part.iter().map(|found| found.from.as_str()).collect();
            self.record_before_move(row, rows, &left).await?;
            let landed = own::landed(&self.relay.store, &Moved::new(self.project, Some(&self.head), &self.head)).await?;
            moves::carry(self.relay, self.project, part, &landed.unsettled).await?;
        }
        Ok(Vec::new())
    }

    /// Records the unread commits at the old paths.
    async fn record_before_move(&mut self, row: &Unread, rows: &[Unread], left: &BTreeSet<&str>) -> Result<(), EffectError> {
        let is_left = |other: &&Unread| other.work.paths().any(|path| left.contains(path.as_str()));
        let oldest = rows.iter().find(is_left).unwrap_or(row);
        let before = row.work.before_sha.as_str();
        if oldest.work.since_sha == before {
            return Ok(());
        }

        let head = self.head.clone();
        let mut moved = self.commits_since(oldest, &head).await?;
        if Line::of(&moved).number_of(before).is_none() {
            return Ok(());
        }
        moved.head = before;
        values::record_before_move(self.relay, &moved, &head, self.read_at, left).await
    }

    pub(super) async fn list_all_files(&mut self, row: &Unread) -> Result<Vec<Work>, EffectError> {
        // The layout comes first, because a later change of the folders asks for all files only if it finds one.
        values::layout::refresh(&self.relay.store, self.project.at(&*self.relay.forge, &self.head)).await?;
        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let mut paths = BTreeSet::new();
        for partition in &partitions {
            let files = values::first::deploy_files(self.relay, self.project.at(&*self.relay.forge, &self.head), partition).await?;
            paths.extend(files.into_iter().map(|(path, _)| path));
        }

        // The entries of a new folder are no edits. `adopt` records them.
        if row.work.step != NEW_FOLDERS {
            accesses::record_all(self.relay, &Moved::new(self.project, Some(&self.head), &self.head), &partitions).await?;
        }
        Ok(file_rows(&row.work, paths.into_iter().map(UnreadFile::at), &partitions))
    }

    pub(super) async fn search_lost_merges(&mut self, row: &Unread) -> Result<Vec<Work>, EffectError> {
        let head = self.head.clone();
        let moved = self.commits_since(row, &head).await?;
        rewrites::check_until(self.relay, &moved, row.work.found_at).await?;
        Ok(Vec::new())
    }

    async fn compare(&mut self, work: &Work) -> ForgeResult<Vec<FileDifference>> {
        if let Some(last) = self.compared.as_ref().filter(|last| last.before == work.before_sha && last.after == work.after_sha) {
            return Ok(last.files.clone());
        }
        let files = self.relay.forge.changed_files(self.project, &work.before_sha, &work.after_sha).await?;
        self.compared = Some(Compared { before: work.before_sha.clone(), after: work.after_sha.clone(), files: files.clone() });
        Ok(files)
    }
}

fn is_owned(path: &str, partitions: &[Partition]) -> bool {
    path.len() <= PATH_BYTES_MAX && partitions.iter().any(|partition| is_allowed(path, &partition.settings.allowed_prefixes))
}

/// A file can move out of all partitions, and a later commit can move it back.
fn may_be_end_of_move(file: &FileDifference) -> bool {
    (file.before.is_none() || file.after.is_none()) && file.path.len() <= PATH_BYTES_MAX && Format::of(&file.path).is_some()
}

fn with_ids(file: &FileDifference) -> UnreadFile {
    UnreadFile { ids: Some([file.before.clone(), file.after.clone()]), ..UnreadFile::at(file.path.clone()) }
}

/// One row for each file that a partition has.
fn file_rows(work: &Work, files: impl IntoIterator<Item = UnreadFile>, partitions: &[Partition]) -> Vec<Work> {
    let row = Work { kind: WorkKind::File, files: None, ..work.clone() };
    files.into_iter().filter(|file| is_owned(&file.path, partitions)).map(|file| Work { files: Some(vec![file]), ..row.clone() }).collect()
}
