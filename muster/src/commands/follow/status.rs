//! `muster status`: each partition, and what stops it.

use api::waits::Wait;
use api::{ActiveBatch, ForgeView, PartitionStatus, Paused, StatusView};
use model::codes;
use model::state::ForgeState;

use crate::client::failure::Failure;
use crate::client::{Call, Client};
use crate::commands::base::apply;
use crate::commands::base::describe::smaller_batches;
use crate::moment::{ago, at};
use crate::screen::Screen;

/// An effect is late if it has been due for longer than this. Before, it is being performed, or one of the next sweeps performs it. The
/// page has the same limit.
const LATE_S: u64 = 300;

pub async fn status(client: &Client, screen: &Screen) -> Result<(), Failure> {
    let answer = client.call(Call::get("/status")).await?;
    client.understood(screen.typed_answer(&answer, show)).await
}

fn show(StatusView { partitions, outbox, forges, behind }: StatusView, screen: &Screen) {
    screen.table(
        &["PARTITION", "WAITING", "SINCE", "BATCH", "STEP", "SINCE", "LANDS ON", ""],
        partitions.iter().map(|one| partition_row(one, screen)),
    );
    if outbox.lag_s > LATE_S {
        screen.say(&format!("Calls to the forge or messages to other programs are {} late", ago(outbox.lag_s)));
    }
    if let count @ 1.. = outbox.given_up {
        screen.say(&format!(
            "Calls to the forge or messages to other programs that Muster gave up: {count}. An operator can check them: muster doctor"
        ));
    }
    for forge in forges.into_iter().filter(|forge| forge.state != ForgeState::Closed.name()) {
        screen.say(&forge_trouble(&forge));
    }
    for partition in behind {
        screen.say(&partition.to_string());
    }
    if partitions.is_empty() {
        screen.say("There is no partition yet. An operator creates one with `muster partition set`.");
    }
}

fn forge_trouble(forge: &ForgeView) -> String {
    let detail = forge.detail.as_ref().map(|detail| format!(": {detail}")).unwrap_or_default();
    let again = forge.until.as_deref().map(|until| format!(". Muster calls it again at {}", at(until))).unwrap_or_default();
    format!("{} is {}{detail}{again}", forge.forge, forge.state)
}

fn partition_row(one: &PartitionStatus, screen: &Screen) -> Vec<String> {
    let of_batch = |cell: fn(&ActiveBatch) -> String| one.active_batch.as_ref().map(cell).unwrap_or_default();
    vec![
        one.partition.clone(),
        one.waiting.to_string(),
        one.oldest_waiting_age_s.map(ago).unwrap_or_default(),
        of_batch(|batch| format!("{} {}", batch.status, batch.batch_id)),
        if screen.is_terminal() { of_batch(ActiveBatch::present_step) } else { of_batch(|batch| batch.step.to_string()) },
        of_batch(|batch| ago(batch.progress_age_s)),
        format!("{} {}", one.project, one.target_branch),
        notes(one),
    ]
}

/// Everything that stops the requests of a partition, on one line.
fn notes(one: &PartitionStatus) -> String {
    let paused = one.paused.as_ref().map(|paused| match paused {
        _ if paused.is_outage() => format!("paused: {}; Muster tries one request at a time", paused.reason),
        _ if paused.by == Paused::UNNAMED => "paused; for a request of yours, `muster why ID` has the reason".to_owned(),
        _ => format!("paused: {}", paused.reason),
    });
    let series = one.failed_pipelines.as_ref().filter(|failed| failed.is_series());
    let series = series.map(|failed| format!("{} pipelines have failed since {}, and none has passed", failed.count, at(&failed.since)));
    let closed = one.closed_at.as_ref().map(|_| "closed".to_owned());
    let frozen = one.frozen.as_ref().map(|frozen| format!("frozen until {}", frozen.until_local));
    let of_batch = one.active_batch.as_ref().and_then(|batch| match Wait::of_batch(batch) {
        Wait::Operator { is_failing: false } => Some(format!("BLOCKED until an operator acts: {}", codes::in_words(batch.cause(), None)?)),
        Wait::Withdrawal | Wait::Operator { is_failing: true } => {
            Some(format!("the batch is failing: {}", codes::in_words(batch.cause(), None)?))
        }
        Wait::Opening { has_failed: true } => Some("the forge refuses the batch or does not answer; `muster why` has its answer".into()),
        _ => None,
    });
    let failed = |age_s| format!("FAILED revokes: {}, the oldest from {} ago; their accesses still exist", one.revokes.failed, ago(age_s));
    let not_applied = one.not_applied.as_ref().map(apply::backlog_in_words);
    let smaller = one.smaller_batches.as_ref().map(|smaller| smaller_batches(smaller, &one.partition));
    let notes = [paused.or(closed), series, frozen, smaller, of_batch, one.revokes.oldest_failed_age_s.map(failed), not_applied];
    notes.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    fn partition_with(name: &str, member: serde_json::Value) -> serde_json::Value {
        let revokes = api::Revokes::default();
        let mut partition = json!({ "partition": "default", "project": "a/b", "target_branch": "main", "waiting": 0, "revokes": revokes });
        partition[name] = member;
        partition
    }

    #[test]
    fn the_notes_say_what_stops_the_batch() {
        for (name, value, said) in [
            ("status", json!("BLOCKED"), "BLOCKED until an operator acts: a_code"),
            ("fail_code", json!("a_failure"), "the batch is failing: a_failure"),
            ("cannot_open", json!(true), "the forge refuses the batch or does not answer; `muster why` has its answer"),
        ] {
            let mut batch = json!({ "batch_id": "7", "status": "RUNNING", "step": "", "age_s": 1, "progress_age_s": 1, "code": "a_code" });
            batch[name] = value;
            let partition = partition_with("active_batch", batch);
            assert_eq!(super::notes(&serde_json::from_value(partition).expect("a partition")), said);
        }
    }

    #[test]
    fn the_notes_count_the_failed_pipelines_from_the_second_one_on() {
        for (count, said) in [(1, ""), (7, "7 pipelines have failed since 2027-01-04 09:30 UTC, and none has passed")] {
            let failed = json!({ "count": count, "since": "2027-01-04T09:30:00Z" });
            let partition = partition_with("failed_pipelines", failed);
            assert_eq!(super::notes(&serde_json::from_value(partition).expect("a partition")), said);
        }
    }

    #[test]
    fn the_notes_name_the_limit_after_a_slow_commit_and_its_end() {
        let smaller = json!({ "max_requests": 26, "until": "2027-01-04T09:30:00Z" });
        let mut partition = partition_with("smaller_batches", smaller);
        partition["partition"] = json!("apps");
        let notes = super::notes(&serde_json::from_value(partition).expect("a partition"));
        let end = "26 of the requests until 2027-01-04 09:30 UTC, or until `muster resume --partition apps -m REASON`";
        assert!(notes.ends_with(end), "{notes}");
    }

    #[test]
    fn a_blocked_batch_that_was_requeued_needs_no_operator() {
        let batch = json!({ "batch_id": "7", "status": "BLOCKED", "step": "", "age_s": 1, "progress_age_s": 1, "fail_code": "requeued" });
        let partition = partition_with("active_batch", batch);
        let notes = super::notes(&serde_json::from_value(partition).expect("a partition"));
        assert!(notes.starts_with("the batch is failing: an operator ended the batch"), "{notes}");
    }
}
