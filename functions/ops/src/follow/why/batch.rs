//! Explains to an operator what a batch waits for.

use api::batches::BatchAnswer;
use api::waits::{BatchDetails, Situation, Wait};
use api::{ActiveBatch, PendingEffect, Why, WhyFacts};
use model::batch_step::BatchStep;
use model::forge_words::ForgeWords;
use model::ids::BatchId;
use model::state::BatchStatus;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::StoreError;
use shared::outbox::kind;
use shared::read::operate::waits::situation;
use shared::read::operate::why::pending;
use shared::read::settle::batches;

use super::{cause_of, ended, held};

const OVERDUE: &str = "the batch is past its time limit, so Muster ends it as soon as the forge and Git say that this is safe";

/// `None` if there is no such batch.
pub(super) async fn why(relay: &Relay, id: BatchId) -> Result<Option<Why>, StoreError> {
    let store = &relay.store;
    let Some(batch) = batches::batch(store, id).await? else { return Ok(None) };
    let partition = batch.partition.to_string();
    let situation = situation(store, &batch.partition, None).await?;
    if let Some((batch, details)) = situation.batch.as_ref().filter(|(batch, _)| batch.batch_id == id) {
        let mut why = active(relay, &situation, batch, details).await?;
        why.facts.get_or_insert_default().partition = Some(partition);
        return Ok(Some(why));
    }
    // The batch may have ended since the first read.
    let Some(batch) = batches::batch(store, id).await? else { return Ok(None) };
    let why = ended(batch.settled_at.as_deref(), outcome(&batch));
    let facts = WhyFacts {
        batch_id: Some(id),
        batch_code: Some(why.code.clone()),
        cause: batch.code.clone(),
        message: batch.message.clone(),
        note: batch
            .late_merged_at
            .is_some()
            .then(|| "Muster found it on the target branch later, so each request that it has brought is MERGED".to_owned()),
        ..WhyFacts::default()
    };
    Ok(Some(Why { status: batch.status.to_string(), facts: Some(facts), pending: pending(store, id).await?, ..why }))
}

fn outcome(batch: &BatchAnswer) -> String {
    let id = &batch.batch_id;
    let cause = batch.code.as_deref();
    if batch.status == BatchStatus::Succeeded {
        return format!("batch {id} has succeeded{}", cause.map_or(String::new(), |_| format!(", {}", cause_of(cause, None))));
    }
    let late = |at| format!("; at {at} Muster found it on the target branch after all, so each request that it has brought is MERGED");
    let late = batch.late_merged_at.as_ref().map(late).unwrap_or_default();
    format!("batch {id} has failed, {}{late}", cause_of(cause, batch.message.as_deref()))
}

pub(super) async fn active(relay: &Relay, situation: &Situation, batch: &ActiveBatch, details: &BatchDetails) -> Result<Why, StoreError> {
    let id = batch.batch_id;
    let wait = Wait::of_batch(batch);
    let pending = pending(&relay.store, batch.batch_id).await?;
    let effect = |kind: &str| pending.iter().find(|effect| effect.kind == kind);
    let ForgeWords { merge_request, sign, .. } = relay.forge.words();
    let (iid, url) = batch.merge_request.as_ref().map_or(("?", None), |opened| (opened.iid.as_str(), opened.url.as_deref()));
    let forge = json!({ "forge": url });
    let url = url.unwrap_or("no address was recorded");
    let merger = if relay.forge.has_auto_merge() { "the forge" } else { "Muster" };
    let cause = cause_of(batch.cause(), details.message.as_deref());
    // Not `updated_at`, which also changes when auto-merge is cancelled again.
    let since = Some(details.progress_at.as_str());
    let name = wait.operator_code();
    let why = match wait {
        Wait::Withdrawal | Wait::Operator { is_failing: true } => {
            let reason = format!("batch {id} is failing, {cause}; it keeps the slot until it has failed");
            held(
                name,
                forge,
                details.fail_at.as_deref(),
                reason,
                withdrawal(situation, merge_request, effect(kind::WITHDRAW_MERGE_REQUEST)),
            )
        }
        Wait::Operator { is_failing: false } => {
            let next = "an operator decides: unblock continues it, requeue lets its requests wait again, abort rejects them; \
                        if its change is on the target branch, it succeeds without an operator";
            let of_bot =
                "; if your bot generates these files, add them to generated_paths (`muster partition set --generated`), and unblock it";
            let next = format!("{next}{}", if batch.cause() == Some("foreign_head") { of_bot } else { "" });
            held(name, json!("an operator"), since, format!("batch {id} is blocked, {cause}"), next)
        }
        Wait::Opening { .. } => {
            let (state, holder) = opening(situation, effect(kind::OPEN_MERGE_REQUEST));
            let limit = match &details.not_started_until {
                time if situation.has_passed(time) => OVERDUE.to_owned(),
                time => format!("if this has not happened by {time}, the batch fails and its requests wait again"),
            };
            let next = format!("Muster opens its {merge_request}; {limit}");
            held(name, holder, Some(&details.created_at), format!("batch {id} has no {merge_request} yet: {state}"), next)
        }
        Wait::TargetBranch => {
            let reason = format!("the pipeline of batch {id} failed, and the pipeline of the target branch fails too");
            let next = "a push or a new request repairs the target branch, and Muster then takes the requests into a new batch. Until then \
                        no time limit applies. New requests go first; `requeue` frees the slot at once";
            held(name, json!("the target branch"), since, reason, next)
        }
        Wait::People => {
            let next = format!("people do what the forge requires, and then {merger} merges it. Until then no time limit applies");
            held(name, json!("people"), since, format!("the {merge_request} of batch {id} waits for people: {url}"), next)
        }
        Wait::Refusal => {
            let words = details.wait_note.as_ref().map(|note| format!(": {note}")).unwrap_or_default();
            let next = "a person removes the cause, and Muster merges it within a minute. Until then no time limit applies";
            held(name, forge, since, format!("the forge refuses to merge the {merge_request} of batch {id}, {url}{words}"), next)
        }
        // Only a request waits for a pause, a freeze or a round.
        Wait::Pipeline | Wait::Pause(_) | Wait::Freeze(_) | Wait::Reader(_) | Wait::Round => {
            let BatchDetails { no_progress_until, total_until, .. } = details;
            let limits = if situation.has_passed(no_progress_until) || situation.has_passed(total_until) {
                OVERDUE.to_owned()
            } else {
                format!(
                    "without progress the batch fails at {no_progress_until}, and in any case at {total_until}, and then its requests wait again"
                )
            };
            let next = format!("{}; {limits}", after_step(&batch.step, relay.forge.has_auto_merge(), merger));
            held(name, forge, since, format!("batch {id} is in step {} of {merge_request} {sign}{iid}, {url}", batch.step), next)
        }
    };
    let facts = WhyFacts {
        batch_id: Some(id),
        batch_code: Some(name.to_owned()),
        step: Some(batch.step.clone()),
        merge_request_url: batch.merge_request.as_ref().and_then(|opened| opened.url.clone()),
        cause: batch.cause().map(str::to_owned),
        message: details.message.clone(),
        ..WhyFacts::default()
    };
    Ok(Why { status: batch.status.clone(), facts: Some(facts), pending, ..why })
}

