//! Each kind of caller against each route and action. The expectations come from the manual, and not from the table in the code.

mod company;
mod costly;
mod document;
mod harmless;
mod temporary_roles;
mod without_rules;

use std::collections::BTreeSet;

use model::rules::rights::Act;
use serde_json::{Value, json};

use crate::values::SHOP;
use company::{Company, RULES, access, cast, change, who};

const ALL: &str = "employee subject owner docs proposer approver holder reader operator portal job other-job";
/// SECURITY.md: the sender, the subject, each approver for the target, readers and operators.
const OF_ACCESS: &str = "subject owner docs reader operator portal";
/// CLI.md: "you read the values of the files whose changes you may ask for or approve". Readers and operators read everything.
const OF_FILE: &str = "proposer approver holder reader operator job";
/// RULES.md: "Owners, readers and operators read the decisions."
const OF_REVIEWS: &str = "owner reader operator";
const PUBLIC: [&str; 7] = ["/", "/sign-in", "/health", "/stack", "/openapi.json", "/problems/{id}", "/download/{id}"];

/// The routes and actions that were tried, and the differences from the manual.
#[derive(Default)]
struct Tried {
    calls: BTreeSet<String>,
    wrong: Vec<String>,
}

impl Tried {
    async fn expect(&mut self, call: &str, expected: &str, succeeds: impl AsyncFn(&str) -> bool) {
        let mut allowed = Vec::new();
        for name in cast() {
            allowed.extend(succeeds(name).await.then_some(name));
        }
        if allowed.join(" ") != expected {
            self.wrong.push(format!("{call}: {allowed:?}, and not {expected}"));
        }
        self.calls.insert(call.to_owned());
    }
}

async fn reads(company: &Company, tried: &mut Tried) {
    let proposal = company.sent("proposer", &change("replicas", "nine", false)).await;
    let [grant, hold] = [&company.grant, &company.hold].map(String::as_str);
    let batch = company.journey.world.scalar::<u64>("SELECT batch_id FROM operation WHERE operation_id = ?", (grant,)).await.to_string();
    let file = format!("?path={SHOP}&key=tag&target=production");
    for (route, rest, text, expected) in [
        ("/status", "", "default", ALL),
        ("/status", "?view=queue", grant, OF_ACCESS),
        ("/status", "?view=queue", "v41", "approver holder reader operator"),
        ("/history", "", "days", ALL),
        ("/repositories", "", "partitions", ALL),
        ("/me", "", "name", ALL),
        ("/me", "", "\"has_reviews\":true", OF_REVIEWS),
        ("/offers", "?target=db&subject=subject", "\"may_revoke\":true", "owner"),
        ("/batches", "", "default", ALL),
        ("/batches/{id}", batch.as_str(), grant, OF_ACCESS),
        ("/requests", "?target=db", grant, OF_ACCESS),
        ("/requests/{id}", grant, grant, OF_ACCESS),
        ("/accesses", "?target=db", grant, OF_ACCESS),
        ("/reviews", "?view=all", "\"subject\"", OF_REVIEWS),
        ("/reviews/decisions", "", "\"kim\"", OF_REVIEWS),
        ("/holds", "", hold, OF_FILE),
        ("/holds", "", "\"may_release\":true", "approver holder operator"),
        ("/values", "?value=V41", "v41", OF_FILE),
        ("/values", "?value=v40", "v41", ""),
        ("/values", "", "v41", OF_FILE),
        ("/values", "", "\"may_release\":true", "approver holder operator"),
        ("/values/history", file.as_str(), "v40", OF_FILE),
        ("/values/commits", "", "commits", ALL),
        ("/accesses", "?target=db", "\"is_partial\"", "employee subject proposer approver holder portal job other-job"),
        ("/reviews", "?target=db", "\"is_forbidden\"", "employee subject docs proposer approver holder portal job other-job"),
        ("/values/rollback", file.as_str(), "v40", OF_FILE),
        // The approver of other files sees that there is a change, but neither its old nor its new value.
        ("/requests/{id}", hold, hold, "docs approver holder reader operator"),
        ("/requests/{id}", hold, "v4", "approver holder reader operator"),
        ("/requests", "?target=production", "v4", "approver holder reader operator"),
        ("/requests", "?text=v40", hold, "approver holder reader operator"),
        ("/requests", "?text=V41", hold, "approver holder reader operator"),
        ("/proposals", "", proposal.as_str(), "docs proposer approver reader operator"),
        ("/proposals", "", "nine", "proposer approver reader operator"),
        ("/proposals/{id}", proposal.as_str(), "\"old\":\"one\"", "approver reader operator"),
    ] {
        let path = route.replace("{id}", "") + rest;
        tried.expect(&format!("GET {route}"), expected, async |name| company.shows(name, &path, text).await).await;
    }
}

