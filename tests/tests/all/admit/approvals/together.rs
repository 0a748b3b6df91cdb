//! The proposals and requests of a promotion, and several decisions of one person in one transaction.

use model::state::OwnerVerdict;
use shared::transactions::admit::proposals::{Decide, DecideTogether};
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};
use shared::transactions::admit::{AdmitOutcome, SendAgain};

use super::*;

const DEPLOYS: &str = "rules: [{name: deploy, paths: access/apps/, callers: everyone, approvers: bob@example.com}]";

/// All services have their versions in one file.
fn deploy(service: usize, is_promoted: bool) -> Request {
    let mut change = json!({ "edits": [{ "path": "access/apps/prod.yaml", "at": [format!("s{service}"), "tag"], "set": "v2" }] });
    if is_promoted {
        change["promotion"] = json!({ "key": "k", "service": "s", "from": "a", "to": "b", "since": "2027-01-01T00:00:00Z", "sources": [] });
    }
    Request::parse(json!({ "action": "change", "change": change }).to_string().as_bytes()).expect("a request")
}

async fn approvals(world: &World, proposals: &[ProposalId]) -> Vec<Decide> {
    let mut all = Vec::new();
    for proposal in proposals {
        all.push(world.decision(proposal, BOB, OwnerVerdict::Approve).await);
    }
    all
}

#[tokio::test]
async fn a_promotion_may_have_more_proposals_than_a_person() {
    let world = World::new().await;
    world.set_rules(DEPLOYS).await;
    let mut proposals = Vec::new();
    for service in 0..101 {
        proposals.push(world.proposed(&person(ANN), deploy(service, true)).await);
    }
    let other = world.ask(&person(ANN), deploy(101, false)).await;
    assert!(matches!(other, AdmitOutcome::TooManyProposals { .. }), "{other:?}");

    let outcomes = world.run(&DecideTogether(&approvals(&world, &proposals).await)).await;

    assert!(outcomes.iter().all(|outcome| matches!(outcome, DecideOutcome::Approved(_))), "{outcomes:?}");
    assert_eq!((world.count("merge_batch_request").await, world.count("promotion_part").await), (101, 202));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_refused_decision_stops_no_other() {
    let world = with_rules().await;
    let mut proposals = Vec::new();
    for subject in ["eve@example.com", "fay@example.com", "gus@example.com"] {
        proposals.push(world.proposed(&person(ANN), role(subject, "reader", 24)).await);
    }
    let mut all = approvals(&world, &proposals).await;
    all[1].hash = "0".repeat(64);
    // The first proposal follows another request than the last one of its access.
    let follows = "UPDATE proposal SET content = JSON_SET(content, '$.follows', proposal_id) WHERE proposal_id = ?";
    world.sql(follows, (&proposals[0],)).await;

    let outcomes = world.run(&DecideTogether(&all)).await;

    assert_eq!(Vec::from_iter(outcomes.iter().map(DecideOutcome::name)), ["refused", "other_content", "approved"]);
    let admitted: Vec<String> = world.rows("SELECT subject_id FROM operation", ()).await;
    assert_eq!(admitted, ["gus@example.com"]);
    assert_eq!(state(&world, &proposals[1]).await, "OPEN");
}

#[tokio::test]
async fn a_value_that_is_sent_again_stays_in_its_promotion() {
    let world = World::new().await;
    let promoted = world.admitted(deploy(1, true)).await;
    let edit = json!({ "path": "access/apps/prod.yaml", "at": ["s1", "tag"], "set": "v3" });
    let newer = json!({ "action": "change", "change": { "edits": [edit] } });
    let newer = world.admitted(Request::parse(newer.to_string().as_bytes()).expect("a request")).await;
    let _ = world.run(&Withdraw { operation: newer, actor: person(ANN).principal, ending: WaitingEnd::Withdrawn }).await;

    let _ = world.run(&SendAgain { replaced: vec![promoted], operation: OperationId::new() }).await;

    let parts: Vec<u64> = world.rows("SELECT COUNT(*) FROM promotion_part GROUP BY promotion_id", ()).await;
    assert_eq!(parts, [2]);
}

mod costly {
    use model::request::PROMOTION_STEP;

    use super::*;
    use crate::http::Api;

    #[tokio::test]
    async fn a_call_without_time_decides_one_step_and_says_that_more_is_left() {
        let world = World::new().await;
        world.set_rules(DEPLOYS).await;
        for service in 0..=PROMOTION_STEP {
            world.proposed(&person(ANN), deploy(service, true)).await;
        }
        let path = format!("/promotions/{}", world.scalar::<String>("SELECT MIN(promotion_id) FROM promotion_part", ()).await);
        let api = Api::of(&world).without_time_for_batches();

        let mut promotion = api.call(&person(BOB), "GET", &path, None).await.body;
        for (waiting, is_partly_decided) in [(100, Some(true)), (101, None)] {
            let decision = json!({ "verdict": "approve", "hash": promotion["hash"] });
            promotion = api.call(&person(BOB), "POST", &format!("{path}/decisions"), Some(&decision)).await.body;
            assert_eq!(world.count("merge_batch_request").await, waiting);
            assert_eq!(promotion["is_partly_decided"].as_bool(), is_partly_decided);
            assert_eq!(promotion["services"].as_array().map(Vec::len), usize::try_from(waiting).ok());
        }
        world.assert_invariants().await;
    }
}
