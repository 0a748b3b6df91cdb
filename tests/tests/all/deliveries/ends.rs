//! The event of a request's end has its code, and that of an expiry names its grant.

use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use serde_json::{Value, json};

use crate::places::{finish, grant_with};

async fn published(journey: &Journey) -> Vec<Value> {
    journey.relay.publish_events(stop_at()).await.expect("the database answers");
    journey.published.bodies()
}

async fn code_of(world: &World, request: &OperationId) -> String {
    world.scalar("SELECT code FROM operation WHERE operation_id = ?", (request,)).await
}

#[tokio::test]
async fn each_end_has_the_code_that_its_request_had_then() {
    let journey = Journey::new().await;
    let world = &journey.world;
    let failed = world.admitted(grant("ann", "db")).await;
    let batch = world.claimed("first").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let expired = world.admitted(grant("cy", "db")).await;
    world.sql("UPDATE operation SET expires_at = '2001-01-01' WHERE operation_id = ?", (&expired,)).await;
    world.sql("UPDATE merge_batch_request SET expires_at = '2001-01-01' WHERE operation_id = ?", (&expired,)).await;
    let _ = world.run(&expire(&expired)).await;
    let mut wanted = Vec::new();
    for (kind, request) in [("request.failed", &failed), ("request.rejected", &expired)] {
        wanted.push(json!([kind, request, code_of(world, request).await]));
    }
    // The request fails again in another way before the receiver is back.
    world.sql("UPDATE operation SET code = 'another' WHERE operation_id = ?", (&failed,)).await;

    let events = published(&journey).await;

    let with_code = events.iter().filter(|event| event["code"].is_string());
    assert_eq!(with_code.map(|event| json!([event["type"], event["operation_id"], event["code"]])).collect::<Vec<_>>(), wanted);
}

#[tokio::test]
async fn an_expiry_names_the_grant_that_it_ends() {
    let journey = Journey::new().await;
    let world = &journey.world;
    let reader = json!({ "attributes": { "role": "reader" }, "expires_at": "2098-01-01T00:00:00Z", "approval_ref": "CHG-1" });
    let admin = json!({ "attributes": { "role": "admin" }, "expires_at": "2097-01-01T00:00:00Z", "temporary": true });
    let reader = world.admitted(grant_with("ann", "db", reader)).await;
    finish(&journey).await;
    let admin = world.admitted(grant_with("ann", "db", admin)).await;
    finish(&journey).await;

    for end in ["2097-01-01", "2098-01-01"] {
        world.sql("UPDATE binding SET expires_at = created_at WHERE expires_at = ?", (end,)).await;
        journey.sweep().await;
        finish(&journey).await;
    }

    let events = published(&journey).await;
    let merged = events.iter().filter(|event| event["type"] == "request.merged");
    let named: Vec<Value> = merged.map(|event| json!([event["action"], event["expired_grant"]])).collect();
    let wanted = json!([
        ["grant", null],
        ["grant", null],
        ["grant", { "operation_id": admin, "requested_by": REQUESTER }],
        ["revoke", { "operation_id": reader, "requested_by": REQUESTER, "approval_ref": "CHG-1" }],
    ]);
    assert_eq!(json!(named), wanted);
}
