//! A person has one account, and an account counts once.

use model::rules::Identity;
use model::state::OwnerVerdict;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::admit::proposals::{Decide, DecideOutcome};

use super::{ANN, BOB, CY, DANA, approve, ask, assert_refused, bind, company, done, me, renamed, with_rules};

fn at(issuer: &str, identity: Identity) -> Identity {
    Identity { claims: [("iss".to_owned(), json!(issuer))].into_iter().collect(), ..identity }
}

#[tokio::test]
async fn the_first_sign_in_binds_and_only_an_operator_changes_that() {
    let (journey, api) = company().await;
    let here = |identity| at("https://login.example.com/", identity);
    let ann = here(person(ANN));
    let first: [_; 3] = tokio::join!(me(&api, &ann), me(&api, &ann), ask(&api, &ann, "grant", ANN, "wiki")).into();
    assert_eq!(first.map(|answer| answer.status), [200, 200, 201]);
    assert_eq!(me(&api, &here(renamed(ANN, "ANN@example.com"))).await.status, 200);
    let as_bob = here(renamed(ANN, BOB));
    let stranger = here(renamed("stranger", ANN));
    for (who, cause) in
        [(&as_bob, "another person"), (&stranger, "another account"), (&at("https://other", person(ANN)), "another account")]
    {
        assert_refused(&me(&api, who).await, cause);
        assert_refused(&ask(&api, who, "grant", CY, "wiki").await, "muster bind");
    }
    let operator = me(&api, &Identity { is_operator: true, ..as_bob.clone() }).await.body;
    assert!(operator["person"] == Value::Null && operator["warnings"].to_string().contains("muster bind"), "{operator}");

    for outcome in ["done", "already"] {
        assert_eq!(bind(&journey, ANN, &stranger).await["outcome"], outcome);
    }
    assert_eq!(me(&api, &stranger).await.body["person"], ANN);
    assert_refused(&me(&api, &ann).await, "another account");
    done(&journey, "offboard", ANN).await;
    assert_refused(&me(&api, &as_bob).await, "locked out");
}

#[tokio::test]
async fn an_account_with_a_new_name_decides_neither_twice_nor_for_itself() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let account = |name| at("https://login.example.com", renamed(BOB, name));
    let of_ann = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let for_bob = world.proposed(&person(ANN), grant(BOB, "db")).await;
    assert_eq!(approve(world, &api, &account(BOB), &of_ann).await.body["given"], 1);
    assert_eq!(bind(&journey, DANA, &account(DANA)).await["outcome"], "done");
    assert_eq!(approve(world, &api, &account(DANA), &of_ann).await.problem(), (409, "already-decided".to_owned()));
    assert_refused(&approve(world, &api, &account(DANA), &for_bob).await, "the requester and the subject");
    assert_eq!(world.count("operation").await, 0);
    done(&journey, "forget", person(BOB).principal.as_str()).await;
    assert_eq!((world.count("decision").await, world.count("sign_in_account").await), (0, 0));
}

#[tokio::test]
async fn the_database_counts_an_account_once_and_refuses_those_of_requester_and_subject() {
    let world = with_rules().await;
    let proposal = world.proposed(&person(ANN), grant("eve", "vault")).await;
    let approval = world.decision(&proposal, BOB, OwnerVerdict::Approve).await;
    // The subject signs in with the deciding account after the read.
    let signs_in = world.sql("INSERT INTO sign_in_account (person, issuer, principal) VALUES ('eve', 'i', 'of-eve')", ());
    let of_eve = Decide { actor: principal("of-eve"), ..approval.clone() };
    let refused = super::races::around(&world, &of_eve, "decide.take_read_proposal", signs_in).await;
    assert!(format!("{refused:?}").contains("ck_decision_account"), "{refused:?}");

    assert_eq!(world.run(&approval).await, DecideOutcome::Counted { given: 1, needed: 2 });
    for (account, key) in [("principal", "uk_decision_account"), ("requester_principal", "ck_decision_account")] {
        let copy = format!(
            "INSERT INTO decision SELECT proposal_id, '{CY}', verdict, comment, content_hash, commit_sha, folded_requester, folded_subject, \
             decided_at, {account}, requester_principal, subject_principal, passes_fence, member_of FROM decision"
        );
        let (_, message) = world.sql_refused(&copy, ()).await;
        assert!(message.contains(key), "{message}");
    }
}
