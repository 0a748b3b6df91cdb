//! After a folder has moved, a recovery still does not put an older value over a newer one.

use model::request::Request;
use model::state::FailCause;
use muster_tests::*;
use serde_json::json;

use super::{PROD, done, end_by, journey, order, prod, round, tag};

#[tokio::test]
async fn a_failed_change_is_recovered_in_its_new_partition_and_in_order() {
    for cause in [FailCause::Content, FailCause::Rejected] {
        let journey = journey().await;
        let world = &journey.world;
        let mut ended = Vec::new();
        for path in [PROD, "apps/prod/bank.yaml"] {
            ended.push(world.admitted(tag(&[path], "v1")).await);
            end_by(world, round(world, "default").await.0, cause).await;
        }
        world.admitted(Request { subject: subject("another-job"), ..tag(&[PROD], "v2") }).await;
        let _ = world.run(&succeed(round(world, "default").await.0, "settler")).await;
        done(&journey, "split_partition", prod()).await;
        let outdated = order(&journey, "recover", json!({ "operation_id": ended[0], "to": "waiting" })).await;
        assert_eq!(outdated["outcome"], "refused", "{outdated}");
        done(&journey, "recover", json!({ "operation_id": ended[1], "to": "waiting" })).await;
        assert_eq!(round(world, "prod").await.1, ended[1..]);
        world.assert_invariants().await;
    }
}

/// A grant has no marks, so only its paths show that it has set the key.
#[tokio::test]
async fn a_change_is_not_recovered_if_a_newer_grant_set_its_key_before_the_split() {
    let journey = journey().await;
    let world = &journey.world;
    let older = world.admitted(tag(&[PROD], "v1")).await;
    end_by(world, round(world, "default").await.0, FailCause::Content).await;
    let change = json!({ "edits": [{ "path": PROD, "at": ["tag"], "set": "v2", "was": "v0" }] });
    let newer = request(&json!({ "subject_id": "ann", "target_key": "db", "action": "grant", "change": change }));
    // A folder with an access cannot move.
    for request in [newer, revoke("ann", "db")] {
        world.admitted(request).await;
        let _ = world.run(&succeed(round(world, "default").await.0, "settler")).await;
    }
    done(&journey, "split_partition", prod()).await;
    let outdated = order(&journey, "recover", json!({ "operation_id": older, "to": "waiting" })).await;
    assert!(outdated["outcome"] == "refused" && outdated.to_string().contains("newer"), "{outdated}");
    world.assert_invariants().await;
}
