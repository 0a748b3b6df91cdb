//! Settings and behaviour that only Gitea has.

use std::time::Duration;

use adapters::forge::gitea::Gitea;
use adapters::forge::{
    ArmAnswer, CommitAnswer, Containment, Forge, ForgeError, ForgeKind, JobFailure, MergeAnswer, Mergeability, MrState, PipelineState,
    ProjectRef,
};
use local::gitea::{Status, User};
use muster_tests::deadline::until;
use serde_json::{Value, json};

use muster_tests::forge::{PipelineEnd, TestForge, create, options};

const PROTECTION: &str = "/branch_protections/main";

/// A client that remembers no settings.
fn new_client(tested: &TestForge) -> Gitea {
    Gitea::new(options(tested.forge.place(), tested.gitea().gitea().token(User::Muster))).expect("a client")
}

#[tokio::test]
async fn git_finds_the_batch_after_each_merge_style() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    for (batch, style, parents) in [(1, "squash", 1), (2, "rebase", 1), (3, "rebase-merge", 2), (4, "fast-forward-only", 1)] {
        let settings = json!({ "has_pull_requests": true, "default_merge_style": style, "default_delete_branch_after_merge": true });
        tested.call_gitea(User::Admin, "PATCH", "", settings).await;
        assert_eq!(tested.forge.preflight(&tested.project).await.expect("an answer").refusals, [""; 0]);
        let mut proposal = tested.propose(batch).await;
        tested.push("main", &[("other.txt", Some(style))]).await;
        if style == "fast-forward-only" {
            tested.facts_when(&proposal, "the need of a rebase", |facts| facts.mergeability == Mergeability::NeedsRebase).await;
            proposal = tested.propose(5).await;
        }
        let named = tested.land(&proposal).await.merge_commit_sha;
        for named in [named, None] {
            assert_eq!(tested.contains(&proposal, "reader\n", named).await, Containment::Yes { commit: tested.head().await }, "{style}");
        }
        assert_eq!(tested.git(&["log", "-1", "--format=%P", "main"]).await.split(' ').count(), parents, "{style}");
        assert_eq!(tested.git(&["rev-parse", &proposal.plan.branch]).await, proposal.head, "the branch stays");
    }
}

#[tokio::test]
async fn a_tag_with_the_name_of_the_target_branch_does_not_make_a_batch_merged() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let proposal = tested.propose(1).await;
    tested.call_gitea(User::Person, "POST", "/tags", json!({ "tag_name": "main", "target": proposal.head })).await;
    assert_eq!(tested.forge.is_on_target(&tested.project, &proposal.head).await, Ok(false));
    assert_eq!(tested.contains(&proposal, "reader\n", Some(proposal.head.clone())).await, Containment::No);
}

#[tokio::test]
async fn a_persons_squash_without_the_trailer_is_found_by_its_content() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let proposal = tested.propose(1).await;
    tested.let_pipeline_pass(&proposal.head).await;
    let squash = async || tested.gitea().call(User::Person, "POST", "/pulls/1/merge", json!({ "Do": "squash" })).await.ok()?.ok().ok();
    until("the squash", squash).await;
    assert!(!tested.git(&["log", "main"]).await.contains("Muster-Batch"));
    let named = tested.facts_when(&proposal, "the merge", |facts| facts.state == MrState::Merged).await.merge_commit_sha;
    assert_eq!(tested.contains(&proposal, "reader\n", named).await, Containment::Yes { commit: tested.head().await });
}

#[tokio::test]
async fn nothing_merges_unless_named_checks_have_passed() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let proposal = tested.propose(1).await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits, "no check yet is not a pass");
    for status in [Status::Pending, Status::Failure, Status::Error] {
        tested.gitea().post_status(&proposal.head, status).await.expect("a status");
        assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
    }
    let facts = tested.facts_when(&proposal, "the error", |facts| facts.pipeline == PipelineState::Failed).await;
    assert!(matches!(tested.forge.job_failure(&tested.project, &facts).await, Ok(JobFailure::Infrastructure { .. })));

    tested.call_gitea(User::Admin, "DELETE", PROTECTION, Value::Null).await;
    let refusals = tested.forge.preflight(&tested.project).await.expect("an answer").refusals;
    assert!(matches!(&refusals[..], [one] if one.starts_with("The branch main requires no status check")), "{refusals:?}");
    tested.let_pipeline_pass(&proposal.head).await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
}

#[tokio::test]
async fn a_protection_without_names_needs_all_checks_whatever_the_partition_says() {
    let mut tested = TestForge::new(ForgeKind::Gitea).await;
    tested.call_gitea(User::Admin, "PATCH", PROTECTION, json!({ "enable_status_check": true, "status_check_contexts": [] })).await;
    let proposal = tested.propose(1).await;
    tested.project.required_checks = Some(Vec::new());
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
    tested.project.required_checks = Some(vec!["more".to_owned()]);
    tested.let_pipeline_fail(&proposal.head).await;
    tested.facts_when(&proposal, "the failure", |facts| facts.pipeline == PipelineState::Failed).await;
}

