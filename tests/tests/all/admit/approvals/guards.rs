//! The state changes between the read and the write of a transaction.

use model::proposal::Ending;
use model::state::{OwnerVerdict, ProposalStatus};
use muster_tests::probes::{At, Pause};
use muster_tests::rules::{asking, ending, person};
use muster_tests::*;
use shared::Guarded;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::proposals::{DecideOutcome, EndOutcome};

use super::{ANN, BOB, CY, RULES, approved, asked, role, state, with_rules};

const TAKE: &str = "decide.take_read_proposal";

/// Stops the transaction before this statement, and runs `meanwhile`.
pub(super) async fn around<G: Guarded>(world: &World, transaction: &G, statement: &'static str, meanwhile: impl Future) -> G::Outcome {
    let pause = Pause::new(G::NAME, At::Named(statement));
    let store = world.store_probed(pause.clone());
    let between = async {
        pause.reached().await;
        meanwhile.await;
        pause.release();
    };
    tokio::join!(store.run(transaction), between).0.expect("an outcome")
}

#[tokio::test]
async fn two_approvals_at_once_admit_the_request() {
    let world = with_rules().await;
    let proposal = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let first = world.decision(&proposal, BOB, OwnerVerdict::Approve).await;
    let outcome = around(&world, &first, TAKE, world.approve(&proposal, CY)).await;
    assert!(matches!(outcome, DecideOutcome::Approved(_)), "{outcome:?}");
    assert_eq!(world.count("merge_batch_request").await, 1);
}

#[tokio::test]
async fn a_decision_is_refused_if_the_proposal_or_its_owners_change_after_the_read() {
    for (change, outcome) in [
        (
            "UPDATE proposal SET deadline = CURRENT_TIMESTAMP(6) - INTERVAL 1 SECOND",
            DecideOutcome::Ended { status: ProposalStatus::Expired },
        ),
        ("UPDATE proposal SET content_hash = REPEAT('0', 64)", DecideOutcome::OtherContent),
        ("DELETE FROM owner WHERE person = 'bob@example.com'", DecideOutcome::Preempted),
    ] {
        let world = with_rules().await;
        let decision = world.decision(&asked(&world).await, BOB, OwnerVerdict::Deny).await;
        assert_eq!((around(&world, &decision, TAKE, world.sql(change, ())).await, world.count("decision").await), (outcome, 0), "{change}");
    }
}

#[tokio::test]
async fn an_approval_follows_rules_that_change_after_its_read() {
    let world = with_rules().await;
    let proposal = asked(&world).await;
    let approval = world.decision(&proposal, BOB, OwnerVerdict::Approve).await;
    let stricter = RULES.replace("longest: 30d", "longest: 2h");
    // The admission inside the decision reads the new version of the partition, but the decision has read the old rules.
    let _ = around(&world, &approval, "admit.read_target", world.set_rules(&stricter)).await;
    assert_eq!(state(&world, &proposal).await, "REFUSED rule_changed");
}

#[tokio::test]
async fn the_database_counts_the_approvals_itself() {
    let world = with_rules().await;
    let proposal = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let _ = world.approve(&proposal, CY).await;
    let last = world.decision(&proposal, BOB, OwnerVerdict::Approve).await;
    let removed = world.sql("DELETE FROM owner WHERE person = 'cy@example.com'", ());
    assert_eq!((around(&world, &last, TAKE, removed).await, world.count("operation").await), (DecideOutcome::Preempted, 0));
}

#[tokio::test]
async fn an_approval_does_not_admit_a_proposal_that_is_withdrawn_after_the_read() {
    let world = with_rules().await;
    let proposal = asked(&world).await;
    let approval = world.decision(&proposal, BOB, OwnerVerdict::Approve).await;
    let outcome = around(&world, &approval, TAKE, world.run(&ending(&proposal, Ending::Withdrawn))).await;
    assert_eq!((outcome, world.count("operation").await), (DecideOutcome::Ended { status: ProposalStatus::Withdrawn }, 0));
}

#[tokio::test]
async fn a_withdrawal_does_not_end_a_proposal_that_is_approved_after_the_read() {
    let world = with_rules().await;
    let proposal = asked(&world).await;
    let outcome = around(&world, &ending(&proposal, Ending::Withdrawn), "proposals.end_open", approved(&world, &proposal, BOB)).await;
    assert_eq!(outcome, EndOutcome::AlreadyEnded { status: ProposalStatus::Approved });
}

#[tokio::test]
async fn a_request_follows_rules_that_are_turned_on_or_changed_after_its_read() {
    let strict = "rules: [{name: other, actions: [grant], targets: [other], callers: [everyone]}]";
    for (before, write) in [(None, "admit.insert_waiting_rows"), (Some(RULES), "admit.insert_new_proposals")] {
        let world = World::new().await;
        if let Some(rules) = before {
            world.set_rules(rules).await;
        }
        let ann = muster_tests::rules::operator(ANN);
        let admission = AdmitGroup { members: vec![asking(&ann, role(ANN, "reader", 1))], strict_targets: false };
        let outcomes = around(&world, &admission, write, world.set_rules(strict)).await;
        assert!(matches!(outcomes[..], [AdmitOutcome::NotAllowed { .. }]), "{outcomes:?}");
    }
}

#[tokio::test]
async fn two_proposals_for_one_access_at_once_open_one() {
    let world = with_rules().await;
    let admission = AdmitGroup { members: vec![asking(&person(BOB), role(ANN, "reader", 1))], strict_targets: false };
    let outcomes = around(&world, &admission, "admit.insert_new_proposals", asked(&world)).await;
    assert_eq!((outcomes, world.count("proposal").await), (vec![AdmitOutcome::ProposalOpen { proposal: None }], 1));
}

#[tokio::test]
async fn a_revoke_beside_the_last_approval_ends_the_proposal_or_its_request() {
    for statement in ["admit.read_bindings", "admit.read_known_keys", "admit.read_rules", "proposals.end_open"] {
        let world = with_rules().await;
        let proposal = asked(&world).await;
        let revoking = AdmitGroup { members: vec![asking(&person(CY), revoke(ANN, "db"))], strict_targets: false };
        let outcomes = around(&world, &revoking, statement, approved(&world, &proposal, BOB)).await;
        assert_eq!((outcomes[0].name(), world.count("operation WHERE action = 1 AND status = 1").await), ("admitted", 0), "{statement}");
    }
}
