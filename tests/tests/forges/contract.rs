//! What the pipeline needs of every forge. Each rule runs on the stand-ins for GitLab and GitHub, and on a real Gitea.

mod apply;
mod changes;
mod conventions;
mod gitea_only;
mod jobs;
mod objections;
mod queues;
mod red_checks;
mod required_checks;
pub mod reverts;
mod reviewers;
mod waiting;

use crate::handlers::Handlers;
use adapters::forge::{
    ArmAnswer, CommitAnswer, Containment, Depth, EDITED_BYTES_MAX, FileAction, FileContent, ForgeError, ForgeKind, JobFailure, Kind,
    Mergeability, MrState, PathQuery, PipelineState, ProjectRef, Rerun, TargetHealth,
};
use apply::each_check_of_a_commit_on_the_target_has_its_newest_result;
use changes::all_changed_files_are_listed_and_one_costs_few_calls;
use conventions::{
    a_batch_gets_its_labels_and_reviewers_and_unknown_ones_stop_nothing, a_second_attempt_asks_the_reviewers_and_keeps_an_approval,
    the_trailers_of_a_template_end_the_commit_and_the_merge,
};
use jobs::{
    a_cancelled_pipeline_is_no_failure, a_gate_is_judged_by_the_jobs_before_it,
    a_skipped_job_passes_only_if_the_other_jobs_of_its_run_have_passed, the_end_of_the_log_of_the_failed_job_is_read,
};
use local::gitea::User;
use model::request::blob_id;
use muster_tests::forge::{TestForge, client, create, merge_request};
use objections::{an_objection_outlives_a_force_push_and_a_withdrawn_one_does_not, an_objection_outlives_a_withdrawal_and_a_requeue};
use queues::a_request_that_fails_only_in_the_merge_queue_is_found;
use red_checks::{
    a_ci_that_reports_nothing_delays_the_merge_by_a_minute, a_new_ci_is_awaited_and_its_red_check_stops_the_merge,
    a_repository_without_a_ci_waits_for_no_check, each_check_of_a_new_ci_must_pass, only_a_declaration_lets_a_batch_merge_over_a_red_check,
};
use required_checks::{
    a_partition_never_weakens_what_the_forge_requires, a_partition_without_checks_merges_at_the_first_order,
    the_checks_that_a_partition_names_must_pass,
};
use reverts::a_revert_behind_a_merge_and_a_thousand_commits_stays;
use reviewers::{
    a_bot_may_add_generated_paths_and_no_other_file, a_hotfix_in_the_new_base_stays, a_newer_value_replaces_an_older_one_before_the_review,
    a_withdrawn_request_leaves_the_merge_request_and_one_comment_says_so, an_approved_batch_keeps_its_merge_request_when_it_is_outdated,
};
use serde_json::json;
use waiting::{a_long_wait_for_a_review_reaches_its_goal, an_objection_stops_the_merge_and_why_names_the_reviewer};

macro_rules! on_every_forge {
    ($($rule:ident),+ $(,)?) => {
        on_every_forge!(gitlab = GitLab: $($rule)+);
        on_every_forge!(gitea = Gitea: $($rule)+);
        on_every_forge!(github = GitHub: $($rule)+);
    };
    ($module:ident = $kind:ident: $($rule:ident)+) => {
        mod $module {
            $(#[tokio::test]
            async fn $rule() {
                super::$rule(super::ForgeKind::$kind).await;
            })+
        }
    };
}

