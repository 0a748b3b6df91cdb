//! purge: removes data that is no longer needed, and nothing else.

use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{World, begin_fail, fail, grant, revoke, succeed, withdraw};
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::Store;
use shared::transactions::sweep::purge::{Purge, PurgeContents, PurgeDated, Purged};

use super::{already, order_by, rehearsed_then_done};

const DAY_S: i64 = 24 * 60 * 60;

/// Contents that are kept, by request.
async fn kept(world: &World) -> Vec<String> {
    let rows = world.rows::<(String,)>("SELECT operation_id FROM operation_content ORDER BY operation_id", ()).await;
    rows.into_iter().map(|(id,)| id).collect()
}

fn ids(operations: &[&OperationId]) -> Vec<String> {
    let mut ids: Vec<String> = operations.iter().map(|id| id.to_string()).collect();
    ids.sort();
    ids
}

async fn perform_all(relay: &Relay) {
    let relay = relay.until(stop_at());
    let _ = relay.drive_all(stop_at()).await.expect("the database answers");
    let _ = relay.publish_events(stop_at()).await.expect("the database answers");
}

async fn land(journey: &Journey) {
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
}

#[tokio::test]
async fn purge_deletes_contents_only_after_the_access_has_ended() {
    let journey = Journey::new().await;
    let alive = journey.world.admitted(grant("alice", "db")).await;
    let over = journey.world.admitted(grant("bob", "db")).await;
    land(&journey).await;
    let end = journey.world.admitted(revoke("bob", "db")).await;
    land(&journey).await;
    let withdrawn = journey.world.admitted(grant("carol", "db")).await;
    let _ = journey.world.run(&withdraw(&withdrawn)).await;
    let failed = journey.world.admitted(grant("dave", "db")).await;
    let batch = journey.world.claimed("token-f").await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = journey.world.run(&fail(batch, "settler")).await;
    // The branches are still to be deleted, and before that these files are compared with the forge.
    already(&journey, "purge", json!({})).await;
    let soon = journey.runner_in(600).await;
    perform_all(&soon).await;
    let done = rehearsed_then_done(&journey, "purge", json!({})).await;
    let removed = &done["after"]["removed"];
    assert_eq!((&removed["contents"], &removed["paths"], &removed["waiting_rows"]), (&json!(2), &json!(2), &json!(2)), "{done}");
    assert_eq!((&removed["idempotency_records"], &removed["outbox_rows"]), (&json!(0), &json!(0)), "{done}");
    assert_eq!(done["after"]["finished"], true, "{done}");
    assert!(!kept(&journey.world).await.contains(&over.to_string()) && !kept(&journey.world).await.contains(&end.to_string()));
    already(&journey, "purge", json!({})).await;
    // Before the clock is changed: the invariants look for events of the last week, which are gone by the new clock.
    journey.world.assert_invariants().await;
    // The rest is removed by its date; a FAILED request never is.
    let later = journey.runner_in(31 * DAY_S).await;
    let done = order_by(&later, "purge", json!({})).await;
    assert_eq!(done["after"]["removed"]["contents"], 1, "{done}");
    assert_eq!(kept(&journey.world).await, ids(&[&alive, &failed]));
    assert_eq!(journey.world.count("merge_batch_request").await, 2);
    assert_eq!(journey.world.count("idempotency_record").await, 1, "the key of the FAILED request is kept");
    assert_eq!(journey.world.count("outbox WHERE delivered_at IS NOT NULL").await, 0);
    for stays in ["operation", "merge_batch_member", "binding_history"] {
        assert!(journey.world.count(stays).await >= 4, "{stays}");
    }
    // An active access can still be revoked with the files that its grant created.
    let taken_back = journey.world.admitted(revoke("alice", "db")).await;
    let path: String =
        journey.world.scalar("SELECT CONVERT(path USING utf8mb4) FROM request_path WHERE operation_id = ?", (&taken_back,)).await;
    assert_eq!(path, "access/db/alice.json");
}

#[tokio::test]
async fn purge_keeps_the_content_of_a_grant_until_its_revoke_is_merged() {
    let world = World::with_waiting(1).await;
    let granted = world.waiting[0].clone();
    let batch = world.claimed("token-1").await;
    let _ = world.run(&succeed(batch, "settler")).await;
    let store = world.store_in(400 * DAY_S).await;
    let nothing_goes = async |what: &str| {
        // No effect of the batch is left, so only the access keeps the content.
        world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
        let purged = store.run(&PurgeContents { after: None, dry_run: false }).await.expect("an outcome");
        assert_eq!(purged.total(), 0, "{what}");
        assert_eq!(world.count(&format!("request_path WHERE operation_id = '{granted}'")).await, 1, "{what}");
    };
    nothing_goes("ACTIVE").await;
    world.admitted(revoke("subject-1", "db")).await;
    nothing_goes("REVOKING").await;
    let batch = world.claimed("token-2").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    nothing_goes("FAILED").await;
}

