//! No event holds back another, and a receiver that is down gets no flood: with the outbox of a server, and with the queue of a stack.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use model::ids::PartitionKey;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::sqs::Sqs;
use notify::{Clock, Notifier, SANDBOXES};
use pipeline::outbound::{Outbound, Pass, QueueState, Receiver, Undelivered};
use serde_json::{Value, json};

use super::NEW_KEY;
use super::program::{Fault, Program};
use crate::running::Server;

/// The faults that do not show whether the event or the receiver is the cause.
const UNCLEAR_FAULTS: [Fault; 4] = [Fault::Status(502), Fault::ClosesConnection, Fault::Slow(16), Fault::AsksToWait];
const FIVE_BAD_AND_A_GOOD: [&str; 6] = ["bad-1", "bad-2", "bad-3", "bad-4", "bad-5", "good"];
const SWEEP_EVERY_S: u64 = 60;

/// Ids whose alphabetical order is the reverse of their age.
fn many(prefix: &str, count: usize) -> Vec<String> {
    (0..count).map(|at| format!("{prefix}-{}", 999 - at)).collect()
}

async fn store_events(journey: &Journey, ids: &[impl AsRef<str>]) {
    let insert =
        r#"INSERT INTO outbox (dedup_key, kind, partition_key, payload) VALUES (?, 'publish', 'default', '{"type": "request.merged"}')"#;
    for id in ids {
        journey.world.sql(insert, (id.as_ref(),)).await;
    }
}

/// Posts as `muster serve` does, but on the program's clock.
struct Posting {
    program: Program,
    notifier: Notifier<Program>,
    /// The server also has a chat, which is down.
    has_chat: bool,
}

#[async_trait]
impl Outbound for Posting {
    fn receivers(&self) -> Vec<Receiver> {
        if self.has_chat { vec![Receiver::Chat, Receiver::Program] } else { vec![Receiver::Program] }
    }

    async fn publish(&self, to: Receiver, events: &[(String, String)], pass: Pass) -> Vec<Result<(), Undelivered>> {
        if to == Receiver::Chat {
            return vec![Err(Undelivered::Refused("the chat answered 404".to_owned())); events.len()];
        }

        let pass = match pass {
            Pass::Hurried => Pass::Hurried,
            Pass::Sweep { .. } => Pass::Sweep { deadline: self.program.now() + Duration::from_secs(42) },
        };
        self.notifier.publish(events, pass).await
    }

    async fn start_round(&self, _: &PartitionKey) -> Result<(), String> {
        Ok(())
    }

    async fn remind(&self, _: Option<u64>, _: &str) {}

    async fn queues(&self) -> Vec<(&'static str, QueueState)> {
        Vec::new()
    }
}

/// The outbox and the relay of a server.
struct Outbox {
    journey: Journey,
    program: Program,
}

impl Outbox {
    async fn with(program: &Program, ids: &[impl AsRef<str>]) -> Self {
        let mut outbox = Self { journey: Journey::new().await, program: program.clone() };
        outbox.restart(false);
        store_events(&outbox.journey, ids).await;
        outbox
    }

    fn restart(&mut self, has_chat: bool) {
        self.journey.relay.outbound = Arc::new(Posting { program: self.program.clone(), notifier: self.program.notifier(), has_chat });
    }

    /// Runs the next sweep ten seconds later, and returns its calls.
    async fn sweep(&self) -> Vec<String> {
        self.program.sleep_until(self.program.now() + Duration::from_secs(10)).await;
        self.journey.world.sql("UPDATE outbox SET due_at = due_at - INTERVAL 10 SECOND", ()).await;

        self.journey.relay.publish_events(stop_at()).await.expect("the database answers");
        self.program.take_calls()
    }

    /// Publishes one new event as a round does, and returns the calls.
    async fn hurry(&self, id: &str) -> Vec<String> {
        store_events(&self.journey, &[id]).await;
        self.journey.relay.publish_new_events(stop_at()).await.expect("the database answers");
        self.program.take_calls()
    }

    async fn attempts(&self) -> Vec<u32> {
        self.journey.world.rows("SELECT attempts FROM outbox ORDER BY created_at", ()).await
    }
}

