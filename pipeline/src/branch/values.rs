//! Keeps the history of values equal to the branch: the commits of others, and keys that Muster has never set.

mod added;
pub mod earlier;
mod file;
pub mod first;
pub(super) mod former_heads;
pub mod image_names;
pub(super) mod layout;
mod overrides;
mod steps;
pub(super) mod underway;

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::changed::Landed;
use model::ids::BatchId;
use model::message::restrictions::Restrictions;
use model::moment::Moment;
use model::paths::is_allowed;
use model::request::ChangedPlace;
use shared::StoreError;
use shared::read::moves;
use shared::read::partitions::Partition;
use shared::read::sweep::unread::Work;
use shared::read::values::current::{self, CurrentRow, RowId};
use shared::read::values::{Branches, Present, keys};
use shared::store::Store;
use shared::transactions::values::record_commits::{FileCommit, RecordCommits, RecordCommitsOutcome};

use self::file::KnownFile;
use self::former_heads::FormerHead;
use super::line::Line;
use super::lost_commits::LostCommit;
use super::{ChangedFile, Moved, own, partitions_of};
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::past::Contents;
use crate::relay::{EffectError, Relay};

/// The history is read again if another process has recorded commits meanwhile.
const ATTEMPTS: usize = 3;

/// The files of the branch that have a history.
pub(super) async fn known_files(store: &Store, project: &ProjectRef) -> Result<BTreeSet<String>, StoreError> {
    let Some(partition) = partitions_of(store, project).await?.pop() else { return Ok(BTreeSet::new()) };
    let branches = Branches::read(store).await?;
    let known = keys(store).await?;
    Ok(known.into_iter().filter(|key| branches.of(&key.partition_key) == branches.of(&partition.key)).map(|key| key.path).collect())
}

/// A second call for the same commits records nothing. `moved` ends at the position, for which the forge was asked after `read_at`.
/// `compared`: the rows of the files, which know some of their ids.
pub(super) async fn record(
    relay: &Relay,
    moved: &Moved<'_>,
    read_at: Moment,
    partitions: &[Partition],
    compared: &[&Work],
    files: &[ChangedFile],
) -> Result<(), EffectError> {
    let mut recorder = Recorder::new(relay, moved, moved.head, read_at).await?;
    for file in files {
        recorder.contents.know(moved.head, &file.path, file.blob_id.as_ref());
    }
    for work in compared {
        for file in work.files.iter().flatten() {
            if let Some([before, after]) = &file.ids {
                recorder.contents.know(&work.before_sha, &file.path, before.as_ref());
                recorder.contents.know(&work.after_sha, &file.path, after.as_ref());
            }
        }
    }

    let paths: BTreeSet<&str> = files.iter().map(|file| file.path.as_str()).collect();
    let present: BTreeSet<&str> = files.iter().filter(|file| file.blob_id.is_some()).map(|file| file.path.as_str()).collect();
    for partition in partitions {
        Box::pin(recorder.record_new_overrides(partition, &paths)).await?;
        Box::pin(recorder.record_added_keys(partition, &present)).await?;
        recorder.record(Pass::Commits, partition, &paths).await?;
        recorder.record(Pass::Head, partition, &paths).await?;
        recorder.record_first_values(partition, &present).await?;
        Box::pin(recorder.record_outlines(partition, &paths)).await?;
    }
    if recorder.has_position_moved { Err(outrun(moved.project)) } else { Ok(()) }
}

/// Records the commits at paths that files have left. `moved` ends just before the move, and `read_head` is the position.
pub(super) async fn record_before_move(
    relay: &Relay,
    moved: &Moved<'_>,
    read_head: &str,
    read_at: Moment,
    left: &BTreeSet<&str>,
) -> Result<(), EffectError> {
    let mut recorder = Recorder::new(relay, moved, read_head, read_at).await?;
    for partition in partitions_of(&relay.store, moved.project).await? {
        recorder.record(Pass::CommitsBeforeMove, &partition, left).await?;
    }
    Ok(())
}

