//! What each kind of caller sees and may do through the HTTP API, in a partition with rules.

mod offers;
mod own_access;
mod proposals;
mod search;
mod table;

use model::ids::{OperationId, Principal};
use model::rules::{Identity, Kind};
use muster_tests::{World, succeed};
use serde_json::{Value, json};

use crate::http::{Api, HttpAnswer};

const RULES: &str = r#"
readers: ["group:auditors"]
rules:
  - { name: portal, actions: [grant, revoke], targets: [db], callers: ["token:portal"], subjects: ["*"], roles: ["*"] }
  - name: databases
    actions: [grant]
    targets: ["db*"]
    callers: [everyone, "token:portal"]
    subjects: ["*"]
    roles: [reader]
    approvers: [Olivia@example.com, oscar@example.com]
    approvals: 2
  - { name: wiki, actions: [grant], targets: [wiki], callers: [everyone], longest: 8h, approvers: [otto@example.com] }
  - { name: give-up, actions: [revoke], targets: ["*"], callers: [everyone] }
  - { name: owners, actions: [revoke], targets: ["*"], callers: [owners], subjects: ["*"] }
  - { name: deploy, actions: [change], targets: [shop], callers: ["token:portal"], subjects: ["*"], paths: ["access/**"], approvers: [otto@example.com] }
"#;

/// The person `NAME@example.com`. Rita is an auditor, and Olga an operator.
fn person(name: &str) -> Identity {
    let groups = if name == "rita" { vec!["auditors".to_owned()] } else { Vec::new() };
    Identity { groups, is_operator: name == "olga", ..muster_tests::rules::person(&format!("{name}@example.com")) }
}

fn caller(kind: Kind, principal: &str) -> Identity {
    Identity { kind, ..Identity::named(Principal::parse(principal).expect("a principal")) }
}

fn portal() -> Identity {
    caller(Kind::Token, "portal")
}

fn grant(subject: &str, target: &str) -> Value {
    json!({ "subject_id": format!("{subject}@example.com"), "target_key": target, "action": "grant", "attributes": { "role": "reader" } })
}

fn revoke(subject: &str, target: &str) -> Value {
    json!({ "subject_id": format!("{subject}@example.com"), "target_key": target, "action": "revoke" })
}

struct Scene {
    world: World,
    api: Api,
}

impl Scene {
    /// The partition `default` has [`RULES`]. The partition `other` has no rules, and the target `db-other`.
    async fn new() -> Self {
        let world = World::new().await.with_partition("other").await.with_target("db-other", "other", None).await;
        world.set_rules(RULES).await;
        Self { api: Api::of(&world), world }
    }

    async fn get(&self, who: &Identity, path: &str) -> HttpAnswer {
        self.api.call(who, "GET", path, None).await
    }

    async fn delete(&self, who: &Identity, path: &str) -> HttpAnswer {
        self.api.call(who, "DELETE", path, None).await
    }

    async fn post(&self, who: &Identity, body: &Value) -> HttpAnswer {
        self.api.call(who, "POST", "/requests", Some(body)).await
    }

    /// Sends a request that must be admitted or proposed, and returns its path.
    async fn asked(&self, who: &Identity, body: &Value) -> String {
        // Only an operator grants there. The sender reads its request later without that right.
        let sender = Identity { is_operator: who.is_operator || body["target_key"] == "db-other", ..who.clone() };
        let answer = self.post(&sender, body).await;
        assert!(matches!(answer.status, 201 | 202), "{answer:?}");
        answer.header("location").expect("a location").to_owned()
    }

    async fn decide(&self, who: &Identity, proposal: &str, verdict: &str) -> HttpAnswer {
        let hash = self.get(&person("olga"), proposal).await.text("hash");
        self.api.call(who, "POST", &format!("{proposal}/decisions"), Some(&json!({ "verdict": verdict, "hash": hash }))).await
    }

    /// Merges the waiting requests of `default`, and returns the path of their batch.
    async fn merged(&self) -> String {
        let batch = self.world.claimed(&OperationId::new().as_str()[24..]).await;
        let _ = self.world.run(&succeed(batch, "settler")).await;
        format!("/batches/{batch}")
    }

    /// One member of all entries of a list, read in pages of two.
    async fn listed(&self, who: &Identity, list: &str, query: &str, member: &str) -> Vec<String> {
        let mut all = Vec::new();
        let mut cursor = String::new();
        loop {
            let page = self.get(who, &format!("/{list}?{query}&limit=2&cursor={cursor}")).await;
            all.extend(page.each(list, member));
            let Some(next) = page.body["next_cursor"].as_str() else { return all };
            next.clone_into(&mut cursor);
        }
    }
}

fn id(path: &str) -> String {
    path.rsplit('/').next().unwrap_or_default().to_owned()
}
