//! A request for changes also stops each later merge request with the same requests.

use adapters::forge::ForgeKind;
use local::gitlab::PipelineStatus;
use model::batch_step::BatchStep;
use model::state::BatchStatus;
use muster_tests::deadline::until;
use muster_tests::set;
use serde_json::json;
use shared::read::settle::batch::Batch;
use shared::transactions::settle::note_look::{Found, NoteLook, NoteLookOutcome};

use super::reviewers::{SHOP, Team, iid};

/// The batch after `earlier`. Its pipeline has passed, and it waits for the reviewer.
async fn held_after(team: &Team, earlier: &Batch) -> Batch {
    let batch = team.opened_after(Some(earlier)).await;
    team.tested.let_pipeline_pass(batch.head_sha.as_deref().expect("a head")).await;
    let now = team.batch_when("the wait for people", |now| now.step == BatchStep::WaitsForPeople || !now.status.is_active()).await;
    assert_eq!((now.id, now.status), (batch.id, BatchStatus::Running));
    assert!(now.wait_note.as_ref().is_some_and(|note| note.contains("paula approves it")), "{:?}", now.wait_note);
    assert_eq!(team.file(SHOP).await, "tag: v1");
    now
}

async fn merges_after_approval(team: &Team, batch: &Batch) {
    team.tested.approve(iid(batch)).await;
    let merged = team.batch_when("the merge", |now| now.status == BatchStatus::Succeeded).await;
    assert_eq!((merged.id, team.file(SHOP).await.as_str()), (batch.id, "tag: v2"));
    team.muster.world.assert_invariants().await;
}

/// Muster has not looked at the first merge request between the objection and its close.
pub async fn an_objection_outlives_a_withdrawal_and_a_requeue(kind: ForgeKind) {
    let team = Team::new(kind).await;
    let request = team.deploy("shop", "v2").await;
    let unwanted = team.deploy("cart", "v2").await;
    let first = team.opened_after(None).await;
    team.tested.request_changes(iid(&first)).await;
    team.muster.order("withdraw", json!({ "operation_id": unwanted })).await;
    let second = held_after(&team, &first).await;
    let why = team.muster.try_order("why", json!({ "operation_id": request })).await.to_string();
    assert!(why.contains("paula has requested changes in an earlier"), "{why}");
    let late = NoteLook { batch: first.id, found: Found::Objectors(Vec::new()) };
    assert_eq!(team.muster.world.run(&late).await, NoteLookOutcome::Unchanged);

    team.muster.order("requeue", json!({ "batch_id": second.id })).await;
    let third = held_after(&team, &second).await;
    merges_after_approval(&team, &third).await;
}

pub async fn an_objection_outlives_a_force_push_and_a_withdrawn_one_does_not(kind: ForgeKind) {
    let team = Team::new(kind).await;
    let base = team.tested.head().await;
    team.tested.push("main", &[("later.txt", Some("x"))]).await;
    team.deploy("shop", "v2").await;
    let first = team.opened_after(None).await;
    team.tested.request_changes(iid(&first)).await;
    team.tested.force_push(&base).await;
    let second = held_after(&team, &first).await;
    merges_after_approval(&team, &second).await;

    team.deploy("shop", "v3").await;
    let objected = team.opened_after(Some(&second)).await;
    team.tested.request_changes(iid(&objected)).await;
    team.batch_when("the stored objection", |now| now.objectors == ["paula"]).await;
    team.tested.approve(iid(&objected)).await;
    team.muster.order("requeue", json!({ "batch_id": objected.id })).await;
    team.land(&team.opened_after(Some(&objected)).await).await;
}

#[tokio::test]
async fn an_objection_outlives_a_failed_pipeline() {
    let team = Team::new(ForgeKind::GitHub).await;
    team.deploy("shop", "v2").await;
    team.deploy("cart", "v2").await;
    let first = team.opened_after(None).await;
    team.tested.request_changes(iid(&first)).await;
    team.tested.let_pipeline_fail(first.head_sha.as_deref().expect("a head")).await;
    let half = held_after(&team, &first).await;
    assert_eq!(half.members, 1);
}

