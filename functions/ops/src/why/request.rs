//! Finds out what a request waits for.

use serde_json::{Value, json};
use shared::StoreError;
use shared::decide::claim_set::Candidate;
use shared::decide::reserved::Reserved;
use shared::decide::settlement::PIPELINE_FAILED;
use shared::ids::{BatchId, OperationId, Principal};
use shared::read::plan::{Plan, plan};
use shared::read::why::{self, RequestFacts};
use shared::store::Store;

use super::{Why, Wording, batch, cause_of};

/// `None` if there is no such request.
pub(super) async fn why(store: &Store, wording: Wording, operation: &OperationId) -> Result<Option<Why>, StoreError> {
    let Some(request) = why::request(store, operation).await? else { return Ok(None) };
    Ok(Some(match request.status.as_str() {
        "WAITING" => waiting(store, wording, &request).await?,
        "IN_BATCH" => in_batch(store, wording, &request).await?,
        "FAILED" => failed(&request),
        status => {
            let cause = cause_of(request.code.as_deref(), request.message.as_deref());
            let reason = if request.code.is_none() && request.message.is_none() { status.to_owned() } else { format!("{status}, {cause}") };
            Why::ended(status, request.settled_at.as_deref(), format!("request {operation} is {reason}"))
        }
    }))
}

async fn in_batch(store: &Store, wording: Wording, request: &RequestFacts) -> Result<Why, StoreError> {
    let Some(id) = request.batch_id else {
        return Err(StoreError::corrupt(format!("request {} is IN_BATCH and names no batch", request.operation_id)));
    };
    let Some(mut why) = batch::why(store, wording, id).await? else {
        return Err(StoreError::corrupt(format!("the batch {id} of request {} does not exist", request.operation_id)));
    };
    why.status.clone_from(&request.status);
    why.holder = json!({ "batch_id": id });
    if let Some(at) = &request.withdraw_requested_at {
        why.next += &format!("; its requester withdrew it at {at}, so it does not wait again if the batch fails");
    }
    Ok(why)
}

fn failed(request: &RequestFacts) -> Why {
    let (id, cause) = (&request.operation_id, cause_of(request.code.as_deref(), request.message.as_deref()));
    let batch = request.batch_id.map_or(String::new(), |batch| format!(" in batch {batch}"));
    let reason = format!("request {id} failed{batch}, {cause}");
    if let Some(at) = &request.withdraw_requested_at {
        let next = "the sweep closes it when Git confirms that its change is not on the target branch";
        return Why::of(&request.status, "closing", json!("the sweep"), Some(at), format!("{reason}; its requester withdrew it"), next);
    }
    let close = match request.action.as_str() {
        "revoke" => "`closed` leaves the access as it was",
        "grant" => "`closed` frees its seat",
        _ => "`closed` ends it",
    };
    let doubt = if request.action != "revoke" && request.code.as_deref() == Some(PIPELINE_FAILED) {
        "if no batch passed the pipeline while this request was tried, the sweep tries it again: after an hour, and when another batch \
         has passed the pipeline; otherwise "
    } else {
        ""
    };
    let next = format!(
        "{doubt}an operator recovers it: `waiting` tries it again, {close} (only if its change is not on the target branch), `merged` \
         marks it as done (only if its change is on the target branch)"
    );
    Why::of(&request.status, "failed", json!("an operator"), Some(&request.updated_at), reason, next)
}

async fn waiting(store: &Store, wording: Wording, request: &RequestFacts) -> Result<Why, StoreError> {
    let id = &request.operation_id;
    let Some(plan) = plan(store, &request.partition).await? else {
        return Err(StoreError::corrupt(format!("the partition {} of request {id} does not exist", request.partition)));
    };
    let say = |code, holder: Value, since: Option<&str>, reason: String, next: String| {
        Why::of(&request.status, code, holder, since, reason, next)
    };
    let since = Some(request.created_at.as_str());
    if request.is_expired == 1 {
        let at = request.expires_at.as_deref();
        let reason = format!("request {id} expired before a round took it");
        return Ok(say("expired", json!("the sweep"), at, reason, "the next sweep rejects it with the code expired".into()));
    }
    if let Some(pause) = plan.partition.pause.as_ref().filter(|pause| pause.holds) {
        let until = pause
            .until
            .as_ref()
            .map_or_else(|| "an operator resumes it".to_owned(), |until| format!("it ends at {until}, or an operator resumes it"));
        let reason = format!("the rounds of partition {} are paused by {}: {}", request.partition, pause.by, pause.reason);
        let began = why::paused_since(store, &request.partition).await?;
        // Paused by hand in the database: the last write of the row is the best known time.
        let since = began.as_deref().unwrap_or(&plan.partition.updated_at);
        return Ok(say("paused", json!({ "paused_by": pause.by }), Some(since), reason, until));
    }
    if let Some(frozen) =
        plan.frozen.as_ref().filter(|_| request.action != "revoke" && request.requested_by != Principal::expiry().as_str())
    {
        let reason = format!("partition {} is frozen: {}", request.partition, frozen.reason());
        let next = format!("the first scheduled round after {} may take it, unless an operator removes the window before", frozen.until);
        return Ok(say("frozen", json!("a freeze window"), Some(&frozen.since), reason, next));
    }
    if let Some(holder) = plan.holder {
        return occupied(store, wording, request, holder).await;
    }
    if request.is_too_new == 1 {
        let reason = format!("request {id} was admitted at this moment, and a round takes only older requests");
        return Ok(say("same_instant", json!("the clock"), since, reason, "the next round may take it".into()));
    }
    if plan.seen.chosen.members.iter().any(|one| one.operation == *id) {
        return next_round(store, request, &plan).await;
    }
    Ok(passed_over(request, &plan))
}

