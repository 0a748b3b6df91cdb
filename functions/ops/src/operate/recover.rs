//! Recovers FAILED requests: they wait again, are closed, or count as merged. Git is asked before the decision.

use std::time::Duration;

use api::ops::orders;
use model::decide::claim::render::expected_blobs;
use model::decide::settle::landed::Judged;
use model::ids::OperationId;
use model::request::Change;
use model::state::OperationStatus;
use pipeline::forge::{Carried, Containment, ForgeError};
use pipeline::relay::{EffectError, Relay, project_of};
use pipeline::settlement::{landed_as, merge_request_of, moved_files};
use serde_json::Value;
use shared::StoreError;
use shared::read::settle::{batch, failed};
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid, wrong};
use crate::operate::operations::{run, snapshot};

/// Time for all questions to Git together: a hanging forge must not use up the time of the order itself.
const FORGE_LIMIT: Duration = Duration::from_secs(20);

pub async fn recover(relay: &Relay, event: Event) -> Answered {
    let (command, order) = event.signed::<orders::Recover>()?;
    let operation = valid("operation_id", OperationId::parse(order.operation_id))?;
    let wish = new_state(&order.to)?;
    let known =
        failed::carriers(&relay.store, &operation).await?.ok_or_else(|| Halt::refused(format!("there is no request {operation}")))?;
    let to = match wish {
        OperationStatus::Waiting => RecoverTo::Waiting,
        // The transaction refuses this request, or finds that it was already recovered.
        _ if known.status != OperationStatus::Failed => RecoverTo::Closed,
        _ => match verdict(relay, &operation, &known, wish).await? {
            Ok(to) => to,
            Err(reason) => return Ok(OpsAnswer::refused(reason, snapshot(relay, &operation).await?)),
        },
    };
    let transaction = Recover { operation: operation.clone(), version: known.version, to, actor: command.actor.clone() };
    run(relay, transaction, &operation, command, |refusal, now| explain(refusal, &operation, wish, now)).await
}

fn new_state(to: &str) -> Answered<OperationStatus> {
    match to {
        "waiting" => Ok(OperationStatus::Waiting),
        "closed" => Ok(OperationStatus::Closed),
        "merged" => Ok(OperationStatus::Merged),
        _ => Err(wrong("to", format!("to {:?} is not waiting, closed or merged", to.chars().take(80).collect::<String>()))),
    }
}

/// Checks with Git whether the order is allowed; `Err` is the sentence that refuses it.
async fn verdict(
    relay: &Relay,
    operation: &OperationId,
    known: &failed::Carriers,
    wish: OperationStatus,
) -> Result<Result<RecoverTo, String>, StoreError> {
    let late = |_| Err(ForgeError::unreachable(format!("no answer within {} s", FORGE_LIMIT.as_secs())).into());
    let found = tokio::time::timeout(FORGE_LIMIT, find_on_target(relay, operation, known)).await.unwrap_or_else(late);
    Ok(match (found, wish) {
        (Ok(Containment::Yes { commit }), OperationStatus::Merged) => Ok(RecoverTo::Merged { commit }),
        (Ok(Containment::Yes { commit }), _) => {
            Err(format!("request {operation} is on the target branch by commit {commit}, so it cannot be closed; use --to merged"))
        }
        (Ok(Containment::No), OperationStatus::Merged) => Err(format!(
            "no commit of request {operation} is on the target branch, so it cannot count as merged; use --to waiting or --to closed"
        )),
        (Ok(Containment::No), _) => Ok(RecoverTo::Closed),
        (Ok(Containment::OtherContent { commit, paths }), _) => Err(format!(
            "commit {commit} on the target branch belongs to the batch of request {operation}, but has different content of {}; correct \
             these files by hand, then use --to waiting",
            paths.join(", ")
        )),
        (Err(EffectError::Store(error)), _) => return Err(error),
        (Err(EffectError::Forge(error)), _) => {
            Err(format!("it is unknown whether request {operation} is on the target branch, so nothing was written: {error}"))
        }
    })
}

