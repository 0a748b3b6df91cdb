//! trial: tries on scratch branches what Muster assumes of the forge. It never writes to the target branch.
//!
//! One call runs one part, so that a slow forge leaves time to clean up. The answer names the next part.

mod scratch;
mod steps;

use std::time::{Duration, Instant};

use api::ops::checks::{Findings, TrialPart, TrialState};
use model::ids::{ClaimToken, PartitionKey};
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::partitions::partition;
use shared::transactions::command::{Change, CommandOutcome, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::fields::Fields;
use scratch::{SCRATCH_ROOT, Trial};
use steps::Merging;

/// The wait for a merge ends so long before the limit, so that its last calls of the forge can end.
const LAST_CALLS_TAKE: Duration = Duration::from_secs(7);
const CLOSE: &str = "close";
const MERGE: &str = "merge";
/// Further calls that wait until the forge confirms a close. On Gitea that alone can take 30 s.
const CONFIRMATIONS_MAX: u8 = 3;
/// Calls that wait for the merge, which may need a pipeline.
const MERGE_CALLS_MAX: u8 = 3;

enum Part {
    Close,
    /// `confirm-CALL-NAME` continues the part `close` of the trial with this name.
    Confirm,
    Merge,
    /// `merge-CALL-NAME-START-HEAD-ORDERED` continues its part `merge`.
    Merging(Merging),
}

/// The part, the number of its call, and the name of the trial.
fn read_part(text: &str) -> Option<(Part, u8, ClaimToken)> {
    // A commit becomes a part of addresses.
    let is_commit = |id: &str| !id.is_empty() && id.bytes().all(|digit| digit.is_ascii_hexdigit());
    let (part, call, name) = match text.split('-').collect::<Vec<_>>()[..] {
        [CLOSE] => return Some((Part::Close, 0, ClaimToken::random())),
        [MERGE] => return Some((Part::Merge, 0, ClaimToken::random())),
        ["confirm", call, name] => (Part::Confirm, call, name),
        [MERGE, call, name, start, head, ordered] if is_commit(start) && is_commit(head) => {
            (Part::Merging(Merging { start_sha: start.into(), head_sha: head.into(), is_ordered: ordered.parse().ok()? }), call, name)
        }
        _ => return None,
    };
    Some((part, call.parse().ok()?, ClaimToken::from_hex(name)?))
}

pub async fn run(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Answered {
    let command = fields.command("trial");
    let key = fields.needed_id("partition", PartitionKey::parse);
    let part = fields.text("part").unwrap_or_else(|| CLOSE.to_owned());
    let wanted = read_part(&part);
    if wanted.is_none() {
        fields.wrong("part", format!("part can only be {CLOSE:?}, {MERGE:?} or the member next of the last answer"));
    }
    let ((command, key), (wanted, call, name)) = fields.checked(command.zip(key).zip(wanted))?;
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
    let mut trial = Trial::new(&*relay.forge, &found, name);
    let steps = async {
        match wanted {
            Part::Close => trial.commit_and_close().await,
            Part::Confirm => trial.confirm_close().await,
            Part::Merge => trial.open_for_merge().await,
            Part::Merging(merging) => trial.merge(merging, (call < MERGE_CALLS_MAX).then(|| stop_at - LAST_CALLS_TAKE)).await,
        }
    };
    // The clean-up uses the time that calls of the forge have after `stop_at`.
    let ended = tokio::time::timeout_at(stop_at.into(), Box::pin(steps)).await;
    let (checks, next) = if trial.awaits_close && call < CONFIRMATIONS_MAX && !matches!(ended, Ok(Err(_))) {
        (trial.checks, Some(format!("confirm-{}-{}", call + 1, name.hex())))
    } else if let Some(Merging { start_sha, head_sha, is_ordered }) = &trial.awaits_merge {
        (trial.checks, Some(format!("{MERGE}-{}-{}-{start_sha}-{head_sha}-{is_ordered}", call + 1, name.hex())))
    } else {
        (Box::pin(trial.end(ended.ok())).await, (!part.starts_with(MERGE)).then(|| MERGE.to_owned()))
    };
    let Findings { wrong, unseen, checks, .. } = Findings::of(checks);
    after.wrong = Some(wrong);
    after.unseen = Some(unseen);
    let concerns = Concerns { partition: Some(key), ..Concerns::default() };
    let outcome =
        relay.store.run(&RecordCommand { command, concerns, change: Change { before: Value::Null, after: json!(after) } }).await?;
    Ok(OpsAnswer::of_record(outcome).and(&TrialPart { checks, next }))
}