#[tokio::test]
async fn purge_deletes_nothing_before_its_retention_time() {
    let journey = Journey::new().await;
    let withdrawn = journey.world.admitted(grant("alice", "db")).await;
    let _ = journey.world.run(&withdraw(&withdrawn)).await;
    journey.world.admitted(grant("bob", "db")).await;
    perform_all(&journey.relay).await;
    let removed = async |seconds: i64| {
        let store: Store = journey.world.store_in(seconds).await;
        let mut all = Purged::default();
        loop {
            let purged = store.run(&Purge).await.expect("an outcome");
            if purged.total() == 0 {
                return all;
            }
            all.add(&purged);
        }
    };
    assert_eq!(removed(7 * DAY_S - 60).await, Purged::default());
    let week = removed(7 * DAY_S + 60).await;
    assert_eq!((week.idempotency, week.contents), (1, 0), "the key of the waiting request stays");
    assert_eq!(week.outbox, 3, "two admissions and a withdrawal were published");
    assert_eq!(removed(30 * DAY_S - 60).await, Purged::default());
    let month = removed(30 * DAY_S + 60).await;
    assert_eq!((month.contents, month.paths, month.waiting_rows), (1, 1, 0));
}

#[tokio::test]
async fn purge_keeps_undelivered_and_abandoned_effects() {
    let world = World::with_waiting(1).await;
    world.sql("UPDATE outbox SET given_up_at = CURRENT_TIMESTAMP(6)", ()).await;
    world.admitted(grant("zoe", "db")).await;
    let later = world.store_in(400 * DAY_S).await;
    let purged = later.run(&Purge).await.expect("an outcome");
    assert_eq!((purged.outbox, world.count("outbox").await), (0, 2));
}

#[tokio::test]
async fn a_lost_event_is_reported_for_a_week() {
    let world = World::with_waiting(1).await;
    world.sql("UPDATE outbox SET given_up_at = CURRENT_TIMESTAMP(6) WHERE kind = 'publish'", ()).await;
    let reported =
        async |seconds| shared::read::operate::status::status(&world.store_in(seconds).await).await.expect("a status").outbox.given_up;
    assert_eq!(reported(7 * DAY_S - 3_600).await, 1);
    assert_eq!(reported(7 * DAY_S + 60).await, 0);
}

/// 2,050 active accesses, followed by three that have ended.
async fn with_many_living() -> World {
    let world = World::new().await;
    const OPERATIONS: &str = "INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by, settled_at) \
        SELECT CONCAT('01890000-', LPAD(HEX(n), 4, '0'), '-7000-8000-000000000000'), 'default', CONCAT('s', n), 'db', 1, 3, 'ann', CURRENT_TIMESTAMP(6) \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (n INT PATH '$')) AS j";
    let numbers = Value::from((0..2_053).collect::<Vec<u32>>()).to_string();
    world.sql(&OPERATIONS.replace("HEX(n)", "LOWER(HEX(n))"), (numbers,)).await;
    world.sql("INSERT INTO operation_content SELECT operation_id, '[]' FROM operation", ()).await;
    world
        .sql(
            "INSERT INTO binding (subject_id, target_key, status, operation_id, granted_by_operation_id) \
             SELECT subject_id, target_key, IF(operation_id >= '01890000-0802', 6, 2), operation_id, operation_id FROM operation",
            (),
        )
        .await;
    world
}

#[tokio::test]
async fn many_active_accesses_do_not_hide_ended_ones_from_purge() {
    let world = with_many_living().await;
    let store = world.store();
    let first = store.run(&PurgeContents { after: None, dry_run: false }).await.expect("an outcome");
    assert_eq!(first.total(), 0);
    let next = first.next.expect("more to look at");
    assert_eq!(next.as_str(), "01890000-07cf-7000-8000-000000000000", "the window ends at the 2,000th");
    let second = store.run(&PurgeContents { after: Some(next), dry_run: true }).await.expect("an outcome");
    assert_eq!((second.contents, second.next, world.count("operation_content").await), (3, None, 2_053));
    // The sweep's own transaction starts at a random place: if it finds nothing there, the next one may still find something.
    let mut removed = 0;
    for _ in 0..2_000 {
        removed += store.run(&Purge).await.expect("an outcome").contents;
        if removed == 3 {
            break;
        }
    }
    assert_eq!((removed, world.count("operation_content").await), (3, 2_050));
}

#[tokio::test]
async fn a_dry_run_of_purge_removes_nothing() {
    let world = World::with_waiting(1).await;
    let _ = world.run(&withdraw(&world.waiting[0])).await;
    let later = world.store_in(31 * DAY_S).await;
    let before = world.snapshot().await;
    let dated = later.run(&PurgeDated { dry_run: true }).await.expect("an outcome");
    let contents = later.run(&PurgeContents { after: None, dry_run: true }).await.expect("an outcome");
    assert_eq!((dated.idempotency, contents.contents), (1, 1));
    assert_eq!(world.snapshot().await, before);
}
