//! Handles requests and accesses that have expired by the database's clock.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use model::decide::settle::settlement::OnTarget;
use model::ids::{BatchId, OperationId, Principal, RequestKey, SubjectId, TargetKey};
use model::request::{Earlier, Request};
use model::state::OperationStatus;
use pipeline::accesses::rejected_end::edited_persons;
use pipeline::branch::late_merges;
use pipeline::relay::{EffectError, Relay};
use pipeline::settlement::{Asker, Landed};
use shared::StoreError;
use shared::read::settle::{batch, failed};
use shared::read::sweep::expiry::{self, AtEnd, ExpiredAccess, FailedAttempts};
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_one};
use shared::transactions::settle::close_failed::{CloseFailed, CloseFailedOutcome};
use shared::transactions::sweep::announce_ends::AnnounceEnds;

use super::pages::{Handled, Rows};
use super::{SweepReport, noted};

/// Rejects grants that expired while they waited: code `expired`.
pub(super) async fn reject_expired_requests(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<u32, StoreError> {
    let mut rows = Rows::until(stop_at);
    while let Some(operation) = rows.next(expiry::expired_waiting(&relay.store, rows.page())).await? {
        let transaction = Withdraw { operation, actor: Principal::expiry(), ending: WaitingEnd::Expired };
        let outcome = noted(relay.store.run(&transaction).await.map(Some), report)?;
        rows.note(if outcome == Some(WithdrawOutcome::Withdrawn) { Handled::Counted } else { Handled::Left });
    }
    Ok(rows.counted())
}

/// Admits a request for every access that has expired: a grant that restores its earlier state, or else a revoke.
pub(super) async fn revoke_expired_accesses(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<u32, StoreError> {
    let mut rows = Rows::until(stop_at);
    let mut edited = Edited::new();
    while let Some(access) = rows.next(expiry::expired_accesses(&relay.store, rows.page())).await? {
        let revoke = Request::expiry_revoke(access.subject.clone(), access.target.clone());
        let revoke = match noted(expiry::at_end(&relay.store, &access).await.map(Some), report)? {
            Some(AtEnd::Return(earlier, failed)) => {
                // The access stays in the list until that grant is merged.
                let waits =
                    must_wait(relay, &access, &mut edited).await? || restore_earlier(relay, &access, *earlier, failed, report).await?;
                if waits { None } else { Some(instead_of_return(revoke, failed.batches > 0 || failed.has_outage)) }
            }
            Some(AtEnd::ReturnAfterRevoke) => Some(instead_of_return(revoke, true)),
            Some(AtEnd::GiveUpReturn) => Some(instead_of_return(revoke, false)),
            Some(AtEnd::Revoke) => Some(revoke),
            // The next sweep reads it again.
            Some(AtEnd::Wait | AtEnd::Changed) | None => None,
        };
        let is_revoked = match revoke {
            Some(revoke) => revoke_expired(relay, &access, revoke, report).await?,
            None => false,
        };
        rows.note(if is_revoked { Handled::Counted } else { Handled::Left });
    }
    Ok(rows.counted())
}

/// `owes_return`: the pipeline may be the reason why the earlier state has not returned.
fn instead_of_return(revoke: Request, owes_return: bool) -> Request {
    let reason = if owes_return {
        "the temporary role has ended, and the pipeline fails its return; after this revoke, Muster grants the earlier role again"
    } else {
        "the temporary role has ended, and the earlier role could not return"
    };
    Request { reason: Some(reason.to_owned()), owes_return, ..revoke }
}

/// By target: the persons with an edited or unreadable entry, or a missing file. `None`: the forge did not answer.
type Edited = BTreeMap<TargetKey, Option<BTreeSet<SubjectId>>>;

/// A return that was rejected is not tried again while a person's commit may be the cause.
async fn must_wait(relay: &Relay, access: &ExpiredAccess, edited: &mut Edited) -> Result<bool, StoreError> {
    if access.expiry_rejections == 0 {
        return Ok(false);
    }
    let persons = match edited.get(&access.target).cloned() {
        Some(known) => known,
        None => match Box::pin(edited_persons(relay, &access.target)).await {
            Err(EffectError::Store(error)) => return Err(error),
            read => read.ok(),
        },
    };
    let waits = persons.as_ref().is_none_or(|persons| persons.contains(&access.subject));
    edited.insert(access.target.clone(), persons);
    Ok(waits)
}

/// Admits the request only if the access still has the version in which it has expired.
async fn admit_if_unchanged(relay: &Relay, access: &ExpiredAccess, key: String, request: Request) -> Result<AdmitOutcome, StoreError> {
    let member = Member {
        principal: Principal::expiry(),
        key: RequestKey::parse(key)?,
        operation: OperationId::new(),
        request,
        is_operator: true,
        caller: None,
        read_version: Some(access.version),
        forbidden_file: None,
    };
    admit_one(&relay.store, member, Terms::STRICT_TARGETS).await
}

/// Returns whether the revoke must wait: the earlier state is on its way, or the next sweep must decide again. If Muster refuses to
/// restore that state, the whole access must end.
async fn restore_earlier(
    relay: &Relay,
    access: &ExpiredAccess,
    earlier: Earlier,
    failed: FailedAttempts,
    report: &mut SweepReport,
) -> Result<bool, StoreError> {
    let key = format!("restore-{}", access.idempotency_key());
    let request = Request::restoring(access.subject.clone(), access.target.clone(), earlier);
    Ok(match noted(admit_if_unchanged(relay, access, key, request).await.map(Some), report)? {
        Some(AdmitOutcome::Admitted(admission)) if failed.batches > 0 => {
            tracing::error!(
                event = "alarm",
                alarm = "access_not_revoked",
                operation = %admission.operation,
                age_s = failed.since_first_s,
                retries = failed.batches - 1,
            );
            true
        }
        Some(AdmitOutcome::Admitted(_) | AdmitOutcome::Replayed(_)) => true,
        None | Some(AdmitOutcome::AccessChanged | AdmitOutcome::Preempted | AdmitOutcome::Unknown) => true,
        // The earlier state has ended since it was read. A state before it may still return.
        Some(AdmitOutcome::ExpiresInThePast) => true,
        Some(_) => false,
    })
}

/// Returns whether the revoke was admitted now.
async fn revoke_expired(relay: &Relay, access: &ExpiredAccess, request: Request, report: &mut SweepReport) -> Result<bool, StoreError> {
    match noted(admit_if_unchanged(relay, access, access.idempotency_key(), request).await.map(Some), report)? {
        Some(AdmitOutcome::Admitted(_)) => return Ok(true),
        // Another request for the access came first.
        Some(AdmitOutcome::Replayed(_) | AdmitOutcome::BindingHeld { .. } | AdmitOutcome::AccessChanged | AdmitOutcome::Preempted) => {}
        // Another sweep has sent this revoke with another reason.
        Some(AdmitOutcome::KeyReused { .. }) => {}
        // The next sweep tries again.
        None | Some(AdmitOutcome::Unknown) => {}
        Some(other) => {
            // The alarm names the request, not the subject and target, because readers of the logs need not know who had access to what.
            let operation = access.granted_by.as_deref().unwrap_or("unknown");
            tracing::error!(event = "alarm", alarm = "expiry_not_revoked", operation, outcome = other.name());
            report.problems.push(format!("the expired access that {operation} granted could not be revoked: {}", other.name()));
        }
    }
    Ok(false)
}

/// Returns the number of accesses whose near end it has announced.
pub(super) async fn announce_ends(relay: &Relay, stop_at: Instant) -> Result<usize, StoreError> {
    let mut all = 0;
    while Instant::now() < stop_at {
        match relay.store.run(&AnnounceEnds).await? {
            0 => break,
            count => all += count,
        }
    }
    Ok(all)
}

/// Closes FAILED requests that their requester has withdrawn, unless Git finds them on the target branch.
pub(super) async fn close_withdrawn_failures(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<u32, StoreError> {
    let mut rows = Rows::until(stop_at);
    while let Some((operation, batch)) = rows.next(expiry::failed_withdrawn(&relay.store, rows.page())).await? {
        rows.note(close_withdrawn(relay, operation, batch, report).await?);
    }
    Ok(rows.counted())
}

/// A request that is found merged is not counted as closed.
async fn close_withdrawn(
    relay: &Relay,
    operation: OperationId,
    batch: Option<BatchId>,
    report: &mut SweepReport,
) -> Result<Handled, StoreError> {
    let Some(id) = batch else {
        report.problems.push(format!("the FAILED request {operation} was never in a batch; run the audit"));
        return Ok(Handled::Left);
    };
    let Some(batch) = noted(batch::find(&relay.store, id).await, report)? else {
        report.problems.push(format!("the batch {id} of the FAILED request {operation} does not exist; run the audit"));
        return Ok(Handled::Left);
    };
    match late_merges::look_for(relay, &batch, Asker::Other).await {
        Ok(Landed { commit: None, .. }) => {}
        Ok(Landed { on_target: OnTarget::Yes, missing, .. }) if missing.iter().all(|member| member.operation != operation) => {
            return Ok(if failed_still(relay, &operation).await? { Handled::Left } else { Handled::Gone });
        }
        Ok(Landed { commit: Some(commit), .. }) => {
            let problem = format!("{operation} is FAILED, but commit {commit} on the target branch has its token and different content");
            report.problems.push(problem);
            return Ok(Handled::Left);
        }
        Err(EffectError::Store(error)) => return Err(error),
        Err(EffectError::Forge(error)) => {
            report.problems.push(format!("whether {operation} is on the target branch is not known: {error}"));
            return Ok(Handled::Left);
        }
    }
    // It needs no version: a withdrawn request never waits again, so no other batch can have carried it since the read.
    let transaction = CloseFailed { operation, actor: Principal::muster() };
    let is_closed = noted(relay.store.run(&transaction).await.map(Some), report)? == Some(CloseFailedOutcome::Closed);
    Ok(if is_closed { Handled::Counted } else { Handled::Left })
}

/// Whether the request is still FAILED. This is possible if another batch than the reconciled one contains it.
async fn failed_still(relay: &Relay, operation: &OperationId) -> Result<bool, StoreError> {
    let known = failed::carriers(&relay.store, operation).await?;
    Ok(known.is_some_and(|known| known.status == OperationStatus::Failed))
}
