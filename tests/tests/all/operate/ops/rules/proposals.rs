//! The sweep and the operators' actions end proposals, and remove ended ones.

use model::ids::ProposalId;
use model::request::Request;
use model::state::OwnerVerdict;
use muster_tests::journey::stop_at;
use muster_tests::rules::{asking, deciding, person};
use muster_tests::{World, grant, request};
use serde_json::json;
use shared::Store;
use shared::transactions::admit::proposals::{Decide, DecideOutcome};
use shared::transactions::admit::{AdmitOutcome, Terms, admit_one};

use super::super::{order, rehearsed_then_done};
use super::{switch, with_rules};
use crate::operate::ops::costly::forgetting::columns_with;

pub(crate) async fn proposed(store: &Store, requester: &str, request: Request) -> ProposalId {
    match admit_one(store, asking(&person(requester), request), Terms::default()).await.expect("the database answers") {
        AdmitOutcome::Proposed(proposed) => proposed.proposal,
        other => panic!("not proposed: {other:?}"),
    }
}

pub(crate) async fn decided(store: &Store, proposal: &ProposalId, owner: &str, verdict: OwnerVerdict, comment: &str) -> DecideOutcome {
    let read = store.first::<(String,)>("/* test.hash */ SELECT content_hash FROM proposal WHERE proposal_id = ?", (proposal,)).await;
    let (hash,) = read.expect("the database answers").expect("a proposal");
    store.run(&Decide { comment: comment.to_owned(), ..deciding(proposal, &hash, owner, verdict) }).await.expect("the database answers")
}

/// Each proposal as `SUBJECT STATUS CODE`, by subject.
async fn states(world: &World) -> Vec<String> {
    let status = "ELT(status, 'OPEN', 'APPROVED', 'DENIED', 'WITHDRAWN', 'EXPIRED', 'REFUSED')";
    let rows: Vec<(String, String, Option<String>)> =
        world.rows(&format!("SELECT subject_id, {status}, code FROM proposal ORDER BY subject_id"), ()).await;
    rows.into_iter().map(|(subject, status, code)| [subject, status].into_iter().chain(code).collect::<Vec<_>>().join(" ")).collect()
}

#[tokio::test]
async fn an_action_ends_only_the_proposals_that_it_makes_obsolete() {
    let journey = with_rules("bob, zara").await;
    let world = &journey.world;
    let store = &journey.world.store();
    order(&journey, "set_target", json!({ "target_key": "old" })).await;
    let of_target = proposed(store, "ann", grant("ann", "old")).await;
    let of_person = [proposed(store, "ann", grant("Zara", "db")).await, proposed(store, "ZARA", grant("ben", "db")).await];
    let other = proposed(store, "ann", grant("cleo", "db")).await;

    let closed = rehearsed_then_done(&journey, "set_target", json!({ "target_key": "old", "closed": true })).await;
    assert_eq!(closed["ended_proposals"], json!([of_target]));
    order(&journey, "offboard", json!({ "subject_id": "zara", "dry_run": true })).await;
    let left = order(&journey, "offboard", json!({ "subject_id": "zara" })).await;
    assert_eq!((&left["outcome"], &left["named_in_rules"]), (&json!("done"), &json!(["default"])), "{left}");
    assert!(of_person.iter().all(|id| left["ended_proposals"].to_string().contains(id.as_str())), "{left}");
    assert_eq!(rehearsed_then_done(&journey, "set_rules", switch(false)).await["ended_proposals"], json!([other]));
    let ended = ["Zara REFUSED offboarded", "ann REFUSED target_closed", "ben REFUSED offboarded", "cleo REFUSED rules_off"];
    assert_eq!(states(world).await, ended);
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_sweep_ends_obsolete_proposals_and_removes_them_after_30_days() {
    let journey = with_rules("bob").await;
    let world = &journey.world;
    let store = &journey.world.store();
    order(&journey, "set_target", json!({ "target_key": "old" })).await;
    proposed(store, "ann", grant("ann", "old")).await;
    proposed(store, "ann", grant("ben", "db")).await;
    proposed(store, "ann", grant("cleo", "db")).await;
    let denied = proposed(store, "ann", grant("dan", "db")).await;
    assert_eq!(decided(store, &denied, "bob", OwnerVerdict::Deny, "").await, DecideOutcome::Denied);
    world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6) WHERE target_key = 'old'", ()).await;
    world.sql("UPDATE proposal SET deadline = CURRENT_TIMESTAMP(6) WHERE subject_id = 'ben'", ()).await;
    assert_eq!(journey.sweep().await["ended_proposals"], 2);
    assert_eq!(states(world).await, ["ann REFUSED target_closed", "ben EXPIRED", "cleo OPEN", "dan DENIED"]);

    for (days, kept) in [(29, (4, 1)), (31, (1, 0))] {
        let report = sweep::handle(&journey.runner_in(days * 86_400).await, json!({}), stop_at()).await.expect("a sweep answers");
        assert_eq!((world.count("proposal").await, world.count("decision").await), kept, "after {days} days: {report:?}");
    }
    assert_eq!(states(world).await, ["cleo EXPIRED"]);
}

