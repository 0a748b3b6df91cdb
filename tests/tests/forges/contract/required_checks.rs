//! The setting `required_checks` of a partition.

use adapters::forge::{ArmAnswer, ForgeKind, Mergeability, MrState, PipelineState};
use muster_tests::deadline::until;
use muster_tests::forge::{Proposal, TestForge};
use serde_json::{Value, json};

use crate::handlers::Handlers;

fn require(tested: &mut TestForge, names: &[&str]) {
    tested.project.required_checks = Some(names.iter().map(|name| (*name).to_owned()).collect());
}

fn check_of(kind: ForgeKind) -> &'static str {
    if kind == ForgeKind::Gitea { local::gitea::CHECK } else { local::github::CHECK }
}

/// The answer to one order, after the forge has checked the merge request for conflicts.
async fn first_answer(tested: &TestForge, proposal: &Proposal) -> ArmAnswer {
    tested.facts_when(proposal, "the check for conflicts", |facts| facts.mergeability == Mergeability::Ready).await;
    let order = async || {
        let answer =
            tested.forge.arm_or_merge(&tested.project, proposal.iid, &proposal.head, &proposal.plan.message).await.expect("an answer");
        // Gitea can begin its check again, late after a merge into the target branch.
        Some(answer).filter(|answer| tested.forge.has_auto_merge() || !matches!(answer, ArmAnswer::NotYet { .. }))
    };
    until("an answer after the check for conflicts", order).await
}

pub async fn a_partition_without_checks_merges_at_the_first_order(kind: ForgeKind) {
    let mut tested = TestForge::new(kind).await;
    let handlers = Handlers::new(&tested).await;
    tested.remove_ci().await;
    let set = async |checks: Value| handlers.try_order("set_partition", json!({ "partition": "default", "required_checks": checks })).await;
    let by_default = set(Value::Null).await;
    let said = by_default.to_string();
    assert_eq!(by_default["outcome"] == "refused", kind != ForgeKind::GitLab, "{said}");
    assert!(said.contains("set required_checks") || said.contains("the setting required_checks"), "{said}");
    assert_eq!(said.contains("free plan"), kind == ForgeKind::GitHub, "{said}");
    let without = set(json!([])).await;
    assert!(without["outcome"] == "done" && !without["warnings"].to_string().contains("required_checks"), "{without}");

    let request = handlers.grant("ann").await;
    until("the merge", async || {
        handlers.round().await;
        handlers.sweep().await;
        (handlers.status_of(&request).await == "MERGED").then_some(())
    })
    .await;

    let proposal = tested.propose(1).await;
    if kind != ForgeKind::GitLab {
        assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits, "the default");
    }
    require(&mut tested, &[]);
    let merges = if tested.forge.has_auto_merge() { ArmAnswer::Merged } else { ArmAnswer::Ready };
    assert_eq!(first_answer(&tested, &proposal).await, merges);
}

pub async fn the_checks_that_a_partition_names_must_pass(kind: ForgeKind) {
    let mut tested = TestForge::new(kind).await;
    tested.remove_ci().await;
    require(&mut tested, &[check_of(kind)]);
    let refusals = tested.forge.preflight(&tested.project).await.expect("an answer").refusals;
    if kind == ForgeKind::GitLab {
        assert!(matches!(&refusals[..], [one] if one.contains("required_checks cannot name checks")), "{refusals:?}");
        // `set_partition` stores the names if GitLab does not answer. A batch then waits for a pipeline, however old it is.
        tested.gitlab().set_knobs(|knobs| knobs.opened_earlier_s = 3_600);
        assert!(matches!(first_answer(&tested, &tested.propose(1).await).await, ArmAnswer::NotYet { .. }));
        return;
    }
    assert_eq!(refusals, [""; 0]);
    let proposal = tested.propose(1).await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits, "no check yet is not a pass");
    tested.let_pipeline_fail(&proposal.head).await;
    tested.facts_when(&proposal, "the failure", |facts| facts.pipeline == PipelineState::Failed).await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
    tested.land(&proposal).await;
}

pub async fn a_partition_never_weakens_what_the_forge_requires(kind: ForgeKind) {
    let mut tested = TestForge::new(kind).await;
    require(&mut tested, &[]);
    let proposal = tested.propose(1).await;
    assert!(matches!(tested.order_merge(&proposal).await, ArmAnswer::Armed | ArmAnswer::Waits));
    tested.let_pipeline_fail(&proposal.head).await;
    let facts = tested.facts_when(&proposal, "the failure", |facts| facts.pipeline == PipelineState::Failed).await;
    assert_eq!((facts.state, tested.head().await), (MrState::Opened, proposal.plan.start_sha.clone()));
    if kind == ForgeKind::GitLab {
        let problems = tested.forge.preflight(&tested.project).await.expect("an answer").problems;
        assert!(problems.iter().any(|one| one.starts_with("The partition has no checks, but")), "{problems:?}");
        return;
    }
    require(&mut tested, &["more"]);
    tested.facts_when(&proposal, "the failure of the forge's check", |facts| facts.pipeline == PipelineState::Failed).await;
    tested.let_pipeline_pass(&proposal.head).await;
    tested.facts_when(&proposal, "the wait for the partition's check", |facts| facts.pipeline == PipelineState::Underway).await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
}
