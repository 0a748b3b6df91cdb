//! The work that has failed under release 0.6.0 continues on a repaired pipeline. tests/releases/README.md lists it.

use muster_tests::World;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::Journey;
use serde_json::json;

use super::open_work::{listed, open_merge_request};
use super::{all_landed, import_branch, order};
use crate::http::Api;

const V62: &str = include_str!("../../../../releases/v62.sql");
const BRANCHES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v62.fast-export");
const BLOCKED_BATCH: &str = "9";

async fn upgraded() -> (Journey, Api) {
    let journey = Journey::with_world(World::released(V62).await).await;
    // After this time, the next trial, the next try of the revoke and the refused event are due.
    journey.world.age_seconds(15 * 60).await;
    import_branch(&journey, BRANCHES);
    open_merge_request(&journey, "infra").await;
    journey.world.assert_invariants().await;
    let api = Api::of(&journey.world);
    (journey, api)
}

#[track_caller]
fn assert_tag(journey: &Journey, path: &str, tag: &str) {
    let file = journey.file_on_main(path).expect("the file");
    assert!(file.ends_with(&format!("  tag: {tag}")), "{path}: {file}");
}

#[tokio::test]
async fn the_requests_that_waited_in_an_outage_of_0_6_0_land_without_a_command() {
    let (journey, _) = upgraded().await;

    all_landed(&journey, "default").await;

    for (name, tag) in [("cart", "v2"), ("mail", "v2"), ("pay", "v2"), ("shop", "v1")] {
        assert_tag(&journey, &format!("apps/{name}.yaml"), tag);
    }
    for name in ["ann", "ben", "chen"] {
        assert!(journey.file_on_main(&format!("access/wiki/{name}%40example.com.json")).is_some(), "{name}");
    }
    assert_eq!(journey.world.count("merge_partition WHERE outage_since IS NOT NULL").await, 0);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_failed_revoke_lands_and_its_second_key_ends_no_newer_access() {
    let (journey, api) = upgraded().await;
    let file = "vault/keys/dana%40example.com.json";
    let first_revoke: String = journey.world.scalar("SELECT operation_id FROM revoke_key", ()).await;
    assert!(journey.file_on_main(file).is_some());

    all_landed(&journey, "vault").await;
    assert_eq!(journey.file_on_main(file), None);

    journey.world.admitted(grant("dana@example.com", "keys")).await;
    all_landed(&journey, "vault").await;
    let revoke = json!({ "action": "revoke", "subject_id": "dana@example.com", "target_key": "keys" });
    let repeated = api.post("developer@localhost", "leave-2", &revoke).await;
    assert_eq!((repeated.status, &repeated.body["operation_id"]), (200, &json!(first_revoke)), "{repeated:?}");
    assert_eq!(journey.binding_of("dana@example.com", "keys").await, "ACTIVE");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_change_of_the_blocked_batch_lands_after_a_requeue() {
    let (journey, _) = upgraded().await;

    order(&journey, "requeue", json!({ "batch_id": BLOCKED_BATCH })).await;
    all_landed(&journey, "infra").await;

    assert_tag(&journey, "infra/proxy.yaml", "v2");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_refused_event_is_sent_again() {
    let (journey, _) = upgraded().await;
    let refused = "outbox WHERE dedup_key LIKE 'partition.paused:%' AND delivered_at IS NULL AND attempts > 0";
    assert_eq!(journey.world.count(refused).await, 1);

    until("the delivery of the refused event", async || {
        journey.sweep().await;
        (journey.world.count(refused).await == 0).then_some(())
    })
    .await;

    let events = journey.published.bodies();
    assert_eq!(events.iter().filter(|event| event["type"] == "partition.paused").count(), 1, "{events:?}");
}

#[tokio::test]
async fn the_override_of_a_promotion_stays_in_the_history() {
    let (journey, api) = upgraded().await;
    journey.sweep().await;

    let path = "sites/blog/values-production.yaml";
    assert_eq!(listed(&api, &format!("/values/history?path={path}"), "changes", "new").await, ["v2"]);
    assert_tag(&journey, path, "v2");
    assert_tag(&journey, "sites/blog/values.yaml", "v1");
}