on_every_forge! {
    files_are_read_completely_and_exactly,
    many_files_are_read_in_one_call_and_none_is_lost_or_changed,
    all_changed_files_are_listed_and_one_costs_few_calls,
    a_repeated_commit_is_made_once_and_a_foreign_one_is_recognized,
    a_branch_begins_with_its_commit_and_only_at_its_start,
    a_branch_has_one_merge_request_in_any_state,
    a_batch_gets_its_labels_and_reviewers_and_unknown_ones_stop_nothing,
    a_second_attempt_asks_the_reviewers_and_keeps_an_approval,
    the_trailers_of_a_template_end_the_commit_and_the_merge,
    the_facts_say_who_ended_a_merge_request,
    a_commit_merges_after_its_pipeline_has_passed_and_git_finds_it,
    a_failed_pipeline_merges_nothing_and_blames_the_content,
    a_partition_without_checks_merges_at_the_first_order,
    the_checks_that_a_partition_names_must_pass,
    a_partition_never_weakens_what_the_forge_requires,
    a_new_ci_is_awaited_and_its_red_check_stops_the_merge,
    a_ci_that_reports_nothing_delays_the_merge_by_a_minute,
    a_repository_without_a_ci_waits_for_no_check,
    each_check_of_a_new_ci_must_pass,
    only_a_declaration_lets_a_batch_merge_over_a_red_check,
    a_request_that_fails_only_in_the_merge_queue_is_found,
    a_cancelled_pipeline_is_no_failure,
    a_skipped_job_passes_only_if_the_other_jobs_of_its_run_have_passed,
    a_gate_is_judged_by_the_jobs_before_it,
    the_end_of_the_log_of_the_failed_job_is_read,
    a_foreign_head_is_not_merged,
    a_bot_may_add_generated_paths_and_no_other_file,
    a_hotfix_in_the_new_base_stays,
    an_approved_batch_keeps_its_merge_request_when_it_is_outdated,
    a_withdrawn_request_leaves_the_merge_request_and_one_comment_says_so,
    a_newer_value_replaces_an_older_one_before_the_review,
    an_objection_stops_the_merge_and_why_names_the_reviewer,
    an_objection_outlives_a_withdrawal_and_a_requeue,
    an_objection_outlives_a_force_push_and_a_withdrawn_one_does_not,
    a_long_wait_for_a_review_reaches_its_goal,
    a_conflict_is_reported,
    a_branch_in_the_way_is_named_and_a_tag_stops_nothing,
    a_hotfix_rejects_a_waiting_change_with_its_commit_and_author,
    a_revert_behind_a_merge_and_a_thousand_commits_stays,
    a_force_push_removes_a_commit_from_the_target,
    the_targets_own_pipelines_give_its_health,
    each_check_of_a_commit_on_the_target_has_its_newest_result,
    a_wrong_token_or_name_is_an_error_and_never_an_absence,
    the_preflight_reports_a_demand_for_signatures,
    a_trial_passes_and_leaves_nothing_behind,
}

async fn files_are_read_completely_and_exactly(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let TestForge { forge, project, .. } = &tested;
    let odd = "main/ann%40x + ö#?.txt";
    let text = "<b> \r\n";
    let mut paths: Vec<String> = (0..35).map(|number| format!("teams/{}/{number}.txt", number % 7)).collect();
    paths.push(odd.to_owned());
    let commit = tested.push("main", &paths.iter().map(|path| (path.as_str(), Some(text))).collect::<Vec<_>>()).await;
    tested.push("main", &[(odd, Some("later"))]).await;

    let asked = paths.iter().map(String::as_str).chain(["teams/1", "teams/1/no.txt", "no/no.txt", "teams/1/1.txt/below"]);
    let queries: Vec<PathQuery> = asked.map(|path| PathQuery { path: path.to_owned(), hash: path == odd }).collect();
    let found = forge.existing_paths(project, &commit, &queries).await.expect("an answer");
    assert_eq!((found.len(), found["teams/1"].kind), (paths.len() + 1, Kind::Folder));
    assert!(paths.iter().all(|path| found[path].kind == Kind::File && found[path].blob_id == blob_id(text)), "{found:?}");
    assert_eq!(found[odd].sha256.as_deref(), Some("5f0b466d94e90bd7e3beae425be906ca6fbdc268d65a85960e2d35e1626bf9dc"));
    assert_eq!(forge.read_file(project, &commit, odd, &blob_id(text)).await, Ok(FileContent::Text(text.to_owned())));

    let list = async |folder, depth| forge.list_folder(project, &commit, folder, depth).await.expect("an answer");
    assert_eq!(
        [list("teams", Depth::One).await.len(), list("teams", Depth::All).await.len(), list("no", Depth::All).await.len()],
        [7, 42, 0]
    );
    assert_eq!(list("main", Depth::Calls(1)).await[0].path, odd);
    assert!(list("", Depth::One).await.iter().any(|entry| entry.path == "teams"));
}

