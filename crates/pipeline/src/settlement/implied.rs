//! Makes the database agree with the branch where a merged batch has changed more than its requests show.
//!
//! It runs before the transaction that records the merge, and each step is idempotent. So the next settlement finishes it after a crash.

use shared::StoreError;
use shared::decide::render::Expelled;
use shared::ids::{OperationId, Principal, RequestKey, SubjectId, TargetKey};
use shared::read::batch::{self, Batch};
use shared::read::{accesses, spellings};
use shared::request::{Change, Entries, PurposeKind, Request, undo};
use shared::state::AccessStatus;
use shared::store::Store;
use shared::transactions::admit::{Member, Terms, admit_all};
use shared::transactions::adopt::{ACCESSES_MAX, Adopt, Present};

/// Records the accesses that `requires` added or removed.
pub(super) async fn record(store: &Store, batch: &Batch, missing: &[Expelled]) -> Result<(), StoreError> {
    if !batch.layout.places().has_requirements() {
        return Ok(());
    }
    let mut implied = std::collections::BTreeMap::new();
    for (operation, change) in batch::contents(store, batch.id).await? {
        let Some(purpose) = change.purpose.filter(|_| missing.iter().all(|one| one.operation != operation)) else { continue };
        let subject = SubjectId::parse(purpose.access.subject)?;
        implied.extend(change.implied.into_iter().map(|one| ((subject.clone(), one.target), one.granted)));
    }
    let implied = spellings::as_stored(store, implied).await?;
    let known = accesses::states(store, implied.keys().map(|(subject, target)| (subject, target))).await?;
    let (mut added, mut removed) = (Vec::new(), Vec::new());
    for (number, (access, granted)) in implied.into_iter().enumerate() {
        let from = known.get(&access).cloned();
        let (status, (subject, target)) = (from.as_ref().map(|from| from.status), access);
        match granted {
            Some(change) if status.is_none_or(AccessStatus::is_reappliable) => {
                added.push(Present { subject, target, operation: OperationId::new(), change, expires_at: None, from });
            }
            // This revoke finds no entry in the next round, and closes the access.
            None if status == Some(AccessStatus::Active) => {
                let (key, request) =
                    (RequestKey::parse(format!("implied:{}:{number}", batch.token.hex()))?, Request::expiry_revoke(subject, target));
                removed.push(Member {
                    principal: Principal::muster(),
                    key,
                    operation: OperationId::new(),
                    request,
                    is_operator: true,
                    caller: None,
                });
            }
            Some(_) | None => {}
        }
    }
    for accesses in added.chunks(ACCESSES_MAX) {
        let reason = format!("a grant of batch {} requires it", batch.id);
        let transaction = Adopt { partition: batch.partition.clone(), accesses: accesses.to_vec(), actor: Principal::muster(), reason };
        // The batch must end in any case. `drift` shows an access that is not recorded.
        if let Err(error) = store.run(&transaction).await {
            tracing::warn!(event = "implied_not_recorded", batch = %batch.id, %error);
        }
    }
    admit(store, batch, &removed).await;
    Ok(())
}

/// A batch that is merged late may contain a grant whose access was revoked meanwhile. Its entry is back, so Muster revokes it again.
pub(super) async fn revoke_again(store: &Store, batch: &Batch) -> Result<(), StoreError> {
    let mut revokes = Vec::new();
    for (grant, change) in batch::kept_contents(store, batch.id).await? {
        let Some(purpose) = change.purpose.as_ref().filter(|purpose| matches!(purpose.kind, PurposeKind::Grant | PurposeKind::Restore))
        else {
            continue;
        };
        let (subject, target) = (SubjectId::parse(purpose.access.subject.as_str())?, TargetKey::parse(purpose.access.target.as_str())?);
        if accesses::is_revoked_since(store, &subject, &target, &grant).await? {
            let change = Change { entries: Some(Entries::Removed), ..undo(&change).unwrap_or_default() };
            let request = Request { change: Some(change), ..Request::expiry_revoke(subject, target) };
            let key = RequestKey::parse(format!("late:{}:{grant}", batch.token.hex()))?;
            revokes.push(Member {
                principal: Principal::muster(),
                key,
                operation: OperationId::new(),
                request,
                is_operator: true,
                caller: None,
            });
        }
    }
    admit(store, batch, &revokes).await;
    Ok(())
}

async fn admit(store: &Store, batch: &Batch, revokes: &[Member]) {
    if let Some(error) = admit_all(store, revokes, Terms::STRICT_TARGETS).await.into_iter().find_map(Result::err) {
        tracing::warn!(event = "implied_not_recorded", batch = %batch.id, %error);
    }
}
