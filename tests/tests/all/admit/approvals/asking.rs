//! What the rules allow and refuse.

use model::ids::OperationId;
use model::request::Request;
use model::rules::{Identity, Kind};
use muster_tests::proxy::{Harm, Moment};
use muster_tests::rules::{asking, person};
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_all, admit_one};

use super::{ANN, BOB, CY, DEE, RULES, approved, asked, clearance, merge, role, state, with_rules};
use crate::places::{CORE, end_of, finish, grant_with, organization, teams, with_places};

fn reason(outcome: AdmitOutcome) -> String {
    match outcome {
        AdmitOutcome::NotAllowed { reason, .. } => reason,
        other => panic!("not refused by the rules: {other:?}"),
    }
}

fn operation(outcome: AdmitOutcome) -> OperationId {
    match outcome {
        AdmitOutcome::Admitted(admission) => admission.operation,
        other => panic!("not admitted: {other:?}"),
    }
}

#[tokio::test]
async fn every_way_to_write_is_checked_alone_and_in_a_batch() {
    let world = with_rules().await;
    for name in [ANN, CY] {
        operation(world.ask(&person(name), role(name, "guest", 1)).await);
    }
    merge(&world).await;
    let file = json!({ "files": [{ "path": "access/db/eve.json", "content": "{}" }] });
    let misuses = [
        (
            grant_with(ANN, "prod-root", json!({ "attributes": { "role": "admin" }, "approval_ref": "OK-1" })),
            "no rule allows this grant of",
        ),
        (role(ANN, "admin", 1), "needs one of the roles guest"),
        (role(ANN, "Guest", 1), "needs one of the roles guest"),
        (role(ANN, "guest", 9), "needs an end within 8h"),
        (grant_with(ANN, "db", json!({ "expires_at": "never" })), "needs an end within 8h"),
        (grant_with(ANN, "db", json!({ "expires_at": "2099-01-01T00:00:00Z" })), "needs an end within 8h"),
        (grant_with(ANN, "db", json!({ "attributes": { "role": ["guest", "admin"] } })), "needs one of the roles guest"),
        (grant_with(ANN, "db", json!({ "attributes": { "role": "guest", "sudo": true } })), "allows no attributes other than the role"),
        (grant_with(ANN, "db", json!({ "change": file })), "allows no request with its own"),
        (grant_with(CY, "db", json!({ "duration_s": 60 })), "needs one of the roles reader"),
        (revoke(CY, "db"), "is only for the caller's own access"),
        (request(&json!({ "subject_id": ANN, "target_key": "db", "action": "revoke", "change": file })), "allows no request with its own"),
        (Request { subject: subject("shop"), ..set("db/x", &[("tag", "v1")]) }, "allows only the paths access/apps/*"),
    ];
    let before = world.snapshot().await;
    for caller in [person(ANN), Identity { is_operator: true, ..person(ANN) }] {
        let members: Vec<Member> = misuses.iter().map(|(request, _)| asking(&caller, request.clone())).collect();
        for ((member, (_, cause)), in_batch) in
            members.iter().zip(&misuses).zip(admit_all(&world.store(), &members, Terms::default()).await)
        {
            let alone = reason(world.ask_as(member.clone()).await);
            assert!(alone.contains(cause), "{alone}");
            assert_eq!(reason(in_batch.expect("an outcome")), alone);
        }
    }
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn a_refusal_of_a_target_names_the_targets_of_the_caller() {
    let world = with_rules().await;
    let rules = "rules:
  - {name: all, callers: operators, actions: grant, targets: '*'}
  - {name: vault, callers: 'group:keepers', actions: grant, targets: vault}
  - {name: own, callers: everyone, actions: grant, targets: [wiki, 'db-*'], roles: guest}
  - {name: leave, callers: everyone, actions: revoke, targets: mail}";
    world.set_rules(rules).await;

    for (target, end) in [
        ("wikki", ", who may ask for the targets db-*, wiki"),
        ("vault", ", who may ask for the targets db-*, wiki; the rule vault is for group:keepers"),
        ("wiki", "; the rule own needs one of the roles guest"),
    ] {
        let refusal = reason(world.ask(&person(ANN), grant_with(ANN, target, json!({}))).await);
        assert_eq!(refusal, format!("no rule allows this grant of {target} by {ANN}{end}"));
    }
}

#[tokio::test]
async fn a_refusal_does_not_name_the_targets_of_other_owners() {
    let world = with_rules().await;
    let rules = format!(
        "rules:
  - {{name: wiki, callers: 'group:writers', actions: grant, targets: wiki, approvers: ['{ANN}']}}
  - {{name: payroll, callers: owners, actions: grant, targets: payroll-db, approvers: [pat@example.com]}}"
    );
    world.set_rules(&rules).await;

    let refusal = reason(world.ask(&person(ANN), grant_with(ANN, "wiki", json!({}))).await);

    assert!(!refusal.contains("payroll"), "{refusal}");
}

#[tokio::test]
async fn a_rule_does_not_allow_its_exceptions() {
    let world = with_rules().await;
    world.set_rules("rules: [{name: deploy, callers: everyone, paths: access/, except: access/db/}]").await;
    let change = |path: &str| {
        let edits = json!([{ "path": path, "at": ["tag"], "set": "v1" }]);
        request(&json!({ "subject_id": "shop", "action": "change", "change": { "edits": edits } }))
    };

    operation(world.ask(&person(ANN), change("access/apps/shop.yaml")).await);
    assert!(reason(world.ask(&person(ANN), change("access/db/eve.yaml")).await).contains("it has access/db/** in except"));
}

#[tokio::test]
async fn a_revoke_never_waits_and_its_own_change_cannot_evade_an_approval() {
    let world = with_rules().await;
    operation(world.ask(&person(ANN), role(ANN, "guest", 1)).await);
    merge(&world).await;
    world.set_rules(&RULES.replace("callers: [owners],", "callers: [owners], paths: [\"**\"],")).await;
    let file = json!({ "files": [{ "path": "access/other.json", "content": "{}" }] });
    let own = request(&json!({ "subject_id": ANN, "target_key": "db", "action": "revoke", "change": file }));
    assert!(reason(world.ask(&person(BOB), own).await).contains("needs approval, so it allows no revoke with its own"));
    let revoked = operation(world.ask(&person(BOB), revoke(ANN, "db")).await);
    assert_eq!(clearance(&world, &revoked).await["rule"], "owners");
}

#[tokio::test]
async fn a_role_that_an_entry_keeps_is_judged_with_the_request() {
    let journey = with_places(teams(), &[(CORE, "reader: []\nadmin: []\n")]).await;
    let world = &journey.world;
    world.admitted(grant_with(ANN, "core", json!({ "attributes": { "role": "admin" }, "duration_s": 600 }))).await;
    finish(&journey).await;
    world.set_rules("rules: [{name: plain, actions: [grant], targets: [core], callers: [everyone], attributes: {note: ['*']}}]").await;
    for attributes in [json!({ "note": null }), json!({})] {
        let longer = grant_with(ANN, "core", json!({ "attributes": attributes, "expires_at": "never" }));
        assert!(reason(world.ask(&person(ANN), longer).await).contains("allows no role"));
        // A grant that does not name the role must not make Muster forget it.
        world.admitted(grant_with(ANN, "core", json!({ "attributes": { "note": null }, "duration_s": 900 }))).await;
        finish(&journey).await;
    }
}

#[tokio::test]
async fn an_earlier_role_returns_after_a_new_one_only_if_the_approver_has_seen_that() {
    for names_the_end in [false, true] {
        let world = with_rules().await;
        world.admitted(with_role(ANN, "db", "admin")).await;
        merge(&world).await;
        operation(world.ask(&person(ANN), Request { is_temporary: true, ..role(ANN, "guest", 8) }).await);
        merge(&world).await;
        let expires_at = if names_the_end { Some(world.scalar("SELECT expires_at FROM binding", ()).await) } else { None };
        let proposal = world.proposed(&person(CY), Request { expires_at, ..with_role(ANN, "db", "reader") }).await;
        let shown: String = world.scalar("SELECT content FROM proposal", ()).await;
        let shown: model::proposal::Content = serde_json::from_str(&shown).expect("a content");
        let names_the_role = shown.asked.iter().any(|line| line.ends_with("returns, with the role \"admin\""));
        let downgrade = approved(&world, &proposal, BOB).await;
        let stored: String = world.scalar("SELECT content FROM operation_content WHERE operation_id = ?", (&downgrade,)).await;
        let stored: model::request::GrantChange = serde_json::from_str(&stored).expect("a change");
        assert_eq!([shown.request.is_temporary, names_the_role, stored.is_temporary], [!names_the_end; 3]);
    }
}

#[tokio::test]
async fn a_token_without_a_person_opens_a_proposal_only_as_a_named_program() {
    let world = World::new().await;
    let nameless = Identity { person: None, groups: vec!["staff".into()], ..person(BOB) };
    let rule = |callers: &str| {
        format!("rules: [{{name: db, actions: [grant], targets: [db], callers: ['{callers}'], subjects: ['*'], approvers: [{BOB}]}}]")
    };
    world.set_rules(&rule("group:staff")).await;
    assert!(reason(world.ask(&nameless, grant(ANN, "db")).await).contains("your token names no person"));
    world.set_rules(&rule(&format!("caller:{}", nameless.principal))).await;
    world.proposed(&nameless, grant(ANN, "db")).await;
}

#[tokio::test]
async fn a_grant_adds_a_required_access_only_if_its_rule_lists_the_target() {
    let journey = with_places(organization(), &[("org.yaml", "members: [ben]\n"), (CORE, "members: [ben]\n")]).await;
    let mut ends = Vec::new();
    for more in ["", ", requires: [org]"] {
        journey.world.set_rules(&format!("rules: [{{name: team, actions: [grant], targets: [core], callers: [everyone]{more}}}]")).await;
        let admitted = operation(journey.world.ask(&person("kim"), grant("kim", "core")).await);
        finish(&journey).await;
        ends.push((end_of(&journey, &admitted).await, journey.file_on_main("org.yaml").expect("the file")));
    }
    assert!(ends[0].0.starts_with("REJECTED requirement_refused") && ends[0].1 == "members: [ben]", "{ends:?}");
    assert_eq!(ends[1], ("MERGED".to_owned(), "members: [ben, kim]".to_owned()));
    journey
        .world
        .set_rules("rules: [{name: team, actions: [grant], targets: [core], callers: [everyone], requires: [org], approvers: [ben]}]")
        .await;
    journey.world.proposed(&person("lee"), grant("lee", "core")).await;
    assert_eq!(journey.world.count("proposal WHERE content LIKE '%without an end, each access that this target requires%'").await, 1);
}

#[test]
fn no_request_can_write_the_rules() {
    for path in ["muster-rules.yaml", "Muster-Rules.YAML", "muster-rules.yaml/x"] {
        let edit = json!({ "edits": [{ "path": path, "at": ["rules"], "add": "x" }] });
        for change in [json!({ "files": [{ "path": path, "content": "" }] }), json!({ "files": [{ "path": path, "delete": true }] }), edit]
        {
            let body = json!({ "subject_id": "a", "target_key": "t", "action": "change", "change": change });
            let problems = Request::parse(body.to_string().as_bytes()).expect_err("a refusal");
            assert!(problems[0].contains("controls pipelines or approvals"), "{problems:?}");
        }
    }
}

#[tokio::test]
async fn too_few_possible_approvers_mean_a_refusal_at_once() {
    let world = with_rules().await;
    assert!(reason(world.ask(&person(BOB), grant(CY, "vault")).await).contains("too few approvers: it needs 2, and has 1"));
    let AdmitOutcome::Proposed(proposed) = world.ask(&person(BOB), grant(ANN, "vault")).await else { panic!("not proposed") };
    assert_eq!((proposed.approvers.into_vec(), proposed.needed), (vec![CY.to_owned(), DEE.to_owned()], 2));
}

#[tokio::test]
async fn break_glass_needs_a_listed_person_a_reason_and_a_short_end() {
    let world = with_rules().await;
    let urgent = |name: &str, hours| Request { is_break_glass: true, reason: Some("outage".into()), ..role(name, "admin", hours) };
    let silent = json!({ "subject_id": DEE, "target_key": "db", "action": "grant", "break_glass": true, "reason": " " });
    assert!(Request::parse(silent.to_string().as_bytes()).expect_err("a refusal")[0].contains("break_glass needs a reason"));
    assert!(reason(world.ask(&person(ANN), urgent(ANN, 1)).await).contains("is not for break-glass"));
    assert!(reason(world.ask(&person(DEE), urgent(DEE, 2)).await).contains("needs an end within 1h"));
    assert!(reason(world.ask(&person(DEE), role(DEE, "admin", 1)).await).contains("is only for break-glass"));
    let slow = world.proposed(&person(DEE), role(DEE, "reader", 1)).await;
    let admitted = operation(world.ask(&person(DEE), urgent(DEE, 1)).await);
    assert_eq!(
        (&clearance(&world, &admitted).await["is_break_glass"], state(&world, &slow).await),
        (&json!(true), "REFUSED access_changed".into())
    );
    let event: String = world.scalar("SELECT CAST(payload AS CHAR) FROM outbox WHERE dedup_key LIKE 'request.break_glass:%'", ()).await;
    assert_eq!(serde_json::from_str::<serde_json::Value>(&event).expect("JSON")["owners"], json!([BOB, CY, DEE]));
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_access_has_one_open_proposal_which_no_automatic_approval_passes() {
    let world = with_rules().await;
    let open = asked(&world).await;
    let spelled = "ANN@example.com";
    for request in [role(spelled, "reader", 1), role(spelled, "guest", 1)] {
        assert_eq!(world.ask(&person(ANN), request).await, AdmitOutcome::ProposalOpen { proposal: Some(open.clone()) });
    }
    assert_eq!(world.ask(&person(BOB), role(ANN, "reader", 1)).await, AdmitOutcome::ProposalOpen { proposal: None });
    let twice = [asking(&person(CY), role(CY, "reader", 1)), asking(&person(CY), role(CY, "guest", 1))];
    let names: Vec<_> =
        admit_all(&world.store(), &twice, Terms::default()).await.into_iter().map(|one| one.expect("an outcome").name()).collect();
    assert_eq!(names, ["proposed", "proposal_open"]);
    assert_eq!((world.count("operation").await, world.count("merge_batch_request").await, world.count("binding").await), (0, 0, 0));
}

#[tokio::test]
async fn a_grant_of_muster_ends_the_open_proposal_in_a_process_that_has_met_no_rules() {
    let world = with_rules().await;
    let open = asked(&world).await;
    operation(admit_one(&world.store_patient(1), admit(role(ANN, "guest", 1)).member(), Terms::default()).await.expect("an outcome"));
    assert_eq!(state(&world, &open).await, "REFUSED access_changed");
}

#[tokio::test]
async fn a_key_answers_with_its_proposal_and_later_with_its_request() {
    let world = with_rules().await;
    let first = asking(&person(ANN), role(ANN, "reader", 1));
    let again = |request: Request| Member { operation: OperationId::new(), request, ..first.clone() };
    let AdmitOutcome::Proposed(proposed) = world.ask_as(first.clone()).await else { panic!("not proposed") };
    let AdmitOutcome::Proposed(repeated) = world.ask_as(again(first.request.clone())).await else { panic!("not proposed") };
    assert_eq!((proposed.is_duplicate, repeated.is_duplicate, &repeated.proposal), (false, true, &proposed.proposal));
    assert_eq!(world.ask_as(again(role(ANN, "guest", 1))).await, AdmitOutcome::KeyOfProposal { proposal: proposed.proposal.clone() });
    let admitted = approved(&world, &proposed.proposal, BOB).await;
    for _ in 0..2 {
        assert!(matches!(world.ask_as(again(first.request.clone())).await, AdmitOutcome::Replayed(one) if one.operation == admitted));
        world.sql("DELETE FROM idempotency_record", ()).await;
    }
}

#[tokio::test]
async fn a_person_has_a_limited_number_of_open_proposals() {
    let world = with_rules().await;
    let members: Vec<Member> = (0..101).map(|number| asking(&person(ANN), grant(&format!("p{number}"), "vault"))).collect();
    let last = admit_all(&world.store(), &members, Terms::default()).await.pop().expect("answers").expect("an outcome");
    let full = AdmitOutcome::TooManyProposals { open_max: 100 };
    assert_eq!((&last, &world.ask(&person(ANN), grant(ANN, "vault")).await, world.count("proposal").await), (&full, &full, 100));
}

#[tokio::test]
async fn a_job_is_named_only_by_its_claims_and_needs_a_rule() {
    let world = World::new().await;
    let job = |repository: &str| {
        let claims = json!({ "iss": "https://ci.example.com", "repository": repository }).as_object().expect("an object").clone();
        Identity { kind: Kind::Job, claims, ..Identity::named(principal("ci")) }
    };
    let deploy = || set("shop", &[("tag", "v1")]);
    assert!(reason(world.ask(&job("acme/shop"), deploy()).await).contains("only in a partition with rules"));
    let callers = "[everyone, 'token:ci', 'caller:ci', {claims: {iss: 'https://ci.example.com', repository: acme/shop}}]";
    world
        .set_rules(&format!(
            "rules: [{{name: ci, actions: [change], targets: ['*'], callers: {callers}, subjects: [shop], paths: ['**']}}]"
        ))
        .await;
    assert!(reason(world.ask(&job("acme/shop-fork"), deploy()).await).contains("the rule ci is for everyone"));
    operation(world.ask(&job("acme/shop"), deploy()).await);
}

#[tokio::test]
async fn unconfirmed_rules_stop_grants_and_approvals_but_no_revokes() {
    let world = with_rules().await;
    operation(world.ask(&person(CY), role(CY, "guest", 8)).await);
    let open = asked(&world).await;
    world.sql("UPDATE rule_set SET confirmed_at = confirmed_at - INTERVAL 61 MINUTE", ()).await;
    assert_eq!(world.ask(&person(DEE), role(DEE, "guest", 1)).await, AdmitOutcome::RulesStale);
    assert_eq!(world.approve(&open, BOB).await, shared::transactions::admit::proposals::DecideOutcome::RulesStale);
    operation(world.ask(&person(CY), revoke(CY, "db")).await);
}

#[tokio::test]
async fn a_request_without_approval_takes_two_trips() {
    let world = with_rules().await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |_| {}).await;
    operation(admit_one(&store, asking(&person(BOB), role(BOB, "guest", 1)), Terms::default()).await.expect("an outcome"));
    let before = network.trips();
    operation(admit_one(&store, asking(&person(ANN), role(ANN, "guest", 1)), Terms::default()).await.expect("an outcome"));
    assert_eq!(network.trips() - before, 2);
}

/// The key of a proposal stays in use for a target in a partition without rules.
#[tokio::test]
async fn a_process_that_has_met_rules_finds_the_key_of_a_proposal() {
    let world = World::new().await.with_partition("second").await;
    let world = world.with_target("db", "default", None).await.with_target("plain", "second", None).await;
    world.set_rules("rules: [{name: db, actions: [grant], targets: [db], callers: [everyone], approvers: [olga]}]").await;
    let store = world.store_patient(1);
    for (target, expected) in [("db", "proposed"), ("plain", "key_of_proposal")] {
        let member = Member { key: key("used"), ..asking(&person("cy"), grant("cy", target)) };
        assert_eq!(admit_one(&store, member, Terms::default()).await.expect("an outcome").name(), expected);
    }
}

/// Ann is a permanent admin, and a reader for four hours.
async fn with_temporary_role() -> World {
    let world = with_rules().await;
    world.admitted(with_role(ANN, "db", "admin")).await;
    merge(&world).await;
    world.admitted(Request { is_temporary: true, ..role(ANN, "reader", 4) }).await;
    merge(&world).await;
    world
}

async fn stored_grant(world: &World, operation: &OperationId) -> model::request::GrantChange {
    let stored: String = world.scalar("SELECT content FROM operation_content WHERE operation_id = ?", (operation,)).await;
    serde_json::from_str(&stored).expect("a change")
}

#[tokio::test]
async fn an_extension_of_a_temporary_role_keeps_the_role_that_returns() {
    // The role and the hours of the second grant, and whether the permanent role returns after it.
    for (second_role, hours, returns) in [("reader", 8, true), ("guest", 8, false)] {
        let world = with_temporary_role().await;

        let second = world.admitted(role(ANN, second_role, hours)).await;

        let stored = stored_grant(&world, &second).await;
        let end = world.scalar("SELECT CURRENT_TIMESTAMP(6) + INTERVAL ? HOUR", (hours,)).await;
        let after = stored.after(end).map(|state| (state.expires_at, json!(state.granted).to_string().contains("admin")));
        assert_eq!(after, returns.then_some((None, true)), "{second_role} for {hours} h");
    }
}

#[tokio::test]
async fn the_approver_of_an_extension_sees_the_role_that_returns() {
    let world = with_temporary_role().await;

    let proposal = world.proposed(&person(CY), role(ANN, "reader", 8)).await;

    assert_eq!(world.count("proposal WHERE content LIKE '%temporary one returns, with the role%admin%'").await, 1);
    let extension = approved(&world, &proposal, BOB).await;
    assert!(stored_grant(&world, &extension).await.is_temporary);
}

#[tokio::test]
async fn an_earlier_end_for_a_temporary_role_is_refused_because_it_has_two_readings() {
    let world = with_temporary_role().await;

    let refusal = world.ask(&person(CY), role(ANN, "reader", 1)).await;

    assert!(format!("{refusal:?}").contains("may mean the role or the whole access"), "{refusal:?}");
    operation(world.ask(&person(ANN), role(ANN, "guest", 1)).await);
}
