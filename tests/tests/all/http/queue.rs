//! The lanes of the queue, and the pipelines that its plot counts.

use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::*;
use serde_json::{Value, json};

use crate::http::{Api, BOB, OLGA};

async fn lane(world: &World, who: &str) -> Value {
    Api::of(world).get(who, "/status?view=queue").await.body["lanes"][0].take()
}

/// The counted requests of a group, and the listed ones.
fn sizes(group: &Value) -> (u64, usize) {
    (group["count"].as_u64().expect("a number"), group["requests"].as_array().expect("a list").len())
}

#[tokio::test]
async fn a_lane_follows_a_search_and_gives_a_stranger_only_numbers() {
    let world = World::with_waiting(16).await;
    let before = lane(&world, OLGA).await;
    assert_eq!((sizes(&before["waiting"]), &before["search"]), ((16, 12), &Value::Null));
    assert_eq!(before["waiting"]["requests"][0]["operation_id"], json!(world.waiting[0]));

    let mut batches = Vec::new();
    for (token, fails, suspects) in [("all", true, 16), ("half", false, 8), ("quarter", true, 8)] {
        let batch = world.claimed(token).await;
        batches.push(batch.to_string());
        if fails {
            let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
            let _ = world.run(&fail(batch, "a test")).await;
        } else {
            let _ = world.run(&succeed(batch, "a test")).await;
        }
        let search = lane(&world, OLGA).await["search"].take();
        let found = json!([search["batch_id"], search["suspects"]["count"], search["cleared"]["count"]]);
        assert_eq!(found, json!([batches[0], suspects, 16 - suspects]), "{token}");
    }

    let batch = world.claimed("next").await;
    world.sql("UPDATE merge_batch SET wait_note = 'rita must approve' WHERE id = ?", (batch,)).await;
    for (who, listed, note) in [(OLGA, 8, json!("rita must approve")), (BOB, 0, Value::Null)] {
        let lane = lane(&world, who).await;
        assert_eq!((sizes(&lane["search"]["suspects"]), &lane["running"]["note"]), ((8, listed), &note), "{who}");
        assert_eq!(lane["search"]["batch_id"], batches[0]);
        assert_eq!(sizes(&lane["waiting"]).0 + sizes(&lane["running"]["members"]).0, 8);
    }
}

#[tokio::test]
async fn three_merged_requests_have_one_batch_and_one_pipeline() {
    let journey = Journey::new().await;
    for name in ["ann", "ben", "cy"] {
        journey.world.admitted(grant(name, "db")).await;
    }
    crate::places::finish(&journey).await;
    let lane = lane(&journey.world, OLGA).await;
    assert_eq!((sizes(&lane["merged"][0]["members"]), &lane["running"]), ((3, 3), &Value::Null));
    for (partition, expected) in [("default", [3, 1]), ("other", [0, 0])] {
        let week = Api::of(&journey.world).get(BOB, &format!("/history?days=7&partition={partition}")).await.body;
        let sum = |name: &str| week["days"].as_array().expect("a list").iter().filter_map(|day| day[name].as_u64()).sum::<u64>();
        assert_eq!(["merged", "pipelines"].map(sum), expected);
        assert_eq!(week["median_merge_s"].is_number(), partition == "default");
    }
}