#[tokio::test]
async fn events_that_were_not_sent_use_no_attempt_and_go_first_in_the_next_sweep() {
    let program = Program::failing("", Fault::Slow(16));
    let ids = many("event", 50);
    let mut outbox = Outbox::with(&program, &ids).await;

    let sent = outbox.sweep().await;
    let attempts: Vec<u32> = ids.iter().map(|id| u32::from(sent.contains(id))).collect();
    assert_eq!((sent.len(), outbox.attempts().await), (41, attempts));

    outbox.restart(false);
    program.repair("");
    let (repeated, mut expected): (Vec<_>, Vec<_>) = ids.into_iter().partition(|id| sent.contains(id));
    expected.extend(repeated);
    assert_eq!(outbox.sweep().await, expected);
}

#[tokio::test]
async fn five_refused_events_delay_a_good_one_by_two_sweeps_while_the_chat_is_down() {
    for fault in UNCLEAR_FAULTS {
        let program = Program::failing("bad", fault);
        let mut outbox = Outbox::with(&program, &FIVE_BAD_AND_A_GOOD).await;
        outbox.restart(true);

        for _ in 0..3 {
            outbox.sweep().await;
        }

        assert_eq!(program.accepted(), ["good"], "{fault:?}");
    }
}

#[tokio::test]
async fn five_refused_events_delay_one_that_has_met_an_outage_by_two_sweeps() {
    for fault in UNCLEAR_FAULTS {
        for sweeps_of_outage in 2..6 {
            let program = Program::failing("bad", fault);
            program.fail("good", Fault::Status(502));
            let outbox = Outbox::with(&program, &FIVE_BAD_AND_A_GOOD).await;
            for _ in 0..sweeps_of_outage {
                outbox.sweep().await;
            }

            program.repair("good");
            for _ in 0..3 {
                outbox.sweep().await;
            }

            assert_eq!(program.accepted(), ["good"], "{fault:?} after {sweeps_of_outage} sweeps");
        }
    }
}

#[tokio::test]
async fn events_that_are_always_refused_do_not_delay_a_new_one() {
    for fault in UNCLEAR_FAULTS {
        let program = Program::failing("bad", fault);
        let outbox = Outbox::with(&program, &many("bad", 6)).await;
        for _ in 0..3 {
            outbox.sweep().await;
        }

        assert_eq!(outbox.hurry("good").await, ["good"], "{fault:?}");
    }
}

#[tokio::test]
async fn events_that_fail_quickly_delay_no_other_and_change_no_order() {
    for fault in [Fault::Status(400), Fault::Status(500), Fault::Status(502), Fault::ClosesConnection] {
        let program = Program::failing("bad", fault);
        let ids = [many("bad", 5), many("good", 3)].concat();
        let outbox = Outbox::with(&program, &ids).await;

        assert_eq!((outbox.sweep().await, program.open_calls_max()), (ids, 1), "{fault:?}");
    }
}

/// A hundred bad events, and a good one at this position.
fn hundred_bad_and_a_good(position: usize) -> Vec<String> {
    let mut ids = many("bad", 100);
    ids.insert(position, "good".to_owned());
    ids
}

#[tokio::test]
async fn a_hundred_refused_events_delay_a_good_one_by_two_sweeps() {
    for fault in UNCLEAR_FAULTS {
        for position in [0, 10, 25, 50, 75, 90, 100] {
            let program = Program::failing("bad", fault);
            let outbox = Outbox::with(&program, &hundred_bad_and_a_good(position)).await;

            let sweeps = if position == 100 { 1 } else { 3 };
            for _ in 0..sweeps {
                outbox.sweep().await;
            }

            assert_eq!(program.accepted(), ["good"], "{fault:?} at {position}");
        }
    }
}

#[tokio::test]
async fn a_hundred_refused_events_delay_one_that_has_failed_once_by_two_sweeps() {
    for fault in UNCLEAR_FAULTS {
        for position in [0, 10, 25, 50, 75, 90, 100] {
            let program = Program::failing("bad", fault);
            program.fail("good", Fault::Status(502));
            let outbox = Outbox::with(&program, &hundred_bad_and_a_good(position)).await;
            until("the first call", async || outbox.sweep().await.iter().any(|id| id == "good").then_some(())).await;

            program.repair("good");
            for _ in 0..3 {
                outbox.sweep().await;
            }

            assert_eq!(program.accepted(), ["good"], "{fault:?} at {position}");
        }
    }
}

