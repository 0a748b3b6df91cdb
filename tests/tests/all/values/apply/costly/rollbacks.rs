//! Rollbacks through the API.

use local::gitlab::PipelineStatus::{Failed, Success};
use model::request::Request;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::operator;
use muster_tests::{request, set};
use serde_json::{Value, json};

use crate::http::Api;
use crate::places::{end_of, finish, push, set_places};
use crate::values::SHOP;
use crate::values::apply::{PAUSE_S, after, head, land, report, set_checks, states};
use crate::values::planning::next_round;

async fn plan(journey: &Journey, query: &str) -> Value {
    Api::of(&journey.world).call(&operator("ann"), "GET", &format!("/values/rollback?{query}"), None).await.body
}

fn new_values(values: &Value) -> Vec<&str> {
    values.as_array().expect("values").iter().filter_map(|one| one["new"].as_str()).collect()
}

fn change_of(plan: &Value) -> Value {
    serde_json::from_str(plan["change"].as_str().expect("a change")).expect("JSON")
}

fn held(change: &Value) -> Request {
    request(&json!({ "subject_id": "shop", "target_key": "production", "action": "change", "hold": true, "change": change }))
}

#[tokio::test]
async fn a_rollback_passes_over_all_keys_of_the_changes_that_failed_to_apply() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: v1\nmode: 0644\n")]).await;
    set_checks(&journey, json!(["access/apps/*=cd"])).await;
    let mut requests = Vec::new();
    for (values, result) in [(&[("tag", "v2")][..], Success), (&[("tag", "v3"), ("mode", "open")], Failed), (&[("tag", "v4")], Success)] {
        let (request, commit) = land(&journey, set("shop", values)).await;
        report(&journey, &commit, "cd", result);
        after(&journey, PAUSE_S).await;
        requests.push(request);
    }
    for (query, to) in
        [(format!("request={}", requests[2]), "v2"), (format!("path={SHOP}&key=tag"), "v2"), (format!("path={SHOP}&to=v3"), "v3")]
    {
        assert_eq!(new_values(&plan(&journey, &query).await["values"]), [to], "{query}");
    }
    let whole = plan(&journey, &format!("path={SHOP}")).await;
    assert_eq!(new_values(&whole["passed_over"]), ["v3", "open"]);
    let rollback = journey.world.admitted(held(&change_of(&whole))).await;
    let next = next_round(&journey).await;
    assert_eq!((&next["changes"]["updated"], &next["changes"]["rejected"]), (&json!([SHOP]), &json!([])), "{next}");
    finish(&journey).await;
    assert_eq!(journey.file_on_main(SHOP).as_deref(), Some("tag: v2\nmode: 0644"));

    // The check of a later commit counts, because that commit still has the restored values.
    push(&journey, &[(SHOP, "tag: v2\nmode: 0644\nmore: 1\n")]).await;
    report(&journey, &head(&journey), "cd", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&rollback]).await, ["APPLIED cd"]);

    let mut quotes = set("shop", &[("mode", "0644")]);
    quotes.order.hold = true;
    land(&journey, quotes).await;
    assert_eq!(plan(&journey, &format!("path={SHOP}")).await["status"], 404);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_rollback_takes_only_commits_and_values_of_the_history() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: 'v1'\n")]).await;
    let foreign = head(&journey);
    push(&journey, &[(SHOP, "tag: v1\npassword: hunter2\nargs: [--password, hunter2]\n")]).await;
    land(&journey, set("shop", &[("tag", "v2")])).await;
    let planned = change_of(&plan(&journey, &format!("path={SHOP}")).await);

    let mut other_commit = planned.clone();
    other_commit["written_in"][0]["commit"] = json!(foreign);
    let sent = journey.world.admitted(held(&other_commit)).await;
    finish(&journey).await;
    assert_eq!(journey.status_of(&sent).await, "REJECTED");

    let guess = json!({
        "edits": [planned["edits"][0], { "path": SHOP, "at": ["password"], "set": "hunter2" }],
        "written_in": [planned["written_in"][0], { "path": SHOP, "key": "password", "commit": planned["written_in"][0]["commit"] }],
    });
    let mut other_value = planned.clone();
    other_value["edits"][0]["set"] = json!("v2");
    for (change, is_rejected) in [(planned, false), (other_value, true), (guess, true)] {
        let order = json!({ "action": "try_rollback", "target_key": "production", "change": change.to_string() });
        let answer = ops::handle(&journey.relay, order, stop_at()).await.expect("an answer");
        assert!(answer["outcome"] == "done" && answer["rejection"].is_string() == is_rejected, "{answer}");
    }

    land(&journey, held(&json!({ "edits": [{ "path": SHOP, "at": ["args"], "remove": "hunter2" }] }))).await;
    assert_eq!(journey.world.count("value_change WHERE CONCAT_WS('', key_name, place, old_value) LIKE '%hunter2%'").await, 0);
    let planned = change_of(&plan(&journey, &format!("path={SHOP}")).await);
    let mut misleading = planned.clone();
    misleading["edits"][0]["set"] = json!(["serve"]);
    for (change, args, is_rejected) in
        [(&planned, "[--password]", false), (&misleading, "[--password] ", true), (&planned, "[serve]", true)]
    {
        push(&journey, &[(SHOP, &format!("args: {args}\n"))]).await;
        let order = json!({ "action": "try_rollback", "target_key": "production", "change": change.to_string() });
        let answer = ops::handle(&journey.relay, order, stop_at()).await.expect("an answer");
        assert!(answer["outcome"] == "done" && answer["rejection"].is_string() == is_rejected, "{answer}");
        assert!(!format!("{change} {answer}").contains("hunter"), "{change} {answer}");
    }
}

#[tokio::test]
async fn a_rollback_leaves_the_access_that_its_item_has_become() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "members:\n- user: ann\n")]).await;
    let edit = json!({ "path": SHOP, "at": ["members", { "user": "ben" }, "desk"], "set": "4", "create": true });
    land(&journey, held(&json!({ "edits": [edit] }))).await;
    let rollback = journey.world.admitted(held(&change_of(&plan(&journey, &format!("path={SHOP}")).await))).await;
    set_places(&journey, json!([{ "path": "access/apps/{target_key}.yaml", "at": ["members"], "entry": { "user": "{subject_id}" } }]))
        .await;
    finish(&journey).await;
    let end = end_of(&journey, &rollback).await;
    assert!(end.starts_with("REJECTED change_alters_access"), "{end}");
}

#[tokio::test]
async fn a_rollback_neither_guesses_after_a_revert_nor_creates_a_deleted_file() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: v1\n")]).await;
    land(&journey, set("shop", &[("tag", "v2")])).await;
    push(&journey, &[(SHOP, "tag: v1\n")]).await;
    journey.sweep().await;
    let asked = plan(&journey, &format!("path={SHOP}")).await;
    let readings = [0, 1].map(|at| [&asked["readings"][at]["meaning"], &asked["readings"][at]["to"]]);
    assert_eq!(json!([asked["status"], readings]), json!([409, [["undo_commit", "v2"], ["keep", "v1"]]]), "{asked}");

    journey.forge.push_as("dora", "main", &[(SHOP, None)], "Remove").await.expect("a push");
    journey.sweep().await;
    let sent = journey.world.admitted(held(&change_of(&plan(&journey, &format!("path={SHOP}")).await))).await;
    finish(&journey).await;
    let end = end_of(&journey, &sent).await;
    assert!(end.starts_with("REJECTED") && end.contains("was deleted"), "{end}");
}