/// An archive would leave out or change these files. GraphQL cuts the long one.
async fn many_files_are_read_in_one_call_and_none_is_lost_or_changed(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let TestForge { forge, project, .. } = &tested;
    // Git sends such similar files as deltas.
    let team = |number: usize| format!("# $Format:%H$\n{}  - person-{number}\n", "  - somebody@example.com\n".repeat(20));
    let mut files: Vec<(String, String)> = (0..12).map(|number| (format!("teams/{number} ö#?.yaml"), team(number))).collect();
    let others = [("same", team(0)), ("empty", String::new()), ("long", "é\n".repeat(1_000)), ("large", "a".repeat(EDITED_BYTES_MAX + 1))];
    files.extend(others.map(|(name, text)| (format!("teams/{name}"), text)));
    tested.push("main", &files.iter().map(|(path, text)| (path.as_str(), Some(text.as_str()))).collect::<Vec<_>>()).await;
    let commit = tested.push("main", &[(".gitattributes", Some("teams/1* export-ignore\n*.yaml export-subst eol=crlf\n"))]).await;
    tested.push("main", &[("teams/same", Some("later"))]).await;

    let asked: Vec<(String, String)> = files.iter().map(|(path, text)| (path.clone(), blob_id(text))).collect();
    let before = forge.calls();
    let mut texts = pipeline::contents::texts(project.at(&**forge, &commit), &asked).await.expect("an answer");
    let calls = forge.calls() - before;
    assert!(texts.pop().is_some_and(|large| large.is_err_and(|why| why.contains("more than 4194304 bytes"))));
    assert_eq!(texts, files[..files.len() - 1].iter().map(|(_, text)| Ok(text.clone())).collect::<Vec<_>>());
    assert!(calls <= 5, "one call for all, and some for the repository and the two long files, but not {calls}");
}

async fn a_repeated_commit_is_made_once_and_a_foreign_one_is_recognized(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    tested.push("main", &[("old.txt", Some("old\n")), ("gone.txt", Some("old\n"))]).await;
    let update = FileAction::Update { path: "old.txt".into(), content: "new \r\n".into() };
    let plan = tested.plan(1, vec![create("a/empty.txt", ""), update, FileAction::Delete { path: "gone.txt".into() }]).await;
    let attempt = || tested.forge.ensure_commit(&tested.project, &plan);
    let (one, other) = tokio::join!(attempt(), attempt());
    tested.push("main", &[("old.txt", Some("the target has moved\n"))]).await;
    let head = tested.commit(&plan).await;
    // Gitea can refuse one attempt before it lists the branch of the other.
    for answer in [one, other].into_iter().flatten().filter(|answer| *answer != CommitAnswer::Unlisted) {
        assert_eq!(answer, CommitAnswer::Committed { head_sha: head.clone() });
    }
    assert_eq!(tested.git(&["log", "-1", "--format=%H %P", &plan.branch]).await, format!("{head} {}", plan.start_sha));
    assert_eq!(tested.git(&["diff", "--name-status", &plan.start_sha, &head]).await, "A\ta/empty.txt\nD\tgone.txt\nM\told.txt");
    assert_eq!(tested.git(&["rev-parse", &format!("{head}:old.txt")]).await, blob_id("new \r\n"));

    let head_sha = tested.push(&plan.branch, &[("more.txt", Some("x"))]).await;
    assert_eq!(attempt().await, Ok(CommitAnswer::Foreign { head_sha }));
    for _ in 0..2 {
        assert_eq!(tested.forge.delete_branch(&tested.project, &plan.branch).await, Ok(()));
    }
    assert_eq!(tested.git(&["branch", "--list", "muster/*"]).await, "");
}

/// A push of the start commit would run its pipeline again, and replace the result of the target branch.
async fn a_branch_begins_with_its_commit_and_only_at_its_start(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    // Gitea keeps this log by itself.
    if kind != ForgeKind::Gitea {
        tested.git(&["config", "core.logAllRefUpdates", "true"]).await;
    }
    let plan = tested.plan(1, vec![create("a.txt", "a")]).await;
    let late = tested.plan(2, vec![create("b.txt", "b")]).await;
    let head = tested.commit(&plan).await;
    assert_eq!(tested.git(&["reflog", "show", "--format=%H", &plan.branch]).await, head);

    tested.push("main", &[("other.txt", Some("x"))]).await;
    let answer = tested.forge.ensure_commit(&tested.project, &late).await.expect("an answer");
    if kind == ForgeKind::Gitea {
        assert_eq!((answer, tested.git(&["branch", "--list", &late.branch]).await), (CommitAnswer::TargetMoved, String::new()));
    } else {
        assert_eq!(tested.git(&["reflog", "show", "--format=%P", &late.branch]).await, late.start_sha);
    }
}

