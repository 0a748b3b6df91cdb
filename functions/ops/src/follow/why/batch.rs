//! Explains to an operator what a batch waits for.

use api::waits::{BatchDetails, Situation, Wait, batch_in_words};
use api::{ActiveBatch, PendingEffect, Why, WhyFacts};
use model::batch_step::BatchStep;
use model::codes;
use model::ids::BatchId;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::StoreError;
use shared::outbox::kind;
use shared::read::operate::waits::situation;
use shared::read::operate::why::pending;
use shared::read::settle::batches;

use super::{ended, held};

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
    let late = "Muster found it on the target branch later, so each request that it has brought is MERGED";
    let note = batch.late_merged_at.is_some().then(|| late.to_owned());
    let why = ended(
        batch.settled_at.as_deref(),
        format!("batch {id} has ended{}{}", after(":", batch.why_in_words()), after(";", note.as_ref())),
    );
    let facts = WhyFacts {
        batch_id: Some(id),
        batch_code: Some(why.code.clone()),
        cause: batch.code.clone(),
        message: batch.message.clone(),
        note,
        ..WhyFacts::default()
    };
    Ok(Some(Why { status: batch.status.to_string(), facts: Some(facts), pending: pending(store, id).await?, ..why }))
}

fn after(sign: &str, more: Option<impl std::fmt::Display>) -> String {
    more.map(|more| format!("{sign} {more}")).unwrap_or_default()
}

pub(super) async fn active(relay: &Relay, situation: &Situation, batch: &ActiveBatch, details: &BatchDetails) -> Result<Why, StoreError> {
    let id = batch.batch_id;
    let wait = Wait::of_batch(batch);
    let pending = pending(&relay.store, batch.batch_id).await?;
    let effect = |kind: &str| pending.iter().find(|effect| effect.kind == kind);
    let words = relay.forge.words();
    let url = batch.merge_request_url();
    let forge = json!({ "forge": url });
    let merger = if relay.forge.has_auto_merge() { "the forge" } else { "Muster" };

    // For the other waits, `why` asks the forge.
    let note = if wait == Wait::Refusal { details.wait_note.as_deref() } else { None };
    let state = format!("batch {id} {}", batch_in_words(batch, note, words));
    // Not `updated_at`, which also changes when auto-merge is cancelled again.
    let since = Some(details.progress_at.as_str());
    let name = wait.operator_code();
    let why = match wait {
        Wait::Withdrawal | Wait::Operator { is_failing: true } => {
            let reason = state + &after(";", codes::in_words(batch.cause(), details.message.as_deref()));
            let next = withdrawal(situation, id, words.merge_request, effect(kind::WITHDRAW_MERGE_REQUEST));
            held(name, forge, details.fail_at.as_deref(), reason, next)
        }
        Wait::Operator { is_failing: false } => {
            held(name, json!("an operator"), since, state + &after(":", details.message.as_ref()), decision(situation, batch))
        }
        Wait::Opening { .. } => {
            let (progress, holder) = opening(situation, effect(kind::OPEN_MERGE_REQUEST));
            let limit = match &details.not_started_until {
                time if situation.has_passed(time) => OVERDUE.to_owned(),
                time => format!("if this has not happened by {time}, the batch fails and its requests wait again"),
            };
            let reason = format!("{state}; it has no {} yet: {progress}", words.merge_request);
            held(name, holder, Some(&details.created_at), reason, format!("Muster opens its {}; {limit}", words.merge_request))
        }
        Wait::TargetBranch => {
            let next = format!(
                "new requests go first, and no time limit applies. After the repair, Muster makes a new batch. `muster requeue {id}` ends \
                 this one now"
            );
            held(name, json!("the target branch"), since, state, next)
        }
        Wait::People => {
            let next = format!("people do what the forge requires, and then {merger} merges it. Until then no time limit applies");
            held(name, json!("people"), since, state + &after(":", url), next)
        }
        Wait::Refusal => {
            let next = "a person removes the cause, and Muster merges it within a minute. Until then no time limit applies";
            held(name, forge, since, state + &after(":", url), next)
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
            // That step says the same as the wait.
            let step = (batch.step != BatchStep::Armed).then(|| batch.step.in_words(words));
            held(name, forge, since, state + &after("; now", step) + &after(":", url), next)
        }
    };
    let facts = WhyFacts {
        batch_id: Some(id),
        batch_code: Some(name.to_owned()),
        step: Some(batch.step.clone()),
        merge_request_url: url.map(str::to_owned),
        cause: batch.cause().map(str::to_owned),
        message: details.message.clone(),
        ..WhyFacts::default()
    };
    Ok(Why { status: batch.status.clone(), facts: Some(facts), pending, ..why })
}

/// The choices of an operator for a blocked batch.
fn decision(situation: &Situation, batch: &ActiveBatch) -> String {
    let id = batch.batch_id;
    let mut lines = vec!["an operator decides, unless the change reaches the target branch.".to_owned()];
    if batch.cause() == Some("foreign_head") {
        let command = format!("muster partition set {} --generated FOLDER/ -m REASON", situation.partition);
        lines.push(format!("If your bot generates these files, first allow all its folders: {command}"));
    }
    lines.push(format!("If the cause is removed: muster unblock {id} -m REASON"));
    lines.push(format!("To put its requests into a new batch: muster requeue {id} -m REASON"));
    lines.push(format!("To reject its requests: muster abort {id} -m REASON"));
    lines.join("\n")
}

/// `at TIME`, or `now` if that time has passed.
fn due(situation: &Situation, time: &str) -> String {
    if situation.has_passed(time) { "now".to_owned() } else { format!("at {time}") }
}

/// What happens next to a failing batch.
fn withdrawal(situation: &Situation, id: BatchId, merge_request: &str, effect: Option<&PendingEffect>) -> String {
    let Some(PendingEffect { attempts, due_at, .. }) = effect else {
        return format!(
            "Muster ends the batch when the forge and Git agree that it is not merged. If they never agree, check the target branch, and \
             run `muster requeue {id} --confirm-not-merged`"
        );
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