#[tokio::test]
async fn forget_waits_for_a_persons_request_and_keeps_the_proposal_of_a_longer_name() {
    let journey = with_rules("bob").await;
    let world = &journey.world;
    let store = &journey.world.store();
    proposed(store, "jo.ann@example.com", grant("jo.ann@example.com", "db")).await;
    let own = proposed(store, "ann@example.com", grant("cleo", "db")).await;
    let DecideOutcome::Approved(admitted) = decided(store, &own, "bob", OwnerVerdict::Approve, "").await else { panic!("not approved") };
    let forget = async || order(&journey, "forget", json!({ "subject_id": "ann@example.com" })).await;
    let refused = forget().await;
    assert!(refused["outcome"] == "refused" && refused.to_string().contains(admitted.operation.as_str()), "{refused}");
    let _ = world.run(&muster_tests::withdraw(&admitted.operation)).await;
    assert_eq!(forget().await["outcome"], "done");
    assert_eq!(states(world).await, ["jo.ann@example.com OPEN"]);
}

#[tokio::test]
async fn forget_removes_a_subject_a_requester_and_an_approver_from_all_but_the_rules() {
    const ZARA: &str = "Z.Quill";
    let journey = with_rules(&format!("bob, {ZARA}")).await;
    let world = &journey.world;
    let store = &journey.world.store();
    let with_reason =
        |subject: &str, reason: &str| request(&json!({ "subject_id": subject, "target_key": "db", "action": "grant", "reason": reason }));
    // The pseudonym is longer than the name, and this reason has the greatest length.
    let longest = format!("{ZARA} {}", "x".repeat(999 - ZARA.len()));
    for (requester, request, approver) in [(ZARA, with_reason("ann", &longest), "bob"), ("ben", grant("ben", "db"), ZARA)] {
        let proposal = proposed(store, requester, request).await;
        assert!(matches!(decided(store, &proposal, approver, OwnerVerdict::Approve, "").await, DecideOutcome::Approved(_)));
    }
    let _ = world.run(&muster_tests::succeed(world.claimed("round").await, "settler")).await;
    let commented = proposed(store, "cleo", grant("cleo", "db")).await;
    assert_eq!(decided(store, &commented, "bob", OwnerVerdict::Deny, &format!("ask {ZARA}")).await, DecideOutcome::Denied);
    proposed(store, "ann", grant(ZARA, "db")).await;
    proposed(store, "dan", with_reason("dan", &format!("replaces {}", ZARA.to_lowercase()))).await;
    proposed(store, "eve", grant("eve", "db")).await;
    world.assert_invariants().await;

    let done = rehearsed_then_done(&journey, "forget", json!({ "subject_id": ZARA })).await;
    assert_eq!((&done["rows"]["proposal"], &done["rows"]["decision"]), (&json!(5), &json!(3)), "{done}");
    assert_eq!(done["named_in_rules"], json!(["default"]));
    assert_eq!(columns_with(world, "quill").await, ["owner.person", "rule_set.content"]);
    assert_eq!(states(world).await, ["eve OPEN"]);
    assert_eq!(world.count("outbox WHERE dedup_key LIKE 'proposal.refused%'").await, 2);
    let clearance: String = world.scalar("SELECT clearance FROM operation WHERE subject_id = 'ben'", ()).await;
    assert!(clearance.contains(done["after"]["pseudonym"].as_str().expect("a pseudonym")), "{clearance}");
    world.assert_invariants().await;
}
