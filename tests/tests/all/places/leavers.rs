//! A person who was offboarded stays out.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::with_role;

use super::*;

async fn with_ann() -> Journey {
    let journey = with_places(teams(), &[(CORE, "reader: [ann]\n")]).await;
    adopt(&journey).await;
    journey
}

async fn offboard(journey: &Journey, person: &str) {
    let answer = order(journey, "offboard", json!({ "subject_id": person })).await;
    assert!(answer["lockout"].is_object(), "{answer}");
}

/// What `doctor` says about persons who are locked out.
async fn warning(journey: &Journey) -> Option<String> {
    let answer = order(journey, "doctor", json!({})).await;
    let check = answer["doctor"]["checks"].as_array().expect("checks").iter().find(|check| check["name"] == "leavers")?;
    Some(check["problem"].as_str().expect("a problem").to_owned())
}

/// A person closes the merge request of the waiting requests. Then Ben leaves, and an operator reopens the batch.
async fn reopen_after_ben_has_left(journey: &Journey) {
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    journey.forge.close_as(1, "dora").await.expect("it is open");
    finish(journey).await;
    offboard(journey, "ben").await;

    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert_eq!(order(journey, "reopen", json!({ "batch_id": batch })).await["outcome"], "done");
    finish(journey).await;
}

#[tokio::test]
async fn a_round_rejects_a_grant_that_is_newer_than_the_lockout() {
    let journey = with_ann().await;
    offboard(&journey, "ben").await;
    let granted = journey.world.admitted(with_role("ben", "core", "reader")).await;
    finish(&journey).await;
    assert!(end_of(&journey, &granted).await.starts_with("REJECTED offboarded"));
    assert_eq!(file(&journey, CORE), "reader: [ann]\n");
}

#[tokio::test]
async fn reopen_gives_no_access_to_a_person_who_has_left_since() {
    let journey = with_ann().await;
    let of_ben = journey.world.admitted(with_role("Ben", "core", "reader")).await;
    let of_cy = journey.world.admitted(with_role("cy", "core", "reader")).await;
    reopen_after_ben_has_left(&journey).await;
    assert!(end_of(&journey, &of_ben).await.starts_with("REJECTED offboarded"));
    assert_eq!([journey.status_of(&of_cy).await, file(&journey, CORE)], ["MERGED", "reader: [ann, cy]\n"]);
    assert_agree(&journey).await;
}

#[tokio::test]
async fn a_waiting_grant_is_rejected_if_its_login_is_linked_to_a_person_who_has_left() {
    let journey = with_ann().await;
    offboard(&journey, "ben@x.org").await;
    let granted = journey.world.admitted(with_role("owl42", "core", "reader")).await;
    order(&journey, "link", json!({ "subject_id": "ben@x.org", "other_names": ["owl42"], "is_one_person": true })).await;
    finish(&journey).await;
    assert!(end_of(&journey, &granted).await.starts_with("REJECTED offboarded"));
}

#[tokio::test]
async fn doctor_names_the_access_of_a_person_who_is_locked_out() {
    let journey = with_ann().await;
    offboard(&journey, "ann").await;
    assert_eq!(warning(&journey).await, None, "the revoke is on its way");
    finish(&journey).await;

    journey.forge.push_as("dora", "main", &[(CORE, Some("reader: [ann]\n"))], "Add Ann").await.expect("a commit");
    assert_eq!(order(&journey, "adopt", json!({ "partition": "default", "take_back": ["ann"] })).await["outcome"], "done");
    assert_eq!(warning(&journey).await.as_deref(), Some("these persons are locked out, but have access: ann on core"));
    order(&journey, "unlock", json!({ "subject_id": "ann" })).await;
    assert_eq!(warning(&journey).await, None);
}
