//! Recovers FAILED requests: they wait again, are closed, or count as merged. Git is asked before the decision.

use std::time::Duration;

use pipeline::contents::missing;
use pipeline::forge::{Carried, Containment, ForgeError};
use pipeline::relay::{Relay, project_of};
use serde_json::Value;
use shared::StoreError;
use shared::decide::landed::Judged;
use shared::decide::render::expected_blobs;
use shared::ids::OperationId;
use shared::read::{batch, failed, ops_show};
use shared::request::Change;
use shared::state::OperationStatus;
use shared::transactions::command::CommandOutcome;
use shared::transactions::commanded::{Commanded, Subject};
use shared::transactions::recover::{Recover, RecoverOutcome, RecoverTo};

use crate::answer::OpsAnswer;
use crate::fields::Fields;

/// Time for all questions to Git together: a hanging forge must not use up the time of the order itself.
const FORGE_LIMIT: Duration = Duration::from_secs(20);

/// The new state that an operator orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Wish {
    Waiting,
    Closed,
    Merged,
}

impl Wish {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "waiting" => Some(Self::Waiting),
            "closed" => Some(Self::Closed),
            "merged" => Some(Self::Merged),
            _ => None,
        }
    }

    fn status(self) -> OperationStatus {
        match self {
            Self::Waiting => OperationStatus::Waiting,
            Self::Closed => OperationStatus::Closed,
            Self::Merged => OperationStatus::Merged,
        }
    }
}

pub async fn recover(relay: &Relay, mut fields: Fields) -> Result<OpsAnswer, StoreError> {
    let command = fields.command("recover");
    let operation = fields.needed_id("operation_id", OperationId::parse);
    let wish = wish_from(&mut fields);
    let problems = fields.end(Vec::new());
    let (Some(command), Some(operation), Some(wish), true) = (command, operation, wish, problems.is_empty()) else {
        return Ok(OpsAnswer::malformed(problems));
    };
    let Some(known) = failed::carriers(&relay.store, &operation).await? else {
        return Ok(OpsAnswer::refused(format!("there is no request {operation}"), Value::Null));
    };
    let to = match wish {
        Wish::Waiting => RecoverTo::Waiting,
        // The transaction refuses this request, or finds that it was already recovered.
        _ if known.status != OperationStatus::Failed => RecoverTo::Closed,
        Wish::Closed | Wish::Merged => match verdict(relay, &operation, &known, wish).await? {
            Ok(to) => to,
            Err(reason) => return Ok(OpsAnswer::refused(reason, snapshot(relay, &operation).await?)),
        },
    };
    let transaction = Recover { operation: operation.clone(), version: known.version, to, actor: command.actor.clone() };
    let outcome = relay.store.run(&Commanded { transaction, subject: Subject::Operation(operation.clone()), command }).await?;
    let now = match &outcome {
        CommandOutcome::Refused(_) => snapshot(relay, &operation).await?,
        _ => Value::Null,
    };
    Ok(OpsAnswer::from_outcome(outcome, |refusal| explain(refusal, &operation, wish, now)))
}

fn wish_from(fields: &mut Fields) -> Option<Wish> {
    if !fields.has("to") {
        fields.wrong("to is missing; give waiting, closed or merged");
    }
    let text = fields.text("to")?;
    let wish = Wish::parse(&text);
    if wish.is_none() {
        let shown: String = text.chars().take(80).collect();
        fields.wrong(format!("to {shown:?} is not waiting, closed or merged"));
    }
    wish
}

async fn snapshot(relay: &Relay, operation: &OperationId) -> Result<Value, StoreError> {
    Ok(ops_show::operation_row(&relay.store, operation).await?.unwrap_or_default())
}

/// Checks with Git whether the order is allowed; `Err` is the sentence that refuses it.
async fn verdict(
    relay: &Relay,
    operation: &OperationId,
    known: &failed::Carriers,
    wish: Wish,
) -> Result<Result<RecoverTo, String>, StoreError> {
    let asking = find_on_target(relay, operation, known);
    let found = match tokio::time::timeout(FORGE_LIMIT, asking).await {
        Ok(found) => found?,
        Err(_) => Err(ForgeError::Unreachable { detail: format!("no answer within {} s", FORGE_LIMIT.as_secs()) }),
    };
    Ok(match (found, wish) {
        (Ok(Containment::Yes { commit }), Wish::Merged) => Ok(RecoverTo::Merged { commit }),
        (Ok(Containment::Yes { commit }), _) => {
            Err(format!("request {operation} is on the target branch by commit {commit}, so it cannot be closed; recover it to merged"))
        }
        (Ok(Containment::No), Wish::Merged) => Err(format!(
            "no commit of request {operation} is on the target branch, so it cannot count as merged; recover it to waiting or to closed"
        )),
        (Ok(Containment::No), _) => Ok(RecoverTo::Closed),
        (Ok(Containment::OtherContent { commit, paths }), _) => Err(format!(
            "commit {commit} on the target branch belongs to the batch of request {operation}, but has different content of {}; correct \
             these files by hand, then recover the request to waiting",
            paths.join(", ")
        )),
        (Err(error), _) => {
            Err(format!("it is unknown whether request {operation} is on the target branch, so nothing was written: {error}"))
        }
    })
}

