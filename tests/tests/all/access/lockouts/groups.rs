//! The members of a group approve. Each is one person: for the count, for links and for a lock-out.

use model::ids::ProposalId;
use model::rules::{Identity, Kind};
use model::state::OwnerVerdict;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::admit::proposals::{Decide, DecideOutcome};

use super::costly::links::link;
use super::{ANN, BOB, CY, DANA, approve, ask, assert_refused, locking, me, renamed, with_rules};
use crate::http::Api;

const LEADS: &str = "acme:leads";

fn rules(approvers: &str) -> String {
    format!(
        "rules:
  - {{name: vault, actions: grant, targets: vault, callers: everyone, subjects: '*', approvals: 2, approvers: [{approvers}]}}
  - {{name: db, actions: grant, targets: db, callers: everyone, approvers: [{approvers}]}}
  - {{name: remove, actions: revoke, targets: '*', callers: owners, subjects: '*'}}"
    )
}

fn member(who: Identity, groups: &[&str]) -> Identity {
    Identity { groups: groups.iter().map(ToString::to_string).collect(), ..who }
}

fn lead(name: &str) -> Identity {
    member(person(name), &["acme", LEADS])
}

/// Ann has asked for Zoe's access, which two leads must approve.
struct Asked {
    world: World,
    api: Api,
    proposal: ProposalId,
}

impl Asked {
    async fn new() -> Self {
        let world = with_rules().await;
        world.set_rules(&rules("'group:acme:leads'")).await;
        let proposal = world.proposed(&lead(ANN), grant("zoe", "vault")).await;
        Self { api: Api::of(&world), world, proposal }
    }

    async fn approve(&self, who: &Identity) -> u16 {
        approve(&self.world, &self.api, who, &self.proposal).await.status
    }

    async fn get(&self, who: &Identity, path: &str) -> Value {
        self.api.call(who, "GET", path, None).await.body
    }

    async fn shown(&self, who: &Identity) -> Value {
        self.get(who, &format!("/proposals/{}", self.proposal)).await
    }

    /// The inbox, its count and the proposal must agree.
    async fn waits_for(&self, who: &Identity) -> bool {
        let may_decide = self.shown(who).await["may_decide"] == true;
        let listed = self.get(who, "/proposals?view=inbox").await["proposals"].as_array().expect("a list").len();
        assert_eq!(listed, usize::from(may_decide), "{who:?}");
        assert_eq!(me(&self.api, who).await.body["waiting_for_me"], listed, "{who:?}");
        may_decide
    }

    /// After a decision, the database has counted the same.
    async fn assert_open_with(&self, given: u8) {
        let shown = self.shown(&lead(ANN)).await;
        let stored: u8 = self.world.scalar("SELECT given FROM proposal", ()).await;
        assert_eq!((&shown["status"], &shown["given"], stored), (&json!("OPEN"), &json!(given), given));
    }

