//! Rules, reviews, jobs and the answers to a merge.

use adapters::forge::{ArmAnswer, ForgeError, JobFailure, MergeAnswer, Mergeability, MrFacts, MrState, PipelineState, Rerun};
use local::github::CHECK;

use super::{as_user, count, refuse, reviews_rule, rule};
use muster_tests::forge::{Proposal, TestForge};

async fn facts(tested: &TestForge, proposal: &Proposal) -> MrFacts {
    tested.facts_when(proposal, "the check for conflicts", |facts| facts.mergeability != Mergeability::Unchecked).await
}

async fn green(tested: &TestForge) -> Proposal {
    let proposal = tested.propose(1).await;
    tested.let_pipeline_pass(&proposal.head).await;
    proposal
}

async fn merge(tested: &TestForge, proposal: &Proposal) -> Result<MergeAnswer, ForgeError> {
    tested.forge.merge(&tested.project, proposal.iid, &proposal.head, &proposal.plan.message).await
}

#[tokio::test]
async fn one_query_shows_a_pull_request_with_its_checks() {
    let tested = as_user().await;
    let proposal = green(&tested).await;
    let before = count(&tested, &["query"]).await;

    let facts = tested.forge.observe(&tested.project, &proposal.plan.branch, Some(proposal.iid)).await.expect("an answer");

    assert_eq!(facts.map(|facts| facts.pipeline), Some(PipelineState::Passed));
    assert_eq!(count(&tested, &["query"]).await - before, 1);
}

#[tokio::test]
async fn muster_bypasses_no_rule_and_never_merges_without_required_checks() {
    let tested = as_user().await;
    let proposal = green(&tested).await;
    let held_for = async || {
        assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
        let Mergeability::Held(hold) = facts(&tested, &proposal).await.mergeability else { panic!("it is not held") };
        hold.word
    };
    tested.github().await.is_blocked = true;
    for (can_bypass, is_admin) in [(false, true), (true, false)] {
        let mut world = tested.github().await;
        world.can_bypass = can_bypass;
        world.is_admin = is_admin;
        drop(world);
        assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
        assert_eq!(facts(&tested, &proposal).await.mergeability, Mergeability::Blocked);
    }
    refuse(&tested, "GET rulesets", 404, "Not Found").await;
    assert_eq!(facts(&tested, &proposal).await.mergeability, Mergeability::Blocked, "an unread ruleset may have a bypass");
    tested.github().await.is_blocked = false;
    tested.github().await.rules = vec![("main", reviews_rule(2, &["squash"]))];
    assert_eq!(held_for().await, "no required checks");
    tested.github().await.protected_checks = vec![CHECK];
    tested.github().await.pulls[0].reviews = vec!["APPROVED", "CHANGES_REQUESTED"];
    assert_eq!(held_for().await, "requested changes");
    tested.github().await.pulls[0].reviews = vec!["APPROVED"];
    assert_eq!(held_for().await, "review required");
    assert_eq!(facts(&tested, &proposal).await.approvals.map(|approvals| approvals.given), Some(1));
    assert_eq!(count(&tested, &["PUT "]).await, 0);

    tested.github().await.pulls[0].reviews.push("APPROVED");
    tested.land(&proposal).await;
    assert_eq!(tested.git(&["rev-list", "--merges", "main"]).await, "", "the ruleset allows only a squash");
}

#[tokio::test]
async fn without_a_bypass_muster_tries_to_merge_a_blocked_pull_request() {
    let tested = as_user().await;
    let proposal = green(&tested).await;
    tested.github().await.is_blocked = true;
    assert!(matches!(tested.order_merge(&proposal).await, ArmAnswer::Never { reason } if reason.starts_with("NeedsPeople")));
    tested.github().await.is_blocked = false;
    tested.github().await.seems_blocked = true;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Merged);
}

#[tokio::test]
async fn a_merge_pins_the_head_and_checks_the_base() {
    for has_queue in [false, true] {
        let tested = as_user().await;
        tested.github().await.rules.extend(has_queue.then(|| ("main", rule("merge_queue"))));
        let proposal = green(&tested).await;
        tested.git(&["branch", "other", "main"]).await;
        tested.github().await.pulls[0].base = "other".into();
        assert!(matches!(merge(&tested, &proposal).await, Ok(MergeAnswer::NotYet { .. })));
        tested.github().await.pulls[0].base = "main".into();
        let foreign = tested.push(&proposal.plan.branch, &[("more.txt", Some("x"))]).await;
        tested.let_pipeline_pass(&foreign).await;
        assert!(matches!(merge(&tested, &proposal).await, Ok(MergeAnswer::NotYet { .. })));
    }
}

