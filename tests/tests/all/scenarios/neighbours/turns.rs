//! Callers take turns, and each has a limit.

use model::ids::OperationId;
use model::request::Request;
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_one};
use shared::transactions::claim::ClaimOutcome;

fn by(caller: &str, request: Request) -> Admit {
    Admit { principal: principal(caller), ..admit(request) }
}

fn urgent(subject: &str) -> Request {
    request(&json!({ "subject_id": subject, "target_key": "db", "action": "grant", "priority": 9 }))
}

async fn next_round(world: &World, token: &str) -> Vec<OperationId> {
    match world.run(&claim(token)).await {
        ClaimOutcome::Claimed { batch, members } => {
            let _ = world.run(&succeed(batch, "settler")).await;
            members
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_caller_with_many_requests_does_not_delay_others() {
    // The caller sends more requests than a round reads. Each has a higher priority than the requests of other callers.
    for many in [15, 60] {
        let world = World::new().await;
        world.sql("UPDATE merge_partition SET max_requests = 10", ()).await;
        let flood = AdmitGroup {
            members: (0..many).map(|number| by("flood", urgent(&format!("f{number}"))).member()).collect(),
            strict_targets: false,
        };
        let _ = world.run(&flood).await;
        let mut others = Vec::new();
        for caller in ["ann", "ben"] {
            let transaction = by(caller, grant(caller, "db"));
            assert!(matches!(world.run(&transaction).await, AdmitOutcome::Admitted(_)));
            others.push(transaction.operation);
        }
        let first = next_round(&world, "round-1").await;
        assert!(others.iter().all(|one| first.contains(one)), "of {many}, the first round took {first:?}");
        assert_eq!(first.len(), 10);
        // The caller's own requests go in the order in which they were sent.
        let sent: Vec<&OperationId> = flood.members.iter().map(|member| &member.operation).collect();
        assert_eq!(first.iter().filter(|one| !others.contains(one)).collect::<Vec<_>>(), sent[..8]);
        assert_eq!(next_round(&world, "round-2").await.iter().collect::<Vec<_>>(), sent[8..many.min(18)]);
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_partition_limits_waiting_requests_and_priority_per_caller() {
    let world = World::new().await;
    world.admitted(grant("leaver", "db")).await;
    let _ = next_round(&world, "round-1").await;
    world.sql("UPDATE merge_partition SET waiting_max = 2, priority_max = 3", ()).await;
    assert!(matches!(world.run(&by("ann", urgent("a0"))).await, AdmitOutcome::FieldRefused { field, .. } if field == "priority"));
    for (subject, is_taken) in [("a1", true), ("a2", true), ("a3", false)] {
        let outcome = world.run(&by("ann", grant(subject, "db"))).await;
        assert_eq!(outcome == AdmitOutcome::TooManyWaiting { waiting_max: 2 }, !is_taken, "{subject}: {outcome:?}");
    }
    // The limit affects neither another caller, nor a revoke, nor an operator.
    assert!(matches!(world.run(&by("ben", grant("b1", "db"))).await, AdmitOutcome::Admitted(_)));
    assert!(matches!(world.run(&by("ann", revoke("leaver", "db"))).await, AdmitOutcome::Admitted(_)));
    let operator = Member { is_operator: true, ..by("ann", urgent("a4")).member() };
    assert!(matches!(admit_one(&world.store(), operator, Terms::default()).await, Ok(AdmitOutcome::Admitted(_))));
    let _ = next_round(&world, "round-2").await;
    assert!(matches!(world.run(&by("ann", grant("a3", "db"))).await, AdmitOutcome::Admitted(_)));
    // If several requests come at once, as many are admitted as the limit allows.
    let members = ["a5", "a6", "a7"].map(|subject| by("ann", grant(subject, "db")).member()).to_vec();
    let outcomes = world.run(&AdmitGroup { members, strict_targets: false }).await;
    let taken = outcomes.iter().filter(|outcome| matches!(outcome, AdmitOutcome::Admitted(_))).count();
    assert_eq!((taken, outcomes.last()), (1, Some(&AdmitOutcome::TooManyWaiting { waiting_max: 2 })));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_withdrawn_request_does_not_count_for_the_limit() {
    let world = World::new().await;
    world.sql("UPDATE merge_partition SET waiting_max = 3", ()).await;
    world.admitted(grant("first", "db")).await;
    let second = world.admitted(grant("second", "db")).await;
    world.admitted(grant("third", "db")).await;
    let _ = world.run(&withdraw(&second)).await;
    assert!(matches!(world.run(&admit(grant("fourth", "db"))).await, AdmitOutcome::Admitted(_)));
    assert_eq!(world.run(&admit(grant("fifth", "db"))).await, AdmitOutcome::TooManyWaiting { waiting_max: 3 });
}
