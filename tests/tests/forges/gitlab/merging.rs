use std::time::Duration;

use adapters::forge::{ArmAnswer, Containment, Forge, ForgeError, Mergeability, MrState, PipelineState};
use local::gitlab::{Fault, FaultEffect, MergeMethod, PipelinePlan, PipelineStatus};

use crate::gitlab::world::{BRANCH, World, is_checked, is_waiting};

const MERGE: &str = "/merge";

#[tokio::test]
async fn a_refused_merge_of_a_mergeable_merge_request_is_tried_again() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, is_checked).await;
    world.standin.set_knobs(|knobs| knobs.merge_405 = 8);
    let reason = match world.arm(iid, &head).await.unwrap() {
        ArmAnswer::NotYet { reason } => reason,
        other => panic!("{other:?}"),
    };
    assert!(!reason.is_empty());
    assert_eq!(world.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Armed);
}

#[tokio::test]
async fn a_success_response_without_any_effect_is_not_trusted() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, is_checked).await;
    world.standin.set_knobs(|knobs| knobs.merge_unarmed = 1);
    let answer = world.arm(iid, &head).await.unwrap();
    assert!(is_waiting(&answer), "{answer:?}");
    assert!(!world.facts(iid).await.armed);
}

#[tokio::test]
async fn arming_twice_sends_one_write() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.armed().await;
    let before = world.standin.count_calls("PUT", MERGE);
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Armed);
    assert_eq!(world.standin.count_calls("PUT", MERGE), before);
}

#[tokio::test]
async fn the_text_of_a_409_response_determines_the_outcome() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, is_checked).await;
    world.standin.inject(Fault::resource_lock("PUT", MERGE));
    assert!(matches!(world.arm(iid, &head).await, Err(ForgeError::Busy { .. })));

    let other = "2".repeat(40);
    let text = format!(r#"{{"message":"SHA does not match HEAD of source branch: {other}"}}"#);
    world.standin.inject(Fault::new("PUT", MERGE, FaultEffect::json(409, &text)));
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::ForeignHead { head_sha: other });

    world.standin.inject(Fault::new("PUT", MERGE, FaultEffect::json(409, r#"{"message":["A conflict of tomorrow"]}"#)));
    assert!(is_waiting(&world.arm(iid, &head).await.unwrap()));
}

#[tokio::test]
async fn a_head_that_another_user_pushed_is_never_merged() {
    let world = World::new().await;
    let (head, iid) = world.proposed().await;
    let pushed = world.push(BRANCH, &[("evil", Some("x"))], "Just one more").await;
    let answer = world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
    assert_eq!(answer, ArmAnswer::ForeignHead { head_sha: pushed });
    assert!(!world.facts(iid).await.armed);
}

#[tokio::test]
async fn arming_reports_a_merge_request_that_was_closed_or_merged() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.standin.close_as(iid, "alice").await.unwrap();
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Closed);
    world.standin.reopen_as(iid, "alice").await.unwrap();
    assert!(world.standin.merge_as(iid, "alice").await.unwrap());
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Merged);
}

#[tokio::test]
async fn the_project_setting_decides_whether_a_skipped_pipeline_passes() {
    let world = World::with(PipelinePlan::Skip).await;
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, |facts| facts.pipeline == PipelineState::Skipped).await;
    let answer = world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
    assert!(matches!(&answer, ArmAnswer::Never { reason } if reason.contains("Skipped")), "{answer:?}");
    world.standin.set_knobs(|knobs| knobs.project.skipped_counts = true);
    assert_eq!(world.facts(iid).await.pipeline, PipelineState::Passed);
    world.standin.set_knobs(|knobs| {
        knobs.project.skipped_counts = false;
        knobs.project.pipelines_must_succeed = false;
    });
    assert_eq!(world.facts(iid).await.pipeline, PipelineState::Passed);
    assert_eq!(world.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Merged);
}

/// GitLab merges at once without a pipeline, unless the project requires one: then it refuses, or waits for it.
#[tokio::test]
async fn arming_before_the_required_pipeline_exists_merges_nothing() {
    let world = World::with(PipelinePlan::fail(Duration::from_millis(20))).await;
    world.standin.set_knobs(|knobs| knobs.pipeline_appears_ms = 5_000);
    let (head, iid) = world.proposed().await;
    let mut early = 0;
    let mut facts = world.facts(iid).await;
    while facts.pipeline == PipelineState::Absent {
        let answer = world.arm(iid, &head).await.unwrap();
        assert!(matches!(answer, ArmAnswer::NotYet { .. } | ArmAnswer::Armed | ArmAnswer::Never { .. }), "{answer:?}");
        early += u32::from(world.standin.count_calls("PUT", MERGE) > 0);
        facts = world.facts(iid).await;
    }
    assert!(early > 0, "the merge was never asked for before the pipeline was there");
    let failed = world.facts_until(iid, |facts| facts.pipeline == PipelineState::Failed).await;
    assert_eq!(failed.state, MrState::Opened);
    assert!(matches!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Never { .. } | ArmAnswer::Armed));
    assert_eq!(world.standin.git(&["rev-list", "--count", "--merges", "main"]).unwrap(), "0");
}

