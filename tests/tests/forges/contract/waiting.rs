//! A merge request that waits for its reviewers.

use adapters::forge::{ArmAnswer, ForgeKind, MergeAnswer};
use api::waits::tell_requester;
use model::batch_step::BatchStep;
use model::ids::OperationId;
use model::state::BatchStatus;
use muster_tests::deadline::until;
use muster_tests::goals::at_most;
use muster_tests::journey::stop_at;
use pipeline::settlement::resting::settle_if_changed;
use serde_json::json;
use shared::read::operate::waits::situation;
use shared::read::settle::batch::Batch;
use shared::transactions::settle::note_look::{Found, NoteLook, NoteLookOutcome};

use super::reviewers::{SHOP, Team, iid};

async fn told_to_requester(team: &Team, request: &OperationId) -> String {
    tell_requester(&situation(&team.muster.relay.store, "default", Some(request)).await.expect("an answer"), false, None).reason
}

/// No rule of the forge blocks the merge.
pub async fn an_objection_stops_the_merge_and_why_names_the_reviewer(kind: ForgeKind) {
    let team = Team::new(kind).await;
    let Team { tested, muster } = &team;
    let request = team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    let head = batch.head_sha.as_deref().expect("a head");
    let order = async || tested.forge.arm_or_merge(&tested.project, iid(&batch), head, "Merge").await.expect("an answer");
    if kind == ForgeKind::GitLab {
        until("auto-merge", async || (order().await == ArmAnswer::Armed).then_some(())).await;
    }
    tested.request_changes(iid(&batch)).await;
    team.batch_when("the wait for people", |now| now.step == BatchStep::WaitsForPeople).await;
    tested.let_pipeline_pass(head).await;
    assert_eq!(order().await, ArmAnswer::Waits);
    if kind != ForgeKind::GitLab {
        // A runner has decided to merge before the objection.
        let answer = tested.forge.merge(&tested.project, iid(&batch), head, "Merge").await;
        assert!(matches!(answer, Ok(MergeAnswer::NeedsPeople { .. })), "{answer:?}");
    }
    let to_operator = muster.try_order("why", json!({ "operation_id": request })).await.to_string();
    for told in [to_operator, told_to_requester(&team, &request).await] {
        assert!(told.contains("paula withdraws the request for changes"), "{told}");
    }

    tested.approve(iid(&batch)).await;
    team.batch_when("the merge", |now| now.status == BatchStatus::Succeeded).await;
    for found in [Found::Note(Some("late".into())), Found::Digest("late".into())] {
        assert_eq!(muster.world.run(&NoteLook { batch: batch.id, found }).await, NoteLookOutcome::Unchanged);
    }
}

#[tokio::test]
async fn gitlab_gets_no_auto_merge_while_a_reviewer_can_object() {
    let team = Team::new(ForgeKind::GitLab).await;
    team.muster.set_partition(json!({ "reviewers": ["alice"] })).await;
    team.deploy("shop", "v2").await;
    let batch = team.batch_when("the pipeline", |now| now.step == BatchStep::PipelineUnderway).await;
    let head = batch.head_sha.as_deref().expect("a head");
    assert_eq!(team.tested.forge.arm_or_merge(&team.tested.project, iid(&batch), head, "Merge").await, Ok(ArmAnswer::Waits));
    team.tested.let_pipeline_pass(head).await;
    team.batch_when("the merge", |now| now.status == BatchStatus::Succeeded).await;
}

/// A batch that has waited an hour for its approval.
async fn resting(kind: ForgeKind) -> (Team, Batch) {
    let team = Team::new(kind).await;
    team.tested.require_review().await;
    team.deploy("shop", "v2").await;
    let batch = team.batch_when("the wait for an approval", |now| now.step == BatchStep::WaitsForApproval).await;
    team.tested.let_pipeline_pass(batch.head_sha.as_deref().expect("a head")).await;
    team.muster.world.age_seconds(3_600).await;
    until("a look with one call", async || (calls_of_look(&team, &batch).await == 1).then_some(())).await;
    (team, batch)
}

