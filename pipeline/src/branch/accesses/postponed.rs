//! Postpones the differences that may be Muster's own work, until the database knows how that work has ended.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::render::Members;
use model::ids::{BatchId, OperationId, Principal, TargetKey};
use model::state::{Action, OperationStatus};
use places::Places;
use shared::StoreError;
use shared::read::access::comparisons::Comparison;
use shared::read::claim::changes::add_names_to_grants;
use shared::read::partitions::Partition;
use shared::read::settle::{batch, corrections};
use shared::store::Store;
use shared::transactions::access::by_hand::Committed;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};

use crate::accesses::{Difference, Finding, folded, note_due};
use crate::branch::{Moved, own};

/// Time for a sweep to record that a failed batch was merged.
const LATE_MERGE_S: u32 = 120;

/// Takes these findings out of the list, and stores when their targets must be compared again.
pub(super) async fn take_own_work(
    store: &Store,
    moved: &Moved<'_>,
    partition: &Partition,
    places: &Places,
    findings: &mut Vec<Finding>,
) -> Result<(), StoreError> {
    let mut active = BTreeMap::new();
    let mut late = BTreeMap::new();
    if findings.iter().any(|one| one.difference != Difference::Underway || has_obsolete_failure(one)) {
        let landed = own::landed(store, moved).await?;
        active = accesses_of(&implying_members(store, partition, places).await?);
        late = accesses_of(&with_linked_names(store, &landed.failed).await?);

        // A commit after the merge may have renamed the entry of a grant. It then keeps the expiry that the settlement stores.
        let mut unsettled = with_linked_names(store, &landed.unsettled).await?;
        unsettled.retain(|(_, change)| change.purpose().is_some_and(|purpose| !purpose.other_names.is_empty()));
        active.extend(accesses_of(&unsettled));
    }
    let mut awaiting = Vec::new();
    let mut later = BTreeSet::new();
    for finding in std::mem::take(findings) {
        let target = &finding.key.1;
        let names = folded(&finding.key);
        let underway = finding.recorded.as_ref().filter(|own| own.is_underway()).map(|own| &own.row.last_request);
        if let Some(request) = underway.or(active.get(&names)) {
            if has_obsolete_failure(&finding) && !late.contains_key(&names) {
                // The sweep asks Git whether the request has landed, and then closes it.
                let _ =
                    store.run(&Withdraw { operation: request.clone(), actor: Principal::branch(), ending: WaitingEnd::Withdrawn }).await?;
            }
            let by = if finding.is_edited(places) { finding.by.clone() } else { None };
            awaiting.push(comparison(request.clone(), partition, target.clone(), by));
        } else if late.contains_key(&names) {
            later.insert(target.clone());
        } else {
            findings.push(finding);
        }
    }
    note_due(store, &awaiting, 0).await?;
    compare_later(store, partition, later, LATE_MERGE_S).await
}

/// Whether a FAILED request would hide the edit for ever: a grant whose person has an entry now, or an expiry whose list is gone.
fn has_obsolete_failure(finding: &Finding) -> bool {
    let Some(own) = finding.recorded.as_ref().filter(|own| own.row.last_status == OperationStatus::Failed) else { return false };
    if own.row.last_action == Action::Grant { finding.entry.is_some() } else { own.row.is_expiring && finding.lacks_list }
}

pub(super) async fn compare_later(
    store: &Store,
    partition: &Partition,
    targets: BTreeSet<TargetKey>,
    delay_s: u32,
) -> Result<(), StoreError> {
    let all: Vec<_> = targets.into_iter().map(|target| comparison(OperationId::new(), partition, target, None)).collect();
    note_due(store, &all, delay_s).await
}

pub(super) fn comparison(operation_id: OperationId, partition: &Partition, target_key: TargetKey, by: Option<Committed>) -> Comparison {
    let (commit_sha, author) = by.map_or((None, None), |by| (Some(by.commit), by.author));
    Comparison { operation_id, partition_key: partition.key.clone(), target_key, commit_sha, author }
}

/// The members of the active batch that can change other accesses than their own.
async fn implying_members(store: &Store, partition: &Partition, places: &Places) -> Result<Members, StoreError> {
    match corrections::active(store, &partition.key).await? {
        Some(active) if places.has_requirements() => batch::kept_contents(store, active.id).await,
        Some(active) => batch::revokes(store, active.id).await,
        None => Ok(Members::new()),
    }
}

async fn with_linked_names(store: &Store, batches: &BTreeSet<BatchId>) -> Result<Members, StoreError> {
    let mut members = members_of(store, batches).await?;
    add_names_to_grants(store, &mut members).await?;
    Ok(members)
}

pub(super) async fn members_of(store: &Store, batches: &BTreeSet<BatchId>) -> Result<Members, StoreError> {
    let mut members = Members::new();
    for id in batches {
        members.extend(batch::kept_contents(store, *id).await?);
    }
    Ok(members)
}

/// The folded names of each access that a member changes, with that member.
pub(super) fn accesses_of(members: &Members) -> BTreeMap<(String, String), OperationId> {
    let mut all = BTreeMap::new();
    for (member, change) in members {
        for access in change.purpose().into_iter().flat_map(|purpose| purpose.under_all_names()) {
            let targets = change.implied().iter().map(|one| one.target.folded()).chain([edits::folded(&access.target)]);
            all.extend(targets.map(|target| ((edits::folded(&access.subject), target), member.clone())));
        }
    }
    all
}
