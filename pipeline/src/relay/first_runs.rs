//! Gives a build an older age than its admission has stored, if an earlier job shows that it is older.
//!
//! An admission reads only the marks of its own paths. But a run that has not landed keeps the old path of a moved file.

use std::collections::BTreeSet;

use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, MarkIndex, Others, Terms};
use model::ids::OperationId;
use model::moment::Moment;
use model::state::OperationStatus;
use shared::StoreError;
use shared::read::moves::{self, FileMove};
use shared::read::values::Present;
use shared::read::{marks, siblings};
use shared::store::Store;

use crate::forge::ProjectRef;

/// Corrects the ages and the heads of the members in `all`. Returns the moves of the files in which one has changed, the oldest first.
pub(super) async fn correct_ages(
    store: &Store,
    project: &ProjectRef,
    members: &[&OperationId],
    all: &mut Vec<Mark>,
) -> Result<Vec<Vec<FileMove>>, StoreError> {
    let is_build = |mark: &&Mark| members.contains(&&mark.operation_id) && mark.own_sequence().is_some() && !mark.overwrites;
    let builds: Vec<Mark> = all.iter().filter(is_build).cloned().collect();
    let paths = builds.iter().map(|build| build.path.as_str()).collect();
    let chains = moves::backwards(store, &project.path, &project.target_branch, &paths).await?;

    let old_paths: BTreeSet<&str> = chains.values().flatten().map(|moved| moved.from.as_str()).collect();
    let mut left = Vec::new();
    if !old_paths.is_empty() {
        let branch = siblings::keys(store, &builds[0].partition_key).await?;
        left = marks::of_paths(store, &old_paths).await?;
        left.retain(|run| branch.contains(&run.partition_key) && run.status.is_some() && !run.is_old);
    }

    let mut followed = Vec::new();
    let mut index = MarkIndex::default();
    for build in &builds {
        index.add_new(all);
        let chain = chains.get(&build.path).map(Vec::as_slice).unwrap_or_default();
        let mut runs: Vec<Mark> = index.over(all).touching(build).into_iter().cloned().collect();
        for run in left.iter().filter(|run| chain.iter().any(|moved| moved.has_left_behind(run))) {
            runs.push(Mark { path: build.path.clone(), partition_key: build.partition_key.clone(), ..run.clone() });
        }

        if build.older_age(&runs).is_none() {
            continue;
        }

        // The runs for a file that has left this path have stayed here. They say nothing about the file that has the path now.
        if chain.iter().all(|moved| moved.from != build.path) {
            let departures = moves::from_paths(store, &project.path, &project.target_branch, &[build.path.as_str()].into()).await?;
            if let Some(last) = departures.iter().rfind(|moved| moved.is_sure()) {
                runs.retain(|run| !all.iter().any(|mark| mark.operation_id == run.operation_id && last.has_left_behind(mark)));
            }
        }

        let Some((asked_at, head_sha)) = build.older_age(&runs) else { continue };
        let aged = Mark { asked_at, head_sha, ..build.clone() };
        if !chain.is_empty() {
            followed.push(chain.iter().rev().cloned().collect());
            let mut deleted = deleted_marks(store, &aged, all).await?;
            all.append(&mut deleted);
        }
        if let Some(stored) = all.iter_mut().find(|mark| mark.operation_id == aged.operation_id && mark.path == aged.path) {
            *stored = aged;
        }
    }
    Ok(followed)
}

/// The marks of the changes without a number that have set present values after this build was first sent.
///
/// An admission deletes such a mark if it sees no older run in the file. The history of values still has the change.
async fn deleted_marks(store: &Store, build: &Mark, all: &[Mark]) -> Result<Vec<Mark>, StoreError> {
    let mut deleted = Vec::new();
    for value in Present::in_files(store, &build.partition_key, &[build.path.as_str()].into()).await? {
        let Some(operation) = value.operation_id.clone() else { continue };
        let has_mark = all.iter().any(|mark| mark.operation_id == operation && mark.path == value.path);
        if has_mark || value.sequence.is_some() || value.merged_at <= build.asked_at {
            continue;
        }
        if let Some(sent_at) = marks::admitted_at(store, &operation).await? {
            deleted.push(landed_mark(operation, value, sent_at, build));
        }
    }
    Ok(deleted)
}

/// The rules of order read only these fields of a landed change without a number. The other ones are those of `build`.
fn landed_mark(operation_id: OperationId, value: Landed, sent_at: Moment, build: &Mark) -> Mark {
    Mark {
        operation_id,
        places: value.place.map(|place| vec![place]),
        terms: Terms::default(),
        sequence: None,
        holds: false,
        began_as_hold: false,
        asked_at: sent_at,
        created_at: sent_at,
        status: Some(OperationStatus::Merged),
        asked_by: value.asked_by,
        batch_id: Some(value.batch_id),
        landed_sha: value.merge_sha,
        ..build.clone()
    }
}
