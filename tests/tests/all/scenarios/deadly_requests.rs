//! A request that is past a limit, or whose rendering ends the process, costs the other requests only time.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use edits::Step;
use model::ids::{BatchId, OperationId};
use model::state::FailCause;
use muster_tests::deadline::within;
use muster_tests::journey::{Journey, order, stop_at};
use muster_tests::logged::Lines;
use muster_tests::probes::{At as Point, Pause};
use muster_tests::{begin_fail, fail, grant, request, revoke};
use pipeline::forge::*;
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::json;
use shared::BoxFuture;
use shared::transactions::settle::note_look::{Found, NoteLook, NoteLookOutcome};
use tokio::sync::Notify;

/// A forge that never answers.
struct Hanging {
    forge: Arc<dyn Forge>,
    called: Notify,
}

impl Hanging {
    fn interrupted(&self) {}

    async fn call<T>(&self, _: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        self.called.notify_one();
        std::future::pending().await
    }

    async fn read_commits<T>(&self, _: &str, _: &[&str], _: &(dyn Debug + Sync), call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        self.call(call).await
    }
}

pipeline::wrap_forge!(Hanging);

/// Ends the relay's work at a point, as the end of its process would, and lets its lease run out.
async fn die_at(journey: &Journey, relay: &Relay, batch: BatchId, point: impl Future<Output = ()>) {
    tokio::select! {
        report = relay.drive_batch(batch, Duration::ZERO, stop_at()) => panic!("the relay has survived: {report:?}"),
        () = point => {}
    }
    journey.world.sql("UPDATE outbox SET leased_until = CURRENT_TIMESTAMP(6) WHERE lease_token IS NOT NULL", ()).await;
}

async fn die_in_rendering(journey: &Journey, batch: BatchId) {
    let pause = Pause::new("record_render", Point::Statement(1));
    let relay = Relay { store: journey.world.store_probed(pause.clone()), ..journey.relay.clone() };
    die_at(journey, &relay, batch, pause.reached()).await;
}

async fn die_in_call(journey: &Journey, batch: BatchId) {
    let forge = Arc::new(Hanging { forge: journey.forge.client(), called: Notify::new() });
    let relay = Relay { forge: forge.clone(), ..journey.relay.clone() };
    die_at(journey, &relay, batch, within("a call of the forge", forge.called.notified())).await;
}

async fn finish(journey: &Journey, batch: BatchId, wanted: Progress) {
    let _ = journey.relay.drive_batch(batch, Duration::ZERO, stop_at()).await.expect("the database answers");
    journey.settle_until(batch, wanted).await;
}

async fn code_and_message(journey: &Journey, operation: &OperationId) -> String {
    journey.world.scalar("SELECT CONCAT_WS(': ', code, message) FROM operation WHERE operation_id = ?", (operation,)).await
}

