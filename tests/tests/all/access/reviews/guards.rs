//! The state changes between what a reviewer sees and the write of the decision.

mod slow;

use std::time::Duration;

use model::ids::OperationId;
use model::state::ReviewVerdict::{self, Keep, Remove};
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use serde_json::json;
use shared::read::access::reviews::persons::Reviewer;
use shared::transactions::access::names::{LinkNames, LinkSource};
use shared::transactions::access::review::{Review, ReviewOutcome, Seen};
use shared::transactions::admit::Terms;
use shared::transactions::command::Command;

use super::{Company, RULES, who};

const WRITE: &str = "review.insert_reviews";

/// Bob's decision about this person's access to `db`, as it is now.
async fn review(company: &Company, name: &str, verdict: ReviewVerdict) -> Review {
    let version = company.seen(name, "db").await["version"].as_u64().expect("a version");
    Review {
        accesses: vec![Seen { subject: subject(name), target: target("db"), version, id: OperationId::new() }],
        verdict,
        reviewer: Reviewer { person: subject("bob"), groups: Vec::new(), is_operator: false },
        actor: who("bob").principal,
        comment: None,
        terms: Terms::default(),
    }
}

/// Stops the review before this statement, and runs `meanwhile`.
async fn around(company: &Company, review: &Review, statement: &'static str, meanwhile: impl Future) -> ReviewOutcome {
    let pause = Pause::new("review", At::Named(statement));
    let store = company.world.store_probed(pause.clone());
    let between = async {
        pause.reached().await;
        meanwhile.await;
        pause.release();
    };
    tokio::join!(store.run(review), between).0.expect("an outcome").remove(0)
}

async fn promote(company: &Company, name: &str) {
    company.world.admitted(with_role(name, "db", "admin")).await;
    company.land().await;
}

#[tokio::test]
async fn no_decision_counts_for_a_role_that_the_reviewer_has_not_seen() {
    let company = Company::with(&[("ann", "db"), ("ben", "db"), ("cleo", "db"), ("dan", "db")], 100).await;
    let seen = company.seen("ann", "db").await;
    promote(&company, "ann").await;
    assert_eq!(company.send("bob", json!({ "verdict": "keep", "accesses": [seen] })).await.each("results", "result"), ["changed"]);
    for (name, verdict, statement) in [("ben", Keep, WRITE), ("cleo", Remove, WRITE), ("dan", Remove, "admit.read_bindings")] {
        let review = review(&company, name, verdict).await;
        assert_eq!(around(&company, &review, statement, promote(&company, name)).await, ReviewOutcome::Changed, "{name}");
    }
    assert_eq!((company.world.count("review").await, company.world.count("operation WHERE action = 2").await), (0, 0));
}

#[tokio::test]
async fn an_access_gets_one_of_two_simultaneous_decisions() {
    let company = Company::with(&[("ann", "db"), ("ben", "db")], 100).await;
    for (name, verdict, other) in [("ann", Remove, "keep"), ("ben", Keep, "remove")] {
        let review = review(&company, name, verdict).await;
        assert_eq!(around(&company, &review, WRITE, company.decide("cy", other, &[(name, "db")])).await, ReviewOutcome::NotDue, "{name}");
    }
    assert_eq!((company.world.count("review").await, company.world.count("review WHERE reviewer = 'cy'").await), (2, 2));
}

#[tokio::test]
async fn a_decision_is_refused_if_the_reviewer_loses_the_right_after_the_read() {
    let company = Company::with(&[("ann", "db")], 100).await;
    let world = &company.world;
    let keep = review(&company, "ann", Keep).await;
    let without_bob = RULES.replace("[bob, cy]", "[cy]");
    assert_eq!(around(&company, &keep, WRITE, world.set_rules(&without_bob)).await, ReviewOutcome::NotAReviewer);
    world.set_rules(RULES).await;
    let lock_out = world.sql("INSERT INTO lockout (person) VALUES ('bob')", ());
    assert_eq!(around(&company, &keep, WRITE, lock_out).await, ReviewOutcome::LockedOut);
    world.sql("DELETE FROM lockout", ()).await;
    let one_account =
        "INSERT INTO sign_in_account (person, issuer, principal, is_current) VALUES ('ann', '', 'x', NULL), ('bob', '', 'x', 1)";
    assert_eq!(around(&company, &keep, WRITE, world.sql(one_account, ())).await, ReviewOutcome::OwnAccess);
    assert_eq!(world.count("review").await, 0);
}

#[tokio::test]
async fn a_link_after_the_read_still_makes_an_access_the_reviewers_own() {
    let company = Company::with(&[("bob-gh", "db"), ("ann", "db"), ("bob-gh", "vault")], 400).await;
    let link = |name: &str, other: &str| LinkNames {
        person: subject(name),
        names: vec![subject(other)],
        source: LinkSource::Operator,
        command: Command::new("link", principal(OPERATOR), "a login"),
    };
    let keep = review(&company, "bob-gh", Keep).await;
    let of_bob = link("bob", "bob-gh");
    assert_eq!(around(&company, &keep, WRITE, company.world.run(&of_bob)).await, ReviewOutcome::OwnAccess);
    assert_eq!(company.due("bob", "").await, ["ann db"]);
    assert_eq!(company.due("olga", "").await, ["bob-gh vault"], "the only owner of the vault is its subject");

    let _ = company.world.run(&link("cy-gh", "cy")).await;
    assert_eq!(company.decide("cy-gh", "keep", &[("bob-gh", "db")]).await, ["kept"], "an owner decides under each name");
}

#[tokio::test]
async fn a_repeated_transaction_finds_its_own_decision() {
    let company = Company::with(&[("ann", "db"), ("ben", "db")], 100).await;
    for (name, verdict, outcome) in [("ann", Keep, "kept"), ("ben", Remove, "removed")] {
        let review = review(&company, name, verdict).await;
        for _ in 0..2 {
            assert_eq!(company.world.run(&review).await[0].name(), outcome);
        }
    }
    assert_eq!(company.world.count("review").await, 2);
    let (_, message) = company.world.sql_refused("UPDATE review SET reviewer = folded_subject", ()).await;
    assert!(message.contains("ck_review_other"), "{message}");
}