async fn a_branch_has_one_merge_request_in_any_state(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let TestForge { forge, project, .. } = &tested;
    let plan = tested.plan(1, vec![create("a.txt", "a")]).await;
    let request = merge_request(&plan, &tested.commit(&plan).await);
    assert_eq!(forge.observe(project, &plan.branch, None).await, Ok(None));
    assert_eq!(forge.observe(project, &plan.branch, Some(99)).await, Ok(None));
    let ensure = || forge.ensure_merge_request(project, &request);
    let at_once: [_; 3] = tokio::join!(ensure(), ensure(), ensure()).into();
    let kept = ensure().await.expect("it is open");
    assert!(at_once.iter().flatten().all(|answer| *answer == kept), "{at_once:?}");
    let open = async |prefix| forge.open_with_prefix(project, prefix).await.expect("a list").iter().map(|one| one.iid).collect::<Vec<_>>();
    assert_eq!((open("muster/default/").await, open("muster/other/").await), (vec![kept.iid], vec![]));

    for _ in 0..2 {
        let facts = forge.withdraw(project, kept.iid).await.expect("it closes");
        assert_eq!((facts.state, facts.closed_by_us), (MrState::Closed, true));
    }
    assert_eq!(forge.observe(project, &plan.branch, None).await.expect("an answer").map(|facts| facts.iid), Some(kept.iid));
    assert_eq!((ensure().await, open("muster/").await), (Ok(kept), vec![]));
}

async fn the_facts_say_who_ended_a_merge_request(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let closed = tested.propose(1).await;
    let deleted = tested.propose(2).await;
    tested.close_by_hand(&closed).await;
    tested.delete_by_hand(&deleted.plan.branch).await;
    // A forge that cannot tell a deleted branch from a close reports a close.
    for (proposal, branch_deleted) in [(closed, false), (deleted, kind == ForgeKind::GitLab)] {
        let facts = tested.facts_when(&proposal, "the close", |facts| facts.state == MrState::Closed).await;
        assert_eq!((facts.closed_by.as_deref(), facts.closed_by_us, facts.branch_deleted), (Some("paula"), false, branch_deleted));
        assert_eq!((&facts.source_branch, tested.order_merge(&proposal).await), (&proposal.plan.branch, ArmAnswer::Closed));
    }
}

async fn a_commit_merges_after_its_pipeline_has_passed_and_git_finds_it(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let proposal = tested.propose(1).await;
    tested.push("main", &[("other.txt", Some("no conflict"))]).await;
    let waits = if tested.forge.has_auto_merge() { ArmAnswer::Armed } else { ArmAnswer::Waits };
    assert_eq!(tested.order_merge(&proposal).await, waits);
    assert!(!tested.forge.disarm(&tested.project, proposal.iid).await.expect("an answer").armed);
    assert_eq!(tested.contains(&proposal, "reader\n", Some(proposal.head.clone())).await, Containment::No);

    let named = tested.land(&proposal).await.merge_commit_sha;
    let commit = tested.head().await;
    tested.push("main", &[("roles/1.txt", Some("changed later"))]).await;
    for named in [named, None] {
        assert_eq!(tested.contains(&proposal, "reader\n", named.clone()).await, Containment::Yes { commit: commit.clone() });
        let other = Containment::OtherContent { commit: commit.clone(), paths: vec!["roles/1.txt".into()] };
        assert_eq!(tested.contains(&proposal, "admin\n", named).await, other);
    }
    assert_eq!(tested.forge.withdraw(&tested.project, proposal.iid).await.expect("an answer").state, MrState::Merged);
    assert_eq!(tested.forge.has_opened(&tested.project, proposal.iid).await, Ok(true));
    let merged = tested.forge.merged_since(&tested.project, model::moment::Moment::EPOCH).await;
    assert_eq!(merged, Ok(vec![pipeline::forge::MergedBranch { name: proposal.plan.branch.clone(), commit }]));
    assert_eq!(tested.git(&["rev-parse", &proposal.plan.branch]).await, proposal.head, "the branch stays");
}

async fn a_failed_pipeline_merges_nothing_and_blames_the_content(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let proposal = tested.propose(1).await;
    tested.let_pipeline_fail(&proposal.head).await;
    let facts = tested.facts_when(&proposal, "the failure", |facts| facts.pipeline == PipelineState::Failed).await;
    assert!(matches!(tested.order_merge(&proposal).await, ArmAnswer::Never { .. } | ArmAnswer::Waits));
    assert_eq!(tested.head().await, proposal.plan.start_sha);
    let failure = tested.forge.job_failure(&tested.project, &facts).await.expect("an answer");
    match tested.forge.run_again(&tested.project, &facts).await.expect("an answer") {
        Rerun::Started => assert_eq!(failure, JobFailure::Script { runs: 1 }),
        Rerun::Impossible => assert_eq!(failure, JobFailure::ScriptWithoutRerun),
    }
}

