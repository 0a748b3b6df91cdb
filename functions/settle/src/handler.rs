//! Settles the batches that status events name, and reads a target branch after a push or an admission.
//!
//! An event is only a hint to look: the state comes from the forge, from Git and from the database. Several hints for one
//! batch in one event cause one look, and a repeated hint finds the batch settled. So no ids of deliveries are stored. A
//! record that may succeed later is reported as failed. An unreadable record is acknowledged and does not affect the others.

mod branches;
mod lambda;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use adapters::forge::webhook::{OF_PIPELINES, PUSH};
use model::ids::{BRANCH_ROOT, BatchId, ClaimToken, PartitionKey, parse_branch};
use pipeline::outbound::{ADMITTED, REMINDER};
use pipeline::relay::Relay;
use pipeline::settlement::due::{Timer, take_look};
use pipeline::settlement::{PATIENCE, Progress, settle};
use pipeline::side_by_side::{FutureExt, side_by_side};
use serde::Deserialize;
use shared::BoxFuture;
use shared::StoreError;
use shared::read::installation::token_suffix;
use shared::read::settle::batch;
use shared::transactions::settle::note_look::{Found, NoteLook};

pub use lambda::handle;

/// The message of `webhook`. Unknown members are ignored, so that a later version may add some.
#[derive(Debug, Deserialize)]
struct StatusEvent {
    #[serde(rename = "v")]
    version: u32,
    project_id: u64,
    mr_iid: Option<u64>,
    #[serde(default)]
    source_branch: Option<String>,
    /// From the trailer of a commit, if the event names no branch.
    #[serde(default)]
    token: Option<String>,
    #[serde(default)]
    kind: Option<String>,
    #[serde(default)]
    partition: Option<PartitionKey>,
}

impl StatusEvent {
    fn cause(&self) -> Cause {
        match self.kind.as_deref() {
            Some(REMINDER) => Cause::Reminder,
            Some(kind) if OF_PIPELINES.contains(&kind) => Cause::Pipeline,
            _ => Cause::MergeRequest,
        }
    }
}

/// Why a hint names a batch. Of several hints for one batch, the greatest cause counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    Reminder,
    MergeRequest,
    Pipeline,
}

/// Meaning of one record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Asked {
    Admitted(PartitionKey),
    Push {
        project_id: u64,
        branch: String,
    },
    Batch(BatchId),
    /// The record is acknowledged, because it is about no batch of ours, or because it can never be read.
    Nothing,
}

/// Most time for a backlog of events; the next round or sweep continues.
const EVENTS_LIMIT: Duration = Duration::from_secs(2);

/// A message of `webhook`, or a reminder.
#[derive(Debug, Clone, Copy)]
pub struct Hint<'h> {
    pub body: &'h str,
    /// Its id in a queue, for the log.
    pub id: Option<&'h str>,
}

/// Settles the batches that the hints name. Returns for each hint whether it is done.
pub fn settle_hints<'a>(relay: &'a Relay, hints: Vec<Hint<'a>>, stop_at: Instant) -> BoxFuture<'a, Vec<bool>> {
    Box::pin(async move {
        let relay = &relay.until(stop_at);
        relay.under_one_circuit(Box::pin(settle_all(relay, hints, stop_at))).await
    })
}

async fn settle_all(relay: &Relay, hints: Vec<Hint<'_>>, stop_at: Instant) -> Vec<bool> {
    let mut wishes = Vec::with_capacity(hints.len());
    let mut distinct = BTreeMap::<Asked, Cause>::new();
    for hint in hints {
        let Some(event) = event_of(hint) else {
            wishes.push(Some(Asked::Nothing));
            continue;
        };
        let cause = event.cause();
        let asked = asked(relay, event).await;
        match &asked {
            Ok(asked) => {
                let greatest = distinct.entry(asked.clone()).or_insert(cause);
                *greatest = cause.max(*greatest);
            }
            Err(error) => tracing::warn!(event = "record_postponed", message_id = hint.id, %error),
        }
        wishes.push(asked.ok());
    }
    // A project that does not answer does not delay the batches of other projects.
    let done = side_by_side(distinct.into_iter().collect(), stop_at, |(asked, cause), until| {
        async move { (asked.clone(), perform(&relay.within(until), asked, cause, until).await) }.boxed()
    });
    let done: BTreeMap<Asked, bool> = done.await.into_iter().collect();
    if done.keys().any(|asked| matches!(asked, Asked::Batch(_)))
        && let Err(error) = relay.publish_new_events(stop_at.min(Instant::now() + EVENTS_LIMIT)).await
    {
        tracing::warn!(event = "relay_unavailable", %error);
    }
    wishes.into_iter().map(|asked| asked.is_some_and(|asked| asked == Asked::Nothing || done.get(&asked) == Some(&true))).collect()
}

