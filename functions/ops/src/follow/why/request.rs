//! Explains to an operator what a request waits for.

use api::outcomes::{Reader, kept_hold};
use api::requests::Details;
use api::waits::{Situation, Wait, tell_requester};
use api::{PIPELINE_FAILS, Paused, Why, WhyFacts};
use model::decide::claim::claim_set::Candidate;
use model::decide::claim::reserved::Reserved;
use model::decide::settle::settlement::PIPELINE_FAILED;
use model::ids::{OperationId, PartitionKey};
use model::state::{Action, OperationStatus};
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::admit::failed_job::{add_other_pipelines, failed_job};
use shared::read::admit::requests::{self, RequestView};
use shared::read::claim::plan::{Plan, plan};
use shared::read::operate::waits::{order_warning, situation};
use shared::read::operate::why;
use shared::read::partitions;
use shared::store::Store;
use shared::transactions::settle::recover::{RecoverOutcome, refusal_to_wait};

use super::{batch, ended, held};

/// `None` if there is no such request.
pub(super) async fn why(relay: &Relay, operation: &OperationId) -> Result<Option<Why>, StoreError> {
    let Some(request) = requests::request(&relay.store, operation).await? else { return Ok(None) };
    let why = match request.status {
        OperationStatus::Waiting => {
            let mut situation = situation(&relay.store, &request.partition, Some(operation)).await?;
            // An operator reads this limit beside each wait.
            let smaller_batches = situation.smaller_batches.take();
            let mut why = waiting(relay, &request, &situation).await?;
            if situation.expired_at.is_none()
                && let Some(warning) = order_warning(&relay.store, &request, &situation).await?
            {
                why.reason = format!("{}; {warning}", why.reason);
                why.facts.get_or_insert_default().warning = Some(warning);
            }
            if let Some(smaller) = smaller_batches {
                why.reason = format!("{}; {}, or until `muster resume`", why.reason, smaller.in_words(&smaller.until));
                why.facts.get_or_insert_default().smaller_batches = Some(smaller);
            }
            why.facts.get_or_insert_default().partition = Some(request.partition.clone());
            why
        }
        OperationStatus::InBatch => in_batch(relay, &request).await?,
        OperationStatus::Failed => failed(&relay.store, &request).await?,
        status => {
            let usual = if status == OperationStatus::Merged { "the target branch has its change" } else { "it has ended without a merge" };
            let reason = request.clone().into_answer(Details::default(), false).why;
            ended(request.settled_at.as_deref(), reason.unwrap_or_else(|| usual.to_owned()))
        }
    };
    Ok(Some(Why { status: request.status.to_string(), ..why }))
}

async fn in_batch(relay: &Relay, request: &RequestView) -> Result<Why, StoreError> {
    let missing = || StoreError::corrupt(format!("request {} is IN_BATCH, and its batch does not exist", request.operation_id));
    let id = request.batch_id.ok_or_else(missing)?;
    let mut why = batch::why(relay, id).await?.ok_or_else(missing)?;
    if let Some(at) = &request.withdraw_requested_at {
        why.next += &format!("; a revoke or its requester withdrew it at {at}, so it does not wait again if the batch fails");
    }
    Ok(Why { holder: json!({ "batch_id": id }), ..why })
}

