//! Who learns which role returns after a temporary one, and who may let it return early.

use model::state::FailCause;
use muster_tests::{begin_fail, fail};
use serde_json::{Value, json};
use shared::transactions::settle::batch_row::SettleOutcome;

use super::company::{Company, who};
use crate::places::finish;

const RULES: &str = "rules:
  - {name: portal, actions: grant, targets: lab, subjects: '*', callers: 'token:portal', roles: '*'}
  - {name: own, actions: grant, targets: lab, callers: everyone, roles: [reader, admin], longest: 8h}
  - {name: lab, actions: grant, targets: lab, callers: everyone, roles: '*', approvers: [owner, second]}
";
const HOUR_S: u64 = 3_600;

fn grant(subject: &str, role: &str, hours: Option<u64>) -> Value {
    let mut body = json!({ "action": "grant", "subject_id": subject, "target_key": "lab", "attributes": { "role": role } });
    if let Some(hours) = hours {
        body["duration_s"] = json!(hours * HOUR_S);
        body["temporary"] = json!(true);
    }
    body
}

impl Company {
    async fn with_writer(name: &str) -> Self {
        let company = Self::new().await;
        company.journey.world.set_rules(RULES).await;
        company.merged("portal", &grant(name, "writer", None)).await;
        company
    }

    async fn merged(&self, name: &str, body: &Value) -> String {
        let id = self.sent(name, body).await;
        finish(&self.journey).await;
        id
    }

    async fn read(&self, name: &str, path: &str) -> Value {
        self.api.call(&who(name), "GET", path, None).await.body
    }

    async fn access_in_lab(&self, name: &str) -> Value {
        self.read(name, "/accesses?target=lab").await["accesses"][0].clone()
    }

    async fn end_role(&self, name: &str, grant: &str) -> (u16, Value) {
        let answer = self.api.call(&who(name), "DELETE", &format!("/temporary-roles/{grant}?reason=done"), None).await;
        (answer.status, answer.body)
    }
}

fn writer() -> Value {
    json!([{ "attributes": { "role": "writer" }, "expires_at": null }])
}

#[tokio::test]
async fn a_person_ends_her_temporary_role_and_keeps_the_permanent_one() {
    let company = Company::with_writer("ann").await;
    let first = company.merged("ann", &grant("ann", "admin", Some(1))).await;
    let extended = company.merged("ann", &grant("ann", "admin", Some(2))).await;

    let access = company.access_in_lab("ann").await;
    assert_eq!((&access["afterwards"], &access["may_end_role"]), (&writer(), &json!(true)));
    assert_eq!(company.read("ann", &format!("/requests/{extended}")).await["afterwards"], writer());
    assert_eq!(company.end_role("ann", &first).await.0, 404, "she has not seen the present grant");
    assert_eq!(company.end_role("employee", &extended).await.0, 404);

    let (status, ending) = company.end_role("ann", &extended).await;
    let (repeated_status, repeated) = company.end_role("ann", &extended).await;
    assert_eq!((status, repeated_status, &repeated["operation_id"]), (201, 200, &ending["operation_id"]));
    finish(&company.journey).await;

    let access = company.access_in_lab("ann").await;
    assert_eq!(json!([access["attributes"], access["expires_at"], access["afterwards"]]), json!([{ "role": "writer" }, null, null]));
    let request = company.read("ann", &format!("/requests/{}", ending["operation_id"].as_str().expect("an id"))).await;
    assert_eq!(json!([request["status"], request["requester"], request["reason"]]), json!(["MERGED", "ann", "done"]));
    company.journey.world.assert_invariants().await;
}

#[tokio::test]
async fn nobody_ends_a_lower_role_that_another_caller_has_given_them() {
    let company = Company::with_writer("owner").await;
    let lowered = company.merged("portal", &grant("owner", "reader", Some(1))).await;
    assert_eq!(company.end_role("owner", &lowered).await.0, 403);
    assert_eq!(company.access_in_lab("portal").await["afterwards"], Value::Null, "its sender may not read the earlier role");

    let extended = company.merged("owner", &grant("owner", "reader", Some(2))).await;
    let access = company.access_in_lab("owner").await;
    assert_eq!((&access["afterwards"], &access["may_end_role"]), (&writer(), &Value::Null));
    assert_eq!((company.end_role("owner", &extended).await.0, company.end_role("second", &extended).await.0), (403, 201));
}