/// `at TIME`, or `now` if that time has passed.
fn due(situation: &Situation, time: &str) -> String {
    if situation.has_passed(time) { "now".to_owned() } else { format!("at {time}") }
}

/// What happens next to a failing batch.
fn withdrawal(situation: &Situation, merge_request: &str, effect: Option<&PendingEffect>) -> String {
    let Some(PendingEffect { attempts, due_at, .. }) = effect else {
        return "the sweep asks the forge until the answer is final, and then Git: the batch fails, or succeeds if it is on the target \
                branch. If forge and Git contradict each other, the batch is blocked at its time limit. Before that, an operator can \
                check the target branch, and then abort or requeue the batch with \"confirm_not_merged\": true"
            .to_owned();
    };
    let due = due(situation, due_at);
    format!("Muster withdraws its {merge_request} (attempt {}, due {due}) and checks Git; then the batch fails", attempts + 1)
}

/// How far the opening of a merge request is, and its holder.
fn opening(situation: &Situation, effect: Option<&PendingEffect>) -> (String, Value) {
    match effect {
        Some(PendingEffect { given_up_at: Some(at), last_error, .. }) => {
            (format!("Muster gave up opening it at {at}: {}", last_error.as_deref().unwrap_or("no error was recorded")), json!("the sweep"))
        }
        Some(PendingEffect { last_error: Some(error), attempts, due_at, .. }) => {
            (format!("{attempts} attempts failed, the next is due {}: {error}", due(situation, due_at)), json!("the forge"))
        }
        Some(effect) => (format!("Muster opens it {} or later", due(situation, &effect.due_at)), json!("the relay")),
        None => ("no effect is left that opens it".to_owned(), json!("the sweep")),
    }
}

/// What happens next to an open merge request.
fn after_step(step: &BatchStep, has_auto_merge: bool, merger: &str) -> String {
    let next = match step {
        BatchStep::PipelineManual => "a person starts the manual job of its pipeline",
        BatchStep::PipelineAbsent if has_auto_merge => "the forge starts a pipeline, or merges without one",
        BatchStep::PipelineAbsent => "your CI reports the required status checks; Muster never merges without them",
        BatchStep::PipelinePassed => &format!("{merger} merges it"),
        BatchStep::Merging if has_auto_merge => "the forge finishes the merge",
        BatchStep::Merging => "Muster waits up to 2 minutes for the result of a merge, and the batch succeeds if Git shows it",
        BatchStep::HeldByForge => "a person meets the rule that the forge shows on its page; if it stays held, the batch is BLOCKED",
        BatchStep::ConflictSuspected => "the forge finishes its check for conflicts; if the conflict stays, a new batch takes the requests",
        BatchStep::Merged | BatchStep::Closed | BatchStep::PipelineFailed | BatchStep::PipelineCanceled | BatchStep::PipelineSkipped => {
            "the next sweep settles it"
        }
        _ => &format!("its pipeline passes, and {merger} merges it"),
    };
    next.to_owned()
}
