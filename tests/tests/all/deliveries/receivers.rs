//! A receiver that refuses events neither delays nor repeats those of another receiver.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use model::ids::PartitionKey;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{World, grant};
use pipeline::outbound::{Outbound, Pass, QueueState, Receiver, Undelivered};
use serde_json::{Value, json};
use shared::read::settle::events::refusal;
use shared::transactions::deliveries::{LeaseDeliveries, LeaseToken, Scope};

/// A program, and a chat that is down until the test repairs it.
#[derive(Default)]
struct Two {
    is_chat_up: AtomicBool,
    /// The ids that each has accepted.
    chat: Mutex<Vec<String>>,
    program: Mutex<Vec<String>>,
}

fn ids(accepted: &Mutex<Vec<String>>) -> Vec<String> {
    accepted.lock().expect("no test panics while it holds this").clone()
}

#[async_trait]
impl Outbound for Two {
    fn receivers(&self) -> Vec<Receiver> {
        vec![Receiver::Chat, Receiver::Program]
    }

    async fn publish(&self, to: Receiver, events: &[(String, String)], _: Pass) -> Vec<Result<(), Undelivered>> {
        if to == Receiver::Chat && !self.is_chat_up.load(Ordering::SeqCst) {
            tokio::task::yield_now().await;
            let has_arrived = events.iter().all(|(id, _)| ids(&self.program).contains(id));
            assert!(has_arrived, "the program waits for the chat's answer");
            return vec![Err(Undelivered::NotSent { why: "the chat is down".to_owned(), wait: Duration::ZERO }); events.len()];
        }

        let accepted = if to == Receiver::Chat { &self.chat } else { &self.program };
        accepted.lock().expect("no test panics while it holds this").extend(events.iter().map(|(id, _)| id.clone()));
        vec![Ok(()); events.len()]
    }

    async fn start_round(&self, _: &PartitionKey) -> Result<(), String> {
        Ok(())
    }

    async fn remind(&self, _: Option<u64>, _: &str) {}

    async fn queues(&self) -> Vec<(&'static str, QueueState)> {
        Vec::new()
    }
}

async fn with_two() -> (Journey, Arc<Two>) {
    let mut journey = Journey::new().await;
    let two = Arc::new(Two::default());
    journey.relay.outbound = two.clone();
    (journey, two)
}

async fn publish_again(journey: &Journey) {
    journey.world.sql("UPDATE outbox SET due_at = created_at", ()).await;
    journey.relay.publish_events(stop_at()).await.expect("the database answers");
}

async fn warning_of_doctor(journey: &Journey) -> Option<Value> {
    let answer = ops::handle(&journey.relay, json!({ "action": "doctor" }), stop_at()).await.expect("the database answers");
    let check = answer["doctor"]["checks"].as_array().expect("checks").iter().find(|check| check["name"] == "events")?;
    Some(json!([check["ok"], check["problem"]]))
}

#[tokio::test]
async fn each_receiver_gets_an_event_once_although_one_was_down() {
    let (journey, two) = with_two().await;
    let request = journey.world.admitted(grant("ann", "db")).await;
    let event = vec![format!("request.admitted:{request}:1")];

    publish_again(&journey).await;
    publish_again(&journey).await;
    assert_eq!((ids(&two.chat), ids(&two.program)), (Vec::new(), event.clone()));
    assert_eq!(warning_of_doctor(&journey).await, Some(json!([true, "events wait for a receiver: the chat is down"])));

    two.is_chat_up.store(true, Ordering::SeqCst);
    publish_again(&journey).await;
    publish_again(&journey).await;
    assert_eq!((ids(&two.chat), ids(&two.program)), (event.clone(), event));
    assert_eq!(warning_of_doctor(&journey).await, None);
}

#[tokio::test]
async fn a_new_event_does_not_wait_behind_those_that_a_receiver_has_refused() {
    let (journey, two) = with_two().await;
    let refused = "INSERT INTO outbox (dedup_key, kind, partition_key, payload, attempts, taken_by) VALUES ('old:1', 'publish', 'default', '{}', 9, 4)";
    journey.world.sql(refused, ()).await;
    let request = journey.world.admitted(grant("ann", "db")).await;

    let report = journey.relay.publish_new_events(stop_at()).await.expect("the database answers");

    assert_eq!((ids(&two.program), report.postponed), (vec![format!("request.admitted:{request}:1")], 1));
    assert_eq!(journey.world.count("outbox WHERE attempts = 9").await, 1);
}

