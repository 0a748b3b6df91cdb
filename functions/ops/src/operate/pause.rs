//! Actions that stop and continue rounds: pause, resume.

use api::ops::orders;
use api::ops::partitions::{PartitionView, PauseView};
use api::ops::rounds::{PausedAll, Pauses, Resumed, ResumedAll, StillRunning};
use api::ops::{Changed, NoMore, Outcome, texts};
use model::ids::PartitionKey;
use model::moment::Moment;
use pipeline::branch::{self, lost_batches, lost_gaps};
use pipeline::forge::ProjectRef;
use pipeline::relay::{EffectError, Relay};
use serde::Deserialize;
use serde_json::Value;
use shared::read::claim::failures::failed_changes;
use shared::read::partitions::{EXCEPT_REVOKES, Partition, partitions};
use shared::read::siblings;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::pause::{Pause, Rounds};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::checks::audit::rewritten;
use crate::checks::unrestored;
use crate::event::{Event, valid, wrong};

const STRICTER_STAYS: &str = "the partitions in `stricter` keep an earlier pause, which lasts longer or also stops revokes; to replace an \
                              operator's pause, send `partition` instead of `all`";

pub async fn pause(relay: &Relay, mut event: Event) -> Answered {
    if is_for_all(&mut event)? {
        let (command, orders::PauseAll { until, except, .. }) = event.signed()?;
        let until = end_of_pause(until.as_deref())?;
        let spares_revokes = spares_revokes(except.as_deref())?;
        let (answer, paused, after) = set_all(relay, &command, Rounds::PausedAtLeast { until, spares_revokes }, |_| true).await?;
        let differs = |pause: &PauseView| pause.except != except || pause.until.as_deref().and_then(|end| Moment::parse(end).ok()) != until;
        let kept = after.into_iter().filter(|(name, pause)| !paused.contains(name) && pause.as_ref().is_some_and(differs));
        let stricter: Vec<String> = kept.map(|(name, _)| name).collect();
        let note = (!stricter.is_empty()).then(|| STRICTER_STAYS.to_owned());
        return Ok(answer.and(&PausedAll { paused, stricter, note }));
    }
    let (command, order) = event.signed::<orders::Pause>()?;
    let key = valid("partition", PartitionKey::parse(order.partition))?;
    let until = end_of_pause(order.until.as_deref())?;
    let spares_revokes = spares_revokes(order.except.as_deref())?;
    let mut running = siblings::others(&relay.store, &key).await?;
    running.retain(|one| !one.settings.closed && !is_paused(one));
    let answer = run(relay, Pause { partition: key, rounds: Rounds::Paused { until, spares_revokes }, command }).await?;
    Ok(answer.and(&StillRunning { still_running: texts(running.iter().map(|one| &one.key)) }))
}

fn end_of_pause(until: Option<&str>) -> Answered<Option<Moment>> {
    until.map(Moment::parse).transpose().map_err(|why| wrong("until", format!("until {why}")))
}

fn spares_revokes(except: Option<&str>) -> Answered<bool> {
    if except.is_some_and(|except| except != EXCEPT_REVOKES) {
        return Err(wrong("except", format!("except can only be {EXCEPT_REVOKES:?}")));
    }
    Ok(except.is_some())
}

fn is_for_all(event: &mut Event) -> Answered<bool> {
    let is_for_all = event.chooses("all");
    if is_for_all && event.remove("partition") {
        return Err(wrong("all", "give either partition or all"));
    }
    Ok(is_for_all)
}