#[tokio::test]
async fn the_state_is_read_again_after_a_refused_merge() {
    for status in [405, 406, 422] {
        let world = World::with(PipelinePlan::None).await;
        world.standin.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
        let (head, iid) = world.proposed().await;
        world.facts_until(iid, |facts| facts.mergeability == Mergeability::Ready).await;
        let refused = |after_effect| FaultEffect::Answer {
            status,
            body: r#"{"message":"Branch cannot be merged"}"#.to_owned(),
            content_type: "application/json".to_owned(),
            headers: Vec::new(),
            after_effect,
        };
        world.standin.inject(Fault::new("PUT", MERGE, refused(false)));
        let answer = world.arm(iid, &head).await.unwrap();
        assert!(matches!(&answer, ArmAnswer::NotYet { reason } if reason.contains(&status.to_string())), "{status}: {answer:?}");
        world.standin.inject(Fault::new("PUT", MERGE, refused(true)));
        assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Merged, "{status} after the merge");
    }
}

#[tokio::test]
async fn a_retry_after_a_lost_response_finds_the_merge() {
    let world = World::with(PipelinePlan::None).await;
    world.standin.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, |facts| facts.mergeability == Mergeability::Ready).await;
    world.standin.inject(Fault::lost_answer("PUT", MERGE));
    assert!(matches!(world.arm(iid, &head).await, Err(ForgeError::Unreachable { .. })));
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Merged);
    assert_eq!(world.standin.git(&["rev-list", "--count", "--merges", "main"]).unwrap(), "1");
}

#[tokio::test]
async fn a_merge_request_with_a_conflict_never_merges() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.push("main", &[("roles/ann.json", Some("{\"role\":\"none\"}\n"))], "Meanwhile").await;
    let answer = world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
    assert!(matches!(&answer, ArmAnswer::Never { reason } if reason.contains("conflict")), "{answer:?}");
}

#[tokio::test]
async fn a_changed_target_prevents_a_fast_forward_merge() {
    let world = World::with(PipelinePlan::Hang).await;
    world.standin.set_knobs(|knobs| knobs.project.merge_method = MergeMethod::Ff);
    let (head, iid) = world.proposed().await;
    world.push("main", &[("other", Some("x"))], "Meanwhile").await;
    let answer = world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
    assert!(matches!(&answer, ArmAnswer::Never { reason } if reason.contains("fast-forward")), "{answer:?}");
}

#[tokio::test]
async fn a_draft_merges_after_the_person_removes_the_draft_mark() {
    let world = World::with(PipelinePlan::pass(Duration::from_millis(5))).await;
    let (head, iid) = world.proposed().await;
    world.edit(iid, serde_json::json!({"title": "Draft: Grant 1 access"})).await;
    let held = world.facts_until(iid, |facts| matches!(&facts.mergeability, Mergeability::Held(hold) if hold.word == "draft_status")).await;
    assert!(held.mergeability.awaited().unwrap().contains("draft"));
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Armed);
    world.edit(iid, serde_json::json!({"title": "Grant 1 access"})).await;
    world.facts_until(iid, |facts| facts.state == MrState::Merged).await;
}

#[tokio::test]
async fn missing_approvals_are_named_and_the_last_one_starts_the_merge() {
    let world = World::with(PipelinePlan::pass(Duration::from_millis(5))).await;
    world.standin.set_knobs(|knobs| knobs.project.approvals_required = 2);
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, is_checked).await;
    assert_eq!(world.arm(iid, &head).await.unwrap(), ArmAnswer::Armed);
    world.standin.approve_as(iid, "alice");
    let approvals = world.facts(iid).await.approvals.unwrap();
    assert_eq!((approvals.given, approvals.missing), (1, vec!["1 of dave (rule Reviewers)".to_owned()]));
    world.standin.approve_as(iid, "dave");
    world.facts_until(iid, |facts| facts.state == MrState::Merged).await;
}

/// GitLab 17 and 18 always refuse auto-merge if there is no pipeline; every version does after a manual one.
#[tokio::test]
async fn without_a_pending_pipeline_the_merge_is_immediate() {
    for version in [17, 18, 19] {
        let world = World::with(PipelinePlan::None).await;
        world.standin.set_knobs(|knobs| {
            knobs.gitlab_version = version;
            knobs.project.pipelines_must_succeed = false;
        });
        let (head, iid) = world.proposed().await;
        assert_eq!(world.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Merged, "GitLab {version}");
    }
    let world = World::with(PipelinePlan::Hang).await;
    world.standin.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
    let (head, iid) = world.proposed().await;
    let pipeline = world.facts_until(iid, |facts| facts.pipeline_id.is_some()).await.pipeline_id.unwrap();
    world.standin.end_pipeline(pipeline, PipelineStatus::Manual);
    assert_eq!(world.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Merged, "after a manual pipeline");
}

