//! why: says what holds a request or a batch, since when, and what must happen next.

mod batch;
mod request;

use std::collections::BTreeSet;
use std::time::Duration;

use api::waits::Wait;
use api::{Why, WhyAnswer, WhyFacts};
use model::decide::settle::settlement::{MERGED_OTHER_CONTENT, OnTarget};
use model::ids::BatchId;
use pipeline::forge::MrFacts;
use pipeline::relay::Relay;
use pipeline::settlement::{look, objections};
use serde_json::Value;
use shared::StoreError;
use shared::read::admit::requests;
use shared::read::claim::plan::asked;
use shared::transactions::operate::commanded::Subject;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::Event;
use crate::operate::batches::cures;

/// Time for one call to the forge.
const FORGE_LIMIT: Duration = Duration::from_secs(5);
/// Most differences of a merge that an answer names.
const DIFFERENCES_MAX: usize = 5;

/// An explanation without its status, which the caller adds.
fn held(name: &str, holder: Value, since: Option<&str>, reason: String, next: impl Into<String>) -> Why {
    Why {
        code: name.to_owned(),
        holder,
        since: since.map(str::to_owned),
        reason,
        next: next.into(),
        facts: Some(WhyFacts::default()),
        ..Why::default()
    }
}

fn ended(since: Option<&str>, reason: String) -> Why {
    held("ended", Value::Null, since, reason, "nothing: it has ended")
}

/// The merge request of a batch; `None` if the forge does not answer in time.
pub(crate) async fn facts(relay: &Relay, batch: BatchId) -> Result<Option<MrFacts>, StoreError> {
    let Some(batch) = shared::read::settle::batch::find(&relay.store, batch).await? else { return Ok(None) };
    Ok(tokio::time::timeout(FORGE_LIMIT, objections::observe(&*relay.forge, &batch)).await.ok().and_then(Result::ok).flatten())
}

/// What people must do before the merge, and who, as the forge answers it.
async fn awaited(relay: &Relay, batch: BatchId) -> Result<String, StoreError> {
    let Some(facts) = facts(relay, batch).await? else {
        return Ok("; Muster could not ask the forge who must act".to_owned());
    };
    Ok(format!("; {}", facts.people_note().as_deref().unwrap_or("the forge does not say what is missing")))
}

/// Advises on a stopped batch that the forge has merged. Git says which files differ. Their paths can name people, so they are not
/// stored in the message of the batch, which each caller can read.
async fn add_cures(relay: &Relay, why: &mut Why) -> Result<(), StoreError> {
    let Some(facts) = &mut why.facts else { return Ok(()) };
    let Some(id) = facts.batch_id else { return Ok(()) };
    let Some(batch) = shared::read::settle::batch::find(&relay.store, id).await? else { return Ok(()) };
    if !batch.status.is_active() || batch.may_proceed() {
        return Ok(());
    }
    let mut code = batch.code.as_deref();
    // The merge can also have come after the batch had stopped for another cause.
    if let Some(seen) = tokio::time::timeout(FORGE_LIMIT, look(relay, &batch)).await.ok().transpose()?
        && seen.on_target == OnTarget::OtherContent
    {
        code = Some(MERGED_OTHER_CONTENT);
        let reasons: BTreeSet<&str> = seen.missing.iter().map(|one| one.reason.as_str()).collect();
        let note = Vec::from_iter(reasons.into_iter().take(DIFFERENCES_MAX)).join("; ");
        why.reason += &format!("; {note}");
        facts.note = Some(note);
    }
    if let Some(cures) = cures::after_merge(code, &batch) {
        why.next = cures.join("\n");
        facts.cures = cures;
    }
    Ok(())
}

pub async fn why(relay: &Relay, event: Event) -> Answered {
    let (mut why, batch) = match event.subject("why")? {
        Subject::Batch(batch) => {
            let why = batch::why(relay, batch).await?.ok_or_else(|| Halt::refused(format!("there is no batch {batch}")))?;
            (why, Some(batch))
        }
        Subject::Operation(id) => {
            let why = request::why(relay, &id).await?.ok_or_else(|| Halt::refused(format!("there is no request {id}")))?;
            let batch = serde_json::from_value(why.holder["batch_id"].clone()).ok();
            let partition = requests::request(&relay.store, &id).await?.map(|found| found.partition).unwrap_or_default();
            (Why { changes: asked(&relay.store, &id, &partition).await?, ..why }, batch)
        }
    };
    if let Some(batch) = batch
        && why.code == Wait::People.operator_code()
    {
        why.reason += &awaited(relay, batch).await?;
    }
    // Muster itself waits for named checks, and only the forge has their names.
    if let Some(batch) = batch
        && why.code == Wait::Pipeline.operator_code()
        && !relay.forge.has_auto_merge()
        && let Some(note) = facts(relay, batch).await?.and_then(|facts| facts.pipeline_note)
    {
        why.reason += &format!("; {note}");
        why.facts.get_or_insert_default().note = Some(note);
    }
    add_cures(relay, &mut why).await?;
    Ok(OpsAnswer::done(&WhyAnswer { why }))
}