async fn failed(store: &Store, request: &RequestView) -> Result<Why, StoreError> {
    let id = &request.operation_id;
    let mut details = Details { failed_job: failed_job(store, request).await?, ..Details::default() };
    add_other_pipelines(store, request, &mut details).await?;
    let answer = request.clone().into_answer(details, false);
    let reason = answer.why.clone().unwrap_or_else(|| "no reason was recorded".to_owned());
    if let Some(at) = &request.withdraw_requested_at {
        let reason = format!("{reason}; its requester withdrew it");
        return Ok(held("closing", json!("the sweep"), Some(at), reason, answer.next.unwrap_or_default()));
    }

    let cannot_wait_again = refusal_to_wait(store, id).await?.map(|refusal| match refusal {
        RecoverOutcome::Outdated { by } => format!("the newer request {by} sets one of its keys"),
        RecoverOutcome::PartitionClosed { partition } => format!("the partition {partition} is closed"),
        RecoverOutcome::TooLate => "Muster no longer knows which changes came after it".to_owned(),
        _ => "it has just changed".to_owned(),
    });
    let may_be_retried = request.action != Action::Change && request.code.as_deref() == Some(PIPELINE_FAILED);
    let recover = |to: &str| format!("muster recover {id} --to {to} -m REASON");
    let effect = match request.action {
        Action::Revoke => ", and leave the access as it was",
        Action::Grant => ", and free its seat",
        Action::Change => "",
    };

    let mut lines = Vec::from_iter(answer.about_the_ci());
    lines.push(match &cannot_wait_again {
        Some(cause) => format!("It cannot be tried again, because {cause}"),
        None if may_be_retried => format!("Muster may try it again by itself. To try it now: {}", recover("waiting")),
        None => format!("When the cause is removed, try it again: {}", recover("waiting")),
    });
    lines.push(format!("To give it up{effect}: {}", recover("closed")));
    lines.push(format!("If a person has made its change by hand: {}", recover("merged")));
    if request.keeps_hold {
        lines.push(kept_hold(Reader::Command(id.as_str())));
    }

    let next = lines.join("\n");
    let facts = WhyFacts { cannot_wait_again, ..WhyFacts::default() };
    Ok(Why { facts: Some(facts), ..held("failed", json!("an operator"), Some(&request.updated_at), reason, next) })
}

async fn waiting(relay: &Relay, request: &RequestView, situation: &Situation) -> Result<Why, StoreError> {
    let store = &relay.store;
    let id = &request.operation_id;
    let partition = &request.partition;
    if let Some(at) = &situation.expired_at {
        let reason = format!("request {id} expired before a round took it");
        return Ok(held("expired", json!("the sweep"), Some(at), reason, "the next sweep rejects it. If you still need it, ask again"));
    }
    let wait = Wait::of_request(situation, request.revokes());
    let told = tell_requester(situation, request.revokes(), None).reason;
    Ok(match (wait, &situation.batch) {
        (Wait::Pause(pause), None) if pause.is_outage() => {
            if let Some(why) = behind_trial(store, request).await? {
                return Ok(why);
            }
            let until = pause.next_trial_at.clone().filter(|time| situation.has_failed_alone && !situation.has_passed(time));
            let again = until.as_ref().map(|time| format!(" Muster repeats this request at {time}.")).unwrap_or_default();
            let next = format!("repair the pipeline.{again} To try one request now: muster round --partition {partition}");
            let stored = partitions::partition(store, &PartitionKey::parse(partition)?).await?;
            let since = stored.and_then(|stored| stored.outage).map(|outage| outage.since.to_rfc3339());
            let why = held(wait.operator_code(), json!({ "paused_by": pause.by }), since.as_deref(), told, next);
            Why { facts: Some(WhyFacts { paused: Some(pause.clone()), until, ..WhyFacts::default() }), ..why }
        }
        (Wait::Pause(pause), _) if !pause.is_outage() => {
            let end = pause.until.as_ref().map(|until| format!("it ends at {until}, or ")).unwrap_or_default();
            let next = format!("{end}an operator runs `muster resume --partition {partition} -m REASON`");
            let since = why::paused_since(store, partition).await?;
            let why = held(wait.operator_code(), json!({ "paused_by": pause.by }), since.as_deref(), pause.in_words(partition), next);
            Why { facts: Some(WhyFacts { paused: Some(pause.clone()), ..WhyFacts::default() }), ..why }
        }
        (Wait::Freeze(frozen), _) => {
            let next =
                format!("the first scheduled round after {} may take it, unless an operator removes the window before", frozen.until);
            held(wait.operator_code(), json!("a freeze window"), Some(&frozen.since), told, next)
        }
        (Wait::Reader(_), _) => {
            let next = "Muster tries again by itself, and other requests go first; `muster status` shows the last error";
            let file = situation.unread_file.as_ref().map(|path| format!(": {path}")).unwrap_or_default();
            held(wait.operator_code(), json!("the forge"), Some(&request.updated_at), told + &file, next)
        }
        (_, Some((holder, details))) => {
            let why = batch::active(relay, situation, holder, details).await?;
            let outage =
                if situation.paused.as_ref().is_some_and(Paused::is_outage) { format!("{PIPELINE_FAILS}, and ") } else { String::new() };
            let reason = format!("{outage}another batch must end first; {}", why.reason);
            let occupied = held("slot_occupied", json!({ "batch_id": holder.batch_id }), why.since.as_deref(), reason, why.next);
            Why { pending: why.pending, facts: why.facts, ..occupied }
        }
        (_, None) if situation.is_too_new => {
            let reason = format!("request {id} was admitted at this moment, and a round takes only older requests");
            held("same_instant", json!("the clock"), Some(&request.created_at), reason, "the next round may take it")
        }
        (_, None) => {
            let missing = || StoreError::corrupt(format!("the partition {partition} of request {id} does not exist"));
            let plan = plan(store, &PartitionKey::parse(partition).map_err(|_| missing())?).await?.ok_or_else(missing)?;
            let is_taken = plan.seen.chosen.members.iter().any(|one| one.operation == *id);
            if is_taken { next_round(store, request, situation, &plan, told).await? } else { passed_over(request, &plan) }
        }
    })
}