async fn a_foreign_head_is_not_merged(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let proposal = tested.propose(1).await;
    tested.order_merge(&proposal).await;
    let head_sha = tested.push(&proposal.plan.branch, &[("roles/more.txt", Some("admin\n"))]).await;
    tested.let_pipeline_pass(&head_sha).await;
    tested.facts_when(&proposal, "a green foreign head", |facts| facts.pipeline == PipelineState::Passed).await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::ForeignHead { head_sha });
    assert_eq!(tested.head().await, proposal.plan.start_sha);
}

async fn a_hotfix_rejects_a_waiting_change_with_its_commit_and_author(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let path = "access/apps/shop.yaml";
    tested.push("main", &[(path, Some("tag: v40\n"))]).await;
    let handlers = Handlers::new(&tested).await;
    handlers.order("pause", json!({ "partition": "default" })).await;
    let change = handlers.world.admitted(muster_tests::set("shop", &[("tag", "v41")])).await;
    assert_eq!(handlers.round().await["outcome"], "paused");
    let hotfix = tested.push("main", &[(path, Some("tag: v42-hotfix\n"))]).await;
    tested.push("main", &[("notes.txt", Some("later"))]).await;
    handlers.order("resume", json!({ "partition": "default" })).await;
    handlers.round().await;
    let author = tested.git(&["log", "-1", "--format=%an", &hotfix]).await;
    let said: Option<String> = handlers.world.scalar("SELECT message FROM operation WHERE operation_id = ?", (&change,)).await;
    assert!(said.as_ref().is_some_and(|said| said.starts_with(&format!("commit {hotfix} by {} changed", author.trim()))), "{said:?}");
    assert_eq!(handlers.status_of(&change).await, "REJECTED");
}

async fn a_conflict_is_reported(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let proposal = tested.propose(1).await;
    tested.push("main", &[("roles/1.txt", Some("writer\n"))]).await;
    let conflicts = [Mergeability::Conflict, Mergeability::MaybeConflict];
    assert_eq!(tested.facts_when(&proposal, "the conflict", |facts| conflicts.contains(&facts.mergeability)).await.state, MrState::Opened);
}

async fn a_force_push_removes_a_commit_from_the_target(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let is_there = async |commit: &str| tested.forge.is_on_target(&tested.project, commit).await.expect("an answer");
    let kept = tested.head().await;
    let dropped = tested.push("main", &[("secret.txt", Some("x"))]).await;
    let proposal = tested.propose(1).await;
    assert_eq!([is_there(&kept).await, is_there(&dropped).await, is_there(&proposal.head).await], [true, true, false]);
    tested.force_push(&kept).await;
    assert_eq!([is_there(&kept).await, is_there(&dropped).await], [true, false]);
    let later = tested.push("main", &[("later.txt", Some("x"))]).await;
    for (start, head, new) in
        [(&kept, &proposal.head, vec![&proposal.head, &dropped]), (&dropped, &later, vec![&later]), (&dropped, &kept, vec![])]
    {
        let listed = tested.forge.commits_between(&tested.project, start, head).await.expect("a list");
        assert_eq!(listed.iter().map(|commit| &commit.id).collect::<Vec<_>>(), new);
        assert!(listed.iter().all(|commit| commit.committed_at.is_some()));
    }
    assert_eq!([is_there(&kept).await, is_there(&dropped).await, is_there(&"1".repeat(40)).await], [true, false, false]);
    assert_eq!(tested.contains(&proposal, "reader\n", None).await, Containment::No);
}

async fn the_targets_own_pipelines_give_its_health(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let start = tested.head().await;
    let health = async || tested.forge.target_health(&tested.project, &start).await.expect("an answer");
    assert_eq!(health().await, TargetHealth::Green);
    tested.let_pipeline_fail(&start).await;
    let repair = tested.push("main", &[("repair.txt", Some("x"))]).await;
    assert_eq!(health().await, TargetHealth::Red);
    tested.let_pipeline_pass(&repair).await;
    assert_eq!(health().await, TargetHealth::Recovered);
}

