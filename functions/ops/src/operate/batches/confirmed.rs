//! Ends a batch by an operator's confirmation, if forge and Git disagree about it or do not answer.
//!
//! The confirmation counts only if nothing else can decide. If the merge request is still open, the operator must end the batch in the
//! ordinary way. If Git finds the batch on the target branch, it is merged, in spite of the confirmation.

use std::time::{Duration, Instant};

use model::decide::settle::settlement::{MergeRequestState, OnTarget};
use model::ids::BatchId;
use pipeline::forge::ForgeError;
use pipeline::relay::Relay;
use pipeline::settlement::{Held, Look, held_now, look};
use shared::read::settle::batch;
use shared::transactions::command::Command;
use shared::transactions::settle::fail_as_ordered::FailAsOrdered;

use super::{Ending, drive, has_code, run, snapshot};
use crate::answer::{Answered, OpsAnswer};

/// Time for all calls to the forge together. A forge that does not answer is a reason for this action.
const FORGE_LIMIT: Duration = Duration::from_secs(20);

/// `None` if there is no such batch or it has ended: the ordinary order reports that.
pub(super) async fn end(relay: &Relay, batch: BatchId, command: &Command, ending: Ending, stop_at: Instant) -> Answered<Option<OpsAnswer>> {
    let Some(stored) = batch::find(&relay.store, batch).await?.filter(|stored| stored.status.is_active()) else { return Ok(None) };
    let seen = match tokio::time::timeout(FORGE_LIMIT, look(relay, &stored)).await {
        Ok(seen) => seen?,
        Err(_) => Look {
            merge_request: MergeRequestState::Unreachable,
            on_target: OnTarget::Unknown,
            commit: None,
            missing: Vec::new(),
            url: None,
        },
    };
    if seen.on_target == OnTarget::OtherContent
        && let Some(reason) = still_held(&held_now(relay, &stored).await?, stored.members)
    {
        return Ok(Some(OpsAnswer::refused(reason, snapshot(relay, batch).await?)));
    }
    if let Some(reason) = refusal(batch, ending, &seen, relay.forge.words().merge_request) {
        return Ok(Some(OpsAnswer::refused(reason, snapshot(relay, batch).await?)));
    }
    let transaction = FailAsOrdered {
        batch,
        version: stored.version,
        by: command.audit_id(),
        cause: ending.cause,
        code: ending.code.to_owned(),
        message: ending.message(command),
    };
    let answer = run(relay, transaction, batch, command.clone(), |now| has_code(now, ending.code)).await?;
    Ok(Some(drive(relay, batch, answer, stop_at).await))
}

/// Why the operator's confirmation does not count here.
fn refusal(batch: BatchId, ending: Ending, seen: &Look, merge_request: &str) -> Option<String> {
    let action = ending.action;
    match (&seen.merge_request, seen.on_target) {
        (_, OnTarget::Yes) => {
            let commit = seen.commit.as_deref().unwrap_or("a commit of Muster");
            Some(format!("batch {batch} is on the target branch by commit {commit}: the sweep settles it as merged"))
        }
        (MergeRequestState::Opened { .. }, _) => {
            let url = seen.url.as_deref().unwrap_or_default();
            Some(format!(
                "the {merge_request} of batch {batch} is open ({url}) and can still be withdrawn; {action} it without --confirm-not-merged, or \
                 close the {merge_request} by hand if Muster's user may not close it"
            ))
        }
        (MergeRequestState::Locked, _) => {
            Some(format!("the forge is merging batch {batch}, and the result is not known yet; try again when the merge has ended"))
        }
        (
            MergeRequestState::None
            | MergeRequestState::Merged
            | MergeRequestState::ClosedByUs
            | MergeRequestState::BranchDeleted
            | MergeRequestState::ClosedByPerson
            | MergeRequestState::Unreachable,
            _,
        ) => None,
    }
}

/// Why `abort` and `requeue` refuse a batch that landed with other content: a person still has the access that it gave.
fn still_held(held: &Result<Held, ForgeError>, members: usize) -> Option<String> {
    let Ok(Held { missing, .. }) = held else { return None };
    let there = members.saturating_sub(missing.len());
    (there > 0).then(|| {
        format!(
            "the target branch contains the changes of {there} of its {members} requests; accept the batch, which makes these requests \
             MERGED and rejects the rest, or first remove the changes from the branch"
        )
    })
}
