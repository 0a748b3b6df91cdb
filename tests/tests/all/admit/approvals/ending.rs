//! The ends of a proposal other than its approval.

mod slow;

use model::ids::OperationId;
use model::proposal::Ending;
use model::state::{OwnerVerdict, ProposalStatus};
use muster_tests::rules::{asking, ending, person};
use muster_tests::*;
use shared::transactions::admit::proposals::{DecideOutcome, EndOutcome};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_all, admit_one};

use super::{ANN, BOB, CY, DEE, asked, merge, role, state, with_rules};

#[tokio::test]
async fn one_denial_ends_a_proposal_and_its_key_stays_denied() {
    let world = with_rules().await;
    let member = asking(&person(ANN), grant(ANN, "vault"));
    let AdmitOutcome::Proposed(proposed) = world.ask_as(member.clone()).await else { panic!("not proposed") };
    let proposal = proposed.proposal;
    let _ = world.approve(&proposal, BOB).await;
    assert_eq!(world.run(&world.decision(&proposal, CY, OwnerVerdict::Deny).await).await, DecideOutcome::Denied);
    let status = ProposalStatus::Denied;
    assert_eq!(world.approve(&proposal, DEE).await, DecideOutcome::Ended { status });
    assert_eq!(world.ask_as(Member { operation: OperationId::new(), ..member }).await, AdmitOutcome::ProposalEnded { proposal, status });
    assert_eq!(world.count("operation").await, 0);
    world.proposed(&person(ANN), grant(ANN, "vault")).await;
}

#[tokio::test]
async fn a_late_approval_fails_before_any_sweep() {
    let world = with_rules().await;
    let proposal = asked(&world).await;
    assert_eq!(world.run(&ending(&proposal, Ending::Expired)).await, EndOutcome::NotLate);
    world.sql("UPDATE rule_set SET confirmed_at = confirmed_at + INTERVAL 25 HOUR", ()).await;
    let later = world.store_in(25 * 3_600).await;
    let late = later.run(&world.decision(&proposal, BOB, OwnerVerdict::Approve).await).await.expect("an outcome");
    assert_eq!((late, state(&world, &proposal).await), (DecideOutcome::Ended { status: ProposalStatus::Expired }, "OPEN".into()));
    let again = admit_one(&later, asking(&person(ANN), role(ANN, "reader", 1)), Terms::default()).await.expect("an outcome");
    assert_eq!((again.name(), state(&world, &proposal).await), ("proposed", "EXPIRED".into()));
}

#[tokio::test]
async fn a_revoke_ends_the_open_proposal_with_or_without_an_access() {
    let world = with_rules().await;
    let first = asked(&world).await;
    assert_eq!(world.ask(&person(BOB), revoke(ANN, "db")).await, AdmitOutcome::RevokedProposal { proposal: first.clone() });
    assert_eq!(world.ask(&person(ANN), role(ANN, "guest", 1)).await.name(), "admitted");
    merge(&world).await;
    let second = asked(&world).await;
    // Muster's own revokes follow no rule.
    world.admitted(revoke(ANN, "db")).await;
    assert_eq!([state(&world, &first).await, state(&world, &second).await], ["REFUSED revoked"; 2]);
    assert_eq!(world.count("outbox WHERE dedup_key LIKE 'proposal.refused:%' AND operation_id IS NULL").await, 2);
    world.assert_invariants().await;
}

#[tokio::test]
async fn no_approval_admits_after_its_target_or_access_has_changed() {
    for (change, end) in [
        ("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6)", "REFUSED target_closed"),
        ("UPDATE target SET partition_key = 'other'", "REFUSED not_admitted"),
        (
            "INSERT INTO binding (subject_id, target_key, status, operation_id) SELECT subject_id, target_key, 6, proposal_id FROM proposal",
            "REFUSED access_changed",
        ),
    ] {
        let world = with_rules().await.with_partition("other").await;
        let proposal = asked(&world).await;
        world.sql(change, ()).await;
        assert!(matches!(world.approve(&proposal, BOB).await, DecideOutcome::Refused { .. }), "{change}");
        assert_eq!((state(&world, &proposal).await.as_str(), world.count("operation").await), (end, 0));
    }
}
