//! The one reader of each target branch. A push event, a round or the sweep moves its stored position to the head.
//!
//! A read first does all that the new commits demand, and then moves the position. Each step can be repeated, so a read can stop at any
//! moment, and several processes can read at once.

mod accesses;
mod changed;
mod file;
mod line;
pub mod lost_batches;
mod moved;
pub mod moves;
mod notes;
pub(crate) mod own;
mod read;
pub mod rewrites;
mod secrets;
mod spans;
pub mod values;

use model::ids::PartitionKey;
use shared::read::partitions::{Partition, partition, partitions};
use shared::read::sweep::branches::{self, Position};
use shared::store::Store;
use shared::transactions::sweep::note_branch::{BranchNote, NoteBranch};
use shared::{BoxFuture, StoreError};

use crate::forge::ProjectRef;
use crate::relay::{EffectError, Relay};
pub use file::ChangedFile;
pub use moved::Moved;
pub use notes::note_heads;
use read::{Occasion, read};

/// Asks the forge for the head, and returns it when Muster has acted on all commits up to it. One call if the branch has not moved.
///
/// # Errors
/// If the database or the forge does not answer. The position then stays.
pub fn follow<'a>(relay: &'a Relay, project: &'a ProjectRef) -> BoxFuture<'a, Result<String, EffectError>> {
    Box::pin(read(relay, project, Occasion::Other))
}

/// As [`follow`], and stores the time, from which the sweeps of all servers count their pause.
///
/// # Errors
/// As [`follow`].
pub fn follow_in_sweep<'a>(relay: &'a Relay, project: &'a ProjectRef) -> BoxFuture<'a, Result<String, EffectError>> {
    Box::pin(read(relay, project, Occasion::Sweep))
}

/// Follows each branch. An error is only logged, because each round and each sweep reads again.
pub async fn follow_all(relay: &Relay) {
    match followed(&relay.store).await {
        Ok(all) => {
            for project in &all {
                if let Err(error) = follow(relay, project).await {
                    tell_unread(project, &error);
                }
            }
        }
        Err(error) => tracing::warn!(event = "branch_not_checked", %error),
    }
}

pub fn tell_unread(project: &ProjectRef, error: &EffectError) {
    tracing::warn!(event = "branch_not_checked", project = project.path, branch = project.target_branch, %error);
}

/// The branches that have an open partition.
///
/// # Errors
/// The database did not answer.
pub async fn followed(store: &Store) -> Result<Vec<ProjectRef>, StoreError> {
    Ok(branches::followed(store).await?.into_iter().map(|(path, id, branch)| ProjectRef::new(path, id, branch)).collect())
}

/// The stored head. The forge is asked only if there is none, or if a batch was merged after it.
///
/// # Errors
/// As [`follow`].
pub async fn stored_head(relay: &Relay, project: &ProjectRef) -> Result<String, EffectError> {
    let position = position(&relay.store, project).await?;
    let recent = branches::recent_batches(&relay.store, &project.path, &project.target_branch, position.read_at).await?;
    match position.head_sha {
        Some(head) if recent.iter().all(|batch| batch.merge_sha.is_none() || batch.is_followed) => Ok(head),
        _ => follow(relay, project).await,
    }
}

/// The commits after `oldest` up to the [`stored_head`], with their parents, the head first. All stored ones if `oldest` is unknown.
///
/// # Errors
/// As [`follow`].
pub async fn commits_after(relay: &Relay, project: &ProjectRef, oldest: &str) -> Result<Vec<(String, Vec<String>)>, EffectError> {
    stored_head(relay, project).await?;
    Ok(branches::commits_after(&relay.store, &project.path, &project.target_branch, oldest).await?)
}

/// The position of a branch. The first use creates it.
///
/// # Errors
/// The database did not answer.
pub async fn position(store: &Store, project: &ProjectRef) -> Result<Position, StoreError> {
    if let Some(position) = branches::position(store, &project.path, &project.target_branch).await? {
        return Ok(position);
    }
    note(store, project, BranchNote::Followed).await?;
    let created = branches::position(store, &project.path, &project.target_branch).await?;
    created.ok_or_else(|| StoreError::corrupt(format!("the position just written for {} could not be read", project.path)))
}

/// The code with which a claimed batch fails, if a read has paused its partition.
pub(crate) async fn stopping_code(store: &Store, key: &PartitionKey) -> Result<Option<&'static str>, StoreError> {
    let Some(found) = partition(store, key).await? else { return Ok(None) };
    if lost_batches::has_paused(&found) {
        return Ok(Some(lost_batches::LOST_BATCHES));
    }
    Ok(rewrites::has_paused(&found).then_some(rewrites::LOST_MERGES))
}

async fn note(store: &Store, project: &ProjectRef, note: BranchNote) -> Result<bool, StoreError> {
    store.run(&NoteBranch { project: project.path.clone(), branch: project.target_branch.clone(), note }).await
}

/// The open partitions of a branch.
///
/// # Errors
/// The database did not answer.
pub async fn partitions_of(store: &Store, project: &ProjectRef) -> Result<Vec<Partition>, StoreError> {
    let mut all = partitions(store).await?;
    all.retain(|one| one.closed_at.is_none() && project.is(&one.settings.project, &one.settings.target_branch));
    Ok(all)
}
