//! I9, the database's part: an effect has one holder at a time, and is recorded once.

mod ends;
mod event_samples;
pub mod hints;
mod notices;
mod receivers;
mod relay_reads;

use std::time::Duration;

use model::ids::BatchId;
use muster_tests::probes::{At, Pause};
use muster_tests::sqs::Sqs;
use muster_tests::*;
use mysql_async::prelude::Queryable;
use serde_json::json;
use shared::read::claim::waiting::partitions_with_due_effects;
use shared::read::settle::batch::next_due;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::deliveries::{
    Delivery, DeliveryOutcome, LeaseDeliveries, LeaseToken, RecordDeliveries, RecordDeliveriesOutcome, Scope,
};
use shared::transactions::settle::batch_row::SettleOutcome;

fn lease(scope: Scope, token: LeaseToken) -> LeaseDeliveries {
    LeaseDeliveries { scope, most: 100, token }
}

fn record(key: String, token: LeaseToken, outcome: DeliveryOutcome) -> RecordDeliveries {
    RecordDeliveries { token, outcomes: vec![(key, outcome)] }
}

fn kinds(deliveries: &[Delivery]) -> Vec<&str> {
    let mut kinds: Vec<&str> = deliveries.iter().map(|one| one.kind.as_str()).collect();
    kinds.sort_unstable();
    kinds
}

/// One effect of a batch, `open_merge_request`, and two events: the admission and the claim.
async fn world_with_batch() -> (World, BatchId) {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    (world, batch)
}

