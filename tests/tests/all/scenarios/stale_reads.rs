//! I6 between transactions: others change the state after a sweep, a settlement or an action has read it, and before its command runs.

mod costly {
    mod actions;
    mod expiry;
    mod unversioned;
}

mod slow {
    mod pairs;
    mod settlements;
}

use model::request::Request;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::probes::{At, Pause};
use pipeline::relay::Relay;
use serde_json::{Value, json};

use crate::places::{CORE, file, finish, grant_with, with_places};

/// The moment before a reader sends a command, or a later point in that command.
#[derive(Debug, Clone, Copy)]
struct Gap {
    transaction: &'static str,
    /// So many of these transactions run before it.
    passing: u32,
    at: At,
}

fn before(transaction: &'static str) -> Gap {
    Gap { transaction, passing: 0, at: At::Statement(1) }
}

/// Stops the reader at the gap, runs `others` to their end, and lets the reader go on.
async fn interrupted<T>(journey: &Journey, gap: Gap, reader: impl AsyncFnOnce(&Relay) -> T, others: impl Future<Output = ()>) -> T {
    let pause = Pause::after(gap.passing, gap.transaction, gap.at);
    let relay = Relay { store: journey.world.store_probed(pause.clone()), ..journey.runner(|_| {}) };
    let mut reading = Box::pin(reader(&relay));
    tokio::select! {
        _ = &mut reading => panic!("the reader has ended without reaching {gap:?}"),
        () = pause.reached() => {}
    }
    others.await;
    pause.release();
    reading.await
}

async fn sweep(relay: &Relay) -> Value {
    json!(sweep::handle(relay, json!({}), stop_at()).await.expect("a sweep always answers"))
}

async fn act(relay: &Relay, action: &str, fields: Value) -> Value {
    ops::handle(relay, muster_tests::journey::order(action, fields), stop_at()).await.expect("the database answers")
}

async fn done(journey: &Journey, action: &str, fields: Value) {
    let answer = act(&journey.relay, action, fields).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
}

async fn adopt(relay: &Relay) -> Value {
    act(relay, "adopt", json!({ "partition": "default", "end_at_most": 1 })).await
}

/// The team `core`, which has these readers in its file only.
async fn team(readers: &str) -> Journey {
    let places = json!([{ "path": "teams/{target_key}.yaml", "at": ["{role:reader|writer|admin}"] }]);
    with_places(places, &[(CORE, &only_readers(readers))]).await
}

fn only_readers(names: &str) -> String {
    format!("reader: [{names}]\nwriter: []\nadmin: []\n")
}

fn until_2098(name: &str, role: &str) -> Request {
    grant_with(name, "core", json!({ "attributes": { "role": role }, "expires_at": "2098-01-01T00:00:00Z" }))
}

fn temporary_admin(name: &str) -> Request {
    Request { is_temporary: true, ..until_2098(name, "admin") }
}

fn endless(name: &str, role: &str) -> Request {
    grant_with(name, "core", json!({ "attributes": { "role": role }, "expires_at": "never" }))
}

async fn land(journey: &Journey, request: Request) {
    journey.world.admitted(request).await;
    finish(journey).await;
}

/// Moves each stored end of 2098 into the past.
async fn pass_the_end(journey: &Journey) {
    for table in ["binding", "operation", "merge_batch_request"] {
        journey.world.sql(&format!("UPDATE {table} SET expires_at = '2001-01-01' WHERE expires_at = '2098-01-01'"), ()).await;
    }
    journey.world.sql("UPDATE operation_content SET content = REPLACE(content, '2098-01-01T', '2001-01-01T')", ()).await;
    // An open request delays an expiry only during the day after the end.
    journey.world.sql("UPDATE binding SET expires_at = created_at WHERE expires_at = '2001-01-01'", ()).await;
}

/// Lands all that waits, and checks the file of the team.
async fn assert_only_readers(journey: &Journey, names: &str) {
    finish(journey).await;
    let roles = |text: String| serde_saphyr::from_str::<Value>(&text).expect("YAML");
    assert_eq!(roles(file(journey, CORE)), roles(only_readers(names)));
    journey.world.assert_invariants().await;
}
