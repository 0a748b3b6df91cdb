//! trial: tries on scratch branches what Muster assumes of the forge. It never writes to the target branch.
//!
//! One call runs one part, so that a slow forge leaves time to clean up. The answer names the next part.
//! The caller waits for a rate limit, because that can last longer than a call may.

mod part;
mod scratch;
mod steps;

use std::time::{Duration, Instant};

use api::ops::Refusal;
use api::ops::checks::{Check, Findings, TrialPart, TrialState};
use api::ops::orders;
use model::ids::PartitionKey;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::partitions::partition;
use shared::transactions::command::{Change, CommandOutcome, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid, wrong};
use part::{CLOSE, Half, MERGE, Merging, Part, Stage};
use scratch::{RateLimit, SCRATCH_ROOT, Stop, Trial};

/// The wait for a merge ends so long before the limit, so that its last calls of the forge can end.
const LAST_CALLS_TAKE: Duration = Duration::from_secs(7);
/// Further calls that wait until the forge confirms a close. On Gitea that alone can take 30 s.
const CONFIRMATIONS_MAX: u8 = 3;
/// Calls that wait for the merge, which may need a pipeline.
const MERGE_CALLS_MAX: u8 = 3;
/// How often a half begins again after a rate limit. Each time can leave a closed merge request.
const RESTARTS_MAX: u8 = 3;

pub async fn run(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Trial>()?;
    let key = valid("partition", PartitionKey::parse(order.partition))?;
    let part = order.part.unwrap_or_else(|| CLOSE.to_owned());
    let wanted = Part::parse(&part)
        .ok_or_else(|| wrong("part", format!("part can only be {CLOSE:?}, {MERGE:?} or the member next of the last answer")))?;
    let found = partition(&relay.store, &key)
        .await?
        .ok_or_else(|| Halt::refused(format!("there is no partition {key}; create it with `muster partition set`")))?;
    let mut after =
        TrialState { project: found.settings.project.clone(), branches: format!("{SCRATCH_ROOT}*"), part, wrong: None, unseen: None };
    if command.dry_run {
        return Ok(OpsAnswer::of_record(CommandOutcome::WouldDo { change: Change { before: Value::Null, after: json!(after) } }));
    }
    let mut trial = Trial::new(&*relay.forge, &found, &wanted);
    let steps = async {
        match &wanted.stage {
            Stage::Begin(Half::Close) => trial.commit_and_close().await,
            Stage::Confirm => trial.confirm_close().await,
            Stage::Begin(Half::Merge) => trial.open_for_merge().await,
            Stage::Merging(merging) => {
                trial.merge(merging.clone(), (wanted.call < MERGE_CALLS_MAX).then(|| stop_at - LAST_CALLS_TAKE)).await
            }
            Stage::CleanUp { .. } => Ok(()),
        }
    };
    // The clean-up uses the time that calls of the forge have after `stop_at`.
    let ended = tokio::time::timeout_at(stop_at.into(), Box::pin(steps)).await.ok();
    let next = Box::pin(finish_part(&mut trial, wanted, ended)).await.map_err(refusal)?.map(|part| part.to_string());
    let Findings { wrong, unseen, checks, .. } = Findings::of(trial.checks);
    after.wrong = Some(wrong);
    after.unseen = Some(unseen);
    let concerns = Concerns { partition: Some(key), ..Concerns::default() };
    let outcome =
        relay.store.run(&RecordCommand { command, concerns, change: Change { before: Value::Null, after: json!(after) } }).await?;
    Ok(OpsAnswer::of_record(outcome).and(&TrialPart { checks, next }))
}

/// Returns the next part, and cleans up if the half has ended. After an error, the caller must send the same part again.
async fn finish_part(trial: &mut Trial<'_>, part: Part, ended: Option<Result<(), Stop>>) -> Result<Option<Part>, RateLimit> {
    let Part { call, name, .. } = part;
    let is_first_call = matches!(part.stage, Stage::Begin(_));
    let is_last_attempt = is_first_call && call >= RESTARTS_MAX;
    if let Some(Err(Stop::Limited(limit))) = ended
        && !is_last_attempt
    {
        // These steps run again, but the next attempt may not show a failure again.
        trial.checks.retain(Check::is_wrong);
        return after_limit(trial, part, limit).map(Some);
    }

    let (then, restarts) = match part.stage {
        Stage::Begin(Half::Close) | Stage::Confirm => (Some(Half::Merge), 0),
        Stage::Begin(Half::Merge) | Stage::Merging(_) => (None, 0),
        Stage::CleanUp { then } => (then, call),
    };

    let call = if is_first_call { 0 } else { call };
    if trial.awaits_close && call < CONFIRMATIONS_MAX && !matches!(ended, Some(Err(_))) {
        return Ok(Some(Part { stage: Stage::Confirm, call: call + 1, name }));
    }
    if let Some(merging) = trial.awaits_merge.take() {
        return Ok(Some(Part { stage: Stage::Merging(merging), call: call + 1, name }));
    }

    trial.end_steps(ended);
    match trial.clean_up().await {
        Ok(()) => Ok(then.map(|half| Part::begin(half, restarts))),
        Err(limit) if matches!(part.stage, Stage::CleanUp { .. }) => Err(limit),
        Err(_) => Ok(Some(Part { stage: Stage::CleanUp { then }, call: 0, name })),
    }
}

/// The part that continues after a rate limit. An error: it is the same part.
fn after_limit(trial: &Trial<'_>, part: Part, limit: RateLimit) -> Result<Part, RateLimit> {
    let Part { stage, call, name } = part;
    match stage {
        // Its steps need new branches.
        Stage::Begin(half) if trial.has_committed => Ok(Part { stage: Stage::CleanUp { then: Some(half) }, call: call + 1, name }),
        Stage::Merging(merging) if trial.has_ordered_merge => {
            Ok(Part { stage: Stage::Merging(Merging { is_ordered: true, ..merging }), call, name })
        }
        Stage::Begin(_) | Stage::Confirm | Stage::Merging(_) | Stage::CleanUp { .. } => Err(limit),
    }
}

fn refusal(RateLimit { retry_after_s }: RateLimit) -> Halt {
    let refusal = Refusal {
        reason: format!(
            "the forge limits the rate of calls for {retry_after_s} s; unless the trial continues then, delete the branches {SCRATCH_ROOT}*"
        ),
        is_transient: Some(true),
        retry_after_s: Some(retry_after_s),
        ..Refusal::default()
    };
    Halt::Refused(OpsAnswer::of_refusal(&refusal, Value::Null))
}
