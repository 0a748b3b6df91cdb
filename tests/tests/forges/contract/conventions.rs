//! The settings `labels`, `reviewers` and `message_template` of a partition.

use adapters::forge::{ForgeKind, MergeRequestPlan};
use local::gitea::User;
use muster_tests::deadline::until;
use muster_tests::forge::{Proposal, TestForge, create, merge_request};
use serde_json::{Value, json};

use crate::handlers::Handlers;

/// An account that may review.
fn reviewer(kind: ForgeKind) -> &'static str {
    if kind == ForgeKind::GitLab { "alice" } else { "paula" }
}

/// What people see on the merge request.
async fn labels_and_reviewers(tested: &TestForge, kind: ForgeKind, iid: u64) -> (Vec<String>, Vec<String>) {
    let at = iid as usize - 1;
    match kind {
        ForgeKind::GitLab => {
            let found = tested.gitlab().merge_requests().remove(at);
            (found.labels, found.reviewers)
        }
        ForgeKind::GitHub => {
            let found = tested.github().await.pulls[at].clone();
            (found.labels, found.reviewers)
        }
        ForgeKind::Gitea => {
            let found = tested.call_gitea(User::Admin, "GET", &format!("/pulls/{iid}"), Value::Null).await;
            let names = |list: &str, member: &str| -> Vec<String> {
                found[list].as_array().into_iter().flatten().map(|one| one[member].as_str().expect("a name").to_owned()).collect()
            };
            (names("labels", "name"), [names("requested_reviewers", "login"), names("requested_reviewers_teams", "name")].concat())
        }
    }
}

pub async fn a_batch_gets_its_labels_and_reviewers_and_unknown_ones_stop_nothing(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let handlers = Handlers::new(&tested).await;
    if kind == ForgeKind::Gitea {
        tested.call_gitea(User::Admin, "POST", "/labels", json!({ "name": "team access", "color": "#00aabb" })).await;
    }
    let reviewers = ["unknown", "acme/unknown", reviewer(kind), "acme/writers"];
    handlers.set_partition(json!({ "labels": ["new", "team access"], "reviewers": reviewers })).await;
    let request = handlers.grant("ann").await;
    handlers.round().await;
    let batch = until("the merge request", async || {
        handlers.sweep().await;
        handlers.active().await.filter(|batch| batch.mr_iid.is_some())
    })
    .await;

    let (labels, reviewers) = labels_and_reviewers(&tested, kind, batch.mr_iid.expect("a number")).await;
    // Gitea creates no label, and GitLab has no teams as reviewers.
    assert_eq!(labels, if kind == ForgeKind::Gitea { vec!["team access"] } else { vec!["new", "team access"] });
    assert_eq!(reviewers, if kind == ForgeKind::GitLab { vec!["alice"] } else { vec!["paula", "writers"] });
    tested.let_pipeline_pass(batch.head_sha.as_deref().expect("a commit")).await;
    until("the merge", async || {
        handlers.sweep().await;
        (handlers.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
}

pub async fn a_second_attempt_asks_the_reviewers_and_keeps_an_approval(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let with_reviewer = |plain: MergeRequestPlan| MergeRequestPlan { reviewers: vec![reviewer(kind).to_owned()], ..plain };
    // GitLab takes the reviewers in the call that opens the merge request. Elsewhere, an attempt can end between the two calls.
    let plan = tested.plan(1, vec![create("access/ann", "x")]).await;
    let head = tested.commit(&plan).await;
    let plain = merge_request(&plan, &head);
    let first = if kind == ForgeKind::GitLab { with_reviewer(plain.clone()) } else { plain.clone() };
    let iid = tested.forge.ensure_merge_request(&tested.project, &first).await.expect("a merge request").iid;
    let again = async || tested.forge.ensure_merge_request(&tested.project, &with_reviewer(plain.clone())).await.expect("an answer").iid;
    assert_eq!(again().await, iid);
    assert_eq!(labels_and_reviewers(&tested, kind, iid).await.1, [reviewer(kind)]);
    if kind == ForgeKind::Gitea {
        let route = format!("/pulls/{iid}/reviews");
        tested.call_gitea(User::Person, "POST", &route, json!({ "event": "APPROVED" })).await;
        let before = tested.call_gitea(User::Admin, "GET", &route, Value::Null).await;
        again().await;
        assert_eq!(tested.call_gitea(User::Admin, "GET", &route, Value::Null).await, before);
    }
    tested.land(&Proposal { plan, head, iid }).await;
}

pub async fn the_trailers_of_a_template_end_the_commit_and_the_merge(kind: ForgeKind) {
    const SIGNED: &str = "Signed-off-by: Muster <muster@example.com>";
    let tested = TestForge::new(kind).await;
    let handlers = Handlers::new(&tested).await;
    tested.remove_ci().await;
    handlers.set_partition(json!({ "required_checks": [], "message_template": format!("chore(access): {{changes}}\n\n{SIGNED}") })).await;
    let request = handlers.grant("ann").await;
    until("the merge", async || {
        handlers.round().await;
        handlers.sweep().await;
        (handlers.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
    for commit in ["main", "main^2"] {
        let read = tested.git(&["log", "-1", "--format=%s%n%(trailers)", commit]).await;
        let read = Vec::from_iter(model::message::restrictions::Restrictions::other_lines(&read)).join("\n");
        assert!(read.starts_with(&format!("chore(access): 1 request\n{SIGNED}\nMuster-Batch: ")), "{read}");
    }
}
