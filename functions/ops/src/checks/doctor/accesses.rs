//! The doctor's checks of accesses that should have ended, and of the file with the places.

use std::collections::BTreeSet;
use std::time::Instant;

use api::ops::checks::Check;
use model::access_layout::Form;
use model::moment::Moment;
use model::paths::PLACES_FILE;
use model::state::HandChange;
use pipeline::branch::{followed, partitions_of};
use pipeline::contents::texts;
use pipeline::forge::{Forge, PathQuery, ProjectRef};
use pipeline::relay::Relay;
use serde_json::Value;
use shared::StoreError;
use shared::read::access::recorded::{self, Recorded};
use shared::read::partitions::partitions;

use super::moves;
use super::persons::first_of;
use crate::access::branch::Scope;
use crate::access::differing::{is_removed, lost_end};
use crate::checks::sample::compared;

/// Time for a sweep, a round and a pipeline after the end of an access.
const OVERDUE_AFTER_MINUTES: u32 = 30;
/// The files of so many of the next ends are read.
const ENDS_MAX: u32 = 500;

/// The accesses whose end has no list: those that a commit has ended, and those in force whose file has left the places.
async fn without_file(relay: &Relay, ending: &[Recorded], until: Instant) -> Result<Vec<Recorded>, StoreError> {
    let partitions = partitions(&relay.store).await?;
    let mut lost = recorded::unconfirmed(&relay.store, HandChange::ListRemoved).await?;
    lost.retain(|access| access.lost_end().is_some() && partitions.iter().any(|one| one.key == access.row.partition_key));
    for partition in partitions {
        let scope = Scope::of(partition);
        let keys: Vec<_> = ending.iter().filter(|one| one.row.partition_key == scope.partition.key).map(Recorded::key).collect();
        if keys.is_empty() || !scope.places.needs_texts() {
            continue;
        }
        // Another check reports a forge that does not answer.
        let Ok(Ok(findings)) = tokio::time::timeout_at(until.into(), Box::pin(compared(relay, &scope, &keys))).await else { continue };
        lost.extend(findings.into_iter().filter(|one| is_removed(one) && lost_end(one).is_some()).filter_map(|one| one.recorded));
    }
    Ok(lost)
}

/// The removed accesses with an end whose entries may only have a new name or a new target.
async fn maybe_renamed(relay: &Relay) -> Result<Vec<Recorded>, StoreError> {
    let mut removed = recorded::unconfirmed(&relay.store, HandChange::Removed).await?;
    removed.retain(|old| old.row.expires_at.is_some());
    let targets: BTreeSet<_> = removed.iter().map(|old| old.row.target_key.clone()).collect();
    let others = recorded::of_targets(&relay.store, &Vec::from_iter(targets)).await?;
    let mut lost = Vec::new();
    for old in removed {
        let is_renamed = old.end_lost_by_rename(others.iter()).is_some();
        if is_renamed || old.end_lost_by_move(&relay.store).await?.is_some() {
            lost.push(old);
        }
    }
    Ok(lost)
}

pub async fn examine(relay: &Relay, until: Instant) -> Result<Vec<Check>, StoreError> {
    let store = &relay.store;
    let ending = recorded::ending_next(store, ENDS_MAX).await?;
    let lost = without_file(relay, &ending, until).await?;
    let cure_of_lost = match moves::of_lost_files(store, &lost).await? {
        Some(doubts) => format!("{doubts}. If so, set the end on the new target with `muster grant`. Then run `muster adopt`"),
        None => "bring the file back, or correct the places. If the target has a new name, set the end there with `muster grant`. \
                 Then run `muster adopt`"
            .to_owned(),
    };
    let all = [
        (
            "returned_entries",
            recorded::unconfirmed(store, HandChange::Returned).await?,
            "a commit has brought back an ended access, or the entry of a person who was offboarded",
            "remove it with `muster revoke`, or keep it with `muster adopt --take-back PERSON`",
        ),
        (
            "overdue_accesses",
            recorded::overdue(store, OVERDUE_AFTER_MINUTES).await?,
            "these accesses are still in force after their end",
            "`muster list --subject PERSON` shows the request that should end the access, and `muster why ID` what stops it",
        ),
        (
            "ends_without_file",
            lost,
            "these ends will not happen, because no file has the list of their target any more",
            cure_of_lost.as_str(),
        ),
        (
            "ends_without_entry",
            maybe_renamed(relay).await?,
            "these ends will not happen, because a commit has removed the entry, and a new entry may be the same access",
            "`muster drift` lists the new entries. If the person has a new name, `muster link OLD NEW` keeps the end. \
             If the entry has moved to another target, set the end there with `muster grant`. Then run `muster adopt`",
        ),
    ];
    let failed = all.into_iter().filter(|(_, accesses, ..)| !accesses.is_empty()).map(|(name, accesses, problem, todo)| {
        Check::failed(name, format!("{problem}: {}", first_of(&accesses.iter().map(in_words).collect::<Vec<_>>())), todo)
    });
    let of_returned_files = moves::of_expiries(store, &ending).await?;
    Ok(failed.chain(of_returned_files).collect())
}

fn in_words(Recorded { row, .. }: &Recorded) -> String {
    let end = row.expires_at.map(Moment::to_rfc3339).map(|end| format!(" until {:.16} UTC", end.replace('T', " ")));
    let commit = row.commit_sha.as_ref().map(|commit| format!(" (commit {commit:.8})"));
    format!("{} on {}{}{}", row.subject_id, row.target_key, end.unwrap_or_default(), commit.unwrap_or_default())
}

/// Muster uses the places in its database, so a commit of their file has no effect.
pub async fn examine_places(relay: &Relay, until: Instant) -> Result<Vec<Check>, StoreError> {
    let mut checks = Vec::new();
    for project in followed(&relay.store).await? {
        let partitions = partitions_of(&relay.store, &project).await?;
        // Another check reports a forge that does not answer.
        let Ok(Some(text)) = tokio::time::timeout_at(until.into(), places_file(&*relay.forge, &project)).await else { continue };
        let listings = partitions.iter().filter_map(|one| one.settings.listing.as_ref()).filter(|listing| listing.form == Form::Places);
        let stored: Vec<&Value> = listings.filter_map(|listing| listing.written.as_array()).flatten().collect();
        let file = edits::settings(&text, edits::Format::Yaml).unwrap_or_default();
        let written: Vec<&Value> = file.get("places").unwrap_or(&file).as_array().into_iter().flatten().collect();
        // Further partitions may have their places from other files.
        let (is_same, name) = match &partitions[..] {
            [only] => (written == stored, only.key.as_str()),
            _ => (written.iter().all(|place| stored.contains(place)), "PARTITION"),
        };
        if !is_same {
            checks.push(Check::warning(
                "places_file",
                format!(
                    "{PLACES_FILE} on the branch {} of {} differs from the places that Muster uses",
                    project.target_branch, project.path
                ),
                format!("if the file is right, run `muster partition set {name} --places {PLACES_FILE}`, and then `muster adopt`"),
            ));
        }
    }
    Ok(checks)
}

async fn places_file(forge: &dyn Forge, project: &ProjectRef) -> Option<String> {
    let head = forge.target_head(project).await.ok()?;
    let query = [PathQuery { path: PLACES_FILE.to_owned(), hash: false }];
    let (path, file) = forge.existing_paths(project, &head, &query).await.ok()?.into_iter().next()?;
    texts(project.at(forge, &head), &[(path, file.blob_id)]).await.ok()?.pop()?.ok()
}