#[tokio::test]
async fn a_due_effect_is_leased_to_one_holder() {
    let (world, batch) = world_with_batch().await;
    let leased = world.run(&lease(Scope::Batch(batch), LeaseToken::random())).await;
    let created_at: String =
        world.scalar("SELECT DATE_FORMAT(created_at, '%Y-%m-%dT%H:%i:%s.%fZ') FROM outbox WHERE kind = 'open_merge_request'", ()).await;
    let expected = Delivery {
        key: format!("open_merge_request:{}:1", token("round-1").hex()),
        kind: "open_merge_request".to_owned(),
        partition: partition_key("default"),
        batch: Some(batch),
        operation: None,
        payload: json!({}),
        created_at,
        age_s: leased[0].age_s,
        passes: 1,
        attempts: 1,
        taken_by: 0,
        was_abandoned: false,
        lost_passes: 0,
    };
    assert_eq!(leased, [expected]);
    let before = world.snapshot().await;
    assert_eq!(world.run(&lease(Scope::Batch(batch), LeaseToken::random())).await, []);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn a_lease_takes_the_oldest_effects_up_to_its_limit() {
    let (world, _) = world_with_batch().await;
    let first = world.run(&LeaseDeliveries { most: 1, ..lease(Scope::Events, LeaseToken::random()) }).await;
    // The admission's event came first.
    assert_eq!(first.iter().map(|one| one.key.as_str()).collect::<Vec<_>>(), [format!("request.admitted:{}:1", world.waiting[0])]);
    let rest = world.run(&LeaseDeliveries { most: 2, ..lease(Scope::Events, LeaseToken::random()) }).await;
    assert_eq!(rest.iter().map(|one| one.key.as_str()).collect::<Vec<_>>(), [format!("batch.claimed:{}:1", token("round-1").hex())]);
}

#[tokio::test]
async fn effects_of_partitions_and_events_are_leased_separately() {
    let world = World::with_waiting(2).await.with_partition("other").await.with_target("elsewhere", "other", None).await;
    world.admitted(grant("alice", "elsewhere")).await;
    let batch = world.claimed("round-1").await;
    let other = world.run(&claim_of("other", "round-2")).await;
    assert!(matches!(other, ClaimOutcome::Claimed { .. }), "{other:?}");
    let leased = async |scope| world.run(&lease(scope, LeaseToken::random())).await;
    let others = leased(Scope::Partition(partition_key("other"))).await;
    assert_eq!((kinds(&others), others[0].partition.as_str()), (vec!["open_merge_request"], "other"));
    assert_eq!(kinds(&leased(Scope::Events).await), ["publish"; 5]);
    assert_eq!(kinds(&leased(Scope::Batch(batch)).await), ["open_merge_request"]);
}

#[tokio::test]
async fn a_merge_request_is_opened_before_older_branches_are_deleted() {
    let (world, batch) = world_with_batch().await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    world.admitted(grant("bob", "db")).await;
    world.claimed("round-2").await;
    let in_an_hour = world.store_in(3_600).await;
    world
        .sql("UPDATE outbox SET delivered_at = due_at WHERE dedup_key = ?", (format!("open_merge_request:{}:1", token("round-1").hex()),))
        .await;
    world.sql("UPDATE outbox SET due_at = due_at - INTERVAL 1 DAY WHERE kind = 'delete_branch'", ()).await;
    let transaction = LeaseDeliveries { most: 1, ..lease(Scope::Partition(partition_key("default")), LeaseToken::random()) };
    for kind in ["open_merge_request", "delete_branch"] {
        assert_eq!(kinds(&in_an_hour.run(&transaction).await.expect("an outcome")), [kind]);
    }
}

/// MariaDB can omit rows when it sorts an index of a virtual column while an older transaction is open.
#[tokio::test]
async fn each_reader_finds_the_due_effects_while_an_older_transaction_is_open() {
    let world = World::with_waiting(1).await;
    let mut older = world.session().await;
    older
        .query_drop("START TRANSACTION; INSERT INTO spelling (kind, folded, spelled) VALUES (2, 'other', 'other')")
        .await
        .expect("a write");
    let first = world.claimed("round-1").await;
    assert_eq!(world.run(&succeed(first, "settler-1")).await, SettleOutcome::Settled);
    world.admitted(grant("bob", "db")).await;
    let second = world.claimed("round-2").await;
    // Each postponed row leaves an old entry in the index, and the server keeps it for the older transaction.
    world.sql("UPDATE outbox SET due_at = due_at + INTERVAL 1 MINUTE", ()).await;
    let store = world.store_in(3_600).await;
    assert_eq!(partitions_with_due_effects(&store).await.expect("a list"), [partition_key("default")]);
    assert_eq!(next_due(&store, second).await.expect("a time"), Some(Duration::ZERO));
    let scopes = [
        (Scope::Partition(partition_key("default")), "kind <> 'publish'".to_owned()),
        (Scope::Batch(second), format!("kind <> 'publish' AND batch_id = {second}")),
        (Scope::Events, "kind = 'publish'".to_owned()),
    ];
    for (scope, condition) in scopes {
        world.sql("UPDATE outbox SET lease_token = NULL, leased_until = NULL", ()).await;
        let sql =
            format!("SELECT dedup_key FROM outbox FORCE INDEX (PRIMARY) WHERE delivered_at IS NULL AND {condition} ORDER BY dedup_key");
        let stored: Vec<String> = world.rows(&sql, ()).await;
        assert!(!stored.is_empty(), "{scope:?}");
        let leased = store.run(&lease(scope, LeaseToken::random())).await.expect("an outcome");
        assert_eq!(leased.into_iter().map(|one| one.key).collect::<Vec<_>>(), stored);
    }
}

#[tokio::test]
async fn each_effect_gets_its_own_result_and_lost_leases_are_counted() {
    let world = World::with_waiting(5).await;
    let token = LeaseToken::random();
    let leased = world.run(&lease(Scope::Events, token)).await;
    let mut outcomes: Vec<(String, DeliveryOutcome)> = leased.into_iter().map(|one| (one.key, DeliveryOutcome::Delivered)).collect();
    outcomes[1].1 = DeliveryOutcome::Postponed { delay_s: 60, error: "busy".to_owned(), taken_by: 0 };
    outcomes[2].1 = DeliveryOutcome::Returned;
    outcomes[3].1 = DeliveryOutcome::GivenUp { error: "no".to_owned() };
    world.sql("UPDATE outbox SET lease_token = REPEAT('x', 16) WHERE dedup_key = ?", (&outcomes[4].0,)).await;
    let transaction = RecordDeliveries { token, outcomes: outcomes.clone() };
    assert_eq!(world.run(&transaction).await, RecordDeliveriesOutcome::Recorded { lost: 1 });
    let state = "SELECT CONCAT_WS(' ', dedup_key, delivered_at IS NOT NULL, given_up_at IS NOT NULL, attempts, lease_token IS NULL, \
                 COALESCE(last_error, '-'), due_at > CURRENT_TIMESTAMP(6) + INTERVAL 50 SECOND) FROM outbox ORDER BY dedup_key";
    let wanted = ["1 0 1 1 - 0", "0 0 1 1 busy 1", "0 0 0 1 - 0", "0 1 1 1 no 0", "0 0 1 0 - 0"];
    let wanted: Vec<String> = outcomes.iter().zip(wanted).map(|((key, _), rest)| format!("{key} {rest}")).collect();
    assert_eq!(world.rows::<(String,)>(state, ()).await.into_iter().map(|(row,)| row).collect::<Vec<_>>(), wanted);
    let before = world.snapshot().await;
    assert_eq!(world.run(&transaction).await, RecordDeliveriesOutcome::LeaseLost);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn rows_locked_by_another_relay_are_skipped() {
    let (world, _) = world_with_batch().await;
    let pause = Pause::new("lease_deliveries", At::BeforeCommit);
    let store = world.store_probed(pause.clone());
    let one = LeaseDeliveries { most: 1, ..lease(Scope::Events, LeaseToken::random()) };
    let first = tokio::spawn(async move { store.run(&one).await });
    pause.reached().await;
    let second = world.run(&lease(Scope::Events, LeaseToken::random())).await;
    assert_eq!(second.iter().map(|one| one.payload["type"].as_str()).collect::<Vec<_>>(), [Some("batch.claimed")]);
    pause.release();
    assert_eq!(first.await.expect("no panic").expect("an outcome").len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sixteen_simultaneous_relays_lease_each_effect_once() {
    let world = World::with_waiting(20).await;
    let store = world.store_patient(16);
    let relays: Vec<_> = (0..16)
        .map(|_| {
            let store = store.clone();
            tokio::spawn(async move { store.run(&lease(Scope::Events, LeaseToken::random())).await })
        })
        .collect();
    let mut keys = Vec::new();
    for relay in relays {
        let leased = relay.await.expect("no panic").expect("an outcome, not an error");
        keys.extend(leased.into_iter().map(|one| one.key));
    }
    keys.sort_unstable();
    let all: Vec<String> = world.rows("SELECT dedup_key FROM outbox ORDER BY dedup_key", ()).await;
    assert_eq!(keys, all);
    assert_eq!(world.count("outbox WHERE attempts <> 1").await, 0);
}

#[tokio::test]
async fn a_delivered_effect_is_never_leased_again() {
    let (world, batch) = world_with_batch().await;
    let token = LeaseToken::random();
    for one in world.run(&lease(Scope::Batch(batch), token)).await {
        let transaction = record(one.key, token, DeliveryOutcome::Delivered);
        assert_eq!(world.run(&transaction).await, RecordDeliveriesOutcome::Recorded { lost: 0 });
        assert_eq!(world.run(&transaction).await, RecordDeliveriesOutcome::LeaseLost);
    }
    let in_a_year = world.store_in(365 * 86_400).await;
    assert_eq!(in_a_year.run(&lease(Scope::Batch(batch), LeaseToken::random())).await.expect("an outcome"), []);
}

#[tokio::test]
async fn a_postponed_effect_is_leased_again_after_its_delay() {
    let (world, batch) = world_with_batch().await;
    let token = LeaseToken::random();
    let leased = world.run(&lease(Scope::Batch(batch), token)).await;
    for one in &leased {
        let outcome = DeliveryOutcome::Postponed { delay_s: 60, error: "ü".repeat(2000), taken_by: 0 };
        assert_eq!(world.run(&record(one.key.clone(), token, outcome)).await, RecordDeliveriesOutcome::Recorded { lost: 0 });
    }
    assert_eq!(world.count("outbox WHERE last_error = REPEAT('ü', 1024) AND lease_token IS NULL").await, 1);
    assert_eq!(world.store_in(10).await.run(&lease(Scope::Batch(batch), LeaseToken::random())).await.expect("an outcome"), []);
    let again = world.store_in(61).await.run(&lease(Scope::Batch(batch), LeaseToken::random())).await.expect("an outcome");
    assert_eq!(again.iter().map(|one| one.attempts).collect::<Vec<_>>(), [2]);
}

#[tokio::test]
async fn an_abandoned_effect_is_never_leased_again() {
    let (world, batch) = world_with_batch().await;
    let token = LeaseToken::random();
    for one in world.run(&lease(Scope::Batch(batch), token)).await {
        let transaction = record(one.key, token, DeliveryOutcome::GivenUp { error: "no such project".to_owned() });
        assert_eq!(world.run(&transaction).await, RecordDeliveriesOutcome::Recorded { lost: 0 });
    }
    assert_eq!(world.count("outbox WHERE given_up_at IS NOT NULL AND delivered_at IS NULL AND last_error = 'no such project'").await, 1);
    let in_a_year = world.store_in(365 * 86_400).await;
    assert_eq!(in_a_year.run(&lease(Scope::Batch(batch), LeaseToken::random())).await.expect("an outcome"), []);
}

#[tokio::test]
async fn the_holder_of_an_expired_lease_cannot_record_a_result() {
    let (world, batch) = world_with_batch().await;
    let first = LeaseToken::random();
    let leased = world.run(&lease(Scope::Batch(batch), first)).await;
    let open = leased.into_iter().find(|one| one.kind == "open_merge_request").expect("leased").key;
    assert_eq!(world.store_in(30).await.run(&lease(Scope::Batch(batch), LeaseToken::random())).await.expect("an outcome"), []);
    let second = LeaseToken::random();
    let again = world.store_in(91).await.run(&lease(Scope::Batch(batch), second)).await.expect("an outcome");
    assert_eq!(kinds(&again), ["open_merge_request"]);
    let before = world.snapshot().await;
    let late = || "late".to_owned();
    for outcome in [
        DeliveryOutcome::Delivered,
        DeliveryOutcome::Postponed { delay_s: 1, error: late(), taken_by: 0 },
        DeliveryOutcome::NotSent { delay_s: 1, error: late(), taken_by: 0 },
        DeliveryOutcome::Returned,
        DeliveryOutcome::GivenUp { error: late() },
    ] {
        let transaction = record(open.clone(), first, outcome);
        assert_eq!(world.run(&transaction).await, RecordDeliveriesOutcome::LeaseLost);
    }
    assert_eq!(world.snapshot().await, before);
    assert_eq!(world.run(&record(open, second, DeliveryOutcome::Delivered)).await, RecordDeliveriesOutcome::Recorded { lost: 0 });
}

#[tokio::test]
async fn a_branch_is_deleted_only_after_all_its_runners_have_ended() {
    let (world, batch) = world_with_batch().await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    let is_due = async |seconds| {
        let leased = world.store_in(seconds).await.run(&lease(Scope::Batch(batch), LeaseToken::random())).await.expect("an outcome");
        kinds(&leased).contains(&"delete_branch")
    };
    assert!(!is_due(200).await);
    assert!(is_due(365).await);
}

#[tokio::test]
async fn events_go_to_sqs_in_several_calls_at_once() {
    // A sender that waits for an answer before its next call never gets one.
    let sqs = Sqs::answering_after(3).await;
    let events: Vec<(String, String)> = (0..30).map(|number| (format!("id-{number}"), format!("event {number}"))).collect();
    let results = sqs.queue("events").send_batch(&events).await;
    assert!(results.iter().all(Result::is_ok), "{results:?}");
    assert_eq!((results.len(), sqs.entries("events").len()), (30, 30));
}