async fn writes(company: &Company, tried: &mut Tried) {
    let post = async |name: &str, path: &str, body: Value| company.api.call(&who(name), "POST", path, Some(&body)).await;
    let revoke = access("revoke", "nobody");
    tried.expect("POST /requests", "owner", async |name| post(name, "/requests", revoke.clone()).await.status != 403).await;
    let mut item = revoke.clone();
    item["idempotency_key"] = json!("one");
    let in_batch =
        async |name: &str| !post(name, "/requests/batch", json!({ "requests": [item] })).await.body.to_string().contains("not-allowed");
    tried.expect("POST /requests/batch", "owner", in_batch).await;

    // Only a caller with the right learns that the hash or the version is wrong.
    let decisions = format!("/proposals/{}/decisions", company.sent("employee", &access("grant", "ned")).await);
    let decides = async |name: &str| post(name, &decisions, json!({ "verdict": "approve", "hash": "0".repeat(64) })).await.status == 409;
    tried.expect("POST /proposals/{id}/decisions", "owner", decides).await;
    let mut promoted = change("version", "v2", false);
    promoted["change"]["promotion"] =
        json!({ "key": "k", "service": "shop", "from": "a", "to": "b", "since": "2027-01-01T00:00:00Z", "sources": [] });
    let proposal = format!("/proposals/{}", company.sent("proposer", &promoted).await);
    let id = company.api.call(&who("proposer"), "GET", &proposal, None).await.body["promotion"]["id"].clone();
    let promotion = format!("/promotions/{}", id.as_str().expect("an id"));
    tried
        .expect("GET /promotions/{id}", "docs proposer approver reader operator", async |name| {
            company.shows(name, &promotion, "shop").await
        })
        .await;
    let approval = json!({ "verdict": "approve", "hash": "0".repeat(64) });
    let decides = async |name: &str| post(name, &format!("{promotion}/decisions"), approval.clone()).await.status == 409;
    tried.expect("POST /promotions/{id}/decisions", "approver", decides).await;
    let removal = json!({ "verdict": "remove", "accesses": [{ "subject_id": "subject", "target_key": "db", "version": 999 }] });
    let reviews = async |name: &str| post(name, "/reviews/decisions", removal.clone()).await.body.to_string().contains("has changed");
    tried.expect("POST /reviews/decisions", "owner", reviews).await;

    // Only a caller with the right learns that this role is not temporary.
    let role = format!("/temporary-roles/{}", company.grant);
    let ends_role =
        async |name: &str| company.api.call(&who(name), "DELETE", &role, None).await.body.to_string().contains("no earlier role");
    tried.expect("DELETE /temporary-roles/{id}", "owner operator portal", ends_role).await;

    let wiki = json!({ "action": "grant", "subject_id": "subject", "target_key": "wiki" });
    for (list, sender, body, expected) in [
        ("requests", "portal", wiki.clone(), "operator portal"),
        ("proposals", "employee", wiki, "employee subject operator"),
        ("holds", "holder", change("schema", "s1", true), "approver holder operator"),
    ] {
        let ends = async |name: &str| {
            let path = format!("/{list}/{}", company.sent(sender, &body).await);
            company.deletes(name, &path).await || !company.deletes("operator", &path).await
        };
        tried.expect(&format!("DELETE /{list}/{{id}}"), expected, ends).await;
    }
}

