//! Ends the promotion of a version that its source has rolled back.
//!
//! A round checks that for its members. An open batch is checked again at each new hold and each new commit of its branch.
//! [`end_rolled_back`] only tells people earlier.

use std::collections::{BTreeMap, BTreeSet};

use deploys::promotion::rolled_back_in_source;
use model::codes::SOURCE_ROLLED_BACK;
use model::decide::claim::render::{Expelled, Members};
use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, Stage};
use model::ids::{BatchId, OperationId, PartitionKey, Principal, ProposalId};
use model::moment::Moment;
use model::proposal::Ending;
use model::request::{FileEdit, PromotionPart};
use shared::StoreError;
use shared::read::settle::batch;
use shared::read::values::promotions::{self, StoredPart};
use shared::read::values::{self, Branches, HISTORY_MAX, KnownKey, Present};
use shared::read::{marks, moves};
use shared::store::Store;
use shared::transactions::admit::proposals::{EndOutcome, EndProposal};
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};

use crate::branch;
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};

/// Those parts whose versions were rolled back, each with a sentence for its sender.
async fn rolled_back<'p>(store: &Store, parts: &'p [StoredPart]) -> Result<Vec<(&'p StoredPart, String)>, StoreError> {
    let mut by_partition: BTreeMap<&PartitionKey, Vec<&StoredPart>> = BTreeMap::new();
    for stored in parts {
        by_partition.entry(&stored.partition_key).or_default().push(stored);
    }

    let mut found = Vec::new();
    for (partition, stored) in by_partition {
        let parts = at_present_paths(store, partition, &stored).await?;
        let sentences = on_branch_of(store, partition, &parts).await?;
        found.extend(stored.into_iter().zip(sentences).filter_map(|(stored, why)| Some((stored, why?))));
    }
    Ok(found)
}

/// The history and the holds follow a file that moves. So each place also counts at the later paths of its file.
async fn at_present_paths(store: &Store, partition: &PartitionKey, stored: &[&StoredPart]) -> Result<Vec<PromotionPart>, StoreError> {
    let mut parts: Vec<PromotionPart> = stored.iter().map(|stored| stored.part.clone()).collect();
    let Some((project, _, branch)) = batch::project(store, partition).await? else { return Ok(parts) };
    let chains = moves::onwards(store, &project, &branch, &source_files(&parts)).await?;

    for source in parts.iter_mut().flat_map(|part| &mut part.sources) {
        let mut moved = Vec::new();
        for FileEdit { path, edit } in &source.places {
            moved.extend(chains.get(path).into_iter().flatten().map(|step| FileEdit { path: step.to.clone(), edit: edit.clone() }));
        }
        source.places.append(&mut moved);
    }
    Ok(parts)
}

/// For each part, the sentence if its version was rolled back.
async fn on_branch_of(store: &Store, partition: &PartitionKey, parts: &[PromotionPart]) -> Result<Vec<Option<String>>, StoreError> {
    let branches = Branches::read(store).await?;
    let branch = branches.of(partition);
    // Before the history, because a hold can merge between both reads.
    let marks = marks::of_paths(store, &source_files(parts)).await?;
    let is_unmerged_hold = |mark: &&Mark| match mark.stage() {
        Stage::Proposed => mark.holds,
        stage => stage != Stage::Landed && mark.is_hold_in_force(&marks),
    };
    let holds: Vec<&Mark> = marks.iter().filter(is_unmerged_hold).filter(|hold| branches.of(&hold.partition_key) == branch).collect();

    let mut keys: BTreeMap<String, Vec<KnownKey>> = BTreeMap::new();
    for key in values::keys_of_files(store, &source_files(parts)).await? {
        if branches.of(&key.partition_key) == branch {
            keys.entry(key.path.clone()).or_default().push(key);
        }
    }
    let mut changed_at: BTreeMap<String, Moment> = BTreeMap::new();
    for newest in Present::read(store, &branches, &Vec::from_iter(keys.values().flatten())).await?.on_branch(branch) {
        let time = changed_at.entry(newest.path).or_insert(newest.merged_at);
        *time = newest.merged_at.max(*time);
    }

    // Most sources have not changed since the plan, and need no history.
    let mut histories: BTreeMap<&str, Vec<Landed>> = BTreeMap::new();
    let mut sentences = Vec::new();
    for part in parts {
        let paths = source_files([part]);
        if paths.iter().any(|path| changed_at.get(*path).is_some_and(|time| *time > part.since)) {
            for &path in &paths {
                if let (Some(keys), false) = (keys.get(path), histories.contains_key(path)) {
                    histories.insert(path, values::history(store, keys, HISTORY_MAX).await?);
                }
            }
        }
        let history: Vec<&Landed> = paths.iter().filter_map(|path| histories.get(path)).flatten().collect();
        let holds: Vec<&Mark> = holds.iter().copied().filter(|hold| paths.contains(hold.path.as_str())).collect();
        sentences.push(rolled_back_in_source(part, &history, &holds));
    }
    Ok(sentences)
}

