//! Makes the database agree with the branch where a merged batch has changed more than its requests show.
//!
//! It runs before the transaction that records the merge, and each step is idempotent. So the next settlement finishes it after a crash.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::render::{Expelled, Members};
use model::ids::{OperationId, Principal, RequestKey, SubjectId, TargetKey};
use model::request::{Change, GrantChange, Request, RevokeChange, undo};
use model::state::AccessStatus;
use shared::StoreError;
use shared::read::access::accesses;
use shared::read::access::comparisons::Comparison;
use shared::read::settle::batch::{self, Batch};
use shared::read::spellings;
use shared::store::Store;
use shared::transactions::access::adopt::{ACCESSES_MAX, Adopt, AdoptOutcome, Present};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_all};

use crate::accesses::note_due;

/// Most reads of the implied accesses, if others change them each time.
const READS_MAX: u32 = 3;

/// The accesses that a batch has added, with their grants, and those that it has removed.
type Implied = BTreeMap<(SubjectId, TargetKey), Option<GrantChange>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Recording {
    Done,
    /// An access has changed between the read and its command.
    Changed,
    BatchEnded,
}

/// Records the accesses that `requires` added or removed, and those that a revoke removed under a linked name.
///
/// # Errors
/// The database did not answer.
pub async fn record(store: &Store, batch: &Batch, missing: &[Expelled]) -> Result<(), StoreError> {
    let has_requirements = batch.layout.places().has_requirements();
    let mut members = if has_requirements { batch::contents(store, batch.id).await? } else { batch::revokes(store, batch.id).await? };
    if members.iter().all(|(_, change)| change.implied().is_empty()) {
        return Ok(());
    }
    members.retain(|(operation, _)| missing.iter().all(|one| one.operation != *operation));
    revoke_required(store, batch, &members).await?;
    let Some((first, _)) = members.first() else { return Ok(()) };
    let mut implied = BTreeMap::new();
    for (_, change) in &members {
        let Some(wish) = change.wish() else { continue };
        let subject = SubjectId::parse(wish.access.subject)?;
        // An older release also noted the accesses of which a revoke left an entry.
        let named = change.implied().iter().filter(|one| one.granted.is_some() == wish.attributes.is_some());
        for one in named {
            for name in change.other_names().iter().chain([&subject]) {
                implied.insert((name.clone(), one.target.clone()), one.granted.clone());
            }
        }
    }
    let implied = spellings::as_stored(store, implied).await?;
    for _ in 0..READS_MAX {
        match record_as_read(store, batch, first, &implied).await? {
            Recording::Done => break,
            Recording::Changed => tracing::warn!(event = "implied_not_recorded", batch = %batch.id, error = "an access has changed"),
            Recording::BatchEnded => return Ok(()),
        }
    }
    // An offboard that has begun meanwhile may not have seen the new accesses.
    revoke_required(store, batch, &members).await
}

/// `member`: a request that ends with the batch.
async fn record_as_read(store: &Store, batch: &Batch, member: &OperationId, implied: &Implied) -> Result<Recording, StoreError> {
    let known = accesses::states(store, implied.keys().map(|(subject, target)| (subject, target))).await?;
    // Another process may have ended the batch. Then `known` may show a later revoke, which must stay in force.
    if !batch::find(store, batch.id).await?.is_some_and(|now| now.status.is_active()) {
        return Ok(Recording::BatchEnded);
    }
    let mut added = Vec::new();
    let mut removed = Vec::new();
    for (number, (access, granted)) in implied.clone().into_iter().enumerate() {
        let from = known.get(&access).cloned();
        let status = from.as_ref().map(|from| from.status);
        let (subject, target) = access;
        match granted {
            Some(change) if status.is_none_or(AccessStatus::is_reappliable) => {
                added.push(Present { subject, target, operation: OperationId::new(), change, expires_at: None, from, by_hand: None });
            }
            // This revoke finds no entry in the next round, and closes the access.
            None if status == Some(AccessStatus::Active) => {
                let key = format!("implied:{}:{number}", batch.token.hex());
                removed.push(by_muster(key, Request::expiry_revoke(subject, target), from.map(|from| from.version))?);
            }
            Some(_) | None => {}
        }
    }
    let mut has_changed = false;
    for accesses in added.chunks(ACCESSES_MAX) {
        let reason = format!("a grant of batch {} requires it", batch.id);
        let transaction = Adopt {
            partition: batch.partition.clone(),
            partition_version: None,
            accesses: accesses.to_vec(),
            actor: Principal::muster(),
            person: None,
            reason,
            compared: None,
            landed_at: None,
        };
        // The batch must end in any case. `drift` shows an access that is not recorded.
        match store.run(&transaction).await {
            Ok(outcome) => has_changed |= outcome == AdoptOutcome::Preempted,
            Err(error) => tracing::warn!(event = "implied_not_recorded", batch = %batch.id, %error),
        }
    }
    compare_after(store, batch, member, &removed).await?;
    has_changed |= admit(store, batch, &removed).await.contains(&AdmitOutcome::AccessChanged);
    Ok(if has_changed { Recording::Changed } else { Recording::Done })
}

