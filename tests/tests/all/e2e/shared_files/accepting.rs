//! A merge that changed the rendered content: members whose change is there are merged, and an operator may accept the branch as it is.

use muster_tests::journey::stop_at;

use super::*;

async fn order(journey: &Journey, action: &str, batch: BatchId) -> Value {
    let mut event = json!({ "action": action, "actor": "ann@example.com", "reason": "looked at it", "batch_id": batch });
    if action != "accept" {
        event["confirm_not_merged"] = json!(true);
    }
    ops::handle(&journey.relay, event, stop_at()).await.expect("the database answers")
}

#[tokio::test]
async fn a_file_changed_by_the_merge_fails_only_its_own_request() {
    let journey = with_team().await;
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    let ann = journey.world.admitted(joins("ann")).await;
    let ben = journey.world.admitted(muster_tests::grant("ben", "elsewhere")).await;
    landed(&journey).await;
    assert_eq!((journey.status_of(&ann).await.as_str(), journey.status_of(&ben).await.as_str()), ("MERGED", "FAILED"));
    assert!(message_of(&journey, &ben).await.contains("access/elsewhere/ben.json"));
    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL").await, 0);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_manual_merge_without_the_entry_does_not_count_as_merged() {
    let journey = with_team().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let ann = journey.world.admitted(joins("ann")).await;
    let batch = journey.claimed().await;
    let branch = journey.forge.merge_requests()[0].source_branch.clone();
    // `git merge -s ours`: a colleague resolved a conflict and kept none of the batch's changes.
    let merge = [
        "-c",
        "user.name=dora",
        "-c",
        "user.email=dora@example.com",
        "commit-tree",
        "main^{tree}",
        "-p",
        "main",
        "-p",
        &branch,
        "-m",
        "Merge",
    ];
    let merged = journey.forge.git(&merge).expect("a commit");
    journey.forge.git(&["update-ref", "refs/heads/main", &merged]).expect("a branch");
    journey.settle_until(batch, Progress::Blocked).await;
    assert_eq!((journey.status_of(&ann).await.as_str(), team(&journey).as_str()), ("IN_BATCH", WRITTEN));
    assert_eq!(order(&journey, "accept", batch).await["outcome"], "done");
    assert_eq!((journey.status_of(&ann).await.as_str(), journey.binding_of("ann", "core").await.as_str()), ("REJECTED", "REJECTED"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_operator_can_accept_a_merge_with_other_content() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    let ann = journey.world.admitted(muster_tests::grant("ann", "core")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Blocked).await;
    for way_out in ["abort", "requeue"] {
        let refused = order(&journey, way_out, batch).await;
        assert!(refused["outcome"] == "refused" && refused["reason"].as_str().is_some_and(|said| said.contains("accept")), "{refused}");
    }
    let done = order(&journey, "accept", batch).await;
    assert_eq!((&done["outcome"], &done["after"]["status"]), (&json!("done"), &json!("SUCCEEDED")), "{done}");
    assert_eq!((journey.status_of(&ann).await.as_str(), journey.binding_of("ann", "core").await.as_str()), ("MERGED", "ACTIVE"));
    assert_eq!(order(&journey, "accept", batch).await["outcome"], "already");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn accepting_a_branch_rejects_requests_that_are_not_on_it() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    let requests = [
        journey.world.admitted(muster_tests::grant("ann", "core")).await,
        journey.world.admitted(muster_tests::grant("ben", "core")).await,
    ];
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Blocked).await;
    journey.forge.push_as("dora", "main", &[("access/core/ben.json", None)], "Not ben").await.expect("a push");
    assert_eq!(order(&journey, "accept", batch).await["outcome"], "done");
    assert_eq!((journey.status_of(&requests[0]).await.as_str(), journey.status_of(&requests[1]).await.as_str()), ("MERGED", "REJECTED"));
    journey.world.assert_invariants().await;
}
