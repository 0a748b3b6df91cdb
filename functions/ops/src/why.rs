//! why: says what holds a request or a batch, since when, and what must happen next.

mod batch;
mod request;

use std::time::Duration;

use pipeline::forge::MrFacts;
use pipeline::relay::{Relay, project_of};
use serde_json::Value;
use shared::StoreError;
use shared::answers::{Why, WhyAnswer};
use shared::decide::waits::Wait;
use shared::ids::{BatchId, OperationId};
use shared::read;
use shared::read::plan::asked;

use crate::answer::OpsAnswer;
use crate::fields::Fields;

/// Time for one call to the forge.
const FORGE_LIMIT: Duration = Duration::from_secs(5);

/// An explanation without its status, which the caller adds.
fn held(name: &str, holder: Value, since: Option<&str>, reason: String, next: impl Into<String>) -> Why {
    Why { code: name.to_owned(), holder, since: since.map(str::to_owned), reason, next: next.into(), ..Why::default() }
}

fn ended(since: Option<&str>, reason: String) -> Why {
    held("ended", Value::Null, since, reason, "nothing: it has ended")
}

fn cause_of(code: Option<&str>, message: Option<&str>) -> String {
    shared::codes::explained(code, message).unwrap_or_else(|| "no reason was recorded".to_owned())
}

/// The merge request of a batch; `None` if the forge does not answer in time.
async fn facts(relay: &Relay, batch: BatchId) -> Result<Option<MrFacts>, StoreError> {
    let Some(batch) = read::batch::find(&relay.store, batch).await? else { return Ok(None) };
    let (project, branch) = (project_of(&batch), batch.branch());
    Ok(tokio::time::timeout(FORGE_LIMIT, relay.forge.observe(&project, &branch, batch.mr_iid)).await.ok().and_then(Result::ok).flatten())
}

/// What people must do before the merge, and who, as the forge answers it.
async fn awaited(relay: &Relay, batch: BatchId) -> Result<String, StoreError> {
    let Some(facts) = facts(relay, batch).await? else {
        return Ok("; Muster could not ask the forge who must act".to_owned());
    };
    let Some(what) = facts.mergeability.awaited() else { return Ok("; the forge does not say what is missing".to_owned()) };
    let missing = facts.approvals.map(|approvals| approvals.missing).unwrap_or_default();
    let who = if missing.is_empty() { String::new() } else { format!(": {}", missing.join("; ")) };
    Ok(format!("; it is merged when {what}{who}"))
}

pub async fn why(relay: &Relay, mut fields: Fields) -> Result<OpsAnswer, StoreError> {
    fields.skip_signature();
    if fields.has("batch_id") == fields.has("operation_id") {
        fields.wrong("why needs either batch_id or operation_id");
    }
    let batch = fields.batch();
    let operation = fields.id("operation_id", OperationId::parse);
    let problems = fields.end(Vec::new());
    if !problems.is_empty() {
        return Ok(OpsAnswer::malformed(problems));
    }
    let (mut found, unknown) = match (batch, operation) {
        (Some(batch), _) => {
            let mut found = batch::why(relay, batch).await?;
            if let Some(found) = found.as_mut().filter(|found| found.code == Wait::People.operator_code()) {
                found.reason += &awaited(relay, batch).await?;
            }
            (found, format!("there is no batch {batch}"))
        }
        (None, Some(operation)) => {
            let mut found = request::why(relay, &operation).await?;
            if let Some(found) = &mut found {
                found.changes = asked(&relay.store, &operation).await?;
            }
            (found, format!("there is no request {operation}"))
        }
        (None, None) => return Ok(OpsAnswer::malformed(vec!["why needs either batch_id or operation_id".into()])),
    };
    // Muster itself waits for named checks, and only the forge has their names.
    if let Some(found) = found.as_mut().filter(|found| found.code == Wait::Pipeline.operator_code() && !relay.forge.has_auto_merge())
        && let Some(batch) = batch.or_else(|| serde_json::from_value(found.holder["batch_id"].clone()).ok())
        && let Some(note) = facts(relay, batch).await?.and_then(|facts| facts.pipeline_note)
    {
        found.reason += &format!("; {note}");
    }
    Ok(found.map_or_else(|| OpsAnswer::refused(unknown, Value::Null), |why| OpsAnswer::done(&WhyAnswer { why })))
}