async fn a_wrong_token_or_name_is_an_error_and_never_an_absence(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let TestForge { forge, project, .. } = &tested;
    let preflight = forge.preflight(&ProjectRef { id: None, ..project.clone() }).await.expect("an answer");
    assert_eq!((Some(preflight.project_id), preflight.refusals), (project.id, vec![]));
    let stranger = client(kind, forge.place(), "a-wrong-token");
    assert!(matches!(stranger.target_head(project).await, Err(ForgeError::Unauthorized { .. })));

    let unknown = ProjectRef { path: "acme/unknown".into(), id: None, ..project.clone() };
    let errors = [
        forge.target_head(&ProjectRef { target_branch: "unknown".into(), ..project.clone() }).await.err(),
        forge.existing_paths(&unknown, &tested.head().await, &[PathQuery { path: "a".into(), hash: false }]).await.err(),
        forge.observe(&unknown, "muster/default/1", None).await.err(),
        forge.is_on_target(&ProjectRef { target_branch: "unknown".into(), ..project.clone() }, &tested.head().await).await.err(),
    ];
    assert!(errors.iter().all(|error| matches!(error, Some(ForgeError::NotFound { .. }))), "{errors:?}");
}

async fn a_branch_in_the_way_is_named_and_a_tag_stops_nothing(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let TestForge { forge, project, .. } = &tested;
    let plan = tested.plan(2, vec![create("a.txt", "a")]).await;
    for name in ["muster", "muster/default"] {
        match kind {
            ForgeKind::Gitea => drop(tested.call_gitea(User::Person, "POST", "/branches", json!({ "new_branch_name": name })).await),
            _ => drop(tested.git(&["branch", name, &plan.start_sha]).await),
        }
        assert_eq!(forge.ensure_commit(project, &plan).await, Err(ForgeError::BranchInTheWay { branch: name.to_owned() }));
        tested.delete_by_hand(name).await;
    }
    for name in ["main", "muster"] {
        tested.git(&["tag", name, &plan.start_sha]).await;
    }
    let proposal = tested.propose(1).await;
    assert_eq!(forge.branch_in_the_way(project, &plan.branch).await, None);
    tested.land(&proposal).await;
    assert_eq!(forge.is_on_target(project, &proposal.head).await, Ok(true));
}

async fn the_preflight_reports_a_demand_for_signatures(kind: ForgeKind) {
    let mut tested = TestForge::new(kind).await;
    if kind == ForgeKind::Gitea {
        tested.forge = client(kind, tested.forge.place(), tested.gitea().gitea().token(User::Admin));
    }
    let findings = async || {
        let found = tested.forge.preflight(&tested.project).await.expect("an answer");
        found.refusals.iter().chain(&found.problems).chain(&found.warnings).filter(|sentence| sentence.contains("signed commits")).count()
    };
    assert_eq!(findings().await, 0);
    match kind {
        ForgeKind::GitLab => tested.gitlab_stand_in().set_knobs(|knobs| knobs.project.reject_unsigned_commits = true),
        ForgeKind::GitHub => tested.github().await.rules.push(("main", json!({ "type": "required_signatures" }))),
        ForgeKind::Gitea => {
            drop(tested.call_gitea(User::Admin, "PATCH", "/branch_protections/main", json!({ "require_signed_commits": true })).await)
        }
    }
    assert_eq!(findings().await, 1);
    if kind == ForgeKind::Gitea {
        let style = json!({ "has_pull_requests": true, "allow_rebase": true, "default_merge_style": "rebase" });
        tested.call_gitea(User::Admin, "PATCH", "", style).await;
        assert_eq!(findings().await, 2, "a rebase removes signatures");
    }
}

async fn a_trial_passes_and_leaves_nothing_behind(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    tested.pass_pipelines();
    let handlers = Handlers::new(&tested).await;
    let branches = async || tested.git(&["for-each-ref", "refs/heads"]).await;
    let before = branches().await;
    let rehearsal = handlers.try_order("trial", json!({ "partition": "default", "dry_run": true })).await;
    assert_eq!((&rehearsal["outcome"], &rehearsal["after"]["project"]), (&json!("dry_run"), &json!(tested.project.path)));
    assert_eq!(tested.git(&["rev-list", "--all", "--not", "main"]).await, "");

    let checks = handlers.trial().await;
    assert!(checks.iter().all(|check| check["ok"] == true), "{checks:#?}");
    let names: Vec<&str> = checks.iter().filter_map(|check| check["name"].as_str()?.strip_prefix("trial.")).collect();
    assert_eq!(names, ["commit_and_open", "read_files", "repeat", "close", "clean_up", "merge", "find_merge", "clean_up"]);
    assert_eq!(branches().await, before);
    assert_eq!(tested.forge.open_with_prefix(&tested.project, "").await, Ok(vec![]));
}