#[tokio::test]
async fn a_hundred_events_that_time_out_delay_many_good_ones_by_two_sweeps() {
    let program = Program::failing("bad", Fault::Slow(16));
    let ids: Vec<String> = (0..110).map(|at| format!("{}-{at}", if at % 11 == 5 { "good" } else { "bad" })).collect();
    let outbox = Outbox::with(&program, &ids).await;

    for _ in 0..3 {
        outbox.sweep().await;
    }

    assert_eq!((program.accepted().len(), program.open_calls_max()), (10, 20));
}

#[tokio::test]
async fn after_a_long_outage_a_hundred_refused_events_delay_a_good_one_by_two_sweeps() {
    for fault in UNCLEAR_FAULTS {
        let program = Program::failing("bad", fault);
        program.fail("good", Fault::Status(502));
        let outbox = Outbox::with(&program, &hundred_bad_and_a_good(50)).await;
        for _ in 0..9 {
            outbox.sweep().await;
        }

        program.repair("good");
        for _ in 0..3 {
            outbox.sweep().await;
        }

        assert_eq!(program.accepted(), ["good"], "{fault:?}");
    }
}

#[tokio::test]
async fn a_receiver_that_is_down_gets_each_event_once_in_a_sweep() {
    for fault in UNCLEAR_FAULTS.into_iter().chain([Fault::Status(500)]) {
        let program = Program::failing("", fault);
        let outbox = Outbox::with(&program, &many("old", 30)).await;

        for _ in 0..4 {
            // A sweep may repeat one call after `Retry-After`.
            let calls = outbox.sweep().await.len();
            assert!((30..=31).contains(&calls), "{fault:?}: {calls}");
        }

        program.repair("");
        assert_eq!(outbox.sweep().await, many("old", 30), "{fault:?}");
    }
}

#[tokio::test]
async fn a_round_does_not_wait_for_a_receiver_that_was_silent_in_the_sweep() {
    let program = Program::failing("", Fault::Slow(16));
    let outbox = Outbox::with(&program, &many("old", 30)).await;
    outbox.sweep().await;

    assert_eq!(outbox.hurry("new").await, [""; 0]);
}

#[tokio::test]
async fn a_round_waits_only_once_for_a_receiver_that_fails_slowly() {
    let program = Program::failing("", Fault::FailsAfter(4));
    let outbox = Outbox::with(&program, &many("old", 5)).await;

    outbox.hurry("first").await;
    outbox.hurry("second").await;

    assert_eq!(program.seconds(), 4);
}

#[tokio::test]
async fn after_an_outage_the_oldest_event_arrives_first() {
    let ids = many("event", 7);

    let stopped = Program::stopped();
    let outbox = Outbox::with(&stopped, &ids).await;
    outbox.sweep().await;
    outbox.sweep().await;
    assert_eq!(outbox.attempts().await, [0; 7]);
    stopped.listen();
    assert_eq!(outbox.sweep().await, ids);
    drop(outbox);

    let behind_gateway = Program::failing("", Fault::Status(502));
    let outbox = Outbox::with(&behind_gateway, &ids).await;
    for _ in 0..20 {
        outbox.sweep().await;
    }
    behind_gateway.repair("");
    assert_eq!(outbox.sweep().await, ids);
}

#[tokio::test]
async fn a_round_waits_five_seconds_once_and_a_sweep_waits_fifteen() {
    let program = Program::failing("", Fault::Slow(14));
    let outbox = Outbox::with(&program, &["first"]).await;

    assert_eq!(outbox.hurry("second").await, ["first"]);
    assert_eq!(outbox.hurry("third").await, [""; 0]);
    assert_eq!(program.seconds(), 5);

    outbox.sweep().await;
    assert_eq!(program.accepted(), ["second", "third", "first"]);
}

#[tokio::test]
async fn a_server_delivers_past_refused_events_and_reports_that_they_are_late() {
    let journey = Journey::new().await;
    let program = Program::failing("bad", Fault::ClosesConnection);
    store_events(&journey, &FIVE_BAD_AND_A_GOOD).await;
    let server =
        Server::start(&journey, &[("EVENTS_URL", &program.url), ("EVENTS_SIGNING_KEY", NEW_KEY), ("ROUND_EVERY_S", "86400")]).await;

    until("the good event", async || (!program.accepted().is_empty()).then_some(())).await;
    assert_eq!(program.take_calls()[..6], FIVE_BAD_AND_A_GOOD);

    let is_late = async || {
        let metrics = reqwest::get(format!("{}/metrics", server.url)).await.expect("an answer").text().await.expect("text");
        !metrics.lines().any(|line| line == "muster_events_late_total 0")
    };
    assert!(!is_late().await);
    journey.world.sql("UPDATE outbox SET created_at = created_at - INTERVAL 5 MINUTE", ()).await;
    until("the metric", async || is_late().await.then_some(())).await;
    assert_eq!(server.end().await, Some(0));
}

