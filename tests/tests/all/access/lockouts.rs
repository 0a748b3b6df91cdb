//! `offboard` locks a person out, until an operator runs `unlock`.

mod accounts;
mod groups;
mod races;

pub mod costly {
    pub mod links;
}

use model::ids::ProposalId;
use model::rules::{Identity, Kind};
use muster_tests::journey::{Journey, stop_at};
use muster_tests::proxy::{Harm, Moment};
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::access::set_lockout::SetLockout;
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::command::Command;

use crate::http::{Api, HttpAnswer};
use crate::places::order;

const ANN: &str = "ann@example.com";
const BOB: &str = "bob@example.com";
const CY: &str = "cy@example.com";
const DANA: &str = "dana@example.com";

const RULES: &str = "rules:
  - {name: wiki, actions: grant, targets: wiki, callers: [everyone, 'caller:*'], subjects: '*'}
  - {name: db, actions: grant, targets: db, callers: everyone, subjects: '*', approvers: [bob@example.com, dana@example.com]}
  - {name: vault, actions: grant, targets: vault, callers: everyone, subjects: '*', approvals: 2,
     approvers: [bob@example.com, cy@example.com, dana@example.com]}
  - {name: remove, actions: revoke, targets: '*', callers: everyone, subjects: '*'}
";

async fn with_rules() -> World {
    let world = World::new().await.with_target("wiki", "default", None).await;
    let world = world.with_target("db", "default", None).await.with_target("vault", "default", None).await;
    world.set_rules(RULES).await;
    world
}

async fn company() -> (Journey, Api) {
    let journey = Journey::with_world(with_rules().await).await;
    let api = Api::of(&journey.world);
    (journey, api)
}

fn operator(name: &str) -> Identity {
    Identity { is_operator: true, ..person(name) }
}

/// The account of `name`, after it has got this address.
fn renamed(name: &str, address: &str) -> Identity {
    Identity { person: Some(subject(address)), ..person(name) }
}

fn locking(name: &str) -> SetLockout {
    SetLockout { person: subject(name), is_locked: true, command: Command::new("lock_out", principal(OPERATOR), "left") }
}

async fn me(api: &Api, who: &Identity) -> HttpAnswer {
    api.call(who, "GET", "/me", None).await
}

async fn ask(api: &Api, who: &Identity, action: &str, subject: &str, target: &str) -> HttpAnswer {
    api.call(who, "POST", "/requests", Some(&json!({ "subject_id": subject, "target_key": target, "action": action }))).await
}

async fn approve(world: &World, api: &Api, who: &Identity, proposal: &ProposalId) -> HttpAnswer {
    let body = json!({ "verdict": "approve", "hash": world.hash_of(proposal).await });
    api.call(who, "POST", &format!("/proposals/{proposal}/decisions"), Some(&body)).await
}

async fn done(journey: &Journey, action: &str, name: &str) -> Value {
    let answer = order(journey, action, json!({ "subject_id": name })).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
    answer
}

async fn bind(journey: &Journey, name: &str, account: &Identity) -> Value {
    let issuer = account.claims.get("iss").cloned();
    order(journey, "bind", json!({ "subject_id": name, "issuer": issuer, "sub": account.principal })).await
}

#[track_caller]
fn assert_refused(answer: &HttpAnswer, cause: &str) {
    assert!(answer.status == 403 && answer.text("detail").contains(cause), "{answer:?} instead of {cause:?}");
}

