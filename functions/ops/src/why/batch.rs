//! Finds out what a batch waits for.

use serde_json::json;
use shared::StoreError;
use shared::forge_words::ForgeWords;
use shared::ids::BatchId;
use shared::outbox::kind;
use shared::read::why::{self, BatchFacts, PendingEffect};
use shared::store::Store;

use super::{Why, Wording, cause_of};

/// Code of a batch with a merge request that waits for people. The forge reports for which ones.
pub(super) const WAITS_FOR_PEOPLE: &str = "waits_for_people";
/// Code of a batch that waits for its pipeline or its merge.
pub(super) const OPEN: &str = "merge_request_open";

/// `None` if there is no such batch.
pub(super) async fn why(store: &Store, wording: Wording, id: BatchId) -> Result<Option<Why>, StoreError> {
    let Some(facts) = why::batch(store, id).await? else { return Ok(None) };
    let pending = why::pending(store, id).await?;
    Ok(Some(explain(wording, &facts, &pending).with_pending(&pending)))
}

pub(super) fn explain(wording: Wording, batch: &BatchFacts, pending: &[PendingEffect]) -> Why {
    match batch.status.as_str() {
        "SUCCEEDED" => {
            let how = batch.code.as_deref().map_or(String::new(), |code| format!(", {}", cause_of(Some(code), None)));
            Why::ended(&batch.status, batch.settled_at.as_deref(), format!("batch {} has succeeded{how}", batch.batch_id))
        }
        "FAILED" => failed(batch),
        "RUNNING" | "BLOCKED" if batch.fail_code.is_some() => failing(wording, batch, pending),
        "BLOCKED" => blocked(batch),
        _ if batch.mr_iid.is_none() => not_started(wording, batch, pending),
        _ if batch.step == "waits_for_target" => waits_for_target(batch),
        _ if batch.step.starts_with("waits_for_") => waits_for_people(wording, batch),
        _ => underway(wording, batch),
    }
}

fn failed(batch: &BatchFacts) -> Why {
    let mut reason = format!("batch {} has failed, {}", batch.batch_id, cause_of(batch.code.as_deref(), batch.message.as_deref()));
    if let Some(at) = &batch.late_merged_at {
        reason += &format!("; at {at} Muster found it on the target branch after all, so its requests are MERGED");
    }
    Why::ended(&batch.status, batch.settled_at.as_deref(), reason)
}

fn failing(wording: Wording, batch: &BatchFacts, pending: &[PendingEffect]) -> Why {
    let merge_request = wording.words.merge_request;
    let why = cause_of(batch.fail_code.as_deref(), batch.message.as_deref());
    let next = match pending.iter().find(|one| one.kind == kind::WITHDRAW_MERGE_REQUEST) {
        Some(effect) => format!(
            "Muster withdraws its {merge_request} (attempt {}, due at {}) and checks Git; then the batch fails",
            effect.attempts + 1,
            effect.due_at
        ),
        None => "the sweep asks the forge until the answer is final, and then Git: the batch fails, or succeeds if it is on the target \
             branch. If forge and Git contradict each other permanently, an operator checks the target branch, and then aborts or \
             requeues the batch with \"confirm_not_merged\": true"
            .to_owned(),
    };
    let reason = format!("batch {} is failing, {why}; it keeps the slot until it has failed", batch.batch_id);
    Why::of(&batch.status, "failing", json!({ "forge": batch.mr_url }), batch.fail_at.as_deref(), reason, next)
}

fn blocked(batch: &BatchFacts) -> Why {
    let reason = format!("batch {} is blocked, {}", batch.batch_id, cause_of(batch.code.as_deref(), batch.message.as_deref()));
    let next = "an operator decides: unblock continues it, requeue lets its requests wait again, abort rejects them; \
                if its change is on the target branch, it succeeds without an operator";
    // Not `updated_at`, which also changes when auto-merge is cancelled again.
    Why::of(&batch.status, "blocked", json!("an operator"), Some(&batch.progress_at), reason, next)
}