async fn actions(company: &Company, tried: &mut Tried) {
    tried.expect("get", OF_FILE, async |name| company.gets(name).await).await;
    let change = json!({ "edits": [{ "path": SHOP, "at": ["image", "tag"], "set": "v9", "create": true }] }).to_string();
    let trial = json!({ "action": "try_change", "target_key": "production", "change": change });
    tried.expect("try_change", OF_FILE, async |name| company.order(name, &trial).await.1.contains("doubts")).await;
    let trial = json!({ "action": "try_rollback", "target_key": "production", "path": SHOP });
    tried.expect("try_rollback", OF_FILE, async |name| company.order(name, &trial).await.1.contains("rejection")).await;
    let promotion = json!({ "action": "plan_promotion", "target_key": "production", "from": "staging", "to": "prod", "all": true });
    // Only a caller who reads a file gets so far.
    tried.expect("plan_promotion", OF_FILE, async |name| company.order(name, &promotion).await.1.contains("no environment")).await;
    let deploy = json!({ "action": "plan_deploy", "target_key": "production", "service": "a", "environment": "b", "version": "v1" });
    tried.expect("plan_deploy", OF_FILE, async |name| company.order(name, &deploy).await.1.contains("candidates")).await;
    let past = json!({ "action": "deploys_at", "target_key": "production", "time": "2001-01-01T00:00:00Z" });
    tried.expect("deploys_at", OF_FILE, async |name| company.order(name, &past).await.1.contains("records_since")).await;
    tried.expect("log", "reader operator", async |name| company.order(name, &json!({ "action": "log" })).await.0 == 200).await;
    // ACTIONS.md: all others are for operators. The unknown member keeps the action from running.
    for action in ops::ACTIONS.iter().map(|(name, _)| *name).chain(["round", "GET /status"]) {
        if !tried.calls.contains(action) || action.contains('/') {
            let event = json!({ "action": action, "unknown": true });
            tried.expect(action, "operator", async |name| company.order(name, &event).await.0 != 403).await;
        }
    }
}

#[tokio::test]
async fn values_and_holds_follow_the_present_rules() {
    let company = Company::new().await;
    let world = &company.journey.world;
    let proposal = format!("/proposals/{}", company.sent("proposer", &change("tag", "v42", true)).await);
    let history = format!("/values/history?path={SHOP}&key=tag&target=production");
    let hold = format!("/holds/{}", company.hold);
    let reads = async |name: &str| {
        [company.gets(name).await, company.shows(name, &history, "v40").await, company.shows(name, &proposal, "\"old\":\"v41\"").await]
    };
    assert_eq!(reads("proposer").await, [true; 3]);
    world.sql("UPDATE rule_set SET confirmed_at = confirmed_at - INTERVAL 2 HOUR", ()).await;
    assert_eq!((reads("proposer").await, reads("operator").await), ([false; 3], [true; 3]));
    assert!(!company.deletes("holder", &hold).await, "nobody can set a hold under unconfirmed rules");

    world.set_rules(&RULES.replace("person:proposer", "person:holder")).await;
    assert_eq!(reads("proposer").await, [false; 3]);
    assert!(!company.deletes("holder", &hold).await, "the first rule needs an approval");
    world.set_rules(&RULES.replace("approvers: approver", "approvers: [approver, second], approvals: 2")).await;
    assert!(!company.deletes("approver", &hold).await, "a hold needs two approvers");
    world.set_rules(&RULES.replace("hold: true", "hold: true, needs_reason: true")).await;
    assert!(!company.deletes("holder", &hold).await && company.deletes("holder", &format!("{hold}?reason=repaired")).await);

    world.set_rules(&RULES.replace("targets: production", "targets: db")).await;
    let by_other_target = history.replace("production", "db");
    assert!(company.shows("job", &by_other_target, "v40").await && !company.shows("other-job", &by_other_target, "v40").await);

    world.sql("DELETE FROM owner", ()).await;
    world.sql("DELETE FROM rule_set", ()).await;
    assert_eq!((reads("proposer").await, reads("job").await), ([true; 3], [false; 3]));
}