/// The queue `program` of a stack, and the sandboxes of its function. They take turns, so no call overlaps another.
struct Stack {
    program: Program,
    sandboxes: Vec<Notifier<Program>>,
    invocations: usize,
    sqs: Sqs,
    queue: Vec<Queued>,
}

struct Queued {
    id: String,
    receipts: u32,
    visible_at: Instant,
}

impl Queued {
    fn receipt(&self) -> String {
        format!("{}/{}", self.id, self.receipts)
    }

    fn record(&self) -> Value {
        json!({
            "messageId": self.id,
            "receiptHandle": self.receipt(),
            "attributes": { "ApproximateReceiveCount": self.receipts.to_string() },
            "body": json!({ "id": self.id, "type": "request.merged" }).to_string(),
        })
    }
}

impl Stack {
    async fn with(program: &Program, sandboxes: u32, ids: &[impl AsRef<str>]) -> Self {
        let sandboxes = (0..sandboxes).map(|_| program.notifier()).collect();
        let mut stack = Self { program: program.clone(), sandboxes, invocations: 0, sqs: Sqs::answering_after(1).await, queue: Vec::new() };
        for id in ids {
            stack.send(id.as_ref());
        }
        stack
    }

    fn send(&mut self, id: &str) {
        self.queue.push(Queued { id: id.to_owned(), receipts: 0, visible_at: self.program.now() });
    }

    /// Starts each invocation that is due before this second of the program's clock.
    async fn run_until(&mut self, second: u64) {
        while let Some(next) = self.queue.iter().map(|message| message.visible_at).min() {
            let wait = next.saturating_duration_since(self.program.now());
            if self.program.seconds() + wait.as_secs() >= second {
                return;
            }
            self.program.sleep_until(next).await;
            self.invoke().await;
        }
    }

    async fn invoke(&mut self) {
        let begun = self.program.now();
        let mut received = Vec::new();
        let mut records = Vec::new();
        for message in self.queue.iter_mut().filter(|message| message.visible_at <= begun).take(10) {
            message.receipts += 1;
            message.visible_at = begun + Duration::from_secs(300);
            received.push(message.id.clone());
            records.push(message.record());
        }

        self.invocations += 1;
        let sandbox = &self.sandboxes[self.invocations % self.sandboxes.len()];
        let source = self.sqs.queue("program");
        let answer = notify::handle(sandbox, Some(&source), json!({ "Records": records }), begun + Duration::from_secs(27)).await;
        assert!(self.program.now() < begun + Duration::from_secs(45), "Lambda would have ended the function");

        let failed: Vec<String> = answer.expect("an answer").batch_item_failures.into_iter().map(|one| one.item_identifier).collect();
        self.queue.retain(|message| !received.contains(&message.id) || failed.contains(&message.id));

        let changes = self.sqs.entries("program");
        for message in self.queue.iter_mut().filter(|message| received.contains(&message.id)) {
            if let Some(change) = changes.iter().find(|change| change["ReceiptHandle"] == message.receipt()) {
                message.visible_at = self.program.now() + Duration::from_secs(change["VisibilityTimeout"].as_u64().expect("seconds"));
            }
        }
    }
}

#[tokio::test]
async fn five_refused_events_delay_a_good_one_by_two_sweeps_on_a_stack() {
    for fault in UNCLEAR_FAULTS {
        for sandboxes in 1..=SANDBOXES {
            let program = Program::failing("bad", fault);
            let mut stack = Stack::with(&program, sandboxes, &FIVE_BAD_AND_A_GOOD).await;

            stack.run_until(2 * SWEEP_EVERY_S).await;

            assert_eq!(program.accepted(), ["good"], "{fault:?} with {sandboxes} sandboxes");
        }
    }
}

