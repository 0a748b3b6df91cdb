//! When a review is due, and who may decide it.

use model::rules::{Identity, Kind};
use muster_tests::*;
use serde_json::json;

use super::{Company, RULES, who};

const NONE: [&str; 0] = [];

#[tokio::test]
async fn an_access_is_due_after_its_time_and_again_after_it_was_kept() {
    let company = Company::with(&[("ann", "db"), ("ann", "lab"), ("ann", "vault")], 89).await;
    assert_eq!(company.due("bob", "").await, NONE);
    assert_eq!(company.decide("bob", "remove", &[("ann", "db"), ("ann", "lab")]).await, ["not_due"; 2]);
    // A new role does not start the time again. While it is underway, the owner could not see what they confirm.
    company.world.admitted(with_role("ann", "db", "admin")).await;
    company.wait(2).await;
    assert_eq!(company.due("bob", "").await, NONE);
    assert_eq!(company.decide("bob", "keep", &[("ann", "db")]).await, ["not_due"]);
    company.land().await;
    let due = &company.get("bob", "/reviews").await["reviews"][0];
    assert_eq!((&due["access"]["attributes"]["role"], &due["is_overdue"]), (&json!("admin"), &json!(false)));

    assert_eq!(company.decide("bob", "keep", &[("ann", "db")]).await, ["kept"]);
    assert_eq!(company.decide("cy", "remove", &[("ann", "db")]).await, ["not_due"]);
    company.wait(89).await;
    assert_eq!(company.due("bob", "").await, NONE);
    company.wait(200).await;
    assert_eq!(company.due("bob", "").await, ["ann db", "ann vault"]);
    let due = &company.get("bob", "/reviews").await["reviews"][0];
    assert_eq!((due["kept_at"].is_string(), &due["is_overdue"]), (true, &json!(true)));

    // A new access begins anew.
    company.world.admitted(revoke("ann", "db")).await;
    company.land().await;
    company.world.admitted(grant("ann", "db")).await;
    company.land().await;
    assert_eq!(company.due("bob", "").await, ["ann vault"]);
    company.world.assert_invariants().await;
}

#[tokio::test]
async fn owners_review_other_persons_and_operators_only_without_another_owner() {
    let all = [("ann", "db"), ("Bob", "db"), ("ann", "vault"), ("Bob", "vault"), ("ann", "wiki"), ("olga", "wiki")];
    let company = Company::with(&all, 400).await;
    assert_eq!(company.due("bob", "").await, ["ann db", "ann vault"]);
    assert_eq!(company.due("cy", "").await, ["Bob db", "ann db"]);
    assert_eq!(company.due("olga", "").await, ["Bob vault", "ann wiki"]);
    assert_eq!(company.due("rita", "").await, NONE);
    assert_eq!(company.due("rita", "&view=all").await.len(), all.len());
    assert_eq!(company.due("bob", "&view=all&target=VAULT").await, ["Bob vault", "ann vault"]);
    assert_eq!(company.due("ann", "&view=all").await, NONE);
    for (name, has_reviews) in [("bob", true), ("rita", true), ("ann", false)] {
        assert_eq!(company.get(name, "/me").await["has_reviews"], has_reviews, "{name}");
    }

    let own = "own_access";
    let other = "not_a_reviewer";
    assert_eq!(company.decide("ann", "keep", &all).await, [own, other, own, other, own, other]);
    assert_eq!(company.decide("olga", "keep", &all).await, [other, other, other, "kept", "kept", own]);
    assert_eq!(company.decide("bob", "keep", &all).await, ["kept", own, "kept", own, other, other]);

    // The other owner has left, but the rules still name him.
    company.world.sql("INSERT INTO lockout (person) VALUES ('cy')", ()).await;
    assert_eq!(company.due("olga", "").await, ["Bob db"]);
    assert_eq!(company.decide("olga", "keep", &[("Bob", "db")]).await, ["kept"]);
    let as_operator = company.decisions("rita", "").await.iter().filter(|one| one["reviewer_is"] == "operator").count();
    assert_eq!((as_operator, company.decisions("cy2", "").await.len(), company.decisions("bob", "").await.len()), (3, 0, 4));
}

#[tokio::test]
async fn the_members_of_a_group_review_each_other() {
    let all = [("ann", "vault"), ("lea", "vault")];
    let company = Company::with(&all, 400).await;
    company.world.set_rules(&RULES.replace("approvers: bob", "approvers: 'group:acme:leads'")).await;
    assert_eq!(company.due("lea", "").await, ["ann vault"]);
    for other in ["bob", "olga"] {
        assert_eq!(company.due(other, "").await, NONE);
        assert_eq!(company.decide(other, "keep", &all).await, ["not_a_reviewer"; 2]);
    }
    assert_eq!(company.decide("lea", "keep", &all).await, ["kept", "own_access"]);
    assert_eq!(company.decide("leo", "remove", &all).await, ["not_due", "removed"]);
    assert_eq!(company.decisions("leo", "").await.iter().filter(|one| one["reviewer_is"] == "owner").count(), 2);
}

#[tokio::test]
async fn an_access_under_an_earlier_name_of_the_account_is_the_reviewers_own() {
    let company = Company::with(&[("robert", "vault")], 400).await;
    let renamed = "INSERT INTO sign_in_account (person, issuer, principal, is_current) VALUES ('robert', '', ?, NULL)";
    company.world.sql(renamed, (who("bob").principal,)).await;
    assert_eq!(company.decide("bob", "keep", &[("robert", "vault")]).await, ["own_access"]);
    assert_eq!(company.due("olga", "").await, ["robert vault"]);
}