/// A person can reject or withdraw these revokes, although their entries are gone. The comparison then ends their accesses.
async fn compare_after(store: &Store, batch: &Batch, member: &OperationId, revokes: &[Member]) -> Result<(), StoreError> {
    let targets: BTreeSet<&TargetKey> = revokes.iter().map(|revoke| &revoke.request.target).collect();
    let all = Vec::from_iter(targets.into_iter().map(|target| Comparison::of(member.clone(), batch.partition.clone(), target.clone())));
    note_due(store, &all, 0).await
}

/// An offboard cannot see the accesses that a grant in a batch will add by `requires`. So Muster revokes them when that grant is merged.
/// Like all revokes of an offboard, these are meant for any state of the access.
async fn revoke_required(store: &Store, batch: &Batch, members: &Members) -> Result<(), StoreError> {
    for (grant, change) in members.iter().filter(|(_, change)| !change.implied().is_empty()) {
        let Some(access) = change.wish().filter(|wish| wish.attributes.is_some()).map(|wish| wish.access) else { continue };
        let subject = SubjectId::parse(access.subject)?;
        if accesses::is_offboarded_since(store, &subject, &TargetKey::parse(access.target)?, grant).await? {
            for (number, required) in change.implied().iter().enumerate() {
                let request = Request::offboarding_by_places(subject.clone(), required.target.clone());
                admit(store, batch, &[by_muster(format!("required:{}:{grant}:{number}", batch.token.hex()), request, None)?]).await;
            }
        }
    }
    Ok(())
}

/// A batch that is merged late may contain a grant whose access was revoked meanwhile. Its entry is back, so Muster revokes it again.
pub(super) async fn revoke_again(store: &Store, batch: &Batch) -> Result<(), StoreError> {
    let members = batch::kept_contents(store, batch.id).await?;
    let mut revokes = Vec::new();
    revoke_required(store, batch, &members).await?;
    for (grant, change) in members {
        let Change::Grant(granted) = change else { continue };
        let Some(purpose) = &granted.purpose else { continue };
        let subject = SubjectId::parse(purpose.access.subject.as_str())?;
        let target = TargetKey::parse(purpose.access.target.as_str())?;
        if let Some(version) = accesses::revoked_since(store, &subject, &target, &grant).await? {
            let change = Change::Revoke(RevokeChange { removes_entries: true, ..undo(&granted).unwrap_or_default() });
            let request = Request { change: Some(change), ..Request::expiry_revoke(subject, target) };
            revokes.push(by_muster(format!("late:{}:{grant}", batch.token.hex()), request, Some(version))?);
        }
    }
    admit(store, batch, &revokes).await;
    Ok(())
}

fn by_muster(key: String, request: Request, read_version: Option<u64>) -> Result<Member, StoreError> {
    let principal = Principal::muster();
    let key = RequestKey::parse(key)?;
    Ok(Member {
        principal,
        key,
        operation: OperationId::new(),
        request,
        is_operator: true,
        caller: None,
        read_version,
        forbidden_file: None,
    })
}

/// Returns the outcomes that the database has answered.
async fn admit(store: &Store, batch: &Batch, revokes: &[Member]) -> Vec<AdmitOutcome> {
    let answers = admit_all(store, revokes, Terms::STRICT_TARGETS).await;
    if let Some(error) = answers.iter().find_map(|answer| answer.as_ref().err()) {
        tracing::warn!(event = "implied_not_recorded", batch = %batch.id, %error);
    }
    answers.into_iter().flatten().collect()
}