#[tokio::test]
async fn every_route_and_action_refuses_the_person_under_any_name_until_unlock() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let dana = operator(DANA);
    assert_eq!(me(&api, &dana).await.status, 200);
    let lockout = done(&journey, "offboard", " DANA@Example.com").await["lockout"].clone();
    assert_eq!(lockout, json!({ "is_new": true, "sub": dana.principal }));

    let before = world.snapshot().await;
    let token = Identity { kind: Kind::Token, is_operator: true, ..Identity::named(principal("Dana@example.com")) };
    let unverified = Identity { person: None, ..dana.clone() };
    let moved = Identity { is_operator: true, ..renamed(DANA, "new@example.com") };
    let described = std::fs::read_to_string(local::places::checkout().join("docs/openapi.yaml")).expect("the description");
    let described: Value = serde_saphyr::from_str(&described).expect("YAML");
    for who in [&dana, &unverified, &moved, &renamed("other", DANA), &token] {
        assert_refused(&ask(&api, who, "grant", ANN, "wiki").await, "locked out");
        let mut count = 0;
        for (path, methods) in described["paths"].as_object().expect("paths") {
            let is_of_admit = !["/ops", "/ops/read", "/metrics"].contains(&path.as_str()) && !path.starts_with("/webhooks");
            let is_signed_in = |(_, route): &(&String, &Value)| route["responses"].get("401").is_some();
            for (method, _) in methods.as_object().expect("methods").iter().filter(is_signed_in) {
                if is_of_admit && !(method == "post" && ["/requests", "/requests/batch"].contains(&path.as_str())) {
                    assert_refused(&api.call(who, &method.to_uppercase(), &path.replace(['{', '}'], ""), None).await, "locked out");
                    count += 1;
                }
            }
        }
        assert!(count >= 13, "{count} routes");
    }
    for actor in [dana.principal.as_str(), DANA, "arn:aws:sts::123456789012:assumed-role/ops/Dana@example.com"] {
        for (action, _) in ops::ACTIONS {
            let answer = ops::handle(&journey.relay, json!({ "action": action, "actor": actor }), stop_at()).await.expect("an answer");
            assert!(answer["reason"].to_string().contains("locked out"), "{actor}: {answer}");
        }
    }
    assert_eq!(world.snapshot().await, before);

    done(&journey, "unlock", DANA).await;
    assert_eq!(ask(&api, &dana, "grant", DANA, "wiki").await.status, 201);
    assert_eq!(world.count("audit_record WHERE action IN ('lock_out', 'unlock') AND reason = 'because of a test'").await, 2);
}

#[tokio::test]
async fn nobody_can_ask_for_the_person_until_unlock() {
    let (journey, api) = company().await;
    done(&journey, "offboard", DANA).await;
    for target in ["wiki", "db"] {
        for caller in [person(ANN), operator(CY)] {
            assert_refused(&ask(&api, &caller, "grant", "Dana@Example.com", target).await, "an operator must run `muster unlock`");
        }
    }

    done(&journey, "unlock", DANA).await;
    assert_eq!(ask(&api, &operator(CY), "grant", DANA, "wiki").await.status, 201);
}

#[tokio::test]
async fn after_a_lockout_others_can_revoke_but_cannot_approve_the_grant_of_an_operator() {
    let (journey, api) = company().await;
    assert_eq!(ask(&api, &operator(CY), "grant", ANN, "wiki").await.status, 201);
    let proposal = journey.world.proposed(&operator(CY), grant(ANN, "db")).await;
    let _ = journey.world.run(&locking(ANN)).await;

    assert!(matches!(journey.world.approve(&proposal, BOB).await, DecideOutcome::LockedOut));
    assert_eq!(ask(&api, &person(BOB), "revoke", ANN, "wiki").await.status, 201);
}

#[tokio::test]
async fn the_check_of_a_lockout_needs_no_third_trip() {
    let world = with_rules().await;
    let _ = world.run(&locking(DANA)).await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |_| {}).await;
    let api = Api::on(store);
    let program = Identity { kind: Kind::Token, is_operator: true, ..Identity::named(principal("importer")) };
    assert_eq!(ask(&api, &program, "grant", BOB, "wiki").await.status, 201);
    for (name, status) in [(ANN, 201), (DANA, 403)] {
        let before = network.trips();
        let answer = ask(&api, &program, "grant", name, "wiki").await;
        assert_eq!((answer.status, network.trips() - before <= 2), (status, true));
    }
}