#[tokio::test]
async fn a_push_after_the_last_read_stops_the_merge() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let proposal = tested.propose(1).await;
    let foreign = tested.push(&proposal.plan.branch, &[("roles/more.txt", Some("admin\n"))]).await;
    tested.let_pipeline_pass(&foreign).await;
    let merge = async || match tested.forge.merge(&tested.project, proposal.iid, &proposal.head, "Merge").await {
        Ok(MergeAnswer::NotYet { reason }) => reason.contains("head out of date").then_some(()),
        other => panic!("{other:?}"),
    };
    until("the refusal", merge).await;
    assert_eq!(tested.head().await, proposal.plan.start_sha);
}

#[tokio::test]
async fn a_close_is_not_final_at_once_if_a_merge_was_possible() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let client = new_client(&tested).with_close_delay(Duration::MAX);
    for (batch, end, expected) in [(1, PipelineEnd::Passed, MrState::Locked), (2, PipelineEnd::Failed, MrState::Closed)] {
        let proposal = tested.propose(batch).await;
        tested.end_pipeline(&proposal.head, end).await;
        assert_eq!(client.withdraw(&tested.project, proposal.iid).await.expect("an answer").state, expected);
    }
}

#[tokio::test]
async fn a_required_check_is_found_behind_a_page_of_optional_ones() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let proposal = tested.propose(1).await;
    tested.let_pipeline_pass(&proposal.head).await;
    for number in 0..50 {
        let status = json!({ "context": format!("optional/{number}"), "state": "success" });
        tested.call_gitea(User::Person, "POST", &format!("/statuses/{}", proposal.head), status).await;
    }
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Merged);
}

#[tokio::test]
async fn a_refused_path_or_a_protected_file_blames_the_content() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let answer = tested.forge.ensure_commit(&tested.project, &tested.plan(2, vec![create("README.md/x", "x")]).await).await;
    assert!(matches!(answer, Ok(CommitAnswer::Refused { .. })), "{answer:?}");
    tested.call_gitea(User::Admin, "PATCH", PROTECTION, json!({ "protected_file_patterns": "roles/*.txt" })).await;
    let proposal = tested.propose(1).await;
    tested.let_pipeline_pass(&proposal.head).await;
    let answer = tested.order_merge(&proposal).await;
    assert!(matches!(&answer, ArmAnswer::Never { reason } if reason.starts_with("ContentRefused")), "{answer:?}");
}

#[tokio::test]
async fn a_renamed_repository_is_followed_but_another_one_with_its_name_is_not() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let head = tested.head().await;
    let replaced = ProjectRef { id: Some(1_000_000), ..tested.project.clone() };
    assert!(matches!(tested.forge.target_head(&replaced).await, Err(ForgeError::NotFound { .. })));
    tested.call_gitea(User::Admin, "PATCH", "", json!({ "name": format!("renamed-{}", tested.gitea().id()) })).await;
    assert!(tested.forge.target_head(&tested.project).await.err().is_none_or(|error| error.is_transient()));
    assert_eq!(tested.forge.target_head(&tested.project).await, Ok(head));
}

#[tokio::test]
async fn the_preflight_names_each_scope_that_the_token_lacks() {
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let gitea = tested.gitea().gitea();
    let name = format!("reader{}", tested.gitea().id());
    let password = "only-for-this-test";
    let account = json!({ "username": name, "email": format!("{name}@example.com"), "password": password, "must_change_password": false });
    gitea.call(User::Admin, "POST", "/admin/users", account).await.and_then(|answer| answer.ok()).expect("a user");
    tested.call_gitea(User::Admin, "PUT", &format!("/collaborators/{name}"), json!({ "permission": "write" })).await;
    let call = reqwest::Client::new().post(format!("{}/api/v1/users/{name}/tokens", gitea.url())).basic_auth(&name, Some(password));
    let answer = call.json(&json!({ "name": "reads", "scopes": ["read:repository"] })).send().await.expect("an answer");
    let token: Value = answer.json().await.expect("JSON");
    let client = Gitea::new(options(gitea.url(), token["sha1"].as_str().expect("a token"))).expect("a client");
    let refusals = client.preflight(&tested.project).await.expect("an answer").refusals;
    assert!(matches!(&refusals[..], [one, other] if one.contains("write:repository") && other.contains("read:issue")), "{refusals:?}");
}

#[tokio::test]
async fn a_warning_or_a_cancellation_of_another_ci_system_merges_nothing() {
    use adapters::forge::PipelineState::{Canceled, Failed};
    use adapters::forge::TargetHealth::{Green, Red};
    let tested = TestForge::new(ForgeKind::Gitea).await;
    let proposal = tested.propose(1).await;
    let target = tested.head().await;
    for (state, description, of_batch, of_target) in [
        ("warning", "This commit has test failures", Failed, Red),
        ("warning", "Pipeline was rejected", Canceled, Green),
        ("failure", "Pipeline was canceled", Canceled, Green),
        ("failure", "The build was aborted", Failed, Red),
    ] {
        for commit in [&proposal.head, &target] {
            let status = json!({ "context": local::gitea::CHECK, "state": state, "description": description });
            tested.call_gitea(User::Admin, "POST", &format!("/statuses/{commit}"), status).await;
        }
        assert_eq!(tested.facts_when(&proposal, "the facts", |_| true).await.pipeline, of_batch, "{description}");
        assert_eq!(tested.order_merge(&proposal).await, adapters::forge::ArmAnswer::Waits, "{description}");
        assert_eq!(tested.forge.target_health(&tested.project, &target).await, Ok(of_target), "{description}");
    }
}