/// In an outage, the request gets no trial while it must follow an earlier request. `None`: it need not.
async fn behind_trial(store: &Store, request: &RequestView) -> Result<Option<Why>, StoreError> {
    let id = &request.operation_id;
    let Some(plan) = plan(store, &PartitionKey::parse(&request.partition)?).await? else { return Ok(None) };
    if plan.seen.may_have_trial.contains(id) {
        return Ok(None);
    }
    let place = plan.seen.candidates.iter().position(|candidate| candidate.operation == *id);
    let Some((earlier, path)) = place.and_then(|place| conflict(&plan, place)) else { return Ok(None) };

    let earlier = &earlier.operation;
    let reason = format!("{PIPELINE_FAILS}, and request {id} must follow the earlier request {earlier} in {path:?}");
    let next = format!("repair the pipeline; if it works, request {earlier} is bad, so withdraw it");
    Ok(Some(held("path_conflict", json!({ "operation_id": earlier }), Some(&request.created_at), reason, next)))
}

/// `told`: what its requester reads.
async fn next_round(store: &Store, request: &RequestView, situation: &Situation, plan: &Plan, told: String) -> Result<Why, StoreError> {
    let since = Some(request.created_at.as_str());
    let round = format!("`muster round --partition {}`", request.partition);
    let oldest_held_back = if plan.is_held_back { plan.seen.chosen.members.iter().max_by_key(|one| one.waited_s) } else { None };
    let Some(oldest) = oldest_held_back else {
        let closed = plan.partition.closed_at.as_ref().map_or(String::new(), |at| {
            format!("; the partition was closed at {at} during the admission, but it still merges waiting requests")
        });
        let next = format!("a round starts by itself, or with {round}. If none starts, run `muster doctor`");
        return Ok(held(Wait::Round.operator_code(), json!("the next round"), since, told + &closed, next));
    };

    let max_wait_s = plan.partition.settings.limits.max_wait_s;
    let at = why::has_waited_at(store, oldest.row, max_wait_s).await?.filter(|time| !situation.has_passed(time));
    let reason = format!("{told}; waiting now: {}", plan.seen.chosen.members.len());
    let next = format!("a round starts when more requests arrive, or at {}. {round} starts it now", at.as_deref().unwrap_or("any moment"));
    let facts = WhyFacts { until: at, ..WhyFacts::default() };
    Ok(Why { facts: Some(facts), ..held("held_back", json!("min_requests"), since, reason, next) })
}

/// The request waits and nothing stops the round, but the round does not take it.
fn passed_over(request: &RequestView, plan: &Plan) -> Why {
    let id = &request.operation_id;
    let since = Some(request.created_at.as_str());
    let say = |code, holder: Value, reason: String, next: &str| held(code, holder, since, reason, next);
    if plan.seen.has_only_holds {
        let reason = format!("a hold waits, and a round takes holds before request {id}");
        return say("other_turn", json!("the next round"), reason, "the batch of the hold ends; the round after it may take this request");
    }
    if plan.seen.tests_pipeline {
        let reason = "no batch has passed after several failures, so the next round tests the pipeline with one other request".to_owned();
        return say("other_turn", json!("the next round"), reason, "if that request passes, a later round takes this one");
    }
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
    let limits = plan.seen.limits;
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