/// Returns whether it is done.
async fn perform(relay: &Relay, asked: Asked, cause: Cause, stop_at: Instant) -> bool {
    let done = match asked {
        Asked::Admitted(partition) => branches::after_admission(relay, &partition).await,
        Asked::Push { project_id, branch } => branches::after_push(relay, project_id, &branch, stop_at).await,
        Asked::Batch(batch) => after_hint(relay, batch, cause, stop_at).await,
        Asked::Nothing => Ok(true),
    };
    done.unwrap_or_else(|error| {
        tracing::warn!(event = "record_postponed", %error);
        false
    })
}

/// A hint from the forge always causes a look. Returns whether the hint is done.
async fn after_hint(relay: &Relay, batch: BatchId, cause: Cause, stop_at: Instant) -> Result<bool, StoreError> {
    if cause == Cause::Reminder {
        let is_due = take_look(&relay.store, batch, Timer::RoundOrReminder).await?;
        return Ok(!is_due || settle_one(relay, batch, stop_at).await);
    }

    let _ = relay.store.run(&NoteLook { batch, found: Found::Hint { is_of_pipeline: cause == Cause::Pipeline } }).await?;
    Ok(settle_one(relay, batch, stop_at).await)
}

async fn settle_one(relay: &Relay, batch: BatchId, stop_at: Instant) -> bool {
    if Instant::now() >= stop_at {
        return false;
    }
    match settle(relay, batch, PATIENCE, stop_at).await {
        Ok(progress) => {
            tracing::info!(event = "settlement", %batch, ?progress);
            progress != Progress::Unreachable
        }
        Err(error) => {
            tracing::warn!(event = "settlement_postponed", %batch, %error);
            false
        }
    }
}

async fn is_active(relay: &Relay, batch: BatchId) -> Result<bool, StoreError> {
    Ok(batch::find(&relay.store, batch).await?.is_some_and(|batch| batch.status.is_active()))
}

/// `None`: the hint can never be read.
fn event_of(hint: Hint<'_>) -> Option<StatusEvent> {
    match serde_json::from_str::<StatusEvent>(hint.body) {
        Ok(event) if event.version == 1 => Some(event),
        Ok(event) => {
            tracing::error!(event = "alarm", alarm = "unreadable_status_event", message_id = hint.id, version = event.version);
            None
        }
        Err(why) => {
            tracing::error!(event = "alarm", alarm = "unreadable_status_event", message_id = hint.id, %why);
            None
        }
    }
}

async fn asked(relay: &Relay, event: StatusEvent) -> Result<Asked, StoreError> {
    if let Some(token) = event.token.as_deref().and_then(ClaimToken::from_hex) {
        return asked_by_trailer(relay, token, event.project_id).await;
    }
    let branch = event.source_branch.as_deref().unwrap_or_default();
    if event.kind.as_deref() == Some(PUSH) {
        return Ok(Asked::Push { project_id: event.project_id, branch: branch.to_owned() });
    }
    if event.kind.as_deref() == Some(ADMITTED) {
        return Ok(event.partition.map_or(Asked::Nothing, Asked::Admitted));
    }
    // The batch is looked up by its token first, because the merge request may not be recorded yet.
    if let Some((_, token)) = parse_branch(branch) {
        return Ok(match batch::find_with_project(&relay.store, token).await? {
            // Forks and copies of the project have branches with the same names.
            Some((batch, Some(project))) if project != event.project_id => {
                tracing::warn!(event = "hint_ignored", %batch, project_id = event.project_id, mr_iid = event.mr_iid);
                Asked::Nothing
            }
            Some((batch, _)) => Asked::Batch(batch),
            // It belongs to another installation.
            None if !token_suffix(&relay.store).await?.ends(token) => Asked::Nothing,
            None => {
                // The batch was lost in a failover, or the message is forged. In both cases there is no batch to settle.
                tracing::error!(event = "alarm", alarm = "unknown_token", branch, project_id = event.project_id, mr_iid = event.mr_iid);
                Asked::Nothing
            }
        });
    }
    if branch.starts_with(BRANCH_ROOT) {
        tracing::error!(event = "alarm", alarm = "unknown_token", branch, project_id = event.project_id, mr_iid = event.mr_iid);
        return Ok(Asked::Nothing);
    }
    let Some(iid) = event.mr_iid else { return Ok(Asked::Nothing) };
    let found = batch::find_by_merge_request(&relay.store, event.project_id, iid).await?;
    Ok(found.map_or(Asked::Nothing, Asked::Batch))
}

/// A trailer stays in the history after its batch has ended or was purged, and copies of the project have it too. So only an active
/// batch of this project counts, and other tokens raise no alarm.
async fn asked_by_trailer(relay: &Relay, token: ClaimToken, project_id: u64) -> Result<Asked, StoreError> {
    let Some((batch, project)) = batch::find_with_project(&relay.store, token).await? else { return Ok(Asked::Nothing) };
    let is_of_project = project.is_none_or(|project| project == project_id);
    Ok(if is_of_project && is_active(relay, batch).await? { Asked::Batch(batch) } else { Asked::Nothing })
}
