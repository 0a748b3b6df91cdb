//! trial: tries on scratch branches what Muster assumes of the forge. It never writes to the target branch.
//!
//! One call runs one part, so that a slow forge leaves time to clean up. The answer names the next part.

mod scratch;
mod steps;

use std::time::{Duration, Instant};

use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::answers::ops::checks::{Findings, TrialPart, TrialState};
use shared::ids::{ClaimToken, PartitionKey};
use shared::read::partitions::partition;
use shared::transactions::command::{Change, CommandOutcome, Concerns};
use shared::transactions::record_command::RecordCommand;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::fields::Fields;
use scratch::{SCRATCH_ROOT, Trial};

/// The steps end so long before the call's own limit.
const CLEANING_TAKES: Duration = Duration::from_secs(7);
const CLOSE: &str = "close";
const MERGE: &str = "merge";
/// Further calls that wait until the forge confirms a close. On Gitea that alone can take 30 s.
const CONFIRMATIONS_MAX: u8 = 3;

/// The part `confirm-CALL-NAME` continues the part `close` of the trial with this name.
fn confirmation(part: &str) -> Option<(u8, ClaimToken)> {
    let (call, name) = part.strip_prefix("confirm-")?.split_once('-')?;
    Some((call.parse().ok()?, ClaimToken::from_hex(name)?))
}

pub async fn run(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Answered {
    let command = fields.command("trial");
    let key = fields.needed_id("partition", PartitionKey::parse);
    let part = fields.text("part").unwrap_or_else(|| CLOSE.to_owned());
    let continued = confirmation(&part);
    if continued.is_none() && ![CLOSE, MERGE].contains(&part.as_str()) {
        fields.wrong(format!("part can only be {CLOSE:?}, {MERGE:?} or the member next of the last answer"));
    }
    let (command, key) = fields.checked(command.zip(key))?;
    let found = partition(&relay.store, &key)
        .await?
        .ok_or_else(|| Halt::refused(format!("there is no partition {key}; create it with `muster partition set`")))?;
    let mut after = TrialState {
        project: found.settings.project.clone(),
        branches: format!("{SCRATCH_ROOT}*"),
        part: part.clone(),
        wrong: None,
        unseen: None,
    };
    if command.dry_run {
        return Ok(OpsAnswer::of_record(CommandOutcome::WouldDo { change: Change { before: Value::Null, after: json!(after) } }));
    }
    let (call, name) = continued.unwrap_or_else(|| (0, ClaimToken::random()));
    let mut trial = Trial::new(&*relay.forge, &found, &name.hex());
    let steps = async {
        match part.as_str() {
            CLOSE => trial.commit_and_close().await,
            MERGE => trial.merge().await,
            _ => trial.confirm_close().await,
        }
    };
    let ended = tokio::time::timeout(stop_at.saturating_duration_since(Instant::now() + CLEANING_TAKES), Box::pin(steps)).await;
    let (checks, next) = if trial.awaits_close && call < CONFIRMATIONS_MAX && !matches!(ended, Ok(Err(_))) {
        (trial.checks, Some(format!("confirm-{}-{}", call + 1, name.hex())))
    } else {
        (Box::pin(trial.end(ended.ok())).await, (part != MERGE).then(|| MERGE.to_owned()))
    };
    let Findings { wrong, unseen, checks, .. } = Findings::of(checks);
    after.wrong = Some(wrong);
    after.unseen = Some(unseen);
    let concerns = Concerns { partition: Some(key), ..Concerns::default() };
    let outcome =
        relay.store.run(&RecordCommand { command, concerns, change: Change { before: Value::Null, after: json!(after) } }).await?;
    Ok(OpsAnswer::of_record(outcome).and(&TrialPart { checks, next }))
}
