//! Keeps the history of values equal to the branch: the commits of others, moved files, and keys that Muster has never set.

mod contents;
pub mod earlier;
mod file;
pub mod first;
pub mod image_names;

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::changed::Landed;
use model::ids::BatchId;
use model::moment::Moment;
use model::paths::is_allowed;
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::sweep::branches;
use shared::read::values::current::{self, CurrentRow, RowId};
use shared::read::values::{Branches, Present, keys};
use shared::store::Store;
use shared::transactions::values::record_commits::{FileCommit, RecordCommits, RecordCommitsOutcome};

use self::contents::Contents;
use self::file::KnownFile;
use super::line::Line;
use super::spans::{Scope, Spans};
use super::{ChangedFile, Moved, partitions_of};
use crate::forge::trailer::carries;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::relay::{EffectError, Relay};

/// The history is read again if another process has recorded commits meanwhile.
const ATTEMPTS: usize = 3;

type Files<'f> = BTreeMap<&'f str, KnownFile<'f>>;

/// The files of the branch that have a history.
pub(super) async fn known_files(relay: &Relay, project: &ProjectRef) -> Result<BTreeSet<String>, StoreError> {
    let Some(partition) = partitions_of(&relay.store, project).await?.pop() else { return Ok(BTreeSet::new()) };
    let branches = Branches::read(&relay.store).await?;
    let known = keys(&relay.store).await?;
    Ok(known.into_iter().filter(|key| branches.of(&key.partition_key) == branches.of(&partition.key)).map(|key| key.path).collect())
}

/// A second call for the same commits records nothing.
pub(super) async fn record(scope: Scope<'_>, spans: &Spans, files: &[ChangedFile]) -> Result<(), EffectError> {
    let Scope { relay, moved, .. } = scope;
    let left: BTreeSet<&str> = files.iter().flat_map(|file| &file.moved_from).map(String::as_str).collect();
    let present: BTreeSet<&str> = files.iter().map(|file| file.path.as_str()).collect();
    let mut contents = Contents::new(&*relay.forge, moved.project);
    files.iter().for_each(|file| contents.know(moved.head, &file.path, file.blob_id.as_ref()));
    left.iter().for_each(|path| contents.know(moved.head, path, None));
    for span in &spans.of_line {
        for file in span.files.iter().filter(|file| present.contains(file.path.as_str()) || left.contains(file.path.as_str())) {
            contents.know(&span.before, &file.path, file.before.as_ref());
            contents.know(&span.after, &file.path, file.after.as_ref());
        }
    }
    let merged = merged_unsettled(scope).await?;
    let mut recorder = Recorder { relay, moved, begun_at: scope.position.now, merged, contents };
    for partition in scope.partitions {
        recorder.record(Pass::CommitsBeforeMove, partition, &left).await?;
    }
    let mut open = shared::read::moves::to_carry(&relay.store, &moved.project.path, &moved.project.target_branch).await?;
    let mut paths: BTreeSet<String> = present.iter().chain(&left).map(ToString::to_string).collect();
    for later in open.iter().rev() {
        if paths.contains(&later.from) || paths.contains(&later.to) {
            paths.extend([later.from.clone(), later.to.clone()]);
        }
    }
    open.retain(|open| paths.contains(&open.from));
    super::moves::carry(relay, moved.project, &open, &recorder.merged).await?;
    for partition in scope.partitions {
        recorder.record(Pass::Commits, partition, &present).await?;
        recorder.record(Pass::Head, partition, &present).await?;
        recorder.record_first_values(partition, files).await?;
    }
    Ok(())
}

/// The batches that the forge has merged, and that Muster has not settled yet.
async fn merged_unsettled(Scope { relay, moved, recent, .. }: Scope<'_>) -> Result<BTreeSet<BatchId>, StoreError> {
    let mut merged = BTreeSet::new();
    for batch in recent {
        let (Some(head), None) = (&batch.head_sha, batch.ended_at) else { continue };
        let is_listed = moved.commits.iter().any(|commit| carries(&commit.message, &batch.token.hex()));
        if is_listed || branches::has_commit(&relay.store, &moved.project.path, &moved.project.target_branch, head).await? {
            merged.insert(batch.id);
        }
    }
    Ok(merged)
}

/// What the history has of some files on the branch of a partition.
struct Stored {
    /// On all branches.
    read_rows: BTreeSet<RowId>,
    rows: Vec<CurrentRow>,
    present: Vec<Landed>,
}