/// Asks Git about each batch that contained the request. Only the request's own files are compared, because the contents of the other
/// members may have been purged.
async fn find_on_target(
    relay: &Relay,
    operation: &OperationId,
    known: &failed::Carriers,
) -> Result<Result<Containment, ForgeError>, StoreError> {
    let content = failed::content(&relay.store, operation).await?;
    let blobs = expected_blobs(content.all_files());
    let member = vec![(operation.clone(), content)];
    let mut found = Containment::No;
    for id in &known.batches {
        let Some(batch) = batch::find(&relay.store, *id).await? else {
            return Err(StoreError::corrupt(format!("the batch {id} of request {operation} does not exist")));
        };
        // A batch without a start never had a commit.
        let Some(start_sha) = batch.start_sha.clone() else { continue };
        let (head_sha, landed_as) = (batch.head_sha.clone(), Vec::new());
        let carried = Carried { token_hex: batch.token.hex(), start_sha: start_sha.clone(), head_sha, landed_as, blobs: blobs.clone() };
        let project = project_of(&batch);
        let commit = match relay.forge.target_contains(&project, &carried).await {
            Ok(Containment::No) => continue,
            Ok(Containment::Yes { commit } | Containment::OtherContent { commit, .. }) => commit,
            Err(error) => return Ok(Err(error)),
        };
        match missing(&*relay.forge, &project, &start_sha, &commit, &batch.layout.places(), &member, Judged::AsRendered).await {
            Ok(missing) if missing.is_empty() => return Ok(Ok(Containment::Yes { commit })),
            Ok(_) => found = Containment::OtherContent { commit, paths: paths_of(&member[0].1) },
            Err(error) => return Ok(Err(error)),
        }
    }
    Ok(Ok(found))
}

fn paths_of(change: &Change) -> Vec<String> {
    let edited = change.all_edits_by_path().into_keys().map(str::to_owned);
    let listed = change.undo.iter().filter(|_| change.entries.is_some()).map(|file| file.path.clone());
    change.all_files().map(|file| file.path.clone()).chain(edited).chain(listed).collect()
}

fn explain(refusal: RecoverOutcome, operation: &OperationId, wish: Wish, now: Value) -> OpsAnswer {
    match refusal {
        RecoverOutcome::NotFailed { status } if status == wish.status() => OpsAnswer::already(now),
        RecoverOutcome::NotFailed { status } => OpsAnswer::refused(
            format!("request {operation} is {status}; recover accepts FAILED requests, and REJECTED requests only to waiting"),
            now,
        ),
        RecoverOutcome::WithdrawalWanted => OpsAnswer::refused(
            format!(
                "request {operation} was withdrawn by its requester, so it cannot wait again; the sweep closes it, or recover it to closed"
            ),
            now,
        ),
        RecoverOutcome::PartitionClosed { partition } => OpsAnswer::refused(
            format!(
                "the partition {partition} is closed; open it with set_partition and \"closed\": false, or recover the request to closed"
            ),
            now,
        ),
        RecoverOutcome::TooLate => {
            OpsAnswer::refused(format!("request {operation} has expired, or ended too long ago; send a new request"), now)
        }
        RecoverOutcome::Outdated { by } => OpsAnswer::refused(
            format!(
                "the newer request {by} sets a place of request {operation}, and an older value must not replace it; send a new request"
            ),
            now,
        ),
        RecoverOutcome::RelationshipTaken => {
            OpsAnswer::refused(format!("another request has changed the access of request {operation} since it was rejected"), now)
        }
        RecoverOutcome::NoSeat => {
            OpsAnswer::refused(format!("the target of request {operation} is closed or has no free seat; set_target opens it"), now)
        }
        RecoverOutcome::Unknown => OpsAnswer::refused(format!("there is no request {operation}"), Value::Null),
        RecoverOutcome::Recovered => OpsAnswer::already(now),
        RecoverOutcome::Preempted => {
            OpsAnswer::refused(format!("request {operation} changed during this action; nothing was written, try again"), now)
        }
    }
}
