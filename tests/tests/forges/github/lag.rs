//! GitHub shows new pull requests and deleted branches late.

use adapters::forge::{ForgeError, MergeRequestPlan};
use local::github::PERSON;
use muster_tests::forge::{create, merge_request};
use serde_json::json;

use super::{as_user, refuse};
use crate::handlers::Handlers;

#[tokio::test]
async fn a_late_pull_request_gets_its_label_and_its_reviewer() {
    for (labels, reviewers) in [(vec!["access"], vec![]), (vec![], vec![PERSON])] {
        let tested = as_user().await;
        let handlers = Handlers::new(&tested).await;
        let wanted = json!({ "labels": labels, "reviewers": reviewers });
        handlers.set_partition(wanted.clone()).await;
        tested.github().await.lag_calls = 1;

        handlers.grant("ann").await;
        handlers.round().await;
        handlers.sweep_until_open().await;

        let pull = tested.github().await.pulls[0].clone();
        assert_eq!(json!({ "labels": pull.labels, "reviewers": pull.reviewers }), wanted);
    }
}

#[tokio::test]
async fn the_last_attempt_and_a_hidden_team_do_not_wait() {
    const OF_PULL: &str = "Could not resolve to a node with the global id of 'PR_1'.";
    const OF_TEAM: &str = "Could not resolve to a node with the global id of 'T_1'.";
    let tested = as_user().await;
    let commit = tested.plan(1, vec![create("access/ann", "x")]).await;
    let plain = merge_request(&commit, &tested.commit(&commit).await);

    let busy = Err(ForgeError::Busy { detail: OF_PULL.to_owned() });
    for (message, repeats_faults, expected) in [(OF_PULL, true, busy), (OF_PULL, false, Ok(1)), (OF_TEAM, true, Ok(1))] {
        refuse(&tested, "requested_reviewers", 422, message).await;
        let plan = MergeRequestPlan { reviewers: vec!["acme/writers".to_owned()], repeats_faults, ..plain.clone() };
        assert_eq!(tested.forge.ensure_merge_request(&tested.project, &plan).await.map(|pull| pull.iid), expected);
    }
}

#[tokio::test]
async fn the_trial_waits_until_github_shows_its_writes() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    tested.github().await.lag_calls = 2;

    let checks = handlers.trial().await;

    assert!(checks.iter().all(|check| check["ok"] == true), "{checks:#?}");
    assert_eq!(tested.git(&["branch", "--list", "muster-trial/*"]).await, "");
}