impl Stored {
    async fn read(store: &Store, partition: &Partition, paths: &BTreeSet<&str>) -> Result<Self, StoreError> {
        let mut rows = current::of_files(store, paths).await?;
        let read_rows = rows.iter().map(CurrentRow::id).collect();
        if rows.is_empty() {
            return Ok(Self { read_rows, rows, present: Vec::new() });
        }
        let branches = Branches::read(store).await?;
        rows.retain(|row| row.left_on.is_none() && branches.of(&row.partition_key) == branches.of(&partition.key));
        Ok(Self { read_rows, rows, present: Present::in_files(store, &partition.key, paths).await? })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// As `Commits`, at a path that the file has left.
    CommitsBeforeMove,
    /// Goes through the commits since the position, if all are known.
    Commits,
    /// Corrects what still differs from the head. The listed commits only tell the author.
    Head,
}

/// Records one part of the files. It reads each text once.
struct Recorder<'r> {
    relay: &'r Relay,
    moved: &'r Moved<'r>,
    /// Before the forge was asked for the head.
    begun_at: Moment,
    merged: BTreeSet<BatchId>,
    contents: Contents<'r>,
}

impl Recorder<'_> {
    async fn record(&mut self, pass: Pass, partition: &Partition, paths: &BTreeSet<&str>) -> Result<(), EffectError> {
        let Self { relay, moved, .. } = *self;
        let paths: BTreeSet<&str> = paths.iter().copied().filter(|path| is_allowed(path, &partition.settings.allowed_prefixes)).collect();
        if paths.is_empty() || pass != Pass::Head && !moved.is_complete {
            return Ok(());
        }
        let layout = partition.settings.layout();
        let places = layout.places();
        let line = Line::of(moved);
        for _ in 0..ATTEMPTS {
            let Stored { read_rows, rows, mut present } = Stored::read(&relay.store, partition, &paths).await?;
            if pass == Pass::Head {
                // A batch that was settled during this read can be newer than the head.
                present.retain(|key| {
                    key.operation_id.is_none()
                        || key.merged_at <= self.begun_at
                        || key.merge_sha.as_ref().is_some_and(|id| moved.contains(id))
                });
            }
            let known: BTreeSet<&str> = present.iter().map(|key| key.path.as_str()).collect();
            let mut files: Files<'_> =
                known.iter().map(|path| (*path, KnownFile::new(path, &places, &present, &rows, &partition.settings.secrets))).collect();
            let commits =
                if pass == Pass::Head { self.compare(&line, &mut files).await? } else { self.follow(pass, &line, &mut files).await? };
            if commits.is_empty() {
                return Ok(());
            }
            let may_be_outrun = pass == Pass::Head || files.values().any(|file| file.may_be_outrun);
            if may_be_outrun && relay.forge.target_head(moved.project).await? != moved.head {
                break;
            }
            let project = moved.project.path.clone();
            let branch = moved.project.target_branch.clone();
            let read_head = moved.from.map(str::to_owned);
            match relay.store.run(&RecordCommits { project, branch, read_head, read_rows, commits }).await? {
                RecordCommitsOutcome::Recorded | RecordCommitsOutcome::PositionMoved => return Ok(()),
                RecordCommitsOutcome::Preempted => {}
            }
        }
        Err(outrun(moved.project))
    }

    async fn follow(&mut self, pass: Pass, line: &Line<'_>, files: &mut Files<'_>) -> ForgeResult<Vec<FileCommit>> {
        let contents = &mut self.contents;
        let paths = files.keys().map(ToString::to_string).collect();
        let ranges = line.ranges(|commit| files.values().any(|file| file.has_row_of(commit)));
        let mut steps = contents.steps(line, ranges, paths).await?;
        // A file that has come back, here or at another path, has not lost its values.
        let has_file = |commit: &str, path: &str| contents.at(commit).contains_key(path);
        steps.retain(|step| has_file(line.id(step.after), &step.path) || pass == Pass::Commits && !has_file(line.head(), &step.path));
        Ok(steps.iter().filter_map(|step| files.get_mut(step.path.as_str())?.follow(step, line, contents)).collect())
    }

    async fn compare(&mut self, line: &Line<'_>, files: &mut Files<'_>) -> ForgeResult<Vec<FileCommit>> {
        let contents = &mut self.contents;
        let paths: Vec<String> = files.values().filter(|file| file.has_values()).map(|file| file.path.to_owned()).collect();
        contents.read_texts(line.head(), &paths).await?;
        files.retain(|_, file| file.has_values() && !file.differences(line.head(), contents).is_empty());
        let paths = files.keys().map(ToString::to_string).collect();
        let ranges = line.ranges(|_| false);
        let steps = contents.steps(line, ranges, paths).await?;
        // After a force-push, the commits show whether an open batch is merged. Otherwise it may be.
        let is_rewritten = self.moved.from.is_some_and(|from| !self.moved.contains(from));
        let may_be_merged = |row: &CurrentRow| !is_rewritten || !row.is_underway || self.merged.contains(&row.batch_id);
        Ok(files.values().flat_map(|file| file.catch_up(&steps, line, contents, may_be_merged)).collect())
    }
}

fn outrun(project: &ProjectRef) -> EffectError {
    ForgeError::Busy { detail: format!("the branch {} has moved while its values were read", project.target_branch) }.into()
}
