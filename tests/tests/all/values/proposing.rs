//! A proposal takes part in the order of changes.

use model::ids::{OperationId, ProposalId};
use model::request::{OrderOptions, Request};
use model::state::OwnerVerdict;
use muster_tests::journey::Journey;
use muster_tests::rules::{asking, person};
use muster_tests::*;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::sweep::purge::PurgeDated;

use super::costly::incidents::{assert_ends, by_hand, prepare, shop, text};
use super::{SHOP, by_person, hold, job};
use crate::places::file;

/// The changes of ann need an approval. Those of otto do not.
const RULES: &str = "rules:
  - {name: on-call, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: 'person:otto', hold: true}
  - {name: deploy, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: 'person:ann', approvers: bob}
";

async fn with_rules() -> Journey {
    let journey = shop().await;
    journey.world.set_rules(RULES).await;
    journey
}

fn build(number: u64) -> Request {
    job(number, &[("tag", &format!("v{number}"))])
}

async fn proposed(journey: &Journey, request: Request) -> ProposalId {
    let proposal = journey.world.proposed(&person("ann"), request).await;
    prepare(journey).await;
    proposal
}

async fn allowed(journey: &Journey, request: Request) -> OperationId {
    match journey.world.ask(&person("otto"), request).await {
        AdmitOutcome::Admitted(admission) => admission.operation,
        other => panic!("not admitted: {other:?}"),
    }
}

async fn approved(journey: &Journey, proposal: &ProposalId) -> OperationId {
    match journey.world.approve(proposal, "bob").await {
        DecideOutcome::Approved(admission) => admission.operation,
        other => panic!("not approved: {other:?}"),
    }
}

/// The code of a refused proposal, or OPEN.
async fn code(journey: &Journey, proposal: &ProposalId) -> String {
    journey.world.scalar("SELECT IF(status = 1, 'OPEN', code) FROM proposal WHERE proposal_id = ?", (proposal,)).await
}

#[tokio::test]
async fn a_newer_build_replaces_the_proposal_of_an_older_one() {
    let journey = with_rules().await;
    let older = proposed(&journey, build(73)).await;
    let other = proposed(&journey, job(73, &[("replicas", "two")])).await;
    let newer = proposed(&journey, job(74, &[("tag", "v74"), ("schema", "s")])).await;
    assert_eq!([code(&journey, &older).await, code(&journey, &other).await], ["superseded", "OPEN"]);
    let refused = AdmitOutcome::ProposalOpen { proposal: Some(newer.clone()) };
    assert_eq!(journey.world.ask(&person("ann"), build(72)).await, refused);
    assert_ends(&journey, &approved(&journey, &newer).await, "MERGED").await;
    journey.world.assert_invariants().await;
}

fn waiting_build(number: u64) -> Request {
    let request = build(number);
    Request { order: OrderOptions { wait_in_turn: true, ..request.order }, ..request }
}

