//! The ends of a proposal other than its approval.

use muster_tests::rules::{asking, ending, person};
use muster_tests::*;
use shared::ids::OperationId;
use shared::state::{OwnerVerdict, ProposalStatus};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_all, admit_one};
use shared::transactions::proposals::{DecideOutcome, EndOutcome, Ending};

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

#[tokio::test]
async fn two_hundred_races_of_approve_deny_and_withdraw_end_exactly_once() {
    let world = with_rules().await;
    let members: Vec<Member> =
        (0..200).map(|number| format!("p{number}")).map(|name| asking(&person(&name), role(&name, "reader", 1))).collect();
    let store = world.store_patient(4);
    let mut approvals = 0;
    for (number, outcome) in admit_all(&store, &members, Terms::default()).await.into_iter().enumerate() {
        let Ok(AdmitOutcome::Proposed(proposed)) = outcome else { panic!("not proposed: {outcome:?}") };
        let proposal = &proposed.proposal;
        // Each kind of decision starts first in some races.
        let mut verdicts = [OwnerVerdict::Approve, OwnerVerdict::Approve, OwnerVerdict::Deny];
        verdicts.rotate_left(number % 3);
        let a = world.decision(proposal, BOB, verdicts[0]).await;
        let b = world.decision(proposal, CY, verdicts[1]).await;
        let c = world.decision(proposal, DEE, verdicts[2]).await;
        let withdrawal = ending(proposal, Ending::Withdrawn);
        let withdraw = async {
            // An approval reads twice, so a withdrawal that starts with it would nearly always win.
            for _ in 0..number % 8 {
                world.hash_of(proposal).await;
            }
            store.run(&withdrawal).await
        };
        let (a, b, c, withdrawn) = tokio::join!(store.run(&a), store.run(&b), store.run(&c), withdraw);
        let status = ProposalStatus::from_name(&state(&world, proposal).await).expect("a status without a code");
        let mut winners = Vec::new();
        for outcome in [a, b, c] {
            match outcome.expect("an outcome") {
                DecideOutcome::Approved(_) => winners.push(ProposalStatus::Approved),
                DecideOutcome::Denied => winners.push(ProposalStatus::Denied),
                other => assert_eq!(other, DecideOutcome::Ended { status }),
            }
        }
        match withdrawn.expect("an outcome") {
            EndOutcome::Ended => winners.push(ProposalStatus::Withdrawn),
            other => assert_eq!(other, EndOutcome::AlreadyEnded { status }),
        }
        assert_eq!(winners, [status]);
        approvals += u64::from(status == ProposalStatus::Approved);
    }
    assert_eq!((world.count("operation").await, world.count("outbox WHERE dedup_key LIKE 'proposal.%'").await), (approvals, 400));
    world.assert_invariants().await;
}