/// Asks Git about each batch that contained the request. Only the request's own files are compared, because the contents of the other
/// members may have been purged.
async fn find_on_target(relay: &Relay, operation: &OperationId, known: &failed::Carriers) -> Result<Containment, EffectError> {
    let content = failed::content(&relay.store, operation).await?;
    let blobs = expected_blobs(content.all_files());
    let mut member = vec![(operation.clone(), content)];
    let mut found = Containment::No;
    for id in &known.batches {
        let Some(batch) = batch::find(&relay.store, *id).await? else {
            return Err(StoreError::corrupt(format!("the batch {id} of request {operation} does not exist")).into());
        };
        // A batch without a start never had a commit.
        let Some(start_sha) = batch.start_sha.clone() else { continue };
        let head_sha = batch.head_sha.clone();
        let landed_as = landed_as(&batch, merge_request_of(&*relay.forge, &batch).await?.as_ref());
        let carried = Carried { token_hex: batch.token.hex(), start_sha, head_sha, landed_as, blobs: blobs.clone() };
        let project = project_of(&batch);
        let (Containment::Yes { commit } | Containment::OtherContent { commit, .. }) =
            relay.forge.target_contains(&project, &carried).await?
        else {
            continue;
        };
        Box::pin(pipeline::rollback::prepare_comparison(relay, &batch.partition, &project, &mut member)).await??;
        if moved_files::check(relay, &batch, &commit, &member, Judged::AsRendered).await?.missing.is_empty() {
            return Ok(Containment::Yes { commit });
        }
        found = Containment::OtherContent { commit, paths: paths_of(&member[0].1) };
    }
    Ok(found)
}

fn paths_of(change: &Change) -> Vec<String> {
    let edited = change.all_edits_by_path().into_keys().map(str::to_owned);
    let removals = if change.has_entries() { change.undo() } else { &[] };
    let listed = removals.iter().map(|file| file.path.clone());
    change.all_files().map(|file| file.path.clone()).chain(edited).chain(listed).collect()
}

fn explain(refusal: RecoverOutcome, operation: &OperationId, wish: OperationStatus, now: Value) -> OpsAnswer {
    let reason = match refusal {
        RecoverOutcome::Recovered => return OpsAnswer::already(now),
        RecoverOutcome::NotFailed { status } if status == wish => return OpsAnswer::already(now),
        RecoverOutcome::Unknown => return OpsAnswer::refused(format!("there is no request {operation}"), Value::Null),
        RecoverOutcome::NotFailed { status } => {
            format!("request {operation} is {status}; recover accepts FAILED requests, and REJECTED requests only with --to waiting")
        }
        RecoverOutcome::WithdrawalWanted => {
            format!("request {operation} was withdrawn by its requester, so it cannot wait again; the sweep closes it, or use --to closed")
        }
        RecoverOutcome::PartitionClosed { partition } => {
            format!(
                "the partition {partition} is closed; open it with `muster partition set {partition} --closed false`, or use --to closed"
            )
        }
        RecoverOutcome::TooLate => {
            format!(
                "request {operation} has expired, or ended too long ago, or newer changes have followed it, or its file has moved; send a \
                 new request"
            )
        }
        RecoverOutcome::Outdated { by } => {
            format!("the newer request {by} sets a key of request {operation}, and an older value must not replace it; send a new request")
        }
        RecoverOutcome::RelationshipTaken => format!("another request has changed the access of request {operation} since it was rejected"),
        RecoverOutcome::NoSeat => format!("the target of request {operation} is closed or full; `muster target set` changes that"),
        RecoverOutcome::Preempted => format!("request {operation} changed during this action; nothing was written, try again"),
    };
    OpsAnswer::refused(reason, now)
}