fn not_started(wording: Wording, batch: &BatchFacts, pending: &[PendingEffect]) -> Why {
    let merge_request = wording.words.merge_request;
    let (state, holder) = match pending.iter().find(|one| one.kind == kind::OPEN_MERGE_REQUEST) {
        Some(PendingEffect { given_up_at: Some(at), last_error, .. }) => {
            (format!("Muster gave up opening it at {at}: {}", last_error.as_deref().unwrap_or("no error was recorded")), json!("the sweep"))
        }
        Some(PendingEffect { last_error: Some(error), attempts, due_at, .. }) => {
            (format!("{attempts} attempts failed, the next is due at {due_at}: {error}"), json!("the forge"))
        }
        Some(effect) => (format!("Muster opens it at {} or later", effect.due_at), json!("the relay")),
        None => ("no effect is left that opens it".to_owned(), json!("the sweep")),
    };
    let reason = format!("batch {} has no {merge_request} yet: {state}", batch.batch_id);
    let next = format!(
        "Muster opens its {merge_request}; if this has not happened by {}, the batch fails and its requests wait again",
        batch.not_started_until
    );
    Why::of(&batch.status, "not_started", holder, Some(&batch.created_at), reason, next)
}

fn waits_for_target(batch: &BatchFacts) -> Why {
    let reason = format!("the pipeline of batch {} failed, and the pipeline of the target branch fails too", batch.batch_id);
    let next = "a maintainer repairs the target branch; when its pipeline has passed, Muster takes the requests into a new batch. \
                Until then no time limit applies";
    Why::of(&batch.status, "target_red", json!("the target branch"), Some(&batch.progress_at), reason, next)
}

fn waits_for_people(wording: Wording, batch: &BatchFacts) -> Why {
    let merge_request = wording.words.merge_request;
    let url = batch.mr_url.as_deref().unwrap_or("no address was recorded");
    let reason = format!("the {merge_request} of batch {} waits for people: {url}", batch.batch_id);
    let next = format!("people do what the forge requires, and then {} merges it. Until then no time limit applies", wording.merger());
    Why::of(&batch.status, WAITS_FOR_PEOPLE, json!("people"), Some(&batch.progress_at), reason, next)
}

fn underway(wording: Wording, batch: &BatchFacts) -> Why {
    let ForgeWords { merge_request, sign, .. } = wording.words;
    let merger = wording.merger();
    let iid = batch.mr_iid.as_deref().unwrap_or("?");
    let url = batch.mr_url.as_deref().unwrap_or("no address was recorded");
    let awaited = match batch.step.as_str() {
        "pipeline_manual" => "a person starts the manual job of its pipeline",
        "pipeline_absent" if wording.has_auto_merge => "the forge starts a pipeline, or merges without one",
        "pipeline_absent" => "your CI reports the required status checks; Muster never merges without them",
        "pipeline_passed" => &format!("{merger} merges it"),
        "merging" if wording.has_auto_merge => "the forge finishes the merge",
        "merging" => "Muster waits up to 2 minutes for the result of a merge, and the batch succeeds if Git shows it",
        "conflict_suspected" => "the forge finishes its check for conflicts; if the conflict stays, a new batch takes the requests",
        "merged" | "closed" | "pipeline_failed" | "pipeline_canceled" | "pipeline_skipped" => "the next sweep settles it",
        _ => &format!("its pipeline passes, and {merger} merges it"),
    };
    let reason = format!("batch {} is in step {} of {merge_request} {sign}{iid}, {url}", batch.batch_id, batch.step);
    let next = format!(
        "{awaited}; without progress the batch fails at {}, and in any case at {}, and then its requests wait again",
        batch.no_progress_until, batch.total_until
    );
    Why::of(&batch.status, OPEN, json!({ "forge": batch.mr_url }), Some(&batch.progress_at), reason, next)
}