#[tokio::test]
async fn each_refusal_of_a_merge_has_its_meaning() {
    let tested = as_user().await;
    let proposal = green(&tested).await;
    for (status, message, meaning) in [
        (405, "Base branch was modified. Review and try the merge again.", "Ok(NotYet"),
        (405, "Pull Request has merge conflicts", "Ok(Conflict"),
        (405, "At least 1 approving review is required by reviewers with write access.", "Ok(NeedsPeople"),
        (405, "All comments must be resolved.", "Ok(NeedsPeople"),
        (405, "You're not authorized to push to this branch.", "Err(Refused"),
        (405, "Merge already in progress", "Err(Unreachable"),
        (502, "Server Error", "Err(Unreachable"),
        (405, "Merge commits are not allowed on this repository.", "Ok(Merged"),
    ] {
        refuse(&tested, "PUT ", status, message).await;
        let answer = format!("{:?}", merge(&tested, &proposal).await);
        assert!(answer.starts_with(meaning), "{message}: {answer}");
    }
}

#[tokio::test]
async fn a_branch_that_must_be_up_to_date_needs_a_new_batch() {
    let tested = as_user().await;
    tested.github().await.rules[0].1["parameters"]["strict_required_status_checks_policy"] = true.into();
    let proposal = green(&tested).await;
    tested.push("main", &[("other.txt", Some("x"))]).await;
    assert_eq!(facts(&tested, &proposal).await.mergeability, Mergeability::NeedsRebase);
}

#[tokio::test]
async fn only_a_failed_step_or_status_blames_the_content() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    let forge = &tested.forge;
    let project = &tested.project;
    let facts = facts(&tested, &proposal).await;
    let failure = async |result, has_steps, is_status| {
        let mut world = tested.github().await;
        let check = world.report(&proposal.head, Some(result));
        check.has_steps = has_steps;
        check.is_status = is_status;
        drop(world);
        forge.job_failure(project, &facts).await.expect("an answer")
    };
    for (result, has_steps, is_status) in [("FAILURE", false, false), ("TIMED_OUT", true, false), ("ERROR", false, true)] {
        assert!(matches!(failure(result, has_steps, is_status).await, JobFailure::Infrastructure { .. }), "{result}");
    }
    assert_eq!(failure("FAILURE", false, true).await, JobFailure::ScriptWithoutRerun);
    assert_eq!(forge.run_again(project, &facts).await, Ok(Rerun::Impossible));

    assert_eq!(failure("FAILURE", true, false).await, JobFailure::Script { runs: 1 });
    refuse(&tested, "rerun", 403, "This workflow is already running").await;
    assert!(matches!(forge.run_again(project, &facts).await, Err(ForgeError::Busy { .. })));
    assert_eq!(forge.run_again(project, &facts).await, Ok(Rerun::Started));
    assert_eq!(forge.job_failure(project, &facts).await, Ok(JobFailure::Running));
    assert_eq!(failure("FAILURE", true, false).await, JobFailure::Script { runs: 2 });
}

#[tokio::test]
async fn a_withdrawal_ends_auto_merge_and_the_running_jobs() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    tested.github().await.report(&proposal.head, None);
    tested.github().await.pulls[0].is_armed = true;
    assert!(facts(&tested, &proposal).await.armed);
    assert_eq!(tested.forge.withdraw(&tested.project, proposal.iid).await.expect("an answer").state, MrState::Closed);
    let world = tested.github().await;
    assert_eq!((world.pulls[0].is_armed, world.checks[0].result), (false, Some("CANCELLED")));
}

#[tokio::test]
async fn muster_joins_the_queue_again_only_after_its_own_removal() {
    let tested = as_user().await;
    tested.github().await.rules.push(("main", rule("merge_queue")));
    let proposal = green(&tested).await;
    assert_eq!(merge(&tested, &proposal).await, Ok(MergeAnswer::Queued));
    let queued = facts(&tested, &proposal).await;
    assert!(!queued.armed && !queued.is_due_to_merge(), "{queued:?}");
    assert!(tested.forge.disarm(&tested.project, proposal.iid).await.expect("an answer").is_due_to_merge());
    tested.github().await.pulls[0].removal = Some(("paula", "manual"));
    assert_eq!(facts(&tested, &proposal).await.mergeability.awaited(), Some("a person adds it to the merge queue again"));
}

#[tokio::test]
async fn an_awaited_code_owner_stops_each_attempt_and_an_objection_counts_in_the_queue() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    tested.let_pipeline_pass(&proposal.head).await;
    let mut owners = reviews_rule(0, &["merge"]);
    owners["parameters"]["require_code_owner_review"] = true.into();
    tested.github().await.rules.push(("main", owners));
    tested.github().await.is_blocked = true;
    tested.github().await.pulls[0].reviewers.push("paula".into());
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
    assert_eq!(count(&tested, &["PUT "]).await, 0);

    tested.github().await.pulls[0].is_queued = true;
    tested.request_changes(proposal.iid).await;
    assert!(facts(&tested, &proposal).await.armed, "so the settlement takes it out of the queue");
}