#[tokio::test]
async fn an_objection_stays_if_the_forge_no_longer_lists_its_reviewer() {
    let team = Team::new(ForgeKind::GitHub).await;
    team.deploy("shop", "v2").await;
    let first = team.opened_after(None).await;
    team.tested.request_changes(iid(&first)).await;
    team.tested.let_pipeline_pass(first.head_sha.as_deref().expect("a head")).await;
    team.batch_when("the stored objection", |now| now.objectors == ["paula"]).await;
    team.muster.world.sql(r#"UPDATE merge_batch SET objectors = '["paula","quinn"]'"#, ()).await;

    team.muster.order("requeue", json!({ "batch_id": first.id })).await;

    assert_eq!(team.opened_after(Some(&first)).await.earlier_objectors, ["paula", "quinn"]);
}

#[tokio::test]
async fn a_hold_passes_the_requests_with_an_objection() {
    let team = Team::new(ForgeKind::GitHub).await;
    team.deploy("shop", "v2").await;
    let first = team.opened_after(None).await;
    team.tested.request_changes(iid(&first)).await;
    let mut hold = set("cart", &[("tag", "v0")]);
    hold.order.hold = true;
    team.muster.world.admitted(hold).await;

    let of_hold = team.opened_after(Some(&first)).await;
    team.land(&of_hold).await;
    merges_after_approval(&team, &held_after(&team, &of_hold).await).await;
}

/// The request for `v2` has met an objection, and waits again.
async fn objected_and_waiting() -> (Team, Batch) {
    let team = Team::new(ForgeKind::GitHub).await;
    team.deploy("shop", "v2").await;
    let first = team.opened_after(None).await;
    team.tested.request_changes(iid(&first)).await;
    team.muster.order("requeue", json!({ "batch_id": first.id })).await;
    (team, first)
}

#[tokio::test]
async fn a_job_that_sends_its_value_again_inherits_the_objection() {
    let (team, first) = objected_and_waiting().await;
    team.deploy("shop", "v2").await;
    team.deploy("shop", "v2").await;
    assert_eq!(team.muster.world.count("operation WHERE code = 'superseded'").await, 2);
    merges_after_approval(&team, &held_after(&team, &first).await).await;
}

#[tokio::test]
async fn a_replaced_value_returns_with_its_objection() {
    let (team, first) = objected_and_waiting().await;
    let newer = team.deploy("shop", "v3").await;
    team.muster.order("withdraw", json!({ "operation_id": newer })).await;
    merges_after_approval(&team, &held_after(&team, &first).await).await;
}

#[tokio::test]
async fn a_hold_of_the_same_key_inherits_no_objection() {
    let (team, first) = objected_and_waiting().await;
    let mut hold = set("shop", &[("tag", "v0")]);
    hold.order.hold = true;
    team.muster.world.admitted(hold).await;
    team.land(&team.opened_after(Some(&first)).await).await;
}

/// The id of the pipeline of the train that the merge request has joined.
async fn join_train(team: &Team, batch: &Batch) -> u64 {
    let pipeline = || team.tested.gitlab().merge_requests().pop()?.pipeline;
    let own = until("its own pipeline", async || pipeline()).await.id;
    team.tested.gitlab().end_pipeline(own, PipelineStatus::Success);
    until("the train", async || {
        assert_eq!(team.opened_after(None).await.id, batch.id);
        pipeline().map(|one| one.id).filter(|id| *id != own)
    })
    .await
}

async fn on_train() -> (Team, Batch, u64) {
    let team = Team::new(ForgeKind::GitLab).await;
    team.tested.gitlab().set_knobs(|knobs| {
        knobs.project.merge_trains = true;
        knobs.slow_trains = true;
    });
    team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    let pipeline = join_train(&team, &batch).await;
    (team, batch, pipeline)
}

#[tokio::test]
async fn an_objection_on_a_train_keeps_the_merge_request() {
    let (team, batch, _) = on_train().await;
    team.tested.request_changes(iid(&batch)).await;
    team.batch_when("the wait for people", |now| now.step == BatchStep::WaitsForPeople).await;
    assert!(!team.tested.gitlab().merge_requests()[0].auto_merge);

    team.tested.approve(iid(&batch)).await;
    let again = join_train(&team, &batch).await;
    team.tested.gitlab().end_pipeline(again, PipelineStatus::Success);
    let merged = team.batch_when("the merge", |now| now.status == BatchStatus::Succeeded).await;
    assert_eq!((merged.id, team.tested.gitlab().merge_requests().len()), (batch.id, 1));
}

/// GitLab shows this state until the new pipeline exists.
#[tokio::test]
async fn an_objection_wins_over_the_cancelled_pipeline_of_a_train() {
    let (team, batch, pipeline) = on_train().await;
    team.tested.request_changes(iid(&batch)).await;
    team.tested.gitlab().end_pipeline(pipeline, PipelineStatus::Canceled);
    let now = team.batch_when("the wait for people", |now| now.step == BatchStep::WaitsForPeople).await;
    assert_eq!((now.id, team.muster.codes().await.len()), (batch.id, 0));
}
