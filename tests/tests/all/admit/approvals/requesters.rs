//! A request that needs approval must not hide who has asked.

use model::rules::{Identity, Kind};
use muster_tests::rules::person;
use muster_tests::*;
use shared::read::sweep::obsolete_proposals::open_proposals;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::proposals::DecideOutcome;

use super::{ANN, BOB, CY, approved, state};

fn give(callers: &str) -> String {
    format!("rules: [{{name: give, actions: grant, targets: '*', subjects: '*', callers: [{callers}], approvers: [{BOB}, {CY}]}}]")
}

fn operator(kind: Kind, name: &str) -> Identity {
    Identity { kind, is_operator: true, ..Identity::named(principal(name)) }
}

#[tokio::test]
async fn an_operator_without_a_person_opens_no_proposal() {
    let world = World::new().await;
    for callers in ["operators", "'caller:*'", "operators, 'token:portal'"] {
        world.set_rules(&give(callers)).await;
        for caller in [operator(Kind::Token, "operator@localhost"), operator(Kind::Token, "bobs-token"), operator(Kind::Other, "a-role")] {
            let outcome = world.ask(&caller, grant(ANN, "db")).await;
            assert!(
                matches!(&outcome, AdmitOutcome::NotAllowed { reason, .. } if reason.contains("`muster login`")),
                "{callers}: {outcome:?}"
            );
        }
    }
    assert_eq!(world.count("proposal").await, 0);
}

#[tokio::test]
async fn a_person_and_a_named_program_get_their_approvals() {
    let world = World::new().await;
    world.set_rules(&give("operators, 'token:portal', 'caller:role/*'")).await;
    let bob = Identity { is_operator: true, ..person(BOB) };
    let portal = Identity { is_operator: false, ..operator(Kind::Token, "portal") };

    for (caller, target) in [(bob, "db"), (portal, "wiki"), (operator(Kind::Other, "role/portal"), "mail")] {
        let proposal = world.proposed(&caller, grant(ANN, target)).await;
        approved(&world, &proposal, CY).await;
    }
}

#[tokio::test]
async fn an_operator_without_a_person_still_sends_what_needs_no_approval() {
    let world = World::new().await;
    world.set_rules("rules: [{name: give, actions: grant, targets: '*', subjects: '*', callers: operators}]").await;

    let outcome = world.ask(&operator(Kind::Token, "operator@localhost"), grant(ANN, "db")).await;

    assert!(matches!(outcome, AdmitOutcome::Admitted(_)), "{outcome:?}");
}

#[tokio::test]
async fn an_open_proposal_that_hides_its_requester_is_not_admitted() {
    let world = World::new().await;
    for callers in ["operators", "operators, {claims: {iss: 'https://ci.example.com', repository: acme/shop}}"] {
        world.set_rules(&give("'token:bobs-token'")).await;
        let proposal = world.proposed(&operator(Kind::Token, "bobs-token"), grant(ANN, "db")).await;
        world.set_rules(&give(callers)).await;
        assert!(open_proposals(&world.store()).await.expect("a list")[0].is_operator);

        let outcome = world.approve(&proposal, BOB).await;

        assert!(matches!(&outcome, DecideOutcome::Refused { message, .. } if message.contains("bobs-token is no person")), "{outcome:?}");
        assert_eq!((state(&world, &proposal).await.as_str(), world.count("operation").await), ("REFUSED rule_changed", 0));
    }
}

#[tokio::test]
async fn a_job_that_its_claims_name_gets_its_approval() {
    let world = World::new().await;
    world.set_rules(&give("operators, {claims: {iss: 'https://ci.example.com', repository: acme/shop}}")).await;
    let mut job = Identity { kind: Kind::Job, ..Identity::named(principal("job")) };
    job.claims.insert("iss".to_owned(), "https://ci.example.com".into());
    job.claims.insert("repository".to_owned(), "acme/shop".into());

    let proposal = world.proposed(&job, grant(ANN, "db")).await;

    assert!(!open_proposals(&world.store()).await.expect("a list")[0].is_operator);
    approved(&world, &proposal, BOB).await;
}
