//! A person with several names is one person: for rules, approvals, lists, `offboard` and `forget`.

mod places;
mod races;
mod typed;

use std::time::Instant;

use model::rules::Identity;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::access::names::{LinkNames, LinkSource, UnlinkName};
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::command::{Command, CommandOutcome};

use crate::access::lockouts::{ANN, BOB, CY, DANA, approve, ask, assert_refused, company, done, me, operator, renamed};
use crate::places::{finish, order};

fn linking(name: &str, other: &str) -> LinkNames {
    let command = Command::new("link", principal(OPERATOR), "a login");
    LinkNames { person: subject(name), names: vec![subject(other)], source: LinkSource::Operator, command }
}

fn unlinking(name: &str) -> UnlinkName {
    UnlinkName { name: subject(name), command: Command::new("unlink", principal(OPERATOR), "a mistake") }
}

pub(crate) async fn link(world: &World, name: &str, other: &str) {
    let outcome = world.run(&linking(name, other)).await;
    assert!(matches!(outcome, CommandOutcome::Done { .. }), "{outcome:?}");
}

async fn order_link(journey: &Journey, name: &str, others: &[&str]) -> Value {
    order(journey, "link", json!({ "subject_id": name, "other_names": others })).await
}

#[track_caller]
fn assert_order_refused(answer: &Value, cause: &str) {
    assert!(answer["outcome"] == "refused" && answer["reason"].to_string().contains(cause), "{answer} instead of {cause:?}");
}

#[tokio::test]
async fn a_name_belongs_to_one_person_and_the_others_stay_linked_without_the_first() {
    let (journey, api) = company().await;
    assert_eq!(order_link(&journey, "ann-gh", &[ANN, "Ann-GL"]).await["after"]["other_names"], json!(["Ann-GL", ANN]));
    assert_eq!(order_link(&journey, "ANN-gl", &["ANN@example.com"]).await["outcome"], "already");
    let before = journey.world.snapshot().await;
    for taken in ["ANN-GH", "ann-gl"] {
        assert_order_refused(&order_link(&journey, BOB, &["bob-gh", taken]).await, "is already linked to");
    }
    let many: Vec<String> = (0..18).map(|number| format!("ann-{number}")).collect();
    assert_order_refused(&order_link(&journey, ANN, &many.iter().map(String::as_str).collect::<Vec<_>>()).await, "at most 20");
    assert_eq!(journey.world.snapshot().await, before);

    done(&journey, "unlink", "ann-gh").await;
    link(&journey.world, "ann-gh", BOB).await;
    assert_eq!(me(&api, &person(ANN)).await.body["other_names"], json!(["Ann-GL"]));
    done(&journey, "unlink", "ann-gl").await;
    assert_eq!(journey.world.count("person_name").await, 2, "only those of Bob");
}

#[tokio::test]
async fn names_that_look_like_two_persons_need_a_confirmation() {
    let (journey, api) = company().await;
    for login in ["bob-gh", "zoe"] {
        assert_eq!(ask(&api, &person(ANN), "grant", login, "wiki").await.status, 201);
    }
    assert_eq!(me(&api, &person("ann")).await.status, 200);
    for (name, others, cause) in [
        ("new@example.com", &["new-gh", BOB][..], "its own address"),
        (ANN, &["ann"], "its own account"),
        (BOB, &["zoe"], "the first is named in the rules, and the second has accesses"),
        ("new@example.com", &["bob-gh", "zoe"], "bob-gh and zoe look like two persons"),
    ] {
        assert_order_refused(&order_link(&journey, name, others).await, cause);
    }
    assert_eq!(journey.world.count("person_name").await, 0);
    assert_eq!(order_link(&journey, BOB, &["bob-gh"]).await["outcome"], "done");
}

#[tokio::test]
async fn proposals_and_the_doctor_say_that_the_only_approver_has_left() {
    let (journey, api) = company().await;
    let old = journey.world.proposed(&person(ANN), grant(BOB, "db")).await;
    let doctor = async || order(&journey, "doctor", json!({})).await.to_string();
    assert!(!doctor().await.contains(old.as_str()));
    done(&journey, "offboard", DANA).await;
    let shown = api.call(&person(ANN), "GET", &format!("/proposals/{old}"), None).await.body;
    assert!(shown["approvers"] == json!([]) && shown["waits"].to_string().contains("no owner can approve it"), "{shown}");
    assert!(doctor().await.contains(old.as_str()));
    done(&journey, "offboard", BOB).await;
    assert_eq!(ask(&api, &person(ANN), "grant", ANN, "db").await.body["approvers"], json!([]));
    let report = doctor().await;
    assert!(report.contains("no proposal of the rule db can get its approvals"), "{report}");
}

