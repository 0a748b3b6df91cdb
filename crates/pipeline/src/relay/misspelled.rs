//! Names the file that a rejected change probably meant. With `create`, a misspelled path would give a merge that deploys nothing.

use edits::{Advice, Cause};
use model::decide::misspelled::MissingName;
use model::decide::render::{BaseFiles, Expelled, Members};
use model::ids::{OperationId, PartitionKey};
use model::paths::is_allowed;
use shared::StoreError;
use shared::read::rules::{clearances, rule_sets};
use shared::store::Store;

use super::draft::DraftScope;
use crate::contents::file_ids;
use crate::forge::{At, Depth, ForgeResult};

/// Most rejections of a round that get a search. Each search costs a listing and a look-up on the forge.
const SEARCHES_MAX: usize = 4;

/// Calls the forge only for the changes that are rejected because their file does not exist.
pub(super) async fn add_meant_files(
    store: &Store,
    scope: &DraftScope<'_>,
    head: At<'_>,
    base: &BaseFiles,
    members: &Members,
    expelled: &mut [Expelled],
) {
    let no_file = Cause::NoFile.to_string();
    let mut searches = 0;
    for rejected in expelled {
        let Some(place) = rejected.reason.strip_suffix(no_file.as_str()) else { continue };
        let Some(path) = refused_path(members, rejected) else { continue };
        if searches == SEARCHES_MAX {
            return;
        }
        searches += 1;

        // The rejection is right without the hint, so a failed call must not stop the round.
        let Ok(Some(meant)) = meant_file(head, scope.allowed_prefixes, base, path).await else { continue };
        if !may_know(store, scope.partition, &rejected.operation, &meant).await.unwrap_or(false) {
            continue;
        }
        rejected.reason =
            format!("{place}the file does not exist. Did you mean {meant}? Correct the path; {} only for a new file", Advice::Create);
    }
}

/// With rules, the sender learns only the name of a file that the rule of its request allows.
async fn may_know(store: &Store, partition: &PartitionKey, operation: &OperationId, path: &str) -> Result<bool, StoreError> {
    let sets = rule_sets(store).await?;
    let Some(set) = sets.iter().find(|set| set.partition == *partition) else { return Ok(true) };

    let Some((_, clearance)) = clearances(store, &[operation]).await?.pop() else { return Ok(false) };
    Ok(set.rules.named(&clearance.rule).is_some_and(|rule| rule.has_path(path)))
}

/// The file with which the reason begins. `None` for an access, because its caller may not have chosen the path.
fn refused_path<'m>(members: &'m Members, rejected: &Expelled) -> Option<&'m str> {
    let (_, change) = members.iter().find(|(operation, change)| *operation == rejected.operation && change.sets_values())?;
    change.edits().iter().map(|file| file.path.as_str()).find(|path| rejected.reason.starts_with(&format!("{path}: ")))
}

async fn meant_file(head: At<'_>, allowed: &[String], base: &BaseFiles, path: &str) -> ForgeResult<Option<String>> {
    let Some(missing) = MissingName::of(path, |start| base.contains_key(start)) else { return Ok(None) };
    let entries = head.forge.list_folder(head.project, head.commit, missing.folder(), Depth::Calls(1)).await?;
    let names: Vec<String> = entries.iter().filter_map(|entry| entry.path.rsplit('/').next()).map(str::to_owned).collect();

    let Some(meant) = missing.corrected(&names) else { return Ok(None) };
    if !is_allowed(&meant, allowed) {
        return Ok(None);
    }
    let paths = [meant];
    Ok(file_ids(head, &paths).await?.into_keys().next())
}