#[tokio::test]
async fn her_approvals_stop_counting_and_her_proposals_end_also_under_an_earlier_address() {
    let (journey, api) = company().await;
    let world = &journey.world;
    let issuer = json!({ "iss": "https://login.example.com" });
    let dana = Identity { claims: issuer.as_object().expect("claims").clone(), ..person(DANA) };
    let open = world.proposed(&person(ANN), grant(ANN, "vault")).await;
    let ended = world.proposed(&person(ANN), grant(ANN, "db")).await;
    let own = world.proposed(&dana, grant(CY, "db")).await;
    for proposal in [&open, &ended] {
        assert_eq!(approve(world, &api, &dana, proposal).await.status, 200);
    }
    assert_eq!(bind(&journey, "new@example.com", &dana).await["outcome"], "done");
    assert_eq!(done(&journey, "offboard", "new@example.com").await["ended_proposals"], json!([own]));
    assert_eq!(world.approve(&open, BOB).await, DecideOutcome::Counted { given: 1, needed: 2 });
    assert_eq!(world.approve(&open, DANA).await, DecideOutcome::LockedOut);
    assert_eq!(bind(&journey, "third@example.com", &dana).await["outcome"], "refused");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_proposal_that_an_interrupted_offboard_has_left_cannot_be_approved() {
    let world = with_rules().await;
    let proposals = [world.proposed(&person(ANN), grant(DANA, "db")).await, world.proposed(&person(DANA), grant(ANN, "db")).await];
    let _ = world.run(&locking(DANA)).await;
    for proposal in &proposals {
        assert_eq!(world.approve(proposal, BOB).await, DecideOutcome::LockedOut);
    }
}

#[tokio::test]
async fn an_operator_cannot_offboard_themselves() {
    let (journey, api) = company().await;
    assert_eq!(me(&api, &operator(DANA)).await.status, 200);
    let before = journey.world.snapshot().await;
    for actor in [person(DANA).principal.as_str(), DANA] {
        let event = json!({ "action": "offboard", "subject_id": DANA, "actor": actor, "reason": "I leave" });
        let answer = ops::handle(&journey.relay, event, stop_at()).await.expect("an answer");
        assert!(answer["reason"].to_string().contains("another operator"), "{answer}");
    }
    assert_eq!(journey.world.snapshot().await, before);
}

#[tokio::test]
async fn forget_frees_the_name_and_the_account_stays_locked_out_under_the_pseudonym() {
    let (journey, api) = company().await;
    for name in [ANN, DANA] {
        assert_eq!(me(&api, &person(name)).await.status, 200);
    }
    done(&journey, "offboard", DANA).await;
    let forgotten = done(&journey, "forget", DANA).await;
    let names = ["lockout WHERE person", "sign_in_account WHERE person", "audit_record WHERE after_state"];
    for column in names {
        assert_eq!(journey.world.count(&format!("{column} LIKE '%dana%'")).await, 0, "{column}");
    }
    assert_refused(&me(&api, &person(DANA)).await, "locked out");
    assert_eq!(ask(&api, &renamed("newcomer", DANA), "grant", DANA, "wiki").await.status, 201);
    done(&journey, "unlock", forgotten["after"]["pseudonym"].as_str().expect("a pseudonym")).await;

    // Without a lock-out, nothing remains of the account.
    done(&journey, "forget", ANN).await;
    assert_eq!(me(&api, &person(ANN)).await.status, 200);
}

#[tokio::test]
async fn doctor_names_the_old_name_of_a_renamed_rule_with_an_open_proposal() {
    let (journey, _) = company().await;
    let proposal = journey.world.proposed(&person(ANN), grant(ANN, "db")).await;
    journey.world.set_rules(&RULES.replace("name: db,", "name: databases,")).await;
    let answer = order(&journey, "doctor", json!({})).await.to_string();
    assert!(answer.contains(&format!("was renamed or removed: {proposal} (db)")) && !answer.contains("too few owners"), "{answer}");
}
