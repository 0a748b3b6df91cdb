//! An expiry takes only what its grant gave.

use pipeline::branch::follow_all;

use super::*;

const AS_ADMIN: &str = "reader: [ben]\nadmin: [cy, ann]\n";
const AS_READER: &str = "reader: [ben, ann]\nadmin: [cy]\n";
const OUTSIDE: &str = "teams/core.yml";

fn for_a_time(person: &str, role: &str) -> Request {
    grant_with(person, "core", json!({ "attributes": { "role": role }, "expires_at": "2098-01-01T00:00:00Z", "temporary": true }))
}

/// Ann is a reader, and an admin for a time.
async fn promoted() -> Journey {
    let journey = with_places(teams(), &[(CORE, AS_READER)]).await;
    adopt(&journey).await;
    assert_eq!(ended(&journey, for_a_time("ann", "admin")).await, "MERGED");
    assert_eq!(file(&journey, CORE), AS_ADMIN);
    journey
}

async fn move_file(journey: &Journey, from: &str, to: &str) {
    journey.forge.push_as("dora", "main", &[(from, None), (to, Some(AS_ADMIN))], "Move").await.expect("a push");
    follow_all(&journey.relay).await;
}

async fn close_target(journey: &Journey) {
    assert_eq!(order(journey, "set_target", json!({ "target_key": "core", "closed": true })).await["outcome"], "done");
}

#[tokio::test]
async fn the_earlier_role_returns_in_a_closed_target() {
    let journey = promoted().await;
    close_target(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), AS_READER);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn the_earlier_role_waits_for_a_file_that_has_left_the_places() {
    let journey = promoted().await;
    move_file(&journey, CORE, OUTSIDE).await;
    for _ in 0..3 {
        expire(&journey, "ann").await;
    }
    assert!(order(&journey, "doctor", json!({})).await.to_string().contains("overdue_accesses"));

    move_file(&journey, OUTSIDE, CORE).await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), AS_READER);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn the_earlier_role_does_not_wait_for_the_file_of_a_closed_target() {
    let journey = promoted().await;
    move_file(&journey, CORE, OUTSIDE).await;
    close_target(&journey).await;
    for _ in 0..3 {
        expire(&journey, "ann").await;
    }
    assert_eq!(journey.binding_of("ann", "core").await, "CLOSED");
}

#[tokio::test]
async fn an_expiry_leaves_the_permanent_entry_of_a_login_that_was_linked_meanwhile() {
    let permanent = "reader: [owl42]\nadmin: [cy]\n";
    let journey = with_places(teams(), &[(CORE, permanent)]).await;
    adopt(&journey).await;
    assert_eq!(ended(&journey, for_a_time("ann", "admin")).await, "MERGED");
    let linked = order(&journey, "link", json!({ "subject_id": "ann", "other_names": ["owl42"], "is_one_person": true })).await;
    assert_eq!(linked["outcome"], "done", "{linked}");

    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), permanent);
    assert_eq!([journey.binding_of("ann", "core").await, journey.binding_of("owl42", "core").await], ["CLOSED", "ACTIVE"]);
    assert_agree(&journey).await;
}
