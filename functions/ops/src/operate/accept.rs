//! accept: accepts the target branch as it is, for a batch that was merged with other content.

use std::time::{Duration, Instant};

use api::ops::batches::BatchState;
use api::ops::orders;
use model::decide::settle::settlement::OnTarget;
use pipeline::relay::{Relay, signature};
use pipeline::settlement::{Held, held_now, look};
use shared::StoreError;
use shared::read::settle::batch;
use shared::transactions::settle::succeed::{Missing, Succeed};

use crate::answer::{Answered, OpsAnswer};
use crate::event::{self, Event};
use crate::operate::batches::{drive, has_code, run, snapshot, unknown_batch};

/// Time for all calls to the forge together.
const FORGE_LIMIT: Duration = Duration::from_secs(20);

/// Code of a batch whose members an operator accepted as they are on the branch.
const ACCEPTED: &str = "accepted";

pub async fn accept(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Accept>()?;
    let batch = event::batch("batch_id", &order.batch_id)?;
    let state = snapshot(relay, batch).await?;
    let Some(stored) = batch::find(&relay.store, batch).await? else {
        return Ok(OpsAnswer::refused(unknown_batch(batch), state));
    };
    if !stored.status.is_active() {
        let is_accepted = BatchState::of(&state).code.as_deref() == Some(ACCEPTED);
        let reason = format!(
            "batch {batch} is {}, but accept needs an active batch; to continue a FAILED request, use `muster recover`",
            stored.status.name()
        );
        return Ok(if is_accepted { OpsAnswer::already(state) } else { OpsAnswer::refused(reason, state) });
    }
    let asking = async {
        let seen = look(relay, &stored).await?;
        Ok::<_, StoreError>((seen, held_now(relay, &stored).await?))
    };
    let (seen, held) = match tokio::time::timeout(FORGE_LIMIT, asking).await {
        Ok(found) => found?,
        Err(_) => return Ok(OpsAnswer::refused(unknown(&format!("no answer within {} s", FORGE_LIMIT.as_secs())), state)),
    };
    let held = match (seen.on_target, held) {
        (OnTarget::Yes | OnTarget::OtherContent, Ok(held)) => held,
        (OnTarget::No, _) => {
            let reason = format!("batch {batch} is not on the target branch, so there is nothing to accept; requeue or abort it");
            return Ok(OpsAnswer::refused(reason, state));
        }
        (OnTarget::Unknown, _) => return Ok(OpsAnswer::refused(unknown("the forge did not answer"), state)),
        (_, Err(error)) => return Ok(OpsAnswer::refused(unknown(&error.to_string()), state)),
    };
    let Held { head_sha, missing } = held;
    let missing = Missing { members: missing, is_accepted: true };
    let merge_sha = seen.commit.or(Some(head_sha));
    let transaction = Succeed { batch, by: signature("accept"), merge_sha, code: Some(ACCEPTED), missing, has_passed: false };
    let answer = run(relay, transaction, batch, command, |now| has_code(now, ACCEPTED)).await?;
    Ok(drive(relay, batch, answer, stop_at).await)
}

fn unknown(why: &str) -> String {
    format!("the content of the target branch is unknown, so nothing was written: {why}")
}
