//! Races for the end of a proposal.

use super::*;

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