/// Records one commit after a restore. `moved` has only that commit, and `read_head` is the position.
pub(super) async fn record_lost(
    relay: &Relay,
    moved: &Moved<'_>,
    read_head: &str,
    partitions: &[Partition],
    paths: &BTreeSet<&str>,
    lost: &LostCommit<'_>,
) -> Result<(), EffectError> {
    let mut recorder = Recorder::new(relay, moved, read_head, lost.landed_at).await?;
    for partition in partitions {
        Box::pin(recorder.record_new_overrides(partition, paths)).await?;
        recorder.record(Pass::Lost(lost.own.as_ref().map(|own| &own.restrictions)), partition, paths).await?;
    }
    Ok(())
}

/// Adds what only the trailers know: which values are holds, and who has asked for them.
fn add_trailers(commits: &mut [FileCommit], present: &[Landed], restrictions: &Restrictions) {
    for FileCommit { path, author, keys, .. } in commits {
        for key in keys {
            let earlier =
                present.iter().find(|row| (row.batch_id, &row.entry, row.number) == (key.earlier.0, &key.earlier.1, key.earlier.2));
            let Some(change) = earlier.and_then(|row| restrictions.change_of(path, ChangedPlace(row.place.as_ref()))) else { continue };
            key.is_hold = change.holds;
            if let Some(requester) = &change.requester {
                *author = Some(requester.to_string());
            }
        }
    }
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
enum Pass<'p> {
    /// As `Commits`, at a path that the file has left.
    CommitsBeforeMove,
    /// Goes through the commits since the position, if all are known.
    Commits,
    /// Corrects what still differs from the head. The listed commits only tell the author.
    Head,
    /// As `Head`, at a commit that was the head. It leaves out the keys that have a later row.
    FormerHead(FormerHead<'p>),
    /// As `Commits`, for one commit beyond the position of a restored database. Muster's own commit has trailers.
    Lost(Option<&'p Restrictions>),
}

/// Records one part of the files. It reads each text once.
struct Recorder<'r> {
    relay: &'r Relay,
    moved: &'r Moved<'r>,
    /// The position of the branch.
    read_head: &'r str,
    /// Before the forge was asked for that head.
    begun_at: Moment,
    merged: BTreeSet<BatchId>,
    contents: Contents<'r>,
    /// A transaction has refused its rows for that reason.
    has_position_moved: bool,
}

impl<'r> Recorder<'r> {
    async fn new(relay: &'r Relay, moved: &'r Moved<'r>, read_head: &'r str, begun_at: Moment) -> Result<Self, StoreError> {
        let merged = own::landed(&relay.store, moved).await?.unsettled;
        let contents = Contents::new(&*relay.forge, moved.project);
        Ok(Self { relay, moved, read_head, begun_at, merged, contents, has_position_moved: false })
    }

    async fn record(&mut self, pass: Pass<'_>, partition: &Partition, paths: &BTreeSet<&str>) -> Result<(), EffectError> {
        let Self { relay, moved, .. } = *self;
        let paths: BTreeSet<&str> = paths.iter().copied().filter(|path| is_allowed(path, &partition.settings.allowed_prefixes)).collect();
        let needs_list = matches!(pass, Pass::Commits | Pass::CommitsBeforeMove | Pass::Lost(_));
        if paths.is_empty() || needs_list && !moved.is_complete {
            return Ok(());
        }
        let places = partition.settings.places();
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
            } else if let Pass::FormerHead(head) = pass {
                present.retain(|key| head.follows(key));
            }
            let known: BTreeSet<&str> = present.iter().map(|key| key.path.as_str()).collect();
            let mut files: BTreeMap<&str, KnownFile<'_>> =
                known.iter().map(|path| (*path, KnownFile::new(path, &places, &present, &rows, &partition.settings.secrets))).collect();
            let mut commits =
                if needs_list { self.follow(pass, &line, &mut files).await? } else { self.compare(&line, &mut files).await? };
            if commits.is_empty() {
                return Ok(());
            }
            let may_be_outrun = !needs_list || files.values().any(|file| file.may_be_outrun);
            if let Pass::Lost(restrictions) = pass {
                add_trailers(&mut commits, &present, restrictions.unwrap_or(&Restrictions::default()));
            } else if may_be_outrun && relay.forge.target_head(moved.project).await? != self.read_head {
                break;
            }
            let project = moved.project.path.clone();
            let branch = moved.project.target_branch.clone();
            let read_head = Some(self.read_head.to_owned());
            // A change that was admitted after a former head must not take its value for a later one.
            let seen_at = matches!(pass, Pass::FormerHead(_) | Pass::Lost(_)).then_some(self.begun_at);
            match relay.store.run(&RecordCommits { project, branch, read_head, read_rows, commits, seen_at }).await? {
                RecordCommitsOutcome::Recorded => return Ok(()),
                RecordCommitsOutcome::PositionMoved => {
                    self.has_position_moved = true;
                    return Ok(());
                }
                RecordCommitsOutcome::Preempted => {}
            }
        }
        Err(outrun(moved.project))
    }

    async fn follow(
        &mut self,
        pass: Pass<'_>,
        line: &Line<'_>,
        files: &mut BTreeMap<&str, KnownFile<'_>>,
    ) -> Result<Vec<FileCommit>, EffectError> {
        let contents = &mut self.contents;
        let paths = files.keys().map(ToString::to_string).collect();
        let ranges = line.ranges(|commit| files.values().any(|file| file.has_row_of(commit, line)));
        let mut steps = steps::find(contents, line, ranges, paths).await?;
        // A file that has come back, here or at another path, has not lost its values.
        let is_gone = |path: &str| pass == Pass::Commits && !contents.has(line.head(), path);
        steps.retain(|step| contents.has(line.id(step.after), &step.path) || is_gone(&step.path));

        let ProjectRef { path, target_branch, .. } = self.moved.project;
        let changed: BTreeSet<&str> = steps.iter().map(|step| step.path.as_str()).collect();
        for (old_path, chain) in moves::onwards(&self.relay.store, path, target_branch, &changed).await? {
            if let (Some(file), Some(first), Some(last)) = (files.get_mut(old_path.as_str()), chain.first(), chain.last())
                && last.to != old_path
            {
                file.since = line.number_of(&first.commit_sha).unwrap_or(0);
            }
        }
        Ok(steps.iter().filter_map(|step| files.get_mut(step.path.as_str())?.follow(step, line, contents)).collect())
    }

    async fn compare(&mut self, line: &Line<'_>, files: &mut BTreeMap<&str, KnownFile<'_>>) -> ForgeResult<Vec<FileCommit>> {
        let contents = &mut self.contents;
        let paths: Vec<String> = files.values().filter(|file| file.has_values()).map(|file| file.path.to_owned()).collect();
        contents.read_texts(line.head(), &paths).await?;
        files.retain(|_, file| file.has_values() && !file.differences(line.head(), contents).is_empty());
        if files.is_empty() {
            return Ok(Vec::new());
        }

        let paths = files.keys().map(ToString::to_string).collect();
        let ranges = line.ranges(|_| false);
        let steps = steps::find(contents, line, ranges, paths).await?;
        // After a force-push, the commits show whether an open batch is merged. Otherwise it may be.
        let is_rewritten = self.moved.from.is_some_and(|from| !self.moved.contains(from));
        let may_be_merged = |row: &CurrentRow| !is_rewritten || !row.is_underway || self.merged.contains(&row.batch_id);
        Ok(files.values().flat_map(|file| file.catch_up(&steps, line, contents, may_be_merged)).collect())
    }
}

fn outrun(project: &ProjectRef) -> EffectError {
    ForgeError::Busy { detail: format!("the branch {} has moved while its values were read", project.target_branch) }.into()
}
