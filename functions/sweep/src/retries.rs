//! Tries failed requests again. A broken pipeline must not keep an access that was revoked, and must not refuse a new one.

use std::time::Instant;

use model::codes::ROUND_DIED;
use model::ids::{OperationId, Principal, RequestKey};
use model::request::{Earlier, Request};
use pipeline::relay::Relay;
use shared::StoreError;
use shared::read::settle::convictions::doubtful_grants;
use shared::read::sweep::expiry::failed_revokes;
use shared::read::sweep::returns::{DueReturn, due_returns};
use shared::transactions::admit::due_return::EndDueReturn;
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_one};
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

use super::pages::{Handled, Rows};
use super::{SweepReport, noted};

/// Lets each FAILED revoke that is due wait again, and raises an alarm with the age of its access.
///
/// A revoke that has ended the process would end it again. It waits for an operator, and each sweep repeats its alarm.
pub(super) async fn retry_failed_revokes(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<u32, StoreError> {
    let mut rows = Rows::until(stop_at);
    while let Some(revoke) = rows.next(failed_revokes(&relay.store, rows.page())).await? {
        let is_deadly = revoke.code.as_deref() == Some(ROUND_DIED);
        tracing::error!(
            event = "alarm",
            alarm = "access_not_revoked",
            code = is_deadly.then_some(ROUND_DIED),
            operation = %revoke.operation,
            age_s = revoke.age_s,
            retries = revoke.retries,
        );
        rows.note(if is_deadly { Handled::Left } else { retry(relay, revoke.operation, revoke.version, report).await? });
    }
    Ok(rows.counted())
}

/// Lets a FAILED grant wait again if the pipeline may have caused the failure.
pub(super) async fn retry_doubtful_grants(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<u32, StoreError> {
    let mut rows = Rows::until(stop_at);
    while let Some((operation, version)) = rows.next(doubtful_grants(&relay.store, rows.page())).await? {
        tracing::info!(event = "conviction_doubted", %operation);
        rows.note(retry(relay, operation, version, report).await?);
    }
    Ok(rows.counted())
}

/// Grants the earlier role again after a revoke that has replaced its return. That revoke has shown that the pipeline works.
pub(super) async fn retry_returns(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<(), StoreError> {
    let mut rows = Rows::until(stop_at);
    while let Some(due) = rows.next(due_returns(&relay.store, rows.page())).await? {
        rows.note(noted(retry_return(relay, due).await.map(Some), report)?.unwrap_or(Handled::Left));
    }
    Ok(())
}

async fn retry_return(relay: &Relay, due: DueReturn) -> Result<Handled, StoreError> {
    let refusal = match due.earlier()? {
        None => None,
        Some(earlier) => match grant_again(relay, &due, earlier).await? {
            // The row stays until the next sweep. So a revoke that has just read the ended access still finds it, and reads again.
            AdmitOutcome::Admitted(_) | AdmitOutcome::Replayed(_) => return Ok(Handled::Left),
            AdmitOutcome::AccessChanged | AdmitOutcome::Preempted | AdmitOutcome::Unknown => return Ok(Handled::Left),
            refused => Some(refused.name()),
        },
    };
    if let Some(outcome) = refusal {
        tracing::error!(event = "alarm", alarm = "role_not_returned", operation = %due.revoke, outcome);
    }

    relay.store.run(&EndDueReturn { revoke: due.revoke }).await?;
    Ok(Handled::Gone)
}

async fn grant_again(relay: &Relay, due: &DueReturn, earlier: Earlier) -> Result<AdmitOutcome, StoreError> {
    let reason = format!("the earlier role returns after the revoke {}", due.revoke);
    let member = Member {
        principal: Principal::muster(),
        key: RequestKey::parse(format!("return:{}", due.revoke))?,
        operation: OperationId::new(),
        request: Request { reason: Some(reason), ..Request::restoring(due.subject_id.clone(), due.target_key.clone(), earlier) },
        is_operator: true,
        caller: None,
        read_version: due.version,
        forbidden_file: None,
    };
    admit_one(&relay.store, member, Terms::STRICT_TARGETS).await
}

async fn retry(relay: &Relay, operation: OperationId, version: u64, report: &mut SweepReport) -> Result<Handled, StoreError> {
    let transaction = Recover { operation, version, to: RecoverTo::Retried, actor: Principal::muster() };
    let outcome = noted(relay.store.run(&transaction).await.map(Some), report)?;
    Ok(if outcome == Some(RecoverOutcome::Recovered) { Handled::Counted } else { Handled::Left })
}
