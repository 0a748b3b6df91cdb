//! Actions that stop and continue rounds: pause, resume.

use pipeline::relay::Relay;
use serde_json::{Map, Value, json};
use shared::ids::PartitionKey;
use shared::moment::Moment;
use shared::read::partitions::{EXCEPT_REVOKES, Partition, partitions};
use shared::read::siblings;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::pause::{Pause, Rounds};

use crate::answer::{Answered, OpsAnswer};
use crate::audit::rewritten;
use crate::fields::Fields;

pub async fn pause(relay: &Relay, mut fields: Fields) -> Answered {
    let command = fields.command("pause");
    let until = fields.parsed("until", |text| Moment::parse(text).map_err(|why| format!("until {why}")));
    let except = fields.text("except");
    if except.as_deref().is_some_and(|except| except != EXCEPT_REVOKES) {
        fields.wrong(format!("except can only be {EXCEPT_REVOKES:?}"));
    }
    let spares_revokes = except.is_some();
    if fields.flag("all") == Some(true) {
        if fields.text("partition").is_some() {
            fields.wrong("give either partition or all");
        }
        return pause_all(relay, &fields.checked(command)?, until, spares_revokes).await;
    }
    let key = fields.needed_id("partition", PartitionKey::parse);
    let (command, key) = fields.checked(command.zip(key))?;
    let mut running = siblings::others(&relay.store, &key).await?;
    running.retain(|one| !one.settings.closed && !one.pause.as_ref().is_some_and(|pause| pause.holds));
    let answer = run(relay, Pause { partition: key, rounds: Rounds::Paused { until, spares_revokes }, command }).await?;
    Ok(answer.with("still_running", running.iter().map(|one| json!(one.key)).collect()))
}

/// Each partition has its own transaction and audit record. If one fails, the same order pauses the rest.
async fn pause_all(relay: &Relay, order: &Command, until: Option<Moment>, spares_revokes: bool) -> Answered {
    let (mut before, mut after, mut paused) = (Map::new(), Map::new(), Vec::new());
    for partition in partitions(&relay.store).await?.iter().filter(|one| !one.settings.closed) {
        let was = partition.to_json()["paused"].take();
        let mut is = was.clone();
        if !is_covered(partition, until, spares_revokes) {
            let (rounds, command) = (Rounds::Paused { until, spares_revokes }, order.causing("pause", &order.reason));
            match relay.store.run(&Pause { partition: partition.key.clone(), rounds, command }).await? {
                CommandOutcome::Done { change, .. } | CommandOutcome::WouldDo { change } => {
                    is = change.after["paused"].clone();
                    paused.push(partition.key.clone());
                }
                CommandOutcome::Already { mut state } => is = state["paused"].take(),
                outcome @ (CommandOutcome::Refused(_) | CommandOutcome::Preempted) => {
                    let answer = OpsAnswer::from_outcome(outcome, |refusal| OpsAnswer::refused(refusal, Value::Null));
                    return Ok(answer.with("paused", json!(paused)));
                }
            }
        }
        before.insert(partition.key.to_string(), was);
        after.insert(partition.key.to_string(), is);
    }
    let answer = OpsAnswer::already(before.into()).with("paused", json!(paused));
    if paused.is_empty() {
        return Ok(answer);
    }
    Ok(answer.with("outcome", json!(if order.dry_run { "dry_run" } else { "done" })).with("after", after.into()))
}

/// Whether the present pause stops at least as much, for at least as long. It then stays, because an audit may have ordered it.
fn is_covered(partition: &Partition, until: Option<Moment>, spares_revokes: bool) -> bool {
    let Some(pause) = partition.pause.as_ref().filter(|pause| pause.holds) else { return false };
    let lasts = match (pause.until.as_deref().and_then(|text| Moment::parse(text).ok()), until) {
        (None, _) => true,
        (Some(_), None) => false,
        (Some(end), Some(wanted)) => end >= wanted,
    };
    lasts && (spares_revokes || !pause.spares_revokes)
}

pub async fn resume(relay: &Relay, mut fields: Fields) -> Answered {
    let command = fields.command("resume");
    let key = fields.needed_id("partition", PartitionKey::parse);
    let (command, partition) = fields.checked(command.zip(key))?;
    // This comes first, so that an audit between the two steps does not pause the partition again.
    let accepted = rewritten::accept(relay, &command, &partition).await?;
    let answer = run(relay, Pause { partition, rounds: Rounds::Resumed, command }).await?;
    Ok(if accepted.is_empty() { answer } else { answer.with("accepted_batches", json!(accepted)) })
}

async fn run(relay: &Relay, transaction: Pause) -> Answered {
    Ok(OpsAnswer::from_outcome(relay.store.run(&transaction).await?, |refusal| OpsAnswer::refused(refusal, Value::Null)))
}
