//! The doctor's check that Muster can still read each file whose values have a history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use api::ops::checks::Check;
use edits::{Cause, Edit};
use model::paths::is_allowed;
use pipeline::contents::{file_ids, texts};
use pipeline::forge::{At, ProjectRef, SpareCalls};
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::values::{Branches, Present, keys};

use super::persons::first_of;

/// The texts of so many files are in memory at once.
const PART_FILES: usize = 100;

/// Reads as many files as the time and the forge's rate limit allow.
pub(super) async fn examine(relay: &Relay, partition: &Partition, until: Instant) -> Result<Vec<Check>, StoreError> {
    let paths = known_files(relay, partition).await?;
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let mut unreadable = Vec::new();
    let ended = tokio::time::timeout_at(until.into(), Box::pin(read_all(relay, partition, &paths, &mut unreadable))).await;

    let name = format!("deploy_files.{}", partition.key);
    let mut checks = Vec::new();
    if !unreadable.is_empty() {
        let problem = format!("Muster cannot read these files, so their deploys fail: {}", first_of(&unreadable));
        checks.push(Check::warning(&name, problem, "correct the files on the target branch"));
    }

    let cause = match ended {
        Ok(Ok(read)) if read == paths.len() => return Ok(checks),
        Ok(Ok(_)) => "the forge has no calls to spare".to_owned(),
        Ok(Err(EffectError::Store(error))) => return Err(error),
        Ok(Err(EffectError::Forge(error))) => error.to_string(),
        Err(_) => "the time limit has passed".to_owned(),
    };
    let problem = format!("Muster has not checked that it can read each deploy file: {cause}");
    checks.push(Check::unseen(&name, problem, "`muster get FILE KEY` checks one file"));
    Ok(checks)
}

/// Other files of the folders may be templates, which Muster never could read.
async fn known_files(relay: &Relay, partition: &Partition) -> Result<Vec<String>, StoreError> {
    let branches = Branches::read(&relay.store).await?;
    let mut known = keys(&relay.store).await?;
    known.retain(|key| branches.of(&key.partition_key) == branches.of(&partition.key));
    known.retain(|key| is_allowed(&key.path, &partition.settings.allowed_prefixes));
    let paths: BTreeSet<String> = known.into_iter().map(|key| key.path).collect();
    Ok(Vec::from_iter(paths))
}

/// Returns the number of checked files.
async fn read_all(relay: &Relay, partition: &Partition, paths: &[String], unreadable: &mut Vec<String>) -> Result<usize, EffectError> {
    let project = ProjectRef::of(&partition.settings);
    let head = relay.forge.target_head(&project).await?;

    let mut read = 0;
    for part in paths.chunks(PART_FILES) {
        if read > 0 && relay.forge.spare_calls() != SpareCalls::Available {
            break;
        }
        // A file that jobs only replace as a whole has no place, and can have any content.
        let present = Present::in_files(&relay.store, &partition.key, &part.iter().map(String::as_str).collect()).await?;
        let places: BTreeMap<String, Edit> = present.into_iter().filter_map(|key| Some((key.path, key.place?))).collect();
        unreadable.extend(unreadable_among(project.at(&*relay.forge, &head), &places).await?);
        read += part.len();
    }
    Ok(read)
}

/// `places`: one key of each file, which tells its format.
async fn unreadable_among(at: At<'_>, places: &BTreeMap<String, Edit>) -> Result<Vec<String>, EffectError> {
    if places.is_empty() {
        return Ok(Vec::new());
    }
    let files = Vec::from_iter(file_ids(at, &Vec::from_iter(places.keys())).await?);

    let mut unreadable = Vec::new();
    for ((path, _), text) in files.iter().zip(texts(at, &files).await?) {
        let Some(place) = places.get(path) else { continue };
        match text.map(|text| edits::value_at(path, &text, place).map_err(|refusal| refusal.cause)) {
            Err(why) => unreadable.push(format!("{path}: {why}")),
            Ok(Err(cause @ (Cause::Unreadable { .. } | Cause::TooMany { .. }))) => unreadable.push(format!("{path}: {cause}")),
            Ok(_) => {}
        }
    }
    Ok(unreadable)
}
