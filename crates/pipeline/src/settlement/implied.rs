//! Makes the database agree with the branch where a merged batch has changed more than its requests show.
//!
//! It runs before the transaction that records the merge, and each step is idempotent. So the next settlement finishes it after a crash.

use model::decide::render::{Expelled, Members};
use model::ids::{OperationId, Principal, RequestKey, SubjectId, TargetKey};
use model::request::{Change, Request, RevokeChange, undo};
use model::state::AccessStatus;
use shared::StoreError;
use shared::read::access::accesses;
use shared::read::settle::batch::{self, Batch};
use shared::read::spellings;
use shared::store::Store;
use shared::transactions::access::adopt::{ACCESSES_MAX, Adopt, Present};
use shared::transactions::admit::{Member, Terms, admit_all};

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
    let mut implied = std::collections::BTreeMap::new();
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
    let known = accesses::states(store, implied.keys().map(|(subject, target)| (subject, target))).await?;
    // Another process may have ended the batch. Then `known` may show a later revoke, which must stay in force.
    if !batch::find(store, batch.id).await?.is_some_and(|now| now.status.is_active()) {
        return Ok(());
    }
    let mut added = Vec::new();
    let mut removed = Vec::new();
    for (number, (access, granted)) in implied.into_iter().enumerate() {
        let from = known.get(&access).cloned();
        let status = from.as_ref().map(|from| from.status);
        let (subject, target) = access;
        match granted {
            Some(change) if status.is_none_or(AccessStatus::is_reappliable) => {
                added.push(Present { subject, target, operation: OperationId::new(), change, expires_at: None, from });
            }
            // This revoke finds no entry in the next round, and closes the access.
            None if status == Some(AccessStatus::Active) => {
                let key = format!("implied:{}:{number}", batch.token.hex());
                removed.push(by_muster(key, Request::expiry_revoke(subject, target))?);
            }
            Some(_) | None => {}
        }
    }
    for accesses in added.chunks(ACCESSES_MAX) {
        let reason = format!("a grant of batch {} requires it", batch.id);
        let transaction =
            Adopt { partition: batch.partition.clone(), accesses: accesses.to_vec(), actor: Principal::muster(), person: None, reason };
        // The batch must end in any case. `drift` shows an access that is not recorded.
        if let Err(error) = store.run(&transaction).await {
            tracing::warn!(event = "implied_not_recorded", batch = %batch.id, %error);
        }
    }
    admit(store, batch, &removed).await;
    // An offboard that has begun meanwhile may not have seen the new accesses.
    revoke_required(store, batch, &members).await
}

/// An offboard cannot see the accesses that a grant in a batch will add by `requires`. So Muster revokes them when that grant is merged.
async fn revoke_required(store: &Store, batch: &Batch, members: &Members) -> Result<(), StoreError> {
    for (grant, change) in members.iter().filter(|(_, change)| !change.implied().is_empty()) {
        let Some(access) = change.wish().filter(|wish| wish.attributes.is_some()).map(|wish| wish.access) else { continue };
        let subject = SubjectId::parse(access.subject)?;
        if accesses::is_offboarded_since(store, &subject, &TargetKey::parse(access.target)?, grant).await? {
            for (number, required) in change.implied().iter().enumerate() {
                let request = Request::offboarding_by_places(subject.clone(), required.target.clone());
                admit(store, batch, &[by_muster(format!("required:{}:{grant}:{number}", batch.token.hex()), request)?]).await;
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
        if accesses::is_revoked_since(store, &subject, &target, &grant).await? {
            let change = Change::Revoke(RevokeChange { removes_entries: true, ..undo(&granted).unwrap_or_default() });
            let request = Request { change: Some(change), ..Request::expiry_revoke(subject, target) };
            revokes.push(by_muster(format!("late:{}:{grant}", batch.token.hex()), request)?);
        }
    }
    admit(store, batch, &revokes).await;
    Ok(())
}

fn by_muster(key: String, request: Request) -> Result<Member, StoreError> {
    let principal = Principal::muster();
    let key = RequestKey::parse(key)?;
    Ok(Member { principal, key, operation: OperationId::new(), request, is_operator: true, caller: None, read_version: None })
}

async fn admit(store: &Store, batch: &Batch, revokes: &[Member]) {
    if let Some(error) = admit_all(store, revokes, Terms::STRICT_TARGETS).await.into_iter().find_map(Result::err) {
        tracing::warn!(event = "implied_not_recorded", batch = %batch.id, %error);
    }
}
