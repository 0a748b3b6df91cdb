//! An installation with one caller of each kind, two accesses, a review and a held value.

use std::sync::Arc;

use lambda_http::http::Request;
use model::rules::{Identity, Kind};
use muster_tests::journey::{Journey, stop_at};
use muster_tests::principal;
use muster_tests::rules::person;
use orders::OrdersState;
use serde_json::{Value, json};

use crate::http::Api;
use crate::places::finish;
use crate::values::SHOP;
use crate::values::costly::incidents::{prepare, shop};

pub const RULES: &str = "readers: ['person:reader']
rules:
  - {name: portal, actions: grant, targets: [db, wiki], subjects: '*', callers: 'token:portal'}
  - {name: db, actions: grant, targets: [db, wiki], subjects: '*', callers: everyone, approvers: owner, review_every: 1d}
  - {name: owners, actions: revoke, targets: '*', subjects: '*', callers: owners}
  - {name: docs, actions: change, targets: '*', subjects: '*', paths: 'access/docs/*', callers: operators, approvers: docs}
  - {name: ask, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: 'person:proposer', hold: true,
     approvers: approver}
  - {name: on-call, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: 'person:holder', hold: true}
  - {name: deploy, actions: change, targets: production, subjects: '*', paths: 'access/apps/*',
     callers: [{claims: {iss: 'https://ci.example.com', repository: job}}]}
";

pub fn cast() -> impl Iterator<Item = &'static str> {
    super::ALL.split(' ')
}

pub fn who(name: &str) -> Identity {
    let named = Identity::named(principal(name));
    match name {
        "portal" => Identity { kind: Kind::Token, ..named },
        "job" | "other-job" => {
            let claims = serde_json::from_value(json!({ "iss": "https://ci.example.com", "repository": name })).expect("claims");
            Identity { kind: Kind::Job, claims, ..named }
        }
        _ => Identity { is_operator: name == "operator", ..person(name) },
    }
}

pub fn access(action: &str, subject: &str) -> Value {
    json!({ "action": action, "subject_id": subject, "target_key": "db" })
}

pub fn change(key: &str, value: &str, hold: bool) -> Value {
    json!({ "action": "change", "subject_id": key, "target_key": "production", "hold": hold, "reason": "a test",
        "change": { "edits": [{ "path": SHOP, "at": [key], "set": value }] } })
}

pub struct Company {
    pub journey: Journey,
    pub api: Api,
    /// The merged grant for `subject`, whose review is due.
    pub grant: String,
    /// The merged change of `tag` from v40 to v41.
    pub hold: String,
}

impl Company {
    pub async fn new() -> Self {
        let journey = shop().await;
        journey.world.set_rules(RULES).await;
        let mut company = Self { api: Api::of(&journey.world), journey, grant: String::new(), hold: String::new() };
        company.grant = company.sent("portal", &access("grant", "subject")).await;
        company.sent("portal", &access("grant", "kim")).await;
        company.hold = company.sent("holder", &change("tag", "v41", true)).await;
        finish(&company.journey).await;
        let world = &company.journey.world;
        world.age(2).await;
        world.sql("UPDATE rule_set SET confirmed_at = CURRENT_TIMESTAMP(6)", ()).await;
        let version: u64 = world.scalar("SELECT version FROM binding WHERE subject_id = 'kim'", ()).await;
        let keep = json!({ "verdict": "keep", "accesses": [{ "subject_id": "kim", "target_key": "db", "version": version }] });
        company.api.call(&who("owner"), "POST", "/reviews/decisions", Some(&keep)).await;
        company
    }

    /// Returns the id of the request or the proposal.
    pub async fn sent(&self, name: &str, body: &Value) -> String {
        let answer = self.api.call(&who(name), "POST", "/requests", Some(body)).await;
        if answer.status == 202 && body["action"] == "change" {
            prepare(&self.journey).await;
        }
        answer.text(if answer.status == 202 { "proposal_id" } else { "operation_id" })
    }

    pub async fn shows(&self, name: &str, path: &str, text: &str) -> bool {
        let answer = self.api.call(&who(name), "GET", path, None).await;
        assert!(matches!(answer.status, 200 | 404), "{name} {path}: {answer:?}");
        answer.status == 200 && answer.body.to_string().contains(text)
    }

    pub async fn deletes(&self, name: &str, path: &str) -> bool {
        let answer = self.api.call(&who(name), "DELETE", path, None).await;
        assert!(matches!(answer.status, 200 | 403 | 404), "{name} {path}: {answer:?}");
        answer.status == 200
    }

    pub async fn gets(&self, name: &str) -> bool {
        self.order(name, &json!({ "action": "get", "target_key": "production", "path": SHOP, "at": ["tag"] })).await.1.contains("v41")
    }

    /// The status and the body of `POST /ops`.
    pub async fn order(&self, name: &str, event: &Value) -> (u16, String) {
        let state = OrdersState { api: self.api.state.clone(), relay: self.journey.relay.clone(), deployment: ops::Deployment::default() };
        let request = Request::post("/ops").extension(Arc::new(who(name))).body(event.to_string().into_bytes()).expect("a request");
        let answer = orders::respond(&state, request, stop_at()).await;
        (answer.status().as_u16(), answer.into_body())
    }

    pub async fn status_without_sign_in(&self, method: &str, path: &str) -> u16 {
        let request = Request::builder().method(method).uri(path).body(Vec::new()).expect("a request");
        admit::respond(&self.api.state, request).await.status().as_u16()
    }
}