async fn occupied(store: &Store, wording: Wording, request: &RequestFacts, holder: BatchId) -> Result<Why, StoreError> {
    let Some(of_batch) = batch::why(store, wording, holder).await? else {
        return Err(StoreError::corrupt(format!("the batch {holder} that holds the slot of {} does not exist", request.partition)));
    };
    let reason = format!("the slot of partition {} is occupied: {}", request.partition, of_batch.reason);
    let mut why =
        Why::of(&request.status, "slot_occupied", json!({ "batch_id": holder }), of_batch.since.as_deref(), reason, of_batch.next);
    why.pending = of_batch.pending;
    Ok(why)
}

async fn next_round(store: &Store, request: &RequestFacts, plan: &Plan) -> Result<Why, StoreError> {
    let limits = &plan.partition.settings.limits;
    let since = Some(request.created_at.as_str());
    let Some(oldest) = plan.seen.chosen.members.iter().max_by_key(|one| one.waited_s).filter(|_| plan.is_held_back()) else {
        let closed = plan.partition.closed_at.as_ref().map_or(String::new(), |at| {
            format!("; the partition was closed at {at} during the admission, but it still merges waiting requests")
        });
        let reason = format!(
            "request {} waits for the next round, which takes {} requests{closed}",
            request.operation_id,
            plan.seen.chosen.members.len()
        );
        let next = "the schedule starts a round, or an operator invokes claim-round; if no round starts, check the schedule";
        return Ok(Why::of(&request.status, "next_round", json!("the next round"), since, reason, next));
    };
    let at = why::has_waited_at(store, oldest.row, limits.max_wait_s).await?;
    let reason = format!(
        "{} of the {} requests that a round of partition {} needs are waiting, and none has waited for {} s",
        plan.seen.chosen.members.len(),
        limits.min_requests,
        request.partition,
        limits.max_wait_s
    );
    let next = format!(
        "the round starts when more requests arrive, or at {}; a manual claim-round starts it now",
        at.as_deref().unwrap_or("any moment")
    );
    Ok(Why::of(&request.status, "held_back", json!("min_requests"), since, reason, next))
}

/// The request waits and nothing stops the round, but the round does not take it.
fn passed_over(request: &RequestFacts, plan: &Plan) -> Why {
    let (id, since) = (&request.operation_id, Some(request.created_at.as_str()));
    let say = |code, holder: Value, reason: String, next: &str| Why::of(&request.status, code, holder, since, reason, next);
    let Some(place) = plan.seen.candidates.iter().position(|one| one.operation == *id) else {
        let reason = format!("more requests are before request {id} than a round considers ({})", plan.seen.candidates.len());
        return say(
            "behind_others",
            json!("earlier requests"),
            reason,
            "earlier rounds take the requests before it; with a higher max_requests of the partition, a round takes more requests",
        );
    };
    if let Some((other, path)) = conflict(plan, place) {
        let reason = format!("request {id} changes {path:?}, which the earlier request {} also changes", other.operation);
        return say(
            "path_conflict",
            json!({ "operation_id": other.operation }),
            reason,
            "the earlier request ends; then a round may take this one",
        );
    }
    let own = plan.seen.candidates[place].suspect;
    if own.map(|suspect| suspect.of) != plan.seen.chosen.suspect_of {
        let reason = match own {
            Some(suspect) => format!("request {id} is a suspect of batch {}, and the next round takes other requests", suspect.of),
            None => "the next round takes suspects of a batch that failed; rounds with suspects and rounds with other requests take turns"
                .to_owned(),
        };
        return say("other_turn", json!("the next round"), reason, "the next round ends; the round after it may take this request");
    }
    let limits = &plan.partition.settings.limits;
    let reason = format!(
        "the next round is full before request {id}: its place is {}, and a round takes {} requests and {} bytes",
        place + 1,
        limits.max_requests,
        limits.max_bytes
    );
    say("behind_others", json!("earlier requests"), reason, "the next round takes the requests before it; then a round takes this one")
}

/// The first earlier request that touches the same file or entry as the one at `place`, and the path.
fn conflict(plan: &Plan, place: usize) -> Option<(&Candidate, &str)> {
    let own = plan.seen.touched.get(&plan.seen.candidates[place].operation)?;
    plan.seen.candidates.iter().filter(|other| other.admission() < plan.seen.candidates[place].admission()).find_map(|other| {
        let mut theirs = Reserved::default();
        plan.seen.touched.get(&other.operation)?.iter().for_each(|touched| theirs.insert(touched));
        own.iter().find(|touched| theirs.touches(touched)).map(|touched| (other, touched.path.as_str()))
    })
}