#[tokio::test]
async fn events_that_are_always_refused_do_not_delay_a_new_one_on_a_stack() {
    let program = Program::failing("bad", Fault::Status(502));
    let mut stack = Stack::with(&program, 1, &many("bad", 3)).await;
    stack.run_until(301).await;
    assert_eq!(program.take_calls().len(), 6);

    stack.send("good");
    stack.run_until(301).await;

    assert_eq!(program.accepted(), ["good"]);
}

#[tokio::test]
async fn a_hundred_refused_events_delay_a_good_one_by_two_sweeps_on_a_stack() {
    for sandboxes in 1..=SANDBOXES {
        let program = Program::failing("bad", Fault::Status(502));
        let mut stack = Stack::with(&program, sandboxes, &hundred_bad_and_a_good(50)).await;

        stack.run_until(2 * SWEEP_EVERY_S + 1).await;

        assert_eq!(program.accepted(), ["good"], "{sandboxes} sandboxes");
    }
}

#[tokio::test]
async fn a_hundred_events_that_time_out_delay_a_good_one_by_two_sweeps_on_a_stack() {
    // The sandboxes of a real stack work at the same time. This is the share of one.
    let program = Program::failing("bad", Fault::Slow(16));
    let ids = [many("bad", 100 / SANDBOXES as usize), vec!["good".to_owned()]].concat();
    let mut stack = Stack::with(&program, 1, &ids).await;

    stack.run_until(2 * SWEEP_EVERY_S).await;

    assert_eq!(program.accepted(), ["good"]);
}

#[tokio::test]
async fn an_event_that_has_failed_once_is_sent_when_its_queue_returns_it() {
    for sandboxes in 1..=SANDBOXES {
        let program = Program::failing("bad", Fault::Status(502));
        program.fail("good", Fault::Status(502));
        let mut stack = Stack::with(&program, sandboxes, &hundred_bad_and_a_good(50)).await;
        stack.run_until(1).await;

        program.repair("good");
        stack.run_until(301).await;

        assert_eq!(program.accepted(), ["good"], "{sandboxes} sandboxes");
    }
}

#[tokio::test]
async fn a_receiver_that_is_down_gets_few_calls_from_each_sandbox() {
    for fault in [Fault::Status(502), Fault::ClosesConnection, Fault::Slow(16)] {
        let program = Program::failing("", fault);
        let mut stack = Stack::with(&program, SANDBOXES, &many("event", 40)).await;

        stack.run_until(3 * SWEEP_EVERY_S).await;
        assert_eq!(program.take_calls().len(), 40, "{fault:?}");

        program.repair("");
        stack.run_until(9 * SWEEP_EVERY_S).await;
        assert_eq!(program.accepted().len(), 40, "{fault:?}");
    }
}

#[tokio::test]
async fn an_event_that_is_never_sent_stays_in_its_queue_for_a_day() {
    let template = std::fs::read_to_string(local::places::checkout().join("template.yaml")).expect("the template");
    let mut stack = Stack::with(&Program::stopped(), 1, &["event"]).await;
    stack.run_until(3_600).await;
    let receipts_before = stack.queue[0].receipts;

    stack.run_until(2 * 3_600).await;

    let receipts_in_a_day = receipts_before + 23 * (stack.queue[0].receipts - receipts_before);
    assert!(receipts_in_a_day < 1_000, "{receipts_in_a_day}");
    for queue in ["NoticesQueue", "ProgramQueue"] {
        let below = template.split(&format!("\n  {queue}:\n")).nth(1).expect("the queue");
        let setting = |name: &str| below.lines().find_map(|line| line.trim().strip_prefix(name)?.split(' ').next());
        assert_eq!((setting("maxReceiveCount: "), setting("VisibilityTimeout: ")), (Some("1000"), Some("300")), "{queue}");
    }
}

#[tokio::test]
async fn the_function_posts_the_oldest_event_first_and_waits_fifteen_seconds() {
    let program = Program::failing("revoke", Fault::Slow(14));
    let record =
        |id: &str, at: &str| json!({ "messageId": id, "body": json!({ "id": id, "type": "request.merged", "at": at }).to_string() });
    let records = [record("revoke", "2027-01-31T09:00:01.000000Z"), record("grant", "2027-01-31T09:00:00.000000Z")];

    let answer = notify::handle(&program.notifier(), None, json!({ "Records": records }), stop_at()).await.expect("an answer");

    assert!(answer.batch_item_failures.is_empty());
    assert_eq!(program.accepted(), ["grant", "revoke"]);
}
