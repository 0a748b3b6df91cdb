//! The part of I7 to I9 that only the forge can answer.
//!
//! Asks the forge about every open merge request on our prefixes, every active batch, and the newest settled ones. For older
//! batches the operator names the batch to start from. Questions without an answer are listed, and never count as a breach.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use model::decide::settle::settlement::OnTarget;
use model::ids::{BRANCH_ROOT, BatchId, PartitionKey, parse_branch};
use pipeline::branch;
use pipeline::forge::{Containment, ForgeError, MrFacts, MrState, ProjectRef};
use pipeline::relay::{EffectError, Relay, project_of};
use pipeline::settlement::{self, carried};
use shared::StoreError;
use shared::read::admit::rewritten::{ACCEPTED, is_recorded};
use shared::read::operate::landed::{Landed, landed};
use shared::read::settle::batch::{self, Batch};

use super::Extent;

/// Settled batches that one audit checks. Each takes two to four calls to the forge.
const BATCHES_MAX: u32 = 20;
/// The newest failed batches among them, which the hourly audit checks.
const HOURLY_BATCHES: usize = 5;

/// Id and sentence of each, in the order of [`Rule`].
pub(super) const HALF: [(&str, &str); 3] = [
    ("I7.forge", "a batch has at most one open merge request, and an ended batch has none"),
    ("I8.forge", "a settled batch is on the target branch if and only if it succeeded or its late merge is recorded"),
    ("I9.forge", "a recorded merge request exists on the forge, on the branch of its batch"),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rule {
    OneOpen,
    OnTarget,
    Recorded,
}

/// The objects to check.
pub(super) struct Scope {
    branches: Vec<ProjectRef>,
    active: Vec<BatchId>,
    settled: Vec<Landed>,
}

#[derive(Debug, Default)]
pub(super) struct Seen {
    /// By position in [`HALF`].
    pub breaches: BTreeMap<usize, BTreeSet<String>>,
    /// Batches for which every question was answered.
    pub batches: u32,
    /// Questions without an answer, or without time to ask them.
    pub unasked: Vec<String>,
    /// The next audit continues from here, towards older batches; `None` if there are none.
    pub before: Option<BatchId>,
    /// Merged batches that the target branch no longer has as they were merged.
    pub rewritten: BTreeMap<BatchId, PartitionKey>,
    suspects: BTreeSet<BatchId>,
}

impl Scope {
    pub async fn new(relay: &Relay, before: Option<BatchId>, extent: Extent) -> Result<Self, StoreError> {
        let store = &relay.store;
        let mut settled = landed(store, before, BATCHES_MAX).await?;
        if extent == Extent::Hourly {
            // The reader of the branch notices each merge that is lost.
            settled.retain(|one| !one.on_target);
            settled.truncate(HOURLY_BATCHES);
        }
        Ok(Self { branches: branch::followed(store).await?, active: batch::active_batches(store).await?, settled })
    }

    /// The objects for which a first look found a breach.
    pub fn of_suspects(self, seen: &Seen) -> Self {
        let is_suspect = |batch: &BatchId| seen.suspects.contains(batch);
        Self {
            branches: if seen.breaches.contains_key(&(Rule::OneOpen as usize)) { self.branches } else { Vec::new() },
            active: self.active.into_iter().filter(is_suspect).collect(),
            settled: self.settled.into_iter().filter(|one| is_suspect(&one.batch)).collect(),
        }
    }
}

/// # Errors
/// Only if the database did not answer.
pub(super) async fn look(relay: &Relay, scope: &Scope, stop_at: Instant) -> Result<Seen, StoreError> {
    let mut seen = Seen::default();
    let merge_request = relay.forge.words().merge_request;
    for project in &scope.branches {
        if !seen.has_time(stop_at, format!("the open {merge_request}s of {}", project.path)) {
            break;
        }
        let asked = open_ones(relay, project, &mut seen).await;
        seen.note(asked, format!("the open {merge_request}s of {}", project.path))?;
    }
    for id in &scope.active {
        if !seen.has_time(stop_at, format!("batch {id}")) {
            break;
        }
        // An active batch changes during the check, so only its merge request is read.
        let Some(batch) = batch::find(&relay.store, *id).await?.filter(|batch| batch.status.is_active()) else { continue };
        let asked = recorded(relay, &batch, &mut seen).await.map(|_| ());
        seen.batches += u32::from(asked.is_ok());
        seen.note(asked, format!("batch {id}"))?;
    }
    for one in &scope.settled {
        if !seen.has_time(stop_at, format!("batch {} and the batches before it", one.batch)) {
            break;
        }
        let Some(batch) = batch::find(&relay.store, one.batch).await? else { continue };
        let asked = settled(relay, &batch, one, &mut seen).await;
        seen.batches += u32::from(asked.is_ok());
        seen.note(asked, format!("batch {}", one.batch))?;
        seen.before = Some(one.batch);
    }
    if scope.settled.len() < BATCHES_MAX as usize && seen.before == scope.settled.last().map(|one| one.batch) {
        seen.before = None;
    }
    Ok(seen)
}

type Asked<T> = Result<T, EffectError>;

/// Checks every open merge request on Muster's branches. A list may be hours old, so a suspicious entry is read by itself.
async fn open_ones(relay: &Relay, project: &ProjectRef, seen: &mut Seen) -> Asked<()> {
    let listed = relay.forge.open_with_prefix(project, BRANCH_ROOT).await?;
    let mut by_branch: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    for one in listed {
        by_branch.entry(one.branch).or_default().push(one.iid);
    }
    for (branch, iids) in by_branch {
        let Some((_, token)) = parse_branch(&branch) else { continue };
        // If no batch has this token, the sweep withdraws the merge request: it contradicts no stored data.
        let Some(batch) = batch::find_by_token(&relay.store, token).await? else { continue };
        let is_active = batch::find(&relay.store, batch).await?.is_some_and(|batch| batch.status.is_active());
        if is_active && iids.len() < 2 {
            continue;
        }
        let mut open = Vec::new();
        for iid in iids {
            let facts = relay.forge.observe(project, &branch, Some(iid)).await?;
            open.extend(facts.filter(|facts| facts.state == MrState::Opened).map(|facts| facts.iid));
        }
        let has_too_many = if is_active { open.len() > 1 } else { !open.is_empty() };
        if has_too_many {
            for iid in open {
                seen.found(Rule::OneOpen, batch, format!("{batch} {}{iid}", relay.forge.words().sign));
            }
        }
    }
    Ok(())
}

/// The merge request that the batch's row names, as the forge shows it.
async fn recorded(relay: &Relay, batch: &Batch, seen: &mut Seen) -> Asked<Option<MrFacts>> {
    let Some(iid) = batch.mr_iid else { return Ok(None) };
    let facts = match relay.forge.observe(&project_of(batch), &batch.branch(), Some(iid)).await {
        Ok(facts) => facts,
        // The recorded merge request does not exist. The project exists, because it was found by its number.
        Err(ForgeError::NotFound { what }) if what.contains(relay.forge.words().merge_request) => None,
        Err(error) => return Err(error.into()),
    };
    if facts.as_ref().is_none_or(|facts| facts.source_branch != batch.branch()) {
        seen.found(Rule::Recorded, batch.id, format!("{} {}{iid}", batch.id, relay.forge.words().sign));
    }
    Ok(facts)
}

async fn settled(relay: &Relay, batch: &Batch, one: &Landed, seen: &mut Seen) -> Asked<()> {
    let facts = recorded(relay, batch, seen).await?;
    if facts.as_ref().is_some_and(|facts| facts.state == MrState::Opened) {
        seen.found(Rule::OneOpen, batch.id, format!("{} {}{}", batch.id, relay.forge.words().sign, batch.mr_iid.unwrap_or_default()));
    }
    if one.on_target && is_recorded(&relay.store, ACCEPTED, batch.id).await? {
        return Ok(());
    }
    // After retention has removed the contents, only the commit and its trailer are compared.
    let Some(carried) = carried(&relay.store, batch, facts.as_ref()).await? else { return Ok(()) };
    let on_target = relay.forge.target_contains(&project_of(batch), &carried).await?;
    match (one.on_target, on_target) {
        (true, Containment::Yes { .. }) | (false, Containment::No) => {}
        // The person who ended the batch has decided about the other content.
        (false, Containment::OtherContent { .. }) => {}
        // Git's answer covers only whole files.
        (false, Containment::Yes { .. }) if settlement::look(relay, batch).await?.on_target != OnTarget::Yes => {}
        (true, Containment::No | Containment::OtherContent { .. }) | (false, Containment::Yes { .. }) => {
            seen.found(Rule::OnTarget, batch.id, batch.id.to_string());
            if one.on_target {
                seen.rewritten.insert(batch.id, batch.partition.clone());
            }
        }
    }
    Ok(())
}

impl Seen {
    fn found(&mut self, rule: Rule, batch: BatchId, id: String) {
        self.breaches.entry(rule as usize).or_default().insert(id);
        self.suspects.insert(batch);
    }

    fn has_time(&mut self, stop_at: Instant, what: String) -> bool {
        let has = Instant::now() < stop_at;
        if !has {
            self.unasked.push(format!("{what}: the time limit passed before this check"));
        }
        has
    }

    /// Only an error of the database ends the audit.
    fn note(&mut self, asked: Asked<()>, what: String) -> Result<(), StoreError> {
        match asked {
            Ok(()) => {}
            Err(EffectError::Forge(error)) => self.unasked.push(format!("{what}: {error}")),
            Err(EffectError::Store(error)) => return Err(error),
        }
        Ok(())
    }
}