#[tokio::test]
async fn a_build_that_waits_behind_a_newer_one_replaces_the_proposal_of_an_older_one() {
    let journey = with_rules().await;
    allowed(&journey, build(120)).await;
    let oldest = proposed(&journey, waiting_build(107)).await;
    allowed(&journey, waiting_build(114)).await;
    assert_eq!(code(&journey, &oldest).await, "superseded");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_build_that_waits_behind_a_newer_one_keeps_a_later_proposal_of_a_person() {
    let journey = with_rules().await;
    allowed(&journey, build(120)).await;
    let proposal = proposed(&journey, by_person(&[("tag", "v41")])).await;
    allowed(&journey, waiting_build(114)).await;
    assert_eq!(code(&journey, &proposal).await, "OPEN");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_subject_has_one_open_proposal_also_for_other_places() {
    let journey = with_rules().await;
    let of_shop = |number, key| Request { subject: subject("shop"), ..job(number, &[(key, "x")]) };
    let older = proposed(&journey, of_shop(1, "tag")).await;
    let newer = proposed(&journey, of_shop(3, "replicas")).await;
    assert_eq!(code(&journey, &older).await, "superseded");
    assert_eq!(journey.world.ask(&person("ann"), of_shop(2, "schema")).await, AdmitOutcome::ProposalOpen { proposal: Some(newer) });
}

#[tokio::test]
async fn the_proposals_of_one_transaction_replace_each_other() {
    let journey = with_rules().await;
    let members = [asking(&person("ann"), build(1)), asking(&person("ann"), build(2)), asking(&person("ann"), build(3))];
    let ids = members.clone().map(|member| ProposalId::from(&member.operation));
    let _ = journey.world.run(&AdmitGroup { members: members.into(), strict_targets: false }).await;
    assert_eq!(
        [code(&journey, &ids[0]).await, code(&journey, &ids[1]).await, code(&journey, &ids[2]).await],
        ["superseded", "superseded", "OPEN"]
    );
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_hold_ends_the_proposals_it_touches_and_a_change_those_it_covers() {
    let journey = with_rules().await;
    let both = proposed(&journey, job(84, &[("tag", "v84"), ("replicas", "two")])).await;
    let schema = proposed(&journey, job(84, &[("schema", "s84")])).await;
    allowed(&journey, by_person(&[("tag", "v41"), ("schema", "s41")])).await;
    assert_eq!([code(&journey, &both).await, code(&journey, &schema).await], ["OPEN", "superseded"]);
    allowed(&journey, hold(&[("tag", "v40")])).await;
    assert_eq!(code(&journey, &both).await, "held");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_approved_change_is_as_old_as_its_proposal() {
    let journey = with_rules().await;
    let proposal = proposed(&journey, build(83)).await;
    let hotfix = by_hand(&journey, "main", &text("hotfix", "one")).await;
    assert_ends(&journey, &approved(&journey, &proposal).await, &format!("REJECTED changed_by_others: commit {hotfix}")).await;

    let proposal = proposed(&journey, by_person(&[("tag", "v84"), ("replicas", "two")])).await;
    assert_ends(&journey, &allowed(&journey, by_person(&[("tag", "fix")])).await, "MERGED").await;
    assert_ends(&journey, &allowed(&journey, by_person(&[("other", "x")])).await, "MERGED").await;
    assert_ends(&journey, &approved(&journey, &proposal).await, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("fix", "two") + "other: x\n");
}

#[tokio::test]
async fn a_job_that_runs_again_is_as_old_as_its_denied_proposal() {
    let journey = with_rules().await;
    let denied = proposed(&journey, build(5)).await;
    let _ = journey.world.run(&journey.world.decision(&denied, "bob", OwnerVerdict::Deny).await).await;
    assert_ends(&journey, &allowed(&journey, by_person(&[("tag", "fix")])).await, "MERGED").await;
    let again = journey.world.ask(&person("ann"), build(5)).await;
    assert!(matches!(again, AdmitOutcome::StaleSequence { is_merged: true, .. }), "{again:?}");
    journey.world.sql("UPDATE proposal SET ended_at = ended_at - INTERVAL 31 DAY", ()).await;
    let _ = journey.world.run(&PurgeDated { dry_run: false }).await;
    assert_eq!(journey.world.count("place_mark WHERE partition_key IS NULL").await, 0);
}

#[tokio::test]
async fn keys_that_differ_only_by_letter_case_have_their_own_proposals() {
    let journey = with_rules().await;
    let lower = proposed(&journey, super::admitting::of_key(SHOP, "tag", 41)).await;
    let upper = proposed(&journey, super::admitting::of_key(SHOP, "TAG", 42)).await;
    assert_eq!([code(&journey, &lower).await, code(&journey, &upper).await], ["OPEN", "OPEN"]);

    proposed(&journey, super::admitting::of_key(SHOP, "TAG", 43)).await;
    assert_eq!([code(&journey, &lower).await, code(&journey, &upper).await], ["OPEN", "superseded"]);
    approved(&journey, &lower).await;
    journey.world.assert_invariants().await;
}
