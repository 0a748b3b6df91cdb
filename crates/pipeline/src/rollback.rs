//! Reads the earlier texts that rollbacks restore.

use std::collections::BTreeMap;

use model::decide::render::{Expelled, Members};
use model::decide::values::changed::{Landed, path_at};
use model::decide::values::rollback::is_from_history;
use model::ids::PartitionKey;
use model::request::{Change, EarlierFile};
use shared::read::values::rollbacks;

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
        let history = history_of(relay, partition, change).await?;
        if is_from_history(change, &history) {
            read_files(relay, project, &history, change).await?;
        } else {
            let reason = "the history of these keys does not have a commit or a value of this rollback; roll back again".to_owned();
            refused.push(Expelled { operation: operation.clone(), code: "edit_refused", reason });
        }
    }
    Ok(refused)
}

/// Prepares members that were rendered before.
pub(crate) async fn prepare_again(
    relay: &Relay,
    partition: &PartitionKey,
    project: &ProjectRef,
    members: &mut Members,
) -> Result<(), EffectError> {
    for (_, change) in members {
        if change.is_rollback() {
            let history = history_of(relay, partition, change).await?;
            read_files(relay, project, &history, change).await?;
        }
    }
    Ok(())
}

async fn history_of(relay: &Relay, partition: &PartitionKey, change: &Change) -> Result<Vec<Landed>, EffectError> {
    let keys = change.written_in().iter().map(|one| (one.path.as_str(), one.key.as_str())).collect();
    Ok(rollbacks::history(&relay.store, partition, &keys).await?)
}

async fn read_files(relay: &Relay, project: &ProjectRef, history: &[Landed], change: &mut Change) -> ForgeResult<()> {
    let Change::Value(change) = change else { return Ok(()) };
    let mut read = BTreeMap::<(String, String), EarlierFile>::new();
    for one in &mut change.written_in {
        let name = (one.commit.clone(), one.path.clone());
        one.file = match read.get(&name) {
            Some(known) => known.clone(),
            None => read_file(project.at(&*relay.forge, &one.commit), path_at(history, &one.path, &one.commit)).await?,
        };
        read.insert(name, one.file.clone());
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
