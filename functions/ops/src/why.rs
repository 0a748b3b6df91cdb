//! why: says what holds a request or a batch, since when, and what must happen next.

mod batch;
mod request;

use std::time::Duration;

use adapters::forge::{Forge, MrFacts};
use pipeline::outbound::Outbound;
use pipeline::relay::{Relay, project_of};
use serde::Serialize;
use serde_json::{Value, json};
use shared::StoreError;
use shared::forge_words::ForgeWords;
use shared::ids::{BatchId, OperationId};
use shared::read;
use shared::read::plan::asked;
use shared::read::why::PendingEffect;

use crate::answer::Answer;
use crate::fields::Fields;

/// Time for one call to the forge.
const FORGE_LIMIT: Duration = Duration::from_secs(5);

/// The parts of an explanation that depend on the forge.
#[derive(Clone, Copy)]
struct Wording {
    words: ForgeWords,
    has_auto_merge: bool,
}

impl Wording {
    fn of(forge: &dyn Forge) -> Self {
        Self { words: forge.words(), has_auto_merge: forge.has_auto_merge() }
    }

    /// Who starts the merge.
    fn merger(self) -> &'static str {
        if self.has_auto_merge { "the forge" } else { "Muster" }
    }
}

/// Why a request or batch is in its current state.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Why {
    pub status: String,
    /// Stable name of the reason.
    pub code: &'static str,
    /// The holder: a batch, the forge, an operator, the next round or the sweep; `null` if it has ended.
    pub holder: Value,
    /// RFC 3339, in UTC.
    pub since: Option<String>,
    pub reason: String,
    pub next: String,
    /// The remaining effects on the forge, with their attempts and last errors.
    pub pending: Value,
    /// The changes of a request in words, one line for each file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
}

impl Why {
    fn of(
        status: &str,
        code: &'static str,
        holder: Value,
        since: Option<&str>,
        reason: impl Into<String>,
        next: impl Into<String>,
    ) -> Self {
        let since = since.map(str::to_owned);
        let (reason, next) = (reason.into(), next.into());
        Self { status: status.to_owned(), code, holder, since, reason, next, pending: json!([]), changes: Vec::new() }
    }

    fn ended(status: &str, since: Option<&str>, reason: impl Into<String>) -> Self {
        Self::of(status, "ended", Value::Null, since, reason, "nothing: it has ended")
    }

    fn with_pending(mut self, pending: &[PendingEffect]) -> Self {
        self.pending = json!(pending);
        self
    }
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

pub async fn why(relay: &Relay, mut fields: Fields) -> Result<Answer, StoreError> {
    fields.skip_signature();
    if fields.has("batch_id") == fields.has("operation_id") {
        fields.wrong("why needs either batch_id or operation_id");
    }
    let batch = fields.batch();
    let operation = fields.id("operation_id", OperationId::parse);
    let problems = fields.end(Vec::new());
    if !problems.is_empty() {
        return Ok(Answer::malformed(problems));
    }
    let (found, unknown) = match (batch, operation) {
        (Some(batch), _) => {
            let mut found = batch::why(&relay.store, Wording::of(&*relay.forge), batch).await?;
            if let Some(found) = found.as_mut().filter(|found| found.code == batch::WAITS_FOR_PEOPLE) {
                found.reason += &awaited(relay, batch).await?;
            }
            // Muster itself waits for named checks, and only the forge has their names.
            if let Some(found) = found.as_mut().filter(|found| found.code == batch::OPEN && !relay.forge.has_auto_merge())
                && let Some(note) = facts(relay, batch).await?.and_then(|facts| facts.pipeline_note)
            {
                found.reason += &format!("; {note}");
            }
            (found, format!("there is no batch {batch}"))
        }
        (None, Some(operation)) => {
            let mut found = request::why(&relay.store, Wording::of(&*relay.forge), &operation).await?;
            if let Some(found) = &mut found {
                found.changes = asked(&relay.store, &operation).await?;
            }
            (found, format!("there is no request {operation}"))
        }
        (None, None) => return Ok(Answer::malformed(vec!["why needs either batch_id or operation_id".into()])),
    };
    Ok(found.map_or_else(|| Answer::refused(unknown, Value::Null), |why| Answer::read("why", json!(why))))
}