#[tokio::test]
async fn an_event_that_was_not_sent_uses_no_attempt_and_is_no_longer_new() {
    let (journey, two) = with_two().await;
    let request = journey.world.admitted(grant("ann", "db")).await;

    publish_again(&journey).await;
    publish_again(&journey).await;
    assert_eq!(journey.world.count("outbox WHERE kind = 'publish' AND attempts = 0 AND delivered_at IS NULL").await, 1);
    assert_eq!(ids(&two.program), [format!("request.admitted:{request}:1")]);

    journey.world.sql("UPDATE outbox SET due_at = created_at", ()).await;
    let leased = journey.world.run(&LeaseDeliveries { scope: Scope::NewEvents, most: 1, token: LeaseToken::random() }).await;
    assert_eq!(leased, [], "a chat that is down would fill each lease of new events");
}

#[tokio::test]
async fn an_event_is_given_up_only_after_a_day_and_many_passes() {
    let (journey, _) = with_two().await;
    let rows = "INSERT INTO outbox (dedup_key, kind, partition_key, payload, last_error, version, created_at) VALUES \
        ('old-and-often', 'publish', 'default', '{}', 'down', 2999, CURRENT_TIMESTAMP(6) - INTERVAL 25 HOUR), \
        ('only-old', 'publish', 'default', '{}', 'down', 2997, CURRENT_TIMESTAMP(6) - INTERVAL 9 DAY), \
        ('only-often', 'publish', 'default', '{}', 'down', 9999, CURRENT_TIMESTAMP(6) - INTERVAL 23 HOUR)";
    journey.world.sql(rows, ()).await;

    publish_again(&journey).await;

    let given_up: Vec<String> = journey.world.rows("SELECT dedup_key FROM outbox WHERE given_up_at IS NOT NULL", ()).await;
    assert_eq!(given_up, ["old-and-often"]);
}

#[tokio::test]
async fn a_sweep_ends_after_one_pass_over_a_long_backlog() {
    let (journey, two) = with_two().await;
    let keys = json!((0..2_500).collect::<Vec<u32>>()).to_string();
    let rows = "INSERT INTO outbox (dedup_key, kind, partition_key, payload, last_error) \
        SELECT CONCAT('old:', listed.number), 'publish', 'default', '{}', 'down' \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (number INT PATH '$')) AS listed";
    journey.world.sql(rows, (keys,)).await;

    let report = journey.relay.publish_events(stop_at()).await.expect("the database answers");

    assert_eq!(ids(&two.program).len(), 2_500);
    assert!(report.postponed <= 3_000, "{report:?}");
}

#[tokio::test]
async fn a_lease_of_one_new_event_takes_the_oldest_that_waits() {
    let world = World::new().await;
    let rows = "INSERT INTO outbox (dedup_key, kind, partition_key, payload, due_at, delivered_at, given_up_at) VALUES \
        ('delivered', 'publish', 'default', '{}', '2001-01-01', '2001-01-01', NULL), \
        ('given-up', 'publish', 'default', '{}', '2001-01-01', NULL, '2001-01-01'), \
        ('no-event', 'start_round', 'default', '{}', '2001-01-01', NULL, NULL), \
        ('older', 'publish', 'default', '{}', '2002-01-01', NULL, NULL), \
        ('newer', 'publish', 'default', '{}', '2003-01-01', NULL, NULL)";
    world.sql(rows, ()).await;

    let leased = world.run(&LeaseDeliveries { scope: Scope::NewEvents, most: 1, token: LeaseToken::random() }).await;

    assert_eq!(leased.iter().map(|event| event.key.as_str()).collect::<Vec<_>>(), ["older"]);
}

#[tokio::test]
async fn only_a_waiting_event_in_its_second_pass_counts_as_refused() {
    let world = World::new().await;
    let store = world.store_with(|_| {});
    let rows = "INSERT INTO outbox (dedup_key, kind, partition_key, payload, version, last_error, delivered_at, given_up_at) VALUES \
        ('delivered', 'publish', 'default', '{}', 4, 'delivered', '2001-01-01', NULL), \
        ('given-up', 'publish', 'default', '{}', 4, 'given up', NULL, '2001-01-01'), \
        ('no-event', 'start_round', 'default', '{}', 4, 'no event', NULL, NULL), \
        ('no-answer', 'publish', 'default', '{}', 4, NULL, NULL, NULL), \
        ('refused', 'publish', 'default', '{}', 3, 'the chat is down', NULL, NULL)";
    world.sql(rows, ()).await;
    assert_eq!(refusal(&store).await.expect("the database answers"), None);

    world.sql("UPDATE outbox SET version = 4 WHERE dedup_key = 'refused'", ()).await;

    assert_eq!(refusal(&store).await.expect("the database answers").as_deref(), Some("the chat is down"));
}
