//! The doctor's check that Muster can read each file of the places.

use std::time::Instant;

use api::ops::checks::Check;
use pipeline::forge::{Forge, ForgeResult, ProjectRef, SpareCalls};
use pipeline::survey::{Only, Survey};
use places::Places;
use shared::read::partitions::Partition;

use super::persons::first_of;

/// What the search has found so far.
#[derive(Default)]
struct Search {
    unreadable: Vec<String>,
    is_complete: bool,
}

/// Reads as many files as the time and the forge's rate limit allow.
pub async fn examine(forge: &dyn Forge, partition: &Partition, until: Instant) -> Vec<Check> {
    let places = partition.settings.places();
    if !places.needs_texts() {
        return Vec::new();
    }
    let mut search = Search::default();
    let ended = tokio::time::timeout_at(until.into(), Box::pin(read_all(forge, partition, &places, &mut search))).await;

    let name = format!("files.{}", partition.key);
    let mut checks = Vec::new();
    if !search.unreadable.is_empty() {
        let problem = format!("Muster cannot read these files, so the list of accesses may be wrong: {}", first_of(&search.unreadable));
        checks.push(Check::warning(&name, problem, "correct the files, or the places; Muster then records the entries by itself"));
    }
    if !search.is_complete {
        let cause = match ended {
            Ok(Ok(())) => "the forge has no calls to spare".to_owned(),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "the time limit has passed".to_owned(),
        };
        let todo = format!("`muster drift --partition {}` reads all files", partition.key);
        checks.push(Check::unseen(&name, format!("Muster has not checked that it can read each file with accesses: {cause}"), todo));
    }
    checks
}

async fn read_all(forge: &dyn Forge, partition: &Partition, places: &Places, search: &mut Search) -> ForgeResult<()> {
    let project = ProjectRef::of(&partition.settings);
    let head = forge.target_head(&project).await?;
    let only = Only { prefixes: &partition.settings.allowed_prefixes, ..Only::default() };
    let survey = Survey::begin(project.at(forge, &head), places, only).await?;

    let mut after: Option<String> = None;
    loop {
        let part = survey.part(forge, &project, after.as_deref()).await?;
        search.unreadable.extend(part.unreadable.iter().map(ToString::to_string));
        search.is_complete = part.last.is_none();
        if search.is_complete || forge.spare_calls() != SpareCalls::Available {
            return Ok(());
        }
        after = part.last;
    }
}