fn source_files<'p>(parts: impl IntoIterator<Item = &'p PromotionPart>) -> BTreeSet<&'p str> {
    parts.into_iter().flat_map(PromotionPart::places).map(|place| place.path.as_str()).collect()
}

/// Ends those of these waiting requests and open proposals whose versions were rolled back. Returns their number.
///
/// # Errors
/// The database did not answer, or contradicts itself.
pub async fn end_rolled_back(store: &Store, parts: &[StoredPart]) -> Result<usize, StoreError> {
    let mut ended = 0;
    for (stored, _) in rolled_back(store, parts).await? {
        let actor = Principal::muster();
        let has_ended = if stored.status.is_some() {
            let transaction = Withdraw { operation: stored.id.clone(), actor, ending: WaitingEnd::SourceRolledBack };
            store.run(&transaction).await? == WithdrawOutcome::Withdrawn
        } else {
            let transaction = EndProposal { proposal: ProposalId::from(&stored.id), actor, ending: Ending::SourceRolledBack };
            matches!(store.run(&transaction).await?, EndOutcome::Ended)
        };
        ended += usize::from(has_ended);
    }
    Ok(ended)
}

/// As [`end_rolled_back`], for all that wait.
///
/// # Errors
/// As [`end_rolled_back`].
pub async fn end_all_rolled_back(store: &Store) -> Result<usize, StoreError> {
    end_rolled_back(store, &promotions::waiting(store).await?).await
}

async fn parts_among(store: &Store, members: &Members) -> Result<Vec<StoredPart>, StoreError> {
    let changes: Vec<&str> = members.iter().filter(|(_, change)| change.sets_values()).map(|(id, _)| id.as_str()).collect();
    promotions::of_ids(store, &changes).await
}

/// A commit that is still unread may have rolled a version back.
async fn read_sources(relay: &Relay, project: &ProjectRef, parts: &[StoredPart]) -> Result<(), EffectError> {
    let paths: BTreeSet<String> = source_files(parts.iter().map(|stored| &stored.part)).into_iter().map(str::to_owned).collect();
    if !paths.is_empty() {
        branch::follow_history(relay, project, &paths).await?;
    }
    Ok(())
}

/// Reads the sources of the members. Returns those members that must wait for the reader, each with its row of unread work.
pub(crate) async fn follow_sources(relay: &Relay, project: &ProjectRef, members: &Members) -> Result<Vec<(OperationId, u64)>, EffectError> {
    let parts = parts_among(&relay.store, members).await?;
    let Err(error) = read_sources(relay, project, &parts).await else { return Ok(Vec::new()) };
    if !matches!(error, EffectError::Forge(ForgeError::Unread { .. })) {
        return Err(error);
    }

    let failing = branch::failing_paths(&relay.store, project).await?;
    let awaited_by = |stored: &StoredPart| Some((stored.id.clone(), *stored.part.places().find_map(|place| failing.get(&place.path))?));
    let awaited: Vec<(OperationId, u64)> = parts.iter().filter_map(awaited_by).collect();
    if awaited.is_empty() { Err(error) } else { Ok(awaited) }
}

/// The members that a round must reject.
pub(crate) async fn refused(store: &Store, members: &Members) -> Result<Vec<Expelled>, StoreError> {
    let parts = parts_among(store, members).await?;
    let found = rolled_back(store, &parts).await?;
    Ok(found.into_iter().map(|(stored, reason)| Expelled { operation: stored.id.clone(), code: SOURCE_ROLLED_BACK, reason }).collect())
}

/// Whether an open batch must give way, by what the database knows.
pub(crate) async fn has_rolled_back_source(store: &Store, batch: BatchId) -> Result<bool, StoreError> {
    Ok(!rolled_back(store, &promotions::of_batch(store, batch).await?).await?.is_empty())
}

/// As [`has_rolled_back_source`], after the newest commits of the sources are read.
pub(crate) async fn is_outdated(relay: &Relay, project: &ProjectRef, batch: BatchId) -> Result<bool, EffectError> {
    let parts = promotions::of_batch(&relay.store, batch).await?;
    read_sources(relay, project, &parts).await?;
    Ok(!rolled_back(&relay.store, &parts).await?.is_empty())
}
