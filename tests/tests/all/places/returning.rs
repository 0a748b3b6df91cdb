//! The earlier state of an access returns after a temporary grant, and after a grant that was withdrawn too late.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::journey::Journey;
use muster_tests::{with_role, withdraw};
use serde_json::{Value, json};
use shared::request::Request;

use super::{CORE, assert_agree, ended, expire, file, finish, grant_with, push, teams, with_places};

const NOBODY: &str = "admin: []\nreader: []\n";
const READER: &str = "admin: []\nreader: [ann]\n";

fn admin(is_temporary: bool) -> Request {
    grant_with("ann", "core", json!({ "attributes": { "role": "admin" }, "expires_at": "2098-01-01T00:00:00Z", "temporary": is_temporary }))
}

/// The role of ann on the branch, in her own file or in the team's file.
fn role(journey: &Journey) -> Option<String> {
    if let Some(own) = journey.file_on_main("access/core/ann.json") {
        return serde_json::from_str::<Value>(&own).expect("JSON")["attributes"]["role"].as_str().map(str::to_owned);
    }
    let team: Value = serde_yaml_ng::from_str(&file(journey, CORE)).unwrap_or_default();
    let roles: Vec<&str> = ["admin", "reader"].into_iter().filter(|role| team[role] == json!(["ann"])).collect();
    Some(roles.join(" and ")).filter(|roles| !roles.is_empty())
}

async fn both_layouts() -> [Journey; 2] {
    [Journey::new().await, with_places(teams(), &[(CORE, NOBODY)]).await]
}

async fn end_of_access(journey: &Journey) -> Option<String> {
    journey.world.scalar("SELECT DATE_FORMAT(expires_at, '%Y') FROM binding", ()).await
}

#[tokio::test]
async fn the_earlier_role_and_end_return_after_temporary_grants() {
    for journey in both_layouts().await {
        let reader = json!({ "attributes": { "role": "reader" }, "expires_at": "2099-01-01T00:00:00Z" });
        ended(&journey, grant_with("ann", "core", reader)).await;
        let longer = json!({ "attributes": { "role": "admin" }, "expires_at": "2098-06-01T00:00:00Z", "temporary": true });
        ended(&journey, grant_with("ann", "core", longer)).await;
        ended(&journey, admin(true)).await;
        assert_eq!(role(&journey).as_deref(), Some("admin"));
        expire(&journey, "ann").await;
        assert_eq!((role(&journey).as_deref(), end_of_access(&journey).await.as_deref()), (Some("admin"), Some("2098")));
        expire(&journey, "ann").await;
        assert_eq!((role(&journey).as_deref(), end_of_access(&journey).await.as_deref()), (Some("reader"), Some("2099")));
        assert_agree(&journey).await;
        expire(&journey, "ann").await;
        assert_eq!((role(&journey), journey.binding_of("ann", "core").await.as_str()), (None, "CLOSED"));
    }
}

#[tokio::test]
async fn an_entry_by_hand_returns_only_after_a_temporary_grant() {
    for (before, is_temporary, after) in [(READER, true, READER), (READER, false, NOBODY), (NOBODY, true, NOBODY)] {
        let journey = with_places(teams(), &[(CORE, before)]).await;
        ended(&journey, admin(is_temporary)).await;
        assert_eq!(role(&journey).as_deref(), Some("admin"));
        expire(&journey, "ann").await;
        assert_eq!(file(&journey, CORE), after);
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn the_earlier_role_returns_if_a_promotion_is_withdrawn_in_its_batch() {
    for journey in both_layouts().await {
        ended(&journey, with_role("ann", "core", "reader")).await;
        let promotion = journey.world.admitted(with_role("ann", "core", "admin")).await;
        journey.claimed().await;
        let _ = journey.world.run(&withdraw(&promotion)).await;
        finish(&journey).await;
        journey.sweep().await;
        finish(&journey).await;
        assert_eq!((role(&journey).as_deref(), end_of_access(&journey).await), (Some("reader"), None));
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn all_access_ends_if_the_earlier_state_cannot_return() {
    for is_removed_by_hand in [true, false] {
        let journey = with_places(teams(), &[(CORE, READER)]).await;
        ended(&journey, admin(true)).await;
        if is_removed_by_hand {
            push(&journey, &[(CORE, NOBODY)]).await;
        } else {
            journey.forge.set_pipeline(PipelinePlan::FailIfContent { substring: "reader: [ann]".into(), after: Duration::ZERO });
        }
        for _ in 0..3 {
            expire(&journey, "ann").await;
        }
        assert_eq!((file(&journey, CORE), journey.binding_of("ann", "core").await), (NOBODY.into(), "CLOSED".into()));
    }
}

#[tokio::test]
async fn a_temporary_grant_that_finds_its_own_entry_still_ends() {
    let journey = with_places(teams(), &[(CORE, NOBODY)]).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(admin(true)).await;
    let batch = journey.claimed().await;
    super::order(&journey, "requeue", json!({ "batch_id": batch })).await;
    push(&journey, &[(CORE, "admin: [ann]\nreader: []\n")]).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    finish(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), NOBODY);
}