#[tokio::test]
async fn an_operator_cannot_change_their_own_names() {
    let (journey, api) = company().await;
    assert_eq!(me(&api, &operator(DANA)).await.status, 200);
    link(&journey.world, DANA, "dana-gh").await;
    let before = journey.world.snapshot().await;
    for actor in [person(DANA).principal.as_str(), DANA, "Dana-GH", "arn:aws:sts::123456789012:assumed-role/ops/dana-gh"] {
        for mut event in [
            json!({ "action": "link", "subject_id": "dana-gh", "other_names": [BOB] }),
            json!({ "action": "link", "subject_id": BOB, "other_names": [DANA] }),
            json!({ "action": "unlink", "subject_id": "dana-gh" }),
            json!({ "action": "offboard", "subject_id": "dana-gh" }),
        ] {
            event["actor"] = json!(actor);
            event["reason"] = json!("a test");
            assert_order_refused(&ops::handle(&journey.relay, event, stop_at()).await.expect("an answer"), "another operator");
        }
    }
    assert_eq!(journey.world.snapshot().await, before);
}

#[tokio::test]
async fn an_owner_cannot_decide_for_their_other_name_as_subject_or_requester() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let for_login = world.proposed(&person(ANN), grant("Bob-GH", "db")).await;
    let by_login = world.proposed(&person("bob-gh"), grant(CY, "db")).await;
    assert_eq!(me(&api, &person(BOB)).await.body["waiting_for_me"], 2);
    link(world, BOB, "bob-gh").await;
    assert_eq!(me(&api, &person(BOB)).await.body["waiting_for_me"], 0);
    for proposal in [&for_login, &by_login] {
        assert_refused(&approve(world, &api, &person(BOB), proposal).await, "cannot decide");
        let shown = api.call(&person(BOB), "GET", &format!("/proposals/{proposal}"), None).await.body;
        assert_eq!((&shown["may_decide"], &shown["approvers"]), (&json!(false), &json!([DANA])));
    }
    assert_eq!(api.call(&person(BOB), "GET", "/proposals?view=mine", None).await.each("proposals", "subject_id"), ["Bob-GH"]);
    assert!(matches!(world.approve(&for_login, DANA).await, DecideOutcome::Approved(_)));
}

#[tokio::test]
async fn a_link_makes_two_approvals_one_and_voids_that_of_the_subject() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let of_ann = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let of_login = world.proposed(&person(ANN), grant("cy-gh", "vault")).await;
    assert_eq!(world.approve(&of_ann, BOB).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_eq!(world.approve(&of_login, CY).await, DecideOutcome::Counted { given: 1, needed: 2 });
    link(world, BOB, DANA).await;
    link(world, CY, "cy-gh").await;
    assert_eq!(world.approve(&of_ann, DANA).await, DecideOutcome::AlreadyDecided);
    assert_eq!(me(&api, &person(DANA)).await.body["waiting_for_me"], 1);
    assert_eq!(world.approve(&of_login, BOB).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_eq!(world.scalar::<u8>("SELECT given FROM proposal WHERE proposal_id = ?", (&of_login,)).await, 1);
    assert_refused(&ask(&api, &person(CY), "grant", "eve", "vault").await, "too few approvers");
    assert!(matches!(world.approve(&of_ann, CY).await, DecideOutcome::Approved(_)));
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_approval_stops_counting_when_its_account_is_linked_to_the_subject() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let earlier_name = "INSERT INTO sign_in_account (person, issuer, principal, is_current) VALUES ('robert', '', ?, NULL)";
    world.sql(earlier_name, (person(BOB).principal,)).await;
    for (name, login) in [("robert", "robert-gh"), (person(BOB).principal.as_str(), "bob-gl")] {
        let proposal = world.proposed(&person(ANN), grant(login, "vault")).await;
        assert_eq!(approve(world, &api, &person(BOB), &proposal).await.body["given"], 1);
        link(world, name, login).await;
        let shown = approve(world, &api, &person(CY), &proposal).await.body;
        assert_eq!((&shown["status"], &shown["given"]), (&json!("OPEN"), &json!(1)), "{shown}");
        assert_eq!(world.scalar::<u8>("SELECT given FROM proposal WHERE proposal_id = ?", (&proposal,)).await, 1);
        let shown = approve(world, &api, &person(DANA), &proposal).await.body;
        assert_eq!((&shown["status"], &shown["decisions"][0]["counts"]), (&json!("APPROVED"), &json!(false)), "{shown}");
    }
}

#[tokio::test]
async fn an_owner_cannot_decide_for_a_subject_that_is_named_like_their_sub() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let sub = person(BOB).principal.as_str().to_uppercase();
    let proposal = world.proposed(&person(ANN), grant(&sub, "db")).await;
    assert_eq!(me(&api, &person(BOB)).await.body["waiting_for_me"], 0);
    assert_eq!(api.call(&person(BOB), "GET", &format!("/proposals/{proposal}"), None).await.body["may_decide"], false);
    assert_refused(&approve(world, &api, &person(BOB), &proposal).await, "cannot decide");
    assert!(matches!(world.approve(&proposal, DANA).await, DecideOutcome::Approved(_)));
}

