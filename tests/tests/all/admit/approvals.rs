//! Rules, proposals and decisions, on the transactions themselves.

mod asking;
mod deciding;
mod ending;
mod guards;
mod keys;
mod missed_targets;
mod requesters;
mod revoke_keys;
mod together;

use model::ids::{OperationId, ProposalId};
use model::request::Request;
use model::state::ProposalStatus;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::admit::proposals::DecideOutcome;

use crate::places::grant_with;

const ANN: &str = "ann@example.com";
const BOB: &str = "bob@example.com";
const CY: &str = "cy@example.com";
const DEE: &str = "dee@example.com";

const RULES: &str = r#"
rules:
  - {name: emergency, actions: [grant], targets: [db], callers: ["person:dee@example.com"], roles: [admin], longest: 1h, break_glass: true}
  - {name: quick, actions: [grant], targets: [db], callers: [everyone], roles: [guest], longest: 8h}
  - {name: db, actions: [grant], targets: [db], callers: [everyone], subjects: ["*"], roles: [reader], longest: 30d, decide_within: 1d,
     approvers: [bob@example.com, cy@example.com, dee@example.com]}
  - {name: vault, actions: [grant], targets: [vault], callers: [everyone], subjects: ["*"], approvals: 2,
     approvers: [bob@example.com, cy@example.com, dee@example.com]}
  - {name: deploy, actions: [change], targets: [production], callers: [everyone], subjects: [shop], paths: ["access/apps/*"],
     approvers: [bob@example.com]}
  - {name: own, actions: [revoke], targets: ["*"], callers: [everyone]}
  - {name: owners, actions: [revoke], targets: ["*"], callers: [owners], subjects: ["*"], approvers: [bob@example.com]}
"#;

async fn with_rules() -> World {
    let world = World::new().await.with_target("db", "default", None).await.with_target("vault", "default", None).await;
    world.set_rules(RULES).await;
    world
}

/// A grant of `db` with this role, for this many hours.
fn role(subject: &str, role: &str, hours: u64) -> Request {
    grant_with(subject, "db", json!({ "attributes": { "role": role }, "duration_s": hours * 3_600 }))
}

/// Ann asks for `db`, which needs one approval.
async fn asked(world: &World) -> ProposalId {
    world.proposed(&person(ANN), role(ANN, "reader", 24)).await
}

async fn approved(world: &World, proposal: &ProposalId, by: &str) -> OperationId {
    match world.approve(proposal, by).await {
        DecideOutcome::Approved(admission) => admission.operation,
        other => panic!("not approved: {other:?}"),
    }
}

async fn merge(world: &World) {
    let _ = world.run(&succeed(world.claimed(&OperationId::new().as_str()[24..]).await, "settler")).await;
}

/// `REFUSED revoked`
async fn state(world: &World, proposal: &ProposalId) -> String {
    let (status, code): (ProposalStatus, Option<String>) =
        world.rows("SELECT status, code FROM proposal WHERE proposal_id = ?", (proposal,)).await.remove(0);
    format!("{status} {}", code.unwrap_or_default()).trim().to_owned()
}

async fn clearance(world: &World, operation: &OperationId) -> Value {
    let text: String = world.scalar("SELECT clearance FROM operation WHERE operation_id = ?", (operation,)).await;
    serde_json::from_str(&text).expect("JSON")
}