#[tokio::test]
async fn a_new_merge_request_waits_for_its_pipeline_to_appear() {
    let world = World::with(PipelinePlan::None).await;
    world.standin.set_knobs(|knobs| {
        knobs.opened_earlier_s = 0;
        knobs.project.pipelines_must_succeed = false;
    });
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, |facts| facts.mergeability == Mergeability::Ready).await;
    assert!(is_waiting(&world.arm(iid, &head).await.unwrap()));
    assert_eq!(world.standin.count_calls("PUT", MERGE), 0);
}

/// Up to 19.0 the call for a merge bypasses the train, and later versions do so if nothing is left to wait for.
#[tokio::test]
async fn a_project_with_merge_trains_merges_through_the_train() {
    for has_passed in [false, true] {
        let world = World::with(PipelinePlan::Hang).await;
        world.standin.set_knobs(|knobs| knobs.project.merge_trains = true);
        let plan = world.plan().await;
        let head = world.committed(&plan).await;
        let iid = world.open(&head).await;
        let pipeline = world.facts_until(iid, |facts| facts.pipeline_id.is_some()).await.pipeline_id.unwrap();
        if has_passed {
            world.standin.end_pipeline(pipeline, PipelineStatus::Success);
            world.facts_until(iid, |facts| facts.mergeability == Mergeability::Ready).await;
        }
        let answer = world.arm_until(iid, &head, |answer| !is_waiting(answer)).await;
        assert!(matches!(answer, ArmAnswer::Armed | ArmAnswer::Merged), "{answer:?}");
        world.standin.end_pipeline(pipeline, PipelineStatus::Success);
        let landed_by = world.facts_until(iid, |facts| facts.state == MrState::Merged).await.merge_commit_sha.unwrap();
        assert_eq!(world.standin.count_calls("PUT", MERGE), 0, "beside the train");
        // The merge commit has the project's message, without our trailer.
        let carried = world.carried(&plan, Some(&head), &[&landed_by]);
        assert_eq!(world.gitlab.target_contains(&world.project, &carried).await.unwrap(), Containment::Yes { commit: landed_by });
    }
}

#[tokio::test]
async fn a_merge_train_is_not_used_before_a_pipeline_exists() {
    let world = World::with(PipelinePlan::None).await;
    world.standin.set_knobs(|knobs| {
        knobs.project.merge_trains = true;
        knobs.project.pipelines_must_succeed = false;
    });
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, |facts| facts.mergeability == Mergeability::Ready).await;
    let answer = world.arm(iid, &head).await.unwrap();
    assert!(matches!(&answer, ArmAnswer::NotYet { reason } if reason.contains("merge train")), "{answer:?}");
}

#[tokio::test]
async fn a_deleted_branch_closes_the_merge_request() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, is_checked).await;
    world.gitlab.delete_branch(&world.project, BRANCH).await.unwrap();
    assert_eq!(world.arm_until(iid, &head, |answer| !is_waiting(answer)).await, ArmAnswer::Closed);
}

#[tokio::test]
async fn a_merge_request_closed_by_deleting_its_branch_is_recognized() {
    let world = World::with(PipelinePlan::Hang).await;
    let (_, iid) = world.proposed().await;
    world.standin.delete_branch_as(BRANCH, "dave").await.unwrap();
    let facts = world.facts(iid).await;
    assert_eq!((facts.state, facts.closed_by.as_deref(), facts.branch_deleted), (MrState::Closed, Some("dave"), true));
}

#[tokio::test]
async fn a_missing_right_to_merge_names_the_target_branch() {
    let world = World::with(PipelinePlan::Hang).await;
    let (head, iid) = world.proposed().await;
    world.facts_until(iid, is_checked).await;
    world.standin.set_knobs(|knobs| knobs.project.may_merge = false);
    let refused = world.arm(iid, &head).await;
    assert!(matches!(&refused, Err(ForgeError::Refused { detail }) if detail.contains("may not merge into main")), "{refused:?}");
}

#[tokio::test]
async fn a_merge_in_progress_is_not_interrupted() {
    let world = World::with(PipelinePlan::pass(Duration::from_millis(20))).await;
    world.standin.set_knobs(|knobs| knobs.merges_stuck_locked = 1);
    let (head, iid) = world.proposed().await;
    // Armed or merged at once, depending on when the pipeline ends: both get stuck.
    let mut stuck = world.facts(iid).await;
    for _ in 0..2_000 {
        if stuck.state == MrState::Locked {
            break;
        }
        world.arm(iid, &head).await.unwrap();
        stuck = world.facts(iid).await;
    }
    assert_eq!(stuck.state, MrState::Locked);
    assert_eq!(stuck.closed_by, None);
    assert!(is_waiting(&world.arm(iid, &head).await.unwrap()));
    let before = world.standin.count_calls("PUT", "/merge_requests/");
    assert_eq!(world.gitlab.withdraw(&world.project, iid).await.unwrap().state, MrState::Locked);
    assert_eq!(world.standin.count_calls("PUT", "/merge_requests/"), before, "a locked one must not be closed");
}

#[tokio::test]
async fn an_unknown_merge_request_is_not_found() {
    let world = World::new().await;
    let head = world.committed(&world.plan().await).await;
    assert!(matches!(world.arm(99, &head).await, Err(ForgeError::NotFound { what }) if what.contains("!99")));
}