    async fn assert_approved_by(&self, names: [&str; 2]) {
        let shown = self.shown(&lead(ANN)).await;
        let request = self.get(&lead(ANN), &format!("/requests/{}", shown["operation_id"].as_str().expect("a request"))).await;
        assert_eq!(request["approvers"], json!(names));
        self.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn two_members_approve_but_neither_requester_nor_subject() {
    let asked = Asked::new().await;
    let shown = asked.shown(&lead(BOB)).await;
    assert_eq!(shown["approvers"], json!(["group:acme:leads"]));
    assert!(shown.to_string().contains("owners must approve it"), "{shown}");
    assert_eq!(asked.get(&lead(BOB), "/offers?target=vault").await["offers"][0]["rules"][0]["approvers"], shown["approvers"]);
    assert_eq!(asked.get(&lead(BOB), "/me").await["groups"], json!([LEADS]));
    for party in [lead(ANN), lead("Zoe")] {
        assert!(!asked.waits_for(&party).await);
        assert_eq!(asked.approve(&party).await, 403);
    }
    assert!(asked.waits_for(&lead(BOB)).await);
    assert_eq!(asked.approve(&lead(BOB)).await, 200);
    assert!(!asked.waits_for(&lead(BOB)).await);
    assert_eq!(asked.approve(&lead(BOB)).await, 409);
    assert_eq!(asked.approve(&member(renamed(BOB, "robert@example.com"), &[LEADS])).await, 403);
    asked.assert_open_with(1).await;
    assert_eq!(asked.approve(&lead(CY)).await, 200);
    asked.assert_approved_by([BOB, CY]).await;

    assert_refused(&ask(&asked.api, &person(DANA), "revoke", "zoe", "vault").await, "is for owners");
    assert_ne!(ask(&asked.api, &lead(DANA), "revoke", "zoe", "vault").await.status, 403);
}

#[tokio::test]
async fn only_a_person_with_exactly_this_group_sees_and_decides() {
    let asked = Asked::new().await;
    let near = member(person(BOB), &["acme", "acme:Leads", "acme:leads ", "x,acme:leads", "group:acme:leads"]);
    let key: String = asked.world.scalar("SELECT CONCAT(person) FROM owner LIMIT 1", ()).await;
    let program = Identity { person: None, ..lead("robot") };
    let claims = json!({ "groups": [LEADS] }).as_object().expect("an object").clone();
    let job = Identity { kind: Kind::Job, claims, ..Identity::named(principal("job:ci:shop")) };
    for other in [near.clone(), person("group:acme:leads"), person(&key), program, job] {
        assert!(!asked.waits_for(&other).await, "{other:?}");
        assert_eq!(asked.approve(&other).await, 404, "{other:?}");
    }
    let denial = asked.world.decision(&asked.proposal, BOB, OwnerVerdict::Deny).await;
    assert_eq!(asked.world.run(&Decide { groups: near.groups, ..denial.clone() }).await, DecideOutcome::NotAnOwner);
    assert_eq!(asked.world.run(&Decide { groups: lead(BOB).groups, ..denial }).await, DecideOutcome::Denied);
}

#[tokio::test]
async fn an_approval_counts_while_the_rule_names_one_of_its_groups() {
    let asked = Asked::new().await;
    assert_eq!(asked.approve(&lead(BOB)).await, 200);
    asked.world.set_rules(&rules("'group:acme:dba', 'group:acme:sre', cy@example.com")).await;
    assert!(!asked.waits_for(&lead(DANA)).await);
    // The rule names Cy in three ways.
    assert_eq!(asked.approve(&member(person(CY), &["acme:dba", "acme:sre", "acme:staff"])).await, 200);
    asked.assert_open_with(1).await;
    asked.world.set_rules(&rules("'group:acme:staff'")).await;
    assert_eq!(asked.approve(&member(person(DANA), &["acme:staff"])).await, 200);
    asked.assert_approved_by([CY, DANA]).await;
}

#[tokio::test]
async fn a_later_link_or_lock_out_takes_the_approval_of_a_member_away() {
    let asked = Asked::new().await;
    for (login, party) in [("ann-gh", ANN), ("zoe-gh", "zoe")] {
        assert_eq!(asked.approve(&lead(login)).await, 200);
        asked.assert_open_with(1).await;
        link(&asked.world, party, login).await;
    }
    assert_eq!(asked.approve(&lead(DANA)).await, 200);
    let _ = asked.world.run(&locking(DANA)).await;
    assert_eq!(asked.approve(&lead(DANA)).await, 403);
    assert_eq!(asked.approve(&lead(BOB)).await, 200);
    asked.assert_open_with(1).await;
    link(&asked.world, BOB, "bob-gh").await;
    let under_login = member(renamed(BOB, "bob-gh"), &[LEADS]);
    assert!(!asked.waits_for(&under_login).await);
    assert_eq!(asked.approve(&under_login).await, 409);
    assert_eq!(asked.approve(&lead(CY)).await, 200);
    asked.assert_approved_by([BOB, CY]).await;
}
