//! Ends the promotion of a version that its source has rolled back.
//!
//! A round and a merge each check that, so such a version never lands. [`end_rolled_back`] only tells people earlier.

use std::collections::{BTreeMap, BTreeSet};

use deploys::promotion::rolled_back_in_source;
use model::codes::SOURCE_ROLLED_BACK;
use model::decide::claim::render::{Expelled, Members};
use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, Stage};
use model::ids::{Principal, ProposalId};
use model::proposal::Ending;
use shared::StoreError;
use shared::read::marks;
use shared::read::values::promotions::{self, StoredPart};
use shared::read::values::{self, Branches, HISTORY_MAX, KnownKey, Present};
use shared::store::Store;
use shared::transactions::admit::proposals::{EndOutcome, EndProposal};
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};

use crate::forge::ProjectRef;
use crate::relay::{EffectError, Relay};

/// Those parts whose versions were rolled back, each with a sentence for its sender.
async fn rolled_back<'p>(store: &Store, parts: &'p [StoredPart]) -> Result<Vec<(&'p StoredPart, String)>, StoreError> {
    let Some(since) = parts.iter().map(|stored| stored.part.since).min() else { return Ok(Vec::new()) };
    let branches = Branches::read(store).await?;
    // Before the history, because a hold can merge between both reads.
    let mut holds = marks::holds(store).await?;
    holds.retain(|hold| hold.stage() != Stage::Landed);

    let keys = values::keys_of_files(store, &source_files(parts)).await?;
    let present = Present::read(store, &branches, &Vec::from_iter(&keys)).await?;
    let mut changed: BTreeMap<(&str, &str), Vec<KnownKey>> = BTreeMap::new();
    for key in &keys {
        let branch = branches.of(&key.partition_key);
        if present.get(branch, &key.path, &key.key_name).is_some_and(|newest| newest.merged_at > since) {
            changed.entry((branch, &key.path)).or_default().push(key.clone());
        }
    }
    let mut histories = BTreeMap::new();
    for (file, keys) in changed {
        histories.insert(file, values::history(store, &keys, HISTORY_MAX).await?);
    }

    let mut found = Vec::new();
    for stored in parts {
        let branch = branches.of(&stored.partition_key);
        let paths = source_files(std::slice::from_ref(stored));
        let history: Vec<&Landed> = paths.iter().filter_map(|path| histories.get(&(branch, *path))).flatten().collect();
        let is_in_source = |hold: &&Mark| paths.contains(hold.path.as_str()) && branches.of(&hold.partition_key) == branch;
        let holds: Vec<&Mark> = holds.iter().filter(is_in_source).collect();
        found.extend(rolled_back_in_source(&stored.part, &history, &holds).map(|why| (stored, why)));
    }
    Ok(found)
}

fn source_files(parts: &[StoredPart]) -> BTreeSet<&str> {
    parts.iter().flat_map(|stored| stored.part.places()).map(|place| place.path.as_str()).collect()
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

/// The members that a round must reject.
pub(crate) async fn refused(relay: &Relay, project: &ProjectRef, members: &Members) -> Result<Vec<Expelled>, EffectError> {
    let changes: Vec<&str> = members.iter().filter(|(_, change)| change.sets_values()).map(|(id, _)| id.as_str()).collect();
    let parts = promotions::of_ids(&relay.store, &changes).await?;
    let paths: BTreeSet<String> = source_files(&parts).into_iter().map(str::to_owned).collect();
    if paths.is_empty() {
        return Ok(Vec::new());
    }

    // A commit that is still unread may have rolled a version back.
    crate::branch::follow_history(relay, project, &paths).await?;
    let found = rolled_back(&relay.store, &parts).await?;
    Ok(found.into_iter().map(|(stored, reason)| Expelled { operation: stored.id.clone(), code: SOURCE_ROLLED_BACK, reason }).collect())
}

/// Whether an open batch with these marks must give way.
pub(crate) async fn has_rolled_back_source(store: &Store, members: &[&Mark]) -> Result<bool, StoreError> {
    let ids: BTreeSet<&str> = members.iter().map(|member| member.operation_id.as_str()).collect();
    let parts = promotions::of_ids(store, &Vec::from_iter(ids)).await?;
    Ok(!rolled_back(store, &parts).await?.is_empty())
}
