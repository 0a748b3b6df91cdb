//! What the database has about a branch. Nothing here asks the forge.

use model::ids::TargetKey;
use model::no_target::{NO_TARGET, no_target_in};
use places::Places;
use shared::StoreError;
use shared::read::partitions::{Partition, partitions};
use shared::read::sweep::branches::{self, Position};
use shared::read::{siblings, targets};
use shared::store::Store;
use shared::transactions::sweep::note_branch::{BranchNote, NoteBranch};

use crate::forge::ProjectRef;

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

pub(super) async fn note(store: &Store, project: &ProjectRef, note: BranchNote) -> Result<bool, StoreError> {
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

/// The places of the open partitions of a branch.
///
/// # Errors
/// The database did not answer.
pub async fn places_of(store: &Store, project: &ProjectRef) -> Result<Vec<Places>, StoreError> {
    let partitions = partitions_of(store, project).await?;
    Ok(partitions.iter().map(|partition| partition.settings.places()).collect())
}

/// The target of a change that names none, on the branch of this partition.
pub(super) async fn target_of(store: &Store, partition: &Partition) -> Result<TargetKey, StoreError> {
    let parse = |name: String| TargetKey::parse(name).map_err(|why| StoreError::corrupt(why.to_string()));
    let default = parse(NO_TARGET.to_owned())?;
    let branch = siblings::keys(store, &partition.key).await?;
    if targets::home(store, &default).await?.is_some_and(|home| branch.contains(&home)) {
        return Ok(default);
    }
    parse(no_target_in(&partition.key))
}