/// What a sweep does for one batch.
async fn calls_of_look(team: &Team, batch: &Batch) -> u64 {
    let before = team.tested.forge.calls();
    let _ = settle_if_changed(&team.muster.relay, batch.id, stop_at()).await.expect("the database answers");
    team.tested.forge.calls() - before
}

pub async fn a_long_wait_for_a_review_reaches_its_goal(kind: ForgeKind) {
    let (team, batch) = resting(kind).await;
    let minute = "UPDATE merge_batch SET progress_at = progress_at - INTERVAL 1 MINUTE, looked_at = looked_at - INTERVAL 1 MINUTE";
    let mut looks = Vec::new();
    for _ in 0..60 {
        team.muster.world.sql(minute, ()).await;
        looks.push(calls_of_look(&team, &batch).await);
    }
    let full_looks = looks.iter().filter(|calls| **calls > 1).count() as u64;
    assert!(full_looks >= 4, "{looks:?}");
    // With real time, a full look can also read the repository's settings.
    let calls = looks.iter().sum::<u64>() + full_looks;
    at_most(&format!("more calls an hour for a pull request that waits for its review, {kind:?}"), calls, 120);

    team.tested.approve(iid(&batch)).await;
    let mut seconds = 0;
    while seconds <= 120 && team.muster.active().await.is_some_and(|now| now.step == batch.step) {
        team.muster.world.age_seconds(60).await;
        team.muster.sweep().await;
        seconds += 60;
    }
    at_most(&format!("seconds until its approval is seen without a webhook, {kind:?}"), seconds, 120);
}

#[tokio::test]
async fn a_force_push_ends_a_long_wait_with_auto_merge_at_once() {
    let (team, batch) = resting(ForgeKind::GitLab).await;
    team.tested.force_push("main^").await;
    team.muster.sweep().await;
    assert_eq!(team.muster.batch(batch.id).await.fail_code.as_deref(), Some("target_rewritten"));
}

#[tokio::test]
async fn no_review_is_awaited_for_a_value_that_a_person_has_committed() {
    let (team, batch) = resting(ForgeKind::GitHub).await;
    team.tested.push("main", &[(SHOP, Some("tag: v2\n"))]).await;
    team.muster.sweep().await;
    assert_eq!(team.muster.batch(batch.id).await.fail_code.as_deref(), Some("conflict"));
    let next = team.batch_when("the next batch", |now| now.status == BatchStatus::Succeeded).await;
    assert_eq!((next.code.as_deref(), next.mr_iid), (Some("already_applied"), None));
}

#[tokio::test]
async fn a_newer_value_ends_a_long_wait_at_once() {
    let (team, batch) = resting(ForgeKind::GitHub).await;
    team.deploy("shop", "v3").await;
    team.muster.sweep().await;
    assert_eq!(team.muster.batch(batch.id).await.fail_code.as_deref(), Some("value_replaced"));
}

#[tokio::test]
async fn the_messages_say_what_to_do_about_atlantis_and_about_a_formatter() {
    let team = Team::new(ForgeKind::GitHub).await;
    team.muster.set_partition(json!({ "required_checks": ["atlantis/apply"] })).await;
    let request = team.deploy("shop", "v2").await;
    let batch = team.batch_when("a note", |now| now.wait_note.is_some()).await;
    team.muster.world.age_seconds(60).await;
    let told = told_to_requester(&team, &request).await;
    assert!(told.contains("the required check atlantis/apply passes after a person comments `atlantis apply`"), "{told}");

    team.push_to(&batch, &[(SHOP, Some("tag: 'v2'\n"))]).await;
    let message = team.batch_when("a block", |now| now.status == BatchStatus::Blocked).await.message.expect("a message");
    assert!(message.contains("If a formatter made this commit, let it skip the branches"), "{message}");
}