#[tokio::test]
async fn smaller_batches_find_the_request_that_kills_its_round() {
    let journey = Journey::new().await;
    let bad = journey.world.admitted(grant("bad", "db")).await;
    let good = [journey.world.admitted(grant("ann", "db")).await, journey.world.admitted(grant("ben", "db")).await];

    for (round, deaths, members, status) in [("all", 2, 3, "WAITING"), ("alone", 3, 1, "FAILED")] {
        let batch = journey.world.claimed(round).await;
        assert_eq!(journey.world.count(&format!("merge_batch_member WHERE batch_id = {batch}")).await, members);
        for _ in 0..deaths {
            die_in_rendering(&journey, batch).await;
        }
        finish(&journey, batch, Progress::Failed).await;
        assert_eq!([journey.status_of(&bad).await, journey.status_of(&good[0]).await], [status, "WAITING"]);
    }
    assert!(code_and_message(&journey, &bad).await.starts_with("round_died: the process ended"));

    finish(&journey, journey.world.claimed("rest").await, Progress::Succeeded).await;
    assert_eq!([journey.status_of(&good[0]).await, journey.status_of(&good[1]).await], ["MERGED"; 2]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_that_kills_its_round_waits_for_an_operator_with_its_alarm() {
    let journey = Journey::new().await;
    let world = &journey.world;
    for person in ["ann", "ben"] {
        world.admitted(grant(person, "db")).await;
    }
    finish(&journey, world.claimed("grants").await, Progress::Succeeded).await;

    let deadly = world.admitted(revoke("ann", "db")).await;
    let batch = world.claimed("deadly").await;
    for _ in 0..3 {
        die_in_rendering(&journey, batch).await;
    }
    finish(&journey, batch, Progress::Failed).await;
    let other = world.admitted(revoke("ben", "db")).await;
    let batch = world.claimed("other").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;

    // The alarm does not wait for the pause of a retry. The sweep's deletion of old data must leave the revoke too.
    let (lines, _guard) = Lines::gathered();
    journey.sweep().await;
    assert_eq!(lines.alarms("access_not_revoked")[0]["operation"], json!(deadly));
    for (sweeps, days, retried) in [(2, 1, 1), (3, 0, 0), (4, 1_000, 0)] {
        world.age(days).await;
        assert_eq!(journey.sweep().await["retried_revokes"], retried);

        let mut alarms = lines.alarms("access_not_revoked");
        alarms.retain(|alarm| alarm["code"] == "round_died");
        assert_eq!((alarms.len(), &alarms[0]["operation"]), (sweeps, &json!(deadly)));
        assert_eq!([journey.status_of(&deadly).await, journey.status_of(&other).await], ["FAILED", "WAITING"]);
    }
    finish(&journey, world.claimed("retried").await, Progress::Succeeded).await;

    let recover = order("recover", json!({ "operation_id": deadly, "to": "waiting" }));
    assert_eq!(ops::handle(&journey.relay, recover, stop_at()).await.expect("an answer")["outcome"], "done");
    finish(&journey, world.claimed("recovered").await, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&deadly).await, "MERGED");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_server_that_is_killed_for_another_reason_blames_nobody() {
    let journey = Journey::new().await;
    let alone = journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.world.claimed("round").await;

    for _ in 0..5 {
        die_in_call(&journey, batch).await;
    }
    die_in_rendering(&journey, batch).await;
    die_in_call(&journey, batch).await;

    finish(&journey, batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&alone).await, "MERGED");
}

#[tokio::test]
async fn many_deaths_in_calls_divide_a_batch_and_then_wait_for_an_operator() {
    let journey = Journey::new().await;
    let first = journey.world.admitted(grant("ann", "db")).await;
    journey.world.admitted(grant("ben", "db")).await;

    let both = journey.world.claimed("both").await;
    for _ in 0..4 {
        die_in_call(&journey, both).await;
    }
    finish(&journey, both, Progress::Failed).await;

    let alone = journey.world.claimed("alone").await;
    for _ in 0..10 {
        die_in_call(&journey, alone).await;
    }
    let _ = journey.relay.drive_batch(alone, Duration::ZERO, stop_at()).await.expect("the database answers");
    assert_eq!(journey.world.count("merge_batch WHERE status = 4 AND code = 'round_died'").await, 1);
    assert_eq!(journey.status_of(&first).await, "IN_BATCH");

    let unblock = order("unblock", json!({ "batch_id": alone }));
    assert_eq!(ops::handle(&journey.relay, unblock, stop_at()).await.expect("an answer")["outcome"], "done");
    finish(&journey, alone, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&first).await, "MERGED");
}

#[tokio::test]
async fn only_a_running_batch_counts_deaths() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.world.claimed("round").await;
    let note = NoteLook { batch, found: Found::Deaths(1) };
    assert_eq!(journey.world.run(&note).await, NoteLookOutcome::Noted);

    let _ = journey.world.run(&begin_fail(batch, FailCause::Infrastructure)).await;
    let _ = journey.world.run(&fail(batch, "settler")).await;
    assert_eq!(journey.world.run(&note).await, NoteLookOutcome::Unchanged);
}

#[tokio::test]
async fn a_round_rejects_a_stored_request_that_is_past_a_limit() {
    let journey = Journey::new().await;
    // Release 0.7.0 admits such a request.
    let admit_deep = async |path: &str| {
        let edit = json!({ "path": path, "at": ["a"], "set": "v1", "create": true });
        let mut deep = request(&json!({ "action": "change", "change": { "edits": [edit] } }));
        deep.change.as_mut().expect("a change").writes_mut().edits[0].edit.at = vec![Step::Key("a".into()); 5_000];
        journey.world.admitted(deep).await
    };

    let alone = admit_deep("access/alone.yaml").await;
    journey.claimed().await;
    let beside = admit_deep("access/beside.yaml").await;
    let good = journey.world.admitted(grant("ann", "db")).await;
    journey.settle_until(journey.claimed().await, Progress::Succeeded).await;

    assert_eq!(journey.status_of(&good).await, "MERGED");
    for (operation, name) in [(alone, "alone"), (beside, "beside")] {
        assert_eq!(journey.status_of(&operation).await, "REJECTED");
        let expected = format!("edit_refused: access/{name}.yaml: \"at\" has 5000 steps, but the limit is 100");
        assert_eq!(code_and_message(&journey, &operation).await, expected);
    }
    journey.world.assert_invariants().await;
}