#[tokio::test]
async fn two_earlier_approvals_of_one_person_count_once() {
    let (journey, api) = company().await;
    let world = &journey.world;
    world.set_rules(&crate::access::lockouts::RULES.replace("approvals: 2", "approvals: 3")).await;
    let proposal = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    for name in [BOB, DANA] {
        assert_eq!(approve(world, &api, &person(name), &proposal).await.status, 200);
    }
    link(world, BOB, DANA).await;
    let shown = approve(world, &api, &person(CY), &proposal).await.body;
    assert_eq!((&shown["status"], &shown["given"]), (&json!("OPEN"), &json!(2)), "{shown}");
    assert_eq!(world.count("proposal WHERE given = 2").await, 1);
}

#[tokio::test]
async fn an_owner_decides_under_a_linked_name_and_unlink_deletes_only_that_approval() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let first = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let second = world.proposed(&person(ANN), grant("fay", "vault")).await;
    assert_eq!(approve(world, &api, &person(CY), &second).await.status, 200);
    link(world, CY, "cy-gh").await;
    link(world, BOB, "eve").await;
    assert_eq!(api.call(&person("eve"), "GET", "/proposals?view=inbox", None).await.each("proposals", "subject_id"), ["fay", ANN]);
    assert_eq!(approve(world, &api, &person("eve"), &first).await.body["given"], 1);
    assert_eq!(done(&journey, "unlink", "cy-gh").await["after"]["removed_approvals"], json!([]));
    assert_eq!(done(&journey, "unlink", "eve").await["after"]["removed_approvals"], json!([first]));
    assert_eq!(world.approve(&first, DANA).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert!(matches!(world.approve(&second, DANA).await, DecideOutcome::Approved(_)));
}

