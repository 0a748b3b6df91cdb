//! Reads the earlier texts that rollbacks restore.

use std::collections::BTreeMap;

use deploys::differing;
use deploys::rollback::{is_from_history, undoes_only_its_change};
use model::decide::claim::render::{Expelled, Members};
use model::decide::values::changed::{Landed, path_at};
use model::ids::PartitionKey;
use model::request::ChangedPlace;
use model::request::{Change, EarlierFile};
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::values::{LISTED_MAX, Present, rollbacks};

use crate::contents::texts;
use crate::forge::{At, ForgeError, ForgeResult, PathQuery, ProjectRef};
use crate::relay::{EffectError, Relay};

/// Prepares the members for their first rendering. Returns the rollbacks that the history does not confirm.
pub async fn prepare(
    relay: &Relay,
    partition: &PartitionKey,
    project: &ProjectRef,
    members: &mut Members,
) -> Result<Vec<Expelled>, EffectError> {
    let mut refused = Vec::new();
    for (operation, change) in members {
        if !change.is_rollback() {
            continue;
        }
        let history = rollbacks::history_for(&relay.store, partition, change).await?;
        let mut refuse = |why: &str| refused.push(Expelled { operation: operation.clone(), code: "edit_refused", reason: why.to_owned() });
        if !is_from_history(change, &history) {
            refuse("the history of these keys does not have a commit or a value of this rollback; roll back again");
            continue;
        }
        read_files(relay, project, &history, change).await?;
        if !undoes_only_its_change(change, &history) {
            refuse("Git has merged the change with another commit in the same list or map, and this rollback would undo both");
        }
        let Change::Value(change) = change else { continue };
        for one in &mut change.written_in {
            let newest = history.iter().find(|row| row.path == one.path && row.key == one.key);
            one.follows_commit = newest.is_some_and(|row| row.operation_id.is_none());
        }
    }
    Ok(refused)
}

/// Prepares members for the question whether they are on the branch. The outer error is that of the database.
pub async fn prepare_comparison(
    relay: &Relay,
    partition: &PartitionKey,
    project: &ProjectRef,
    members: &mut Members,
) -> Result<ForgeResult<()>, StoreError> {
    read_files_of(relay, partition, project, members, Change::has_values_in_git).await
}

/// Prepares members that were rendered before.
pub(crate) async fn prepare_again(
    relay: &Relay,
    partition: &PartitionKey,
    project: &ProjectRef,
    members: &mut Members,
) -> Result<(), EffectError> {
    Ok(read_files_of(relay, partition, project, members, Change::is_rollback).await??)
}

async fn read_files_of(
    relay: &Relay,
    partition: &PartitionKey,
    project: &ProjectRef,
    members: &mut Members,
    needs_files: fn(&Change) -> bool,
) -> Result<ForgeResult<()>, StoreError> {
    for (_, change) in members {
        if !needs_files(change) {
            continue;
        }
        let history = rollbacks::history_for(&relay.store, partition, change).await?;
        if let Err(error) = read_files(relay, project, &history, change).await {
            return Ok(Err(error));
        }
    }
    Ok(Ok(()))
}

/// The other keys of a rollback's first file that commits have changed since the last change of its own keys. The history may lack them.
pub async fn later_keys(relay: &Relay, partition: &Partition, head: &str, change: &Change) -> Result<Vec<String>, EffectError> {
    let Some(file) = change.edits().first() else { return Ok(Vec::new()) };
    let path = file.path.as_str();
    let present = Present::in_files(&relay.store, &partition.key, &[path].into()).await?;
    let is_own = |row: &Landed| change.written_in().iter().any(|one| one.key == row.key);
    let newest = present.iter().filter(|row| is_own(row)).max_by(|a, b| a.position().cmp(&b.position()));
    let Some(commit) = newest.and_then(|row| row.merge_sha.as_deref()).filter(|commit| *commit != head) else { return Ok(Vec::new()) };
    let project = ProjectRef::of(&partition.settings);
    let old = read_file(project.at(&*relay.forge, commit), path_at(&present, path, commit)).await?;
    let new = read_file(project.at(&*relay.forge, head), path).await?;
    let (EarlierFile::Text(old), EarlierFile::Text(new)) = (old, new) else { return Ok(Vec::new()) };
    let places = partition.settings.places();
    let known: Vec<&edits::Edit> =
        present.iter().filter(|row| row.operation_id.is_some() || is_own(row)).filter_map(|row| row.place.as_ref()).collect();
    let mut keys = differing::keys(path, file.edit.format, &old, &new);
    keys.retain(|key| !places.touches_access(path, Some(key)) && !known.iter().any(|place| edits::collide(place, key)));
    Ok(keys.iter().take(LISTED_MAX).map(|key| ChangedPlace(Some(key)).key()).collect())
}

async fn read_files(relay: &Relay, project: &ProjectRef, history: &[Landed], change: &mut Change) -> ForgeResult<()> {
    let Change::Value(change) = change else { return Ok(()) };
    let mut read = BTreeMap::<(String, String), EarlierFile>::new();
    for one in &mut change.written_in {
        let commits = [Some(one.earlier_commit()), one.replaced_commit()].map(|commit| commit.map(str::to_owned));
        for (commit, file) in commits.into_iter().zip([&mut one.file, &mut one.replaced]) {
            let Some(commit) = commit else { continue };
            let name = (commit.clone(), one.path.clone());
            *file = match read.get(&name) {
                Some(known) => known.clone(),
                None => read_file(project.at(&*relay.forge, &commit), path_at(history, &one.path, &commit)).await?,
            };
            read.insert(name, file.clone());
        }
    }
    Ok(())
}

async fn read_file(at: At<'_>, path: &str) -> ForgeResult<EarlierFile> {
    let found = match at.forge.existing_paths(at.project, at.commit, &[PathQuery { path: path.to_owned(), hash: false }]).await {
        // After a force-push, the forge can delete the commit.
        Err(ForgeError::NotFound { .. }) => return Ok(EarlierFile::Unread),
        found => found?.remove(path),
    };
    let Some(found) = found else { return Ok(EarlierFile::Absent) };
    let text = texts(at, &[(path.to_owned(), found.blob_id)]).await?.pop().and_then(Result::ok);
    Ok(text.map_or(EarlierFile::Unread, |text| EarlierFile::Text(text.into())))
}
