//! Who may decide, and what an approval admits.

use model::proposal::Ending;
use model::rules::Identity;
use model::state::{OwnerVerdict, ProposalStatus};
use muster_tests::rules::{deciding, ending, person};
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::proposals::{DecideOutcome, EndOutcome};

use super::{ANN, BOB, CY, DEE, RULES, approved, asked, clearance, merge, role, state, with_rules};
use crate::places::grant_with;

#[tokio::test]
async fn the_last_approval_admits_the_request_and_names_all_persons() {
    let world = with_rules().await;
    let proposal = world.proposed(&person(ANN), grant_with(ANN, "vault", json!({ "reason": "audit" }))).await;
    assert_eq!(world.approve(&proposal, DEE).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_eq!(world.count("operation").await, 0);
    let operation = approved(&world, &proposal, BOB).await;
    let row: (String, String, String) = world.rows("SELECT requested_by, requester, reason FROM operation", ()).await.remove(0);
    assert_eq!(row, (person(ANN).principal.to_string(), ANN.to_owned(), "audit".to_owned()));
    assert_eq!(clearance(&world, &operation).await, json!({ "rule": "vault", "commit": "c".repeat(40), "approvers": [BOB, DEE] }));
    let audit: String = world.scalar("SELECT CAST(after_state AS CHAR) FROM audit_record WHERE action = 'admit'", ()).await;
    assert!([ANN, BOB, DEE].iter().all(|name| audit.contains(name)), "{audit}");
    assert_eq!(world.approve(&proposal, CY).await, DecideOutcome::Ended { status: ProposalStatus::Approved });
    merge(&world).await;
    assert_eq!(world.count("binding WHERE status = 2").await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn neither_requester_nor_subject_can_approve() {
    let world = with_rules().await;
    let proposal = world.proposed(&Identity { is_operator: true, ..person("Bob@Example.com") }, role("CY@example.com", "reader", 1)).await;
    for name in [BOB, CY] {
        assert_eq!(world.approve(&proposal, name).await, DecideOutcome::OwnRequest);
        let insert = "INSERT INTO decision (proposal_id, person, verdict, comment, content_hash, commit_sha, folded_requester, folded_subject) \
                      SELECT proposal_id, ?, 1, '', content_hash, '', folded_requester, folded_subject FROM proposal";
        assert!(world.sql_refused(insert, (name,)).await.1.contains("ck_decision_other"));
    }
    assert_eq!(world.approve(&proposal, ANN).await, DecideOutcome::NotAnOwner);
    approved(&world, &proposal, DEE).await;
}

#[tokio::test]
async fn a_person_counts_once_in_any_spelling() {
    let world = with_rules().await;
    let proposal = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    assert_eq!(world.approve(&proposal, BOB).await, DecideOutcome::Counted { given: 1, needed: 2 });
    for verdict in OwnerVerdict::ALL {
        assert_eq!(world.run(&world.decision(&proposal, "BOB@example.com", *verdict).await).await, DecideOutcome::AlreadyDecided);
    }
    let again = "INSERT INTO decision SELECT * FROM decision";
    assert!(world.sql_refused(again, ()).await.1.contains("PRIMARY"));
    let early = "UPDATE proposal SET status = 2, ended_at = CURRENT_TIMESTAMP(6), operation_id = proposal_id";
    assert!(world.sql_refused(early, ()).await.1.contains("ck_proposal_approved"));
}

#[tokio::test]
async fn a_removed_owner_cannot_decide_and_stops_counting() {
    let world = with_rules().await;
    let begun = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let untouched = asked(&world).await;
    let _ = world.approve(&begun, BOB).await;
    world.set_rules(&RULES.replace("[bob@example.com, cy", "[cy")).await;
    assert_eq!(world.approve(&untouched, BOB).await, DecideOutcome::NotAnOwner);
    assert_eq!(world.approve(&begun, CY).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_eq!(world.scalar::<u8>("SELECT given FROM proposal WHERE proposal_id = ?", (&begun,)).await, 1);
    let operation = approved(&world, &begun, DEE).await;
    assert_eq!(clearance(&world, &operation).await["approvers"], json!([CY, DEE]));
}

#[tokio::test]
async fn a_stricter_rule_applies_to_open_proposals() {
    let world = with_rules().await;
    let long = asked(&world).await;
    let vault = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let _ = world.approve(&vault, BOB).await;
    world.set_rules(&RULES.replace("longest: 30d", "longest: 2h").replace("approvals: 2", "approvals: 3")).await;
    assert_eq!(world.approve(&vault, CY).await, DecideOutcome::Counted { given: 2, needed: 3 });
    let refused = DecideOutcome::Refused { code: "rule_changed".into(), message: "the rule db now needs an end within 2h".into() };
    assert_eq!((world.approve(&long, BOB).await, world.count("operation").await), (refused, 0));
}

#[tokio::test]
async fn a_decision_names_the_content_that_was_shown() {
    let world = with_rules().await;
    let first = asked(&world).await;
    let shown = world.hash_of(&first).await;
    assert_eq!(world.run(&ending(&first, Ending::Withdrawn)).await, EndOutcome::Ended);
    let second = world.proposed(&person(ANN), role(ANN, "reader", 700)).await;
    assert_eq!(world.run(&deciding(&second, &shown, BOB, OwnerVerdict::Approve)).await, DecideOutcome::OtherContent);
    assert_eq!(world.count("decision").await, 0);
}

#[tokio::test]
async fn a_duration_starts_at_the_last_approval_and_a_fixed_end_stays() {
    let world = with_rules().await;
    let end: String = world.scalar("SELECT DATE_FORMAT(UTC_TIMESTAMP() + INTERVAL 9 DAY, '%Y-%m-%dT%H:%i:%sZ')", ()).await;
    let fixed = grant_with(CY, "db", json!({ "attributes": { "role": "reader" }, "expires_at": end }));
    let proposals = [asked(&world).await, world.proposed(&person(CY), fixed).await];
    world.sql("UPDATE rule_set SET confirmed_at = confirmed_at + INTERVAL 5 HOUR", ()).await;
    let later = world.store_in(5 * 3_600).await;
    for proposal in &proposals {
        let outcome = later.run(&world.decision(proposal, BOB, OwnerVerdict::Approve).await).await.expect("an outcome");
        assert!(matches!(outcome, DecideOutcome::Approved(_)), "{outcome:?}");
    }
    let lasts = "SELECT TIMESTAMPDIFF(SECOND, created_at, expires_at) FROM operation WHERE subject_id = ?";
    assert_eq!(world.scalar::<i64>(lasts, (ANN,)).await, 24 * 3_600);
    let ends = "SELECT DATE_FORMAT(expires_at, '%Y-%m-%dT%H:%i:%sZ') FROM binding WHERE subject_id = ?";
    assert_eq!(world.scalar::<String>(ends, (CY,)).await, end);
}

#[tokio::test]
async fn a_refused_admission_ends_the_proposal_with_its_reason() {
    let world = with_rules().await;
    world.sql("UPDATE target SET capacity = 1 WHERE target_key = 'db'", ()).await;
    let proposal = asked(&world).await;
    world.admitted(grant(CY, "db")).await;
    let refused = DecideOutcome::Refused { code: "not_admitted".into(), message: "the target has 1 seats, and 1 are used".into() };
    assert_eq!((world.approve(&proposal, BOB).await, state(&world, &proposal).await), (refused, "REFUSED not_admitted".into()));
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_approved_change_enters_with_its_edits() {
    let world = with_rules().await;
    let proposal = world.proposed(&person(ANN), set("shop", &[("tag", "v1")])).await;
    let operation = approved(&world, &proposal, BOB).await;
    let content: String = world.scalar("SELECT content FROM operation_content WHERE operation_id = ?", (&operation,)).await;
    assert_eq!(content, serde_json::to_string(&set("shop", &[("tag", "v1")]).change).expect("JSON"));
    world.assert_invariants().await;
}
