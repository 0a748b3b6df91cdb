//! A receiver that refuses events neither delays nor repeats those of another receiver.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use model::ids::PartitionKey;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{World, grant};
use pipeline::outbound::{Outbound, QueueState, Receiver};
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

    async fn publish(&self, to: Receiver, events: &[(String, String)]) -> Vec<Result<(), String>> {
        if to == Receiver::Chat && !self.is_chat_up.load(Ordering::SeqCst) {
            tokio::task::yield_now().await;
            let has_arrived = events.iter().all(|(id, _)| ids(&self.program).contains(id));
            assert!(has_arrived, "the program waits for the chat's answer");
            return vec![Err("the chat is down".to_owned()); events.len()];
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
async fn only_a_waiting_event_with_a_second_attempt_counts_as_refused() {
    let world = World::new().await;
    let store = world.store_with(|_| {});
    let rows = "INSERT INTO outbox (dedup_key, kind, partition_key, payload, attempts, last_error, delivered_at, given_up_at) VALUES \
        ('delivered', 'publish', 'default', '{}', 2, 'delivered', '2001-01-01', NULL), \
        ('given-up', 'publish', 'default', '{}', 2, 'given up', NULL, '2001-01-01'), \
        ('no-event', 'start_round', 'default', '{}', 2, 'no event', NULL, NULL), \
        ('no-answer', 'publish', 'default', '{}', 2, NULL, NULL, NULL), \
        ('refused', 'publish', 'default', '{}', 1, 'the chat is down', NULL, NULL)";
    world.sql(rows, ()).await;
    assert_eq!(refusal(&store).await.expect("the database answers"), None);

    world.sql("UPDATE outbox SET attempts = 2 WHERE dedup_key = 'refused'", ()).await;

    assert_eq!(refusal(&store).await.expect("the database answers").as_deref(), Some("the chat is down"));
}
