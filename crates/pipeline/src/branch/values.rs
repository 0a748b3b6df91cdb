//! Records the values that commits of others give to keys with a history.

mod file;
mod line;

use std::collections::{BTreeMap, BTreeSet};

use model::paths::is_allowed;
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::values::current::{self, CurrentRow};
use shared::read::values::{Branches, Present, keys};
use shared::transactions::values::record_commits::{FileCommit, RecordCommits, RecordCommitsOutcome};

use self::file::KnownFile;
use self::line::{Contents, Line};
use super::{Moved, partitions_of};
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::relay::{EffectError, Relay};

/// The history is read again if another process has recorded commits meanwhile.
const ATTEMPTS: usize = 3;
/// Only the texts of so many files are in memory.
const FILES_AT_ONCE: usize = 100;

type Files<'f> = BTreeMap<&'f str, KnownFile<'f>>;

/// The files of the branch that have a history.
pub(super) async fn known_files(relay: &Relay, project: &ProjectRef) -> Result<BTreeSet<String>, StoreError> {
    let Some(partition) = partitions_of(&relay.store, project).await?.pop() else { return Ok(BTreeSet::new()) };
    let branches = Branches::read(&relay.store).await?;
    let known = keys(&relay.store).await?;
    Ok(known.into_iter().filter(|key| branches.of(&key.partition_key) == branches.of(&partition.key)).map(|key| key.path).collect())
}

/// A second call for the same commits records nothing.
pub(super) async fn record(relay: &Relay, moved: &Moved<'_>, changed: &BTreeSet<String>) -> Result<(), EffectError> {
    for partition in partitions_of(&relay.store, moved.project).await? {
        let own: Vec<&str> =
            changed.iter().map(String::as_str).filter(|path| is_allowed(path, &partition.settings.allowed_prefixes)).collect();
        for paths in own.chunks(FILES_AT_ONCE) {
            let paths = paths.iter().copied().collect();
            record_files(relay, moved, &partition, &paths).await?;
        }
    }
    Ok(())
}

async fn record_files(relay: &Relay, moved: &Moved<'_>, partition: &Partition, paths: &BTreeSet<&str>) -> Result<(), EffectError> {
    let store = &relay.store;
    let layout = partition.settings.layout();
    let places = layout.places();
    let branches = Branches::read(store).await?;
    let line = Line::of(moved);
    let mut contents = Contents::new(&*relay.forge, moved.project);
    for _ in 0..ATTEMPTS {
        let mut rows = current::of_files(store, paths).await?;
        let read_rows = rows.iter().map(CurrentRow::id).collect();
        rows.retain(|row| row.left_on.is_none() && branches.of(&row.partition_key) == branches.of(&partition.key));
        let present = Present::in_files(store, &partition.key, paths).await?;
        let mut files: Files<'_> =
            paths.iter().map(|path| (*path, KnownFile::new(path, &places, &present, &rows, &partition.settings.secrets))).collect();
        let commits = if moved.is_complete {
            follow(&mut contents, &line, &mut files).await?
        } else {
            compare(&mut contents, &line, &mut files).await?
        };
        if commits.is_empty() {
            return Ok(());
        }
        let may_be_outrun = files.values().any(|file| file.may_be_outrun);
        if may_be_outrun && relay.forge.target_head(moved.project).await? != moved.head {
            break;
        }
        let project = moved.project.path.clone();
        let branch = moved.project.target_branch.clone();
        let read_head = moved.from.map(str::to_owned);
        match store.run(&RecordCommits { project, branch, read_head, read_rows, commits }).await? {
            RecordCommitsOutcome::Recorded | RecordCommitsOutcome::PositionMoved => return Ok(()),
            RecordCommitsOutcome::Preempted => {}
        }
    }
    Err(ForgeError::Busy { detail: format!("the branch {} has moved while its values were read", moved.project.target_branch) }.into())
}

/// All commits since the stored position are known.
async fn follow(contents: &mut Contents<'_>, line: &Line<'_>, files: &mut Files<'_>) -> ForgeResult<Vec<FileCommit>> {
    let paths = files.keys().map(ToString::to_string).collect();
    let ranges = line.ranges(|commit| files.values().any(|file| file.has_row_of(commit)));
    let steps = contents.steps(line, ranges, paths).await?;
    Ok(steps.iter().filter_map(|step| files.get_mut(step.path.as_str())?.follow(step, line, contents)).collect())
}

/// The first read, a force-push, or too many commits: compares the head with the history. The listed commits only tell the author.
async fn compare(contents: &mut Contents<'_>, line: &Line<'_>, files: &mut Files<'_>) -> ForgeResult<Vec<FileCommit>> {
    let paths: Vec<String> = files.values().filter(|file| file.has_values()).map(|file| file.path.to_owned()).collect();
    contents.read_texts(line.head(), &paths).await?;
    files.retain(|_, file| file.has_values() && !file.differences(line.head(), contents).is_empty());
    let paths = files.keys().map(ToString::to_string).collect();
    let ranges = line.ranges(|_| false);
    let steps = contents.steps(line, ranges, paths).await?;
    Ok(files.values_mut().flat_map(|file| file.catch_up(&steps, line, contents)).collect())
}