#[tokio::test]
async fn offboard_locks_all_names_out_and_ends_their_proposals_and_approvals() {
    let (journey, api) = company().await;
    let world = &journey.world;
    link(world, DANA, "dana-gh").await;
    let own = world.proposed(&person(ANN), grant(DANA, "db")).await;
    let approved = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    assert_eq!(approve(world, &api, &person(DANA), &approved).await.status, 200);
    let answer = done(&journey, "offboard", "dana-gh").await;
    assert_eq!((&answer["ended_proposals"], &answer["named_in_rules"]), (&json!([own]), &json!(["default"])));
    assert_eq!(answer["lockout"]["sub"], json!(person(DANA).principal));
    assert_eq!(world.approve(&approved, BOB).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_refused(&me(&api, &person(DANA)).await, "locked out");
    assert_refused(&ask(&api, &person(ANN), "grant", DANA, "wiki").await, "was offboarded");
    assert_order_refused(&order(&journey, "unlink", json!({ "subject_id": DANA })).await, "is locked out");
    done(&journey, "offboard", "eve").await;
    assert_order_refused(&order_link(&journey, "eve-gl", &["eve"]).await, "is locked out");
    done(&journey, "unlock", DANA).await;
    assert_eq!(ask(&api, &person(ANN), "grant", "dana-gh", "wiki").await.status, 201);
}

#[tokio::test]
async fn forget_waits_for_all_names_and_leaves_none_also_in_many_short_calls() {
    let (journey, api) = company().await;
    let world = &journey.world;
    for name in ["zoe", "zoe@example.com"] {
        assert_eq!(ask(&api, &person(ANN), "grant", name, "wiki").await.status, 201);
    }
    assert_eq!(order_link(&journey, "zoe", &["zoe@example.com", "z0e-gl"]).await["outcome"], "done");
    finish(&journey).await;
    assert_order_refused(&order(&journey, "forget", json!({ "subject_id": "z0e-gl" })).await, "under the linked name zoe");
    assert_eq!(world.count("spelling WHERE forgotten_as IS NOT NULL").await, 0);
    done(&journey, "offboard", "z0e-gl").await;
    finish(&journey).await;
    done(&journey, "unlock", "zoe").await;
    world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    for dry_run in [true, false] {
        let mut after = Value::Null;
        loop {
            let event = journey::order("forget", json!({ "subject_id": "z0e-gl", "after": after, "dry_run": dry_run }));
            let answer = ops::handle(&journey.relay, event, Instant::now()).await.expect("an answer");
            assert_ne!(answer["outcome"], "refused", "{answer}");
            if !dry_run && after.is_null() {
                assert_order_refused(&order_link(&journey, "z0e-gl", &["another"]).await, "has begun");
            }
            after = answer["next"].clone();
            if after.is_null() {
                break;
            }
        }
    }
    let columns = [
        "person_name WHERE name",
        "spelling WHERE folded",
        "binding WHERE subject_id",
        "audit_record WHERE CONCAT_WS(' ', before_state, after_state)",
    ];
    for column in columns {
        assert_eq!(world.count(&format!("{column} REGEXP 'z[o0]e'")).await, 0, "{column}");
    }
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_claim_links_only_a_free_name_and_no_second_account_gets_the_person() {
    let (journey, api) = company().await;
    link(&journey.world, CY, "cy-gh").await;
    done(&journey, "offboard", DANA).await;
    assert_eq!(me(&api, &person(BOB)).await.status, 200);
    let ann = Identity { claimed_names: [BOB, "cy-gh", DANA, "ann-gh"].map(subject).into(), ..person(ANN) };
    let shown = me(&api, &ann).await.body;
    assert_eq!((&shown["other_names"], &shown["is_owner"]), (&json!(["ann-gh"]), &json!(false)));
    assert!(shown["warnings"].to_string().contains(&format!("{BOB}, cy-gh, {DANA}, but")), "{shown}");
    let before = journey.world.snapshot().await;
    assert_eq!(me(&api, &ann).await.body, shown);
    assert_refused(&me(&api, &person("ann-gh")).await, "bound to another account");
    assert_eq!(me(&api, &renamed(ANN, "ann-gh")).await.body["other_names"], json!([ANN]));
    assert_eq!(journey.world.snapshot().await, before);
}

#[tokio::test]
async fn the_inbox_has_no_proposal_for_an_earlier_name_and_none_decided_under_it() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let bob = person(BOB);
    let earlier_name = "INSERT INTO sign_in_account (person, issuer, principal, is_current) VALUES ('robert', '', ?, NULL)";
    world.sql(earlier_name, (&bob.principal,)).await;
    let mut own = Vec::new();
    for name in ["robert", "robert-gh", "bob-gl"] {
        own.push(world.proposed(&person(ANN), grant(name, "vault")).await);
    }
    let other = world.proposed(&person(ANN), grant("fay", "vault")).await;
    link(world, "robert", "robert-gh").await;
    link(world, bob.principal.as_str(), "bob-gl").await;
    assert_eq!(api.call(&bob, "GET", "/proposals?view=inbox", None).await.each("proposals", "subject_id"), ["fay"]);
    assert_eq!(me(&api, &bob).await.body["waiting_for_me"], 1);
    for proposal in &own {
        assert_refused(&approve(world, &api, &bob, proposal).await, "cannot decide");
    }
    assert_eq!(approve(world, &api, &bob, &other).await.status, 200);
    world.sql("UPDATE decision SET person = 'robert'", ()).await;
    assert_eq!(me(&api, &bob).await.body["waiting_for_me"], 0);
}