#[tokio::test]
async fn rejected_early_ends_do_not_cost_the_permanent_role_at_the_expiry() {
    let company = Company::with_writer("ann").await;
    let world = &company.journey.world;
    let temporary = company.merged("ann", &grant("ann", "admin", Some(1))).await;
    for turn in 0..2 {
        assert_eq!(company.end_role("ann", &temporary).await.0, 201);
        let batch = world.claimed(&format!("round-{turn}")).await;
        assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
        assert_eq!(world.run(&fail(batch, &format!("settler-{turn}"))).await, SettleOutcome::Settled);
    }

    world.sql("UPDATE binding SET expires_at = expires_at - INTERVAL 2 HOUR WHERE target_key = 'lab'", ()).await;
    company.journey.sweep().await;
    finish(&company.journey).await;

    assert_eq!(company.access_in_lab("ann").await["attributes"], json!({ "role": "writer" }));
}

#[tokio::test]
async fn a_program_ends_its_temporary_role_under_confirmed_rules_and_follows_that() {
    let company = Company::with_writer("ann").await;
    let world = &company.journey.world;
    let temporary = company.merged("portal", &grant("ann", "admin", Some(1))).await;
    world.sql("UPDATE rule_set SET confirmed_at = confirmed_at - INTERVAL 2 HOUR", ()).await;
    assert_eq!(company.end_role("portal", &temporary).await.0, 403);
    world.sql("UPDATE rule_set SET confirmed_at = CURRENT_TIMESTAMP(6)", ()).await;

    let (_, ending) = company.end_role("portal", &temporary).await;
    finish(&company.journey).await;

    let path = format!("/requests/{}", ending["operation_id"].as_str().expect("an id"));
    let followed = company.read("portal", &path).await;
    assert!(followed["status"] == "MERGED" && !followed.to_string().contains("writer"), "{followed}");
    assert_eq!(company.read("employee", &path).await["status"], 404);
}

#[tokio::test]
async fn an_approver_sees_which_role_returns_and_which_is_lost() {
    let company = Company::with_writer("ann").await;
    company.merged("ann", &grant("ann", "admin", Some(1))).await;

    for (role, afterwards) in [("admin", writer()), ("auditor", Value::Null)] {
        let mut body = grant("ann", role, Some(24));
        body["temporary"] = json!(false);
        let path = format!("/proposals/{}", company.sent("ann", &body).await);

        let proposal = company.read("owner", &path).await;
        assert_eq!((&proposal["current"]["afterwards"], &proposal["afterwards"]), (&writer(), &afterwards), "{role}");
        assert!(company.deletes("ann", &path).await);
    }
}

#[tokio::test]
async fn a_dry_run_says_which_role_would_return_to_a_caller_who_may_read_it() {
    let company = Company::with_writer("ann").await;
    company.merged("ann", &grant("ann", "admin", Some(1))).await;

    for (caller, role, hours, is_temporary, afterwards) in [
        ("ann", "admin", 2, false, writer()),
        ("ann", "admin", 24, false, writer()),
        ("ann", "reader", 2, true, writer()),
        ("ann", "reader", 2, false, json!([])),
        ("portal", "reader", 2, true, Value::Null),
    ] {
        let mut item = grant("ann", role, Some(hours));
        item["temporary"] = json!(is_temporary);
        item["idempotency_key"] = json!("tried");
        let call = json!({ "requests": [item], "dry_run": true });

        let answer = company.api.call(&who(caller), "POST", "/requests/batch", Some(&call)).await.body;
        assert!(answer["results"][0]["request"].is_object() && answer["afterwards"] == afterwards, "{caller} {role} {hours}: {answer}");
    }
}
