//! What an auditor and an owner read: who has an access, who allowed it, who did what, and what ends soon.

mod log;

mod costly {
    mod ends;
    mod grants;
    mod targets;
}

use model::rules::{FILE, Identity};
use muster_tests::journey::Journey;
use muster_tests::rules::person;
use serde_json::{Value, json};

use crate::http::{Api, HttpAnswer};
use crate::places::{finish, push, teams, with_places};

const RULES: &str = r#"
rules:
  - {name: fire, actions: grant, targets: "prod-*", callers: "person:ann@x.org", roles: admin, longest: 1h, break_glass: true}
  - {name: quick, actions: grant, targets: ["prod-*", "lab-*"], callers: everyone, roles: reader, longest: 8h}
  - {name: prod, actions: grant, targets: "prod-*", callers: everyone, roles: [reader, admin], approvers: [bob@x.org, cy@x.org]}
  - {name: vault, actions: grant, targets: vault, callers: everyone, roles: reader, needs_reason: true, approvers: otto@x.org}
  - {name: open-vault, actions: grant, targets: vault, callers: everyone, roles: reader}
  - {name: owners, actions: revoke, targets: "*", callers: owners, subjects: "*"}
"#;
const NOBODY: &str = "admin: []\nreader: []\n";
const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;

/// The person `NAME@x.org`. Olga is an operator.
fn who(name: &str) -> Identity {
    Identity { is_operator: name == "olga", ..person(&format!("{name}@x.org")) }
}

/// A repository with the teams `prod-db` and `vault`, and with [`RULES`].
struct Company {
    journey: Journey,
    api: Api,
}

impl Company {
    async fn new() -> Self {
        Self::of(with_places(teams(), &[("teams/prod-db.yaml", NOBODY), ("teams/vault.yaml", NOBODY)]).await).await
    }

    async fn of(journey: Journey) -> Self {
        push(&journey, &[(FILE, RULES)]).await;
        journey.world.set_rules(RULES).await;
        Self { api: Api::of(&journey.world), journey }
    }

    async fn get(&self, name: &str, path: &str) -> HttpAnswer {
        let answer = self.api.call(&who(name), "GET", path, None).await;
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer
    }

    /// Ann asks for herself.
    async fn ask(&self, target: &str, role: &str, mut body: Value) -> HttpAnswer {
        body["subject_id"] = json!("ann@x.org");
        body["target_key"] = json!(target);
        body["action"] = json!("grant");
        body["attributes"] = json!({ "role": role });
        self.api.call(&who("ann"), "POST", "/requests", Some(&body)).await
    }

    /// Returns the path of the admitted request. Without an approver, the request must need none.
    async fn admitted(&self, role: &str, body: Value, approver: Option<&str>) -> String {
        let mut answer = self.ask("prod-db", role, body).await;
        assert_eq!(answer.status, if approver.is_some() { 202 } else { 201 }, "{answer:?}");
        if let Some(name) = approver {
            let path = format!("/proposals/{}", answer.text("proposal_id"));
            let decision = json!({ "verdict": "approve", "hash": self.get(name, &path).await.text("hash") });
            answer = self.api.call(&who(name), "POST", &format!("{path}/decisions"), Some(&decision)).await;
        }
        format!("/requests/{}", answer.text("operation_id"))
    }

    /// Returns Ann's access after the merge.
    async fn granted(&self, role: &str, body: Value, approver: Option<&str>) -> Value {
        self.admitted(role, body, approver).await;
        self.settled().await
    }

    async fn settled(&self) -> Value {
        finish(&self.journey).await;
        self.get("olga", "/accesses?target=prod-db&subject=ann@x.org").await.body["accesses"][0].clone()
    }
}