/// Pauses or resumes the open partitions that need it, and also returns their names and the resulting pauses.
///
/// Each partition has its own transaction and audit record. If one fails, the same order does the rest.
async fn set_all(
    relay: &Relay,
    order: &Command,
    rounds: Rounds,
    is_needed: impl Fn(&Partition) -> bool,
) -> Answered<(OpsAnswer, Vec<String>, Pauses)> {
    let pause_in = |state: Value| PartitionView::deserialize(state).unwrap_or_default().paused;
    let mut before = Pauses::new();
    let mut after = Pauses::new();
    let mut changed = Vec::new();
    for partition in partitions(&relay.store).await?.iter().filter(|one| !one.settings.closed) {
        let was = partition.view().paused;
        let mut is = was.clone();
        if is_needed(partition) {
            let command = order.causing(order.action, &order.reason);
            match relay.store.run(&Pause { partition: partition.key.clone(), rounds, command }).await? {
                CommandOutcome::Done { change, .. } | CommandOutcome::WouldDo { change } => {
                    is = pause_in(change.after);
                    changed.push(partition.key.to_string());
                }
                CommandOutcome::Already { state } => is = pause_in(state),
                outcome @ (CommandOutcome::Refused(_) | CommandOutcome::Preempted) => {
                    return Ok((OpsAnswer::from_outcome(outcome, |refusal| OpsAnswer::refused(refusal, Value::Null)), changed, after));
                }
            }
        }
        before.insert(partition.key.to_string(), was);
        after.insert(partition.key.to_string(), is);
    }
    let outcome = if changed.is_empty() {
        Outcome::Already
    } else if order.dry_run {
        Outcome::DryRun
    } else {
        Outcome::Done
    };
    Ok((
        OpsAnswer::done(&Changed { outcome, audit_id: None, before: Some(before), after: Some(after.clone()), more: NoMore {} }),
        changed,
        after,
    ))
}

pub async fn resume(relay: &Relay, mut event: Event) -> Answered {
    if is_for_all(&mut event)? {
        let (command, _) = event.signed::<orders::ResumeAll>()?;
        let (answer, resumed, _) = set_all(relay, &command, Rounds::ResumedUnlessFault, is_paused).await?;
        return Ok(answer.and(&ResumedAll { resumed }));
    }
    let (command, order) = event.signed::<orders::Resume>()?;
    let partition = valid("partition", PartitionKey::parse(order.partition))?;
    let mut others = partitions(&relay.store).await?;
    let unrestored = match others.iter().find(|own| own.key == partition && lost_batches::has_paused(own)) {
        Some(own) => Box::pin(record_lost_commits(relay, own, &command)).await?,
        None => Vec::new(),
    };
    // This comes first, so that an audit between the two steps does not pause the partition again.
    let accepted_batches = rewritten::accept(relay, &command, &partition).await?;
    let failed_changes = match others.iter().find(|own| own.key == partition).and_then(|own| own.outage.as_ref()) {
        Some(outage) => failed_changes(&relay.store, &partition, outage.since).await?,
        None => Vec::new(),
    };
    others.retain(|one| one.key != partition && !one.settings.closed && is_paused(one));
    let answer = run(relay, Pause { partition, rounds: Rounds::Resumed, command }).await?;
    Ok(answer.and(&Resumed { accepted_batches, failed_changes, unrestored, still_paused: texts(others.iter().map(|one| &one.key)) }))
}

/// Without the lost commits, a round would ignore their holds and build numbers. Returns what Muster could not record.
async fn record_lost_commits(relay: &Relay, partition: &Partition, command: &Command) -> Answered<Vec<String>> {
    let unfinished = |error: EffectError| match error {
        EffectError::Store(error) => Halt::from(error),
        EffectError::Forge(error) => Halt::refused(format!(
            "Muster must first record the commits that the database has lost, and could not finish: {error}. Resume again later"
        )),
    };
    let project = ProjectRef::of(&partition.settings);
    branch::head(relay, &project).await.map_err(unfinished)?;

    let commits = lost_batches::commits_after_backup(relay, &project).await.map_err(unfinished)?;
    let gaps = lost_gaps::of_commits(&relay.store, commits).await?;
    if let Some(access) = lost_gaps::set_postponed_expiries(relay, partition, &gaps, command).await.map_err(unfinished)?.first() {
        let row = &access.row;
        return Err(Halt::refused(format!(
            "Muster must first set the lost expiry of {} on {}, and another request for this access has not ended. \
             Run `muster withdraw {}`, and resume again when that request has ended. If it is still wanted, send it again afterwards",
            row.subject_id, row.target_key, row.last_request
        )));
    }
    Ok(unrestored::in_words(&relay.store, partition, &gaps).await?)
}

fn is_paused(partition: &Partition) -> bool {
    partition.pause_in_force().is_some()
}

async fn run(relay: &Relay, transaction: Pause) -> Answered {
    Ok(OpsAnswer::from_outcome(relay.store.run(&transaction).await?, |refusal| OpsAnswer::refused(refusal, Value::Null)))
}