#[tokio::test]
async fn an_access_is_the_reviewers_own_through_an_earlier_name_and_a_link_together() {
    let company = Company::with(&[("robert-gh", "vault"), ("cyril", "db")], 400).await;
    let links = "INSERT INTO person_name (name, spelled, person) \
        VALUES ('robert', 'robert', 'robert'), ('robert-gh', 'robert-gh', 'robert'), ('cy', 'cy', 'cy'), ('cy-gh', 'cy-gh', 'cy')";
    company.world.sql(links, ()).await;
    // Bob's earlier name has a link. Cy's account is bound under a linked name.
    let account = "INSERT INTO sign_in_account (person, issuer, principal, is_current) VALUES (?, '', ?, ?)";
    for (bound_name, name, is_current) in [("robert", "bob", None), ("cyril", "cy", None), ("cy-gh", "cy", Some(1_u8))] {
        company.world.sql(account, (bound_name, who(name).principal, is_current)).await;
    }
    assert_eq!(company.decide("bob", "keep", &[("robert-gh", "vault")]).await, ["own_access"]);
    assert_eq!(company.decide("cy", "keep", &[("cyril", "db")]).await, ["own_access"]);
    assert_eq!(company.due("bob", "").await, ["cyril db"]);
    assert_eq!(company.due("olga", "").await, ["robert-gh vault"]);
}

#[tokio::test]
async fn an_access_under_the_sub_of_the_account_is_the_reviewers_own() {
    let sub = who("bob").principal.as_str().to_uppercase();
    let access = [(sub.as_str(), "vault")];
    let company = Company::with(&access, 400).await;
    assert_eq!(company.decide("bob", "keep", &access).await, ["own_access"]);
    assert_eq!(company.due("bob", "").await, NONE);
    assert_eq!(company.decide("olga", "keep", &access).await, ["kept"], "the only owner of the vault is its subject");
}

#[tokio::test]
async fn a_removal_admits_its_revoke_and_the_access_is_due_again_if_that_does_not_merge() {
    let company = Company::with(&[("ann", "db"), ("ben", "db")], 100).await;
    let proposal = company.world.proposed(&who("ann"), with_role("ann", "db", "admin")).await;
    // Without confirmed rules, an owner can still take an access away.
    company.world.age(1).await;
    assert_eq!(company.decide("bob", "keep", &[("ann", "db")]).await, ["rules_stale"]);
    assert_eq!(company.decide("bob", "remove", &[("ann", "db"), ("ben", "db")]).await, ["removed"; 2]);
    assert_eq!(company.due("bob", "").await, NONE);
    assert_eq!(company.get("ann", &format!("/proposals/{proposal}")).await["status"], "REFUSED");

    let of_ben = format!("/requests/{}", company.decisions("bob", "").await[1]["review_id"].as_str().expect("an id"));
    let revoke = company.get("ben", &of_ben).await;
    assert_eq!(
        (&revoke["action"], &revoke["requester"], &revoke["reason"]),
        (&json!("revoke"), &json!("bob"), &json!("removed in a review"))
    );
    assert_eq!(company.api.call(&who("olga"), "DELETE", &of_ben, None).await.status, 200);
    company.land().await;
    assert_eq!(company.due("bob", "").await, ["ben db"]);
    let ends: Vec<_> =
        company.decisions("bob", "").await.iter().map(|one| json!([one["revoke_status"], one["merge_sha"].is_string()])).collect();
    assert_eq!(ends, [json!(["MERGED", true]), json!(["WITHDRAWN", false])]);
    company.world.assert_invariants().await;
}

#[tokio::test]
async fn no_comment_makes_a_removal_look_like_an_offboard() {
    let company = Company::with(&[("ann", "db")], 100).await;
    let body = json!({ "verdict": "remove", "accesses": [company.seen("ann", "db").await], "comment": "muster offboard" });
    assert_eq!(company.send("bob", body).await.each("results", "result"), ["removed"]);
    assert_eq!(company.world.count("operation WHERE reason LIKE '_muster offboard_' AND is_offboard = 0").await, 1);
}

#[tokio::test]
async fn a_removal_that_the_admission_refuses_is_not_recorded() {
    let company = Company::with(&[("ann", "db")], 100).await;
    company.world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    let answer = company.send("bob", json!({ "verdict": "remove", "accesses": [company.seen("ann", "db").await] })).await;
    assert_eq!(answer.each("results", "refusal"), ["an operator has closed the partition"]);
    assert_eq!(company.world.count("review").await, 0);
}

#[tokio::test]
async fn a_wrong_decision_is_refused_as_a_whole() {
    let company = Company::with(&[("ann", "db")], 100).await;
    let ann = company.seen("ann", "db").await;
    for body in [
        json!({ "verdict": "approve", "accesses": [ann] }),
        json!({ "verdict": "keep", "accesses": [] }),
        json!({ "verdict": "keep", "accesses": [ann, ann] }),
        json!({ "verdict": "keep", "accesses": [{ "subject_id": "ann", "target_key": "db" }] }),
        json!({ "verdict": "keep", "accesses": [ann], "comment": "x".repeat(1001) }),
    ] {
        assert_eq!(company.send("bob", body.clone()).await.status, 400, "{body}");
    }
    let program = Identity { kind: Kind::Token, person: None, ..who("olga") };
    let answer = company.api.call(&program, "POST", "/reviews/decisions", Some(&json!({ "verdict": "keep", "accesses": [ann] }))).await;
    assert_eq!((answer.status, company.world.count("review").await), (403, 0));
}
