//! Reviews of accesses: what is due, who decides, and what an auditor reads.

mod deciding;
mod guards;
mod pages;
mod records;

use std::ops::Deref;

use model::ids::OperationId;
use model::rules::Identity;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};

use crate::http::{Api, HttpAnswer};

/// `db` has two owners, `vault` has one, and `wiki` has none. No rule asks for reviews of `lab`.
const RULES: &str = r#"
readers: ["person:rita"]
rules:
  - {name: db, actions: grant, targets: db, callers: everyone, roles: "*", approvers: [bob, cy], review_every: 90d}
  - {name: vault, actions: grant, targets: vault, callers: everyone, approvers: bob}
  - {name: lab, actions: grant, targets: lab, callers: everyone, approvers: bob}
  - {name: yearly, actions: revoke, targets: [db, vault, wiki], callers: everyone, review_every: 365d}
"#;

/// Olga is an operator. Lea and Leo are in the group `acme:leads`.
fn who(name: &str) -> Identity {
    let group = if ["lea", "leo"].contains(&name) { "acme:leads" } else { "acme:staff" };
    Identity { is_operator: name == "olga", groups: vec![group.to_owned()], ..person(name) }
}

struct Company<W = Box<World>> {
    world: W,
    api: Api,
}

impl Company {
    /// These persons have been readers of these targets for this many days.
    async fn with(accesses: &[(&str, &str)], days: u32) -> Self {
        let world = World::new().await;
        for (subject, target) in accesses {
            world.admitted(with_role(subject, target, "reader")).await;
        }
        world.set_rules(RULES).await;
        let company = Self { api: Api::of(&world), world: Box::new(world) };
        while company.world.count("operation WHERE status = 1").await > 0 {
            company.land().await;
        }
        company.wait(days).await;
        company
    }
}

impl<W: Deref<Target = World>> Company<W> {
    /// The sweep confirms the rules meanwhile.
    async fn wait(&self, days: u32) {
        self.world.age(days).await;
        self.world.sql("UPDATE rule_set SET confirmed_at = CURRENT_TIMESTAMP(6)", ()).await;
    }

    async fn land(&self) {
        let batch = self.world.claimed(&OperationId::new().as_str()[20..]).await;
        let _ = self.world.run(&succeed(batch, "a test")).await;
    }

    async fn get(&self, name: &str, path: &str) -> Value {
        let answer = self.api.call(&who(name), "GET", path, None).await;
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer.body
    }

    /// Each as `SUBJECT TARGET`. It reads pages of two.
    async fn due(&self, name: &str, query: &str) -> Vec<String> {
        let mut found = Vec::new();
        let mut cursor = String::new();
        loop {
            let page = self.get(name, &format!("/reviews?limit=2{query}{cursor}")).await;
            for one in page["reviews"].as_array().expect("a list") {
                found.push(["subject_id", "target_key"].map(|name| one["access"][name].as_str().expect("a name")).join(" "));
            }
            let Some(next) = page["next_cursor"].as_str() else { return found };
            cursor = format!("&cursor={next}");
        }
    }

    /// The access with its present version.
    async fn seen(&self, subject: &str, target: &str) -> Value {
        let version: u64 =
            self.world.scalar("SELECT version FROM binding WHERE subject_id = ? AND target_key = ?", (subject, target)).await;
        json!({ "subject_id": subject, "target_key": target, "version": version })
    }

    async fn send(&self, name: &str, body: Value) -> HttpAnswer {
        self.api.call(&who(name), "POST", "/reviews/decisions", Some(&body)).await
    }

    /// The result for each access.
    async fn decide(&self, name: &str, verdict: &str, accesses: &[(&str, &str)]) -> Vec<String> {
        let mut seen = Vec::new();
        for (subject, target) in accesses {
            seen.push(self.seen(subject, target).await);
        }
        self.send(name, json!({ "verdict": verdict, "accesses": seen })).await.each("results", "result")
    }

    async fn decisions(&self, name: &str, query: &str) -> Vec<Value> {
        self.get(name, &format!("/reviews/decisions?{query}")).await["decisions"].as_array().expect("a list").clone()
    }
}
