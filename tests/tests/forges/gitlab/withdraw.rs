use adapters::forge::{Containment, Forge, ForgeError, MrState, PipelineState};
use local::gitlab::{Fault, PipelinePlan, PipelineStatus};

use crate::gitlab::world::{World, is_waiting};

#[tokio::test]
async fn a_withdrawal_disarms_closes_and_cancels_the_pipeline() {
    let world = World::with(PipelinePlan::Hang).await;
    let (_, iid) = world.armed().await;
    world.facts_until(iid, |facts| facts.pipeline == PipelineState::Underway).await;
    world.standin.clear_calls();
    let facts = world.gitlab.withdraw(&world.project, iid).await.unwrap();
    assert_eq!((facts.state, facts.armed, facts.closed_by_us), (MrState::Closed, false, true));
    let writes: Vec<String> = world.standin.calls().into_iter().filter(|call| call.0 != "GET").map(|call| call.1).collect();
    let order = ["cancel_merge_when_pipeline_succeeds", "merge_requests/", "/cancel"];
    assert!(writes.len() == 3 && writes.iter().zip(order).all(|(path, part)| path.contains(part)), "{writes:?}");
    assert_eq!(facts.pipeline, PipelineState::Canceled);
    let again = world.gitlab.withdraw(&world.project, iid).await.unwrap();
    assert_eq!(again, facts);
}

#[tokio::test]
async fn a_withdrawal_does_not_change_a_merged_merge_request() {
    let world = World::with(PipelinePlan::Hang).await;
    let (_, iid) = world.proposed().await;
    assert!(world.standin.merge_as(iid, "alice").await.unwrap());
    world.standin.clear_calls();
    for facts in [world.gitlab.withdraw(&world.project, iid).await.unwrap(), world.gitlab.disarm(&world.project, iid).await.unwrap()] {
        assert_eq!(facts.state, MrState::Merged);
    }
    assert!(world.standin.calls().iter().all(|(method, _, _)| method == "GET"), "{:?}", world.standin.calls());
}

#[tokio::test]
async fn a_disarmed_merge_request_stays_open_after_its_pipeline_passes() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.armed().await;
    let facts = world.gitlab.disarm(&world.project, iid).await.unwrap();
    assert_eq!((facts.state, facts.armed), (MrState::Opened, false));
    // A merge request that is not armed is no error.
    assert!(!world.gitlab.disarm(&world.project, iid).await.unwrap().armed);

    let pipeline = world.facts_until(iid, |facts| facts.pipeline_url.is_some()).await.pipeline_url.unwrap();
    let number = pipeline.rsplit('/').next().unwrap().parse().unwrap();
    world.standin.end_pipeline(number, PipelineStatus::Success);
    let passed = world.facts_until(iid, |facts| facts.pipeline == PipelineState::Passed).await;
    assert_eq!(passed.state, MrState::Opened);
    world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
    world.facts_until(iid, |facts| facts.state == MrState::Merged).await;
}

#[tokio::test]
async fn a_retry_after_a_lost_response_finds_the_close() {
    let world = World::with(PipelinePlan::Hang).await;
    let (_, iid) = world.proposed().await;
    world.standin.inject(Fault::lost_answer("PUT", "/merge_requests/"));
    assert!(matches!(world.gitlab.withdraw(&world.project, iid).await, Err(ForgeError::Unreachable { .. })));
    let facts = world.gitlab.withdraw(&world.project, iid).await.unwrap();
    assert_eq!((facts.state, facts.closed_by_us), (MrState::Closed, true));
}

#[tokio::test]
async fn a_merge_behind_the_state_closed_is_found_in_git() {
    let world = World::with(PipelinePlan::Hang).await;
    let plan = world.plan().await;
    let head = world.committed(&plan).await;
    let iid = world.open(&head).await;
    world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
    world.standin.set_knobs(|knobs| knobs.closed_yet_merged = 1);
    assert_eq!(world.gitlab.withdraw(&world.project, iid).await.unwrap().state, MrState::Closed);
    let carried = world.carried(&plan, Some(&head), &[]);
    let patience = std::time::Instant::now() + std::time::Duration::from_secs(10);
    while world.gitlab.target_contains(&world.project, &carried).await.unwrap() == Containment::No {
        assert!(std::time::Instant::now() < patience, "the merge never landed");
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    let contained = world.gitlab.target_contains(&world.project, &carried).await.unwrap();
    assert_eq!(contained, Containment::Yes { commit: world.head().await });
    assert_eq!(world.facts(iid).await.state, MrState::Closed);
}

#[tokio::test]
async fn a_failed_pipeline_cancellation_does_not_stop_the_withdrawal() {
    let world = World::with(PipelinePlan::Hang).await;
    let (_, iid) = world.armed().await;
    world.facts_until(iid, |facts| facts.pipeline == PipelineState::Underway).await;
    world.standin.inject(Fault::broken("POST", "/pipelines/"));
    let facts = world.gitlab.withdraw(&world.project, iid).await.unwrap();
    assert_eq!((facts.state, facts.pipeline), (MrState::Closed, PipelineState::Underway));
}
