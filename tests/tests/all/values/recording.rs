//! The history of values: what it keeps, what it must not keep, and for how long.

mod slow;

mod costly {
    mod commits;
    mod doubtful_moves;
    mod equal_files;
    mod first;
    mod first_runs;
    mod inner_commits;
    mod layouts;
    mod left_holds;
    mod listed;
    mod moved_files;
    mod moving;
    mod old_paths;
    mod replaced_files;
    mod secrets;
    mod unread;
}

use std::time::{Duration, Instant};

use lambda_http::RequestExt;
use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::journey::{Journey, order, stop_at};
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::settle::recover::{RecoverOutcome, RecoverTo};
use shared::transactions::sweep::purge::PurgeDated;

use super::costly::incidents::{assert_ends, by_hand, prepare, sent, shop, text};
use super::{SHOP, by_person, end_by, hold, job};
use crate::places::{end_of, push};

/// The answer to a GET by a caller without rules.
async fn get(world: &World, path: &str, query: &str) -> Value {
    get_as(world, "ann@x.org", path, query).await
}

async fn get_as(world: &World, name: &str, path: &str, query: &str) -> Value {
    get_by(world, rules::person(name), path, query).await
}

async fn get_by(world: &World, caller: model::rules::Identity, path: &str, query: &str) -> Value {
    let state = admit::AdmitState { call_limit: deadline::DEADLINE, ..admit::AdmitState::on(world.store()) };
    let request = lambda_http::http::Request::get(format!("{path}?{query}")).extension(std::sync::Arc::new(caller));
    let request = request.body(lambda_http::Body::Empty).expect("a request").with_raw_http_path(path);
    serde_json::from_slice(admit::handle(&state, request).await.expect("an answer").body()).expect("JSON")
}

async fn landed(journey: &Journey, request: model::request::Request) -> OperationId {
    let operation = sent(journey, request).await;
    assert_ends(journey, &operation, "MERGED").await;
    operation
}

async fn history(journey: &Journey) -> Vec<String> {
    let page = get_by(&journey.world, rules::operator("olga@x.org"), "/values/history", &format!("path={SHOP}")).await;
    let line = |one: &Value| format!("{} {} {}", one["key"], one["old"], one["new"]).replace('"', "");
    page["changes"].as_array().into_iter().flatten().map(line).collect()
}

#[tokio::test]
async fn doctor_names_a_deploy_file_that_a_commit_has_broken() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    let problem = async || {
        let answer = ops::handle(&journey.relay, order("doctor", json!({})), stop_at()).await.expect("an answer");
        let checks = answer["doctor"]["checks"].as_array().expect("checks");
        checks.iter().find(|check| check["name"] == "deploy_files.default").map(|check| check["problem"].to_string())
    };
    assert_eq!(problem().await, None);

    by_hand(&journey, "main", "tag: [v42\n").await;
    let said = problem().await.expect("a warning");
    assert!(said.contains(&format!("{SHOP}: the file cannot be read as YAML")), "{said}");
}

#[tokio::test]
async fn only_a_merge_that_brings_news_joins_the_history() {
    let journey = shop().await;
    let first = landed(&journey, job(41, &[("tag", "v41")])).await;
    landed(&journey, job(42, &[("tag", "v41")])).await;
    // Its first batch has read v41, and does not merge.
    let retried = sent(&journey, job(43, &[("tag", "v43")])).await;
    journey.forge.set_pipeline(local::gitlab::PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let present = &get(&journey.world, "/values", "").await["rows"][0]["values"][0];
    assert_eq!((&present["operation_id"], &present["waiting"][0]["value"]), (&json!(first), &json!("v43")), "{present}");
    end_by(&journey.world, batch, FailCause::Infrastructure).await;
    journey.forge.set_pipeline(local::gitlab::PipelinePlan::pass(Duration::ZERO));
    assert_ends(&journey, &retried, "MERGED").await;
    assert_eq!(history(&journey).await, ["tag v41 v43", "tag v40 v41"]);

    by_hand(&journey, "main", &text("v44", "one")).await;
    landed(&journey, job(44, &[("tag", "v44")])).await;
    assert_eq!(history(&journey).await[..2], ["tag v43 v44", "tag v41 v43"]);
    let present = &get(&journey.world, "/values", "").await["rows"][0]["values"][0];
    assert_eq!((&present["value"], &present["by"]), (&json!("v44"), &json!("dora")), "{present}");

    journey.world.age(399).await;
    assert_eq!(journey.world.run(&PurgeDated { dry_run: false }).await.values, 0);
    journey.world.age(2).await;
    assert_eq!(journey.world.run(&PurgeDated { dry_run: false }).await.values, 3);
    assert!(!journey.world.run(&PurgeDated { dry_run: false }).await.has_written());
    assert_eq!(history(&journey).await, ["tag v43 v44"]);
}

#[tokio::test]
async fn a_history_follows_a_split_and_a_rollback_counts_after_an_early_release() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    landed(&journey, job(42, &[("tag", "v42")])).await;
    let operation = sent(&journey, hold(&[("tag", "v41")])).await;
    let release =
        shared::transactions::values::release_hold::ReleaseHold { operation: operation.clone(), actor: principal(OPERATOR), reason: None };
    let _ = journey.world.run(&release).await;
    assert_ends(&journey, &operation, "MERGED").await;
    let split = json!({ "partition": "apps", "from": "default", "folders": ["access/apps/"] });
    let split = ops::handle(&journey.relay, order("split_partition", split), stop_at()).await.expect("an answer");
    assert_eq!(split["outcome"], "done", "{split}");
    let plan = get(&journey.world, "/values/rollback", &format!("path={SHOP}")).await;
    assert_eq!((&plan["values"][0]["old"], &plan["values"][0]["new"]), (&json!("v41"), &json!("v40")), "{plan}");
}

#[tokio::test]
async fn a_failed_change_marks_its_keys_until_each_has_a_later_value() {
    let journey = shop().await;
    push(&journey, &[(SHOP, "image: a\ntag: v40\n")]).await;
    landed(&journey, job(41, &[("image", "b"), ("tag", "v41")])).await;
    journey.world.admitted(job(42, &[("image", "c"), ("tag", "v42")])).await;
    let batch = journey.world.claimed("bad").await;
    let _ = journey.world.run(&muster_tests::begin_fail(batch, model::state::FailCause::Content)).await;
    let _ = journey.world.run(&muster_tests::fail(batch, "a test")).await;
    landed(&journey, job(43, &[("tag", "v43")])).await;
    let page = get(&journey.world, "/values", "").await;
    let failed = [0, 1].map(|at| &page["rows"][at]["values"][0]["failed"][0]["value"]);
    assert_eq!(json!(failed), json!(["c", null]), "{page}");
}

#[tokio::test]
async fn the_view_has_the_newest_value_also_if_another_target_has_set_it() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    let newest = landed(&journey, job(42, &[("tag", "v42")])).await;
    journey.world.sql(&format!("UPDATE value_change SET target_key = 'other' WHERE operation_id = '{newest}'"), ()).await;
    let rules =
        "rules: [{name: ann, actions: change, targets: production, subjects: '*', paths: access/apps/, callers: 'person:ann@x.org'}]";
    journey.world.set_rules(rules).await;
    let page = get(&journey.world, "/values", "").await;
    assert_eq!(page["rows"][0]["values"][0]["value"], "v42", "{page}");
}

#[tokio::test]
async fn secrets_and_forgotten_names_are_not_kept() {
    let journey = shop().await;
    push(&journey, &[(SHOP, "kind: Secret\ndata: old-password\ntoken: none\nowner: zara@x.org\ntag: v1\n")]).await;
    let values = [("data", "new-password"), ("token", "ENC[new-cipher]"), ("owner", "ben@x.org"), ("tag", "v2")];
    let operation = landed(&journey, by_person(&values)).await;
    assert_eq!(history(&journey).await, ["data null null", "token none null", "owner zara@x.org ben@x.org", "tag v1 v2"]);
    let marks: Vec<String> = journey.world.rows("SELECT new_values FROM place_mark", ()).await;
    let told = json!([marks, journey.published.bodies()]).to_string();
    assert!(told.contains("v2") && !told.contains("password") && !told.contains("cipher"), "{told}");
    let plan = get(&journey.world, "/values/rollback", &format!("request={operation}")).await.to_string();
    assert!(plan.contains("as in commit") && !["password", "cipher", "digest"].iter().any(|word| plan.contains(word)), "{plan}");

    let forgotten =
        ops::handle(&journey.relay, order("forget", json!({ "subject_id": "zara@x.org" })), stop_at()).await.expect("an answer");
    assert_eq!(forgotten["outcome"], "done", "{forgotten}");
    assert_eq!(history(&journey).await[2], "owner null ben@x.org");
    assert_eq!(get(&journey.world, "/values/rollback", &format!("path={SHOP}&key=owner")).await["status"], 404);
}

/// A change of the shop's file.
fn edit(subject: &str, mut edit: Value) -> model::request::Request {
    edit["path"] = json!(SHOP);
    request(&json!({ "subject_id": subject, "target_key": "production", "action": "change", "change": { "edits": [edit] } }))
}

#[tokio::test]
async fn neither_the_history_nor_a_rejection_has_the_data_of_a_secret_in_a_list() {
    let journey = shop().await;
    push(&journey, &[(SHOP, "kind: List\nitems:\n  - kind: Secret\n    data:\n      key: hunter2\n")]).await;
    let key = json!(["items", { "kind": "Secret" }, "data", "key"]);
    for at in [key.clone(), json!(["items"])] {
        let operation = sent(&journey, edit("shop", json!({ "at": at, "set": "x", "was": "guess" }))).await;
        assert_ends(&journey, &operation, "REJECTED edit_refused").await;
        let end = end_of(&journey, &operation).await;
        assert!(end.contains("(not shown)") && !end.contains("guess") && !end.contains("hunter2"), "{end}");
    }
    landed(&journey, edit("shop", json!({ "at": key, "set": "hunter3" }))).await;
    assert_eq!(history(&journey).await, ["items[kind=Secret].data.key null null"]);
}

const OWNERS: &str = "rules:
  - {name: shop, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: 'person:ann', approvers: bob}
  - {name: other, actions: change, targets: production, subjects: '*', paths: 'access/other/*', callers: 'person:ann', approvers: olga}
";

#[tokio::test]
async fn an_approver_reads_both_values_of_a_config_map_but_none_of_a_secret() {
    let journey = shop().await;
    journey.world.set_rules(OWNERS).await;
    for (kind, expected) in [("ConfigMap", json!(["info", "debug"])), ("Secret", json!([null, null]))] {
        push(&journey, &[(SHOP, &format!("kind: {kind}\ndata:\n  {kind}: info\n"))]).await;
        let proposal = journey.world.proposed(&rules::person("ann"), edit(kind, json!({ "at": ["data", kind], "set": "debug" }))).await;
        prepare(&journey).await;
        let shown = get_as(&journey.world, "bob", &format!("/proposals/{proposal}"), "").await;
        assert_eq!(shown["status"], "OPEN", "{shown}");
        assert_eq!(json!([shown["values"][0]["old"], shown["values"][0]["new"]]), expected, "{shown}");
    }
}

#[tokio::test]
async fn an_owner_of_other_files_reads_no_old_value() {
    let journey = shop().await;
    let operation = landed(&journey, by_person(&[("replicas", "two")])).await;
    journey.world.set_rules(OWNERS).await;
    let proposal = journey.world.proposed(&rules::person("ann"), by_person(&[("tag", "v41")])).await;
    prepare(&journey).await;
    for (path, query, pointer, old) in [
        (format!("/requests/{operation}"), "", "/values/0/old", "one"),
        ("/requests".to_owned(), "target=production", "/requests/0/values/0/old", "one"),
        (format!("/proposals/{proposal}"), "", "/values/0/old", "v40"),
        ("/proposals".to_owned(), "", "/proposals/0/values/0/old", "v40"),
    ] {
        for (name, expected) in [("bob", Some(json!(old))), ("olga", None)] {
            let answer = get_as(&journey.world, name, &path, query).await;
            assert!(answer.to_string().contains("production"), "{name} {path}: {answer}");
            assert_eq!(answer.pointer(pointer), expected.as_ref(), "{name} {path}: {answer}");
        }
    }
}

#[tokio::test]
async fn the_rollback_of_a_key_without_a_document_leaves_the_key_of_another_document() {
    let journey = shop().await;
    landed(&journey, by_person(&[("tag", "v41")])).await;
    push(&journey, &[(SHOP, "tag: v41\n---\ntag: w1\n")]).await;
    landed(&journey, edit("second", json!({ "at": ["tag"], "document": 1, "set": "w2" }))).await;
    // Both documents have the key now, so it has no single value any more.
    for (document, expected) in [("", json!([null, null])), ("&document=1", json!(["#1 tag", "w1"]))] {
        let plan = get(&journey.world, "/values/rollback", &format!("path={SHOP}&key=tag{document}")).await;
        assert_eq!(json!([plan["values"][0]["key"], plan["values"][0]["new"]]), expected, "{plan}");
    }
}

#[tokio::test]
async fn a_merge_request_and_its_commit_name_the_data_of_a_config_map_but_not_of_a_secret() {
    let journey = shop().await;
    let declared = crate::places::order(&journey, "set_partition", json!({ "partition": "default", "plain_values": ["data.*"] })).await;
    assert_eq!(declared["outcome"], "done", "{declared}");
    for (kind, change) in [("ConfigMap", "`hunter2 → hunter3`"), ("Secret", "`→ (not shown)`")] {
        push(&journey, &[(SHOP, &format!("kind: {kind}\ndata:\n  {kind}: hunter2\n"))]).await;
        let before = journey.forge.git(&["rev-parse", "main"]).expect("git");
        landed(&journey, edit(kind, json!({ "at": ["data", kind], "set": "hunter3" }))).await;
        assert!(journey.file_on_main(SHOP).is_some_and(|text| text.contains("hunter3")));
        let opened = journey.forge.merge_requests().pop().expect("a merge request");
        assert!(opened.description.contains(change), "{}", opened.description);
        let messages = journey.forge.git(&["log", "--format=%B", &format!("{}..main", before.trim())]).expect("git");
        for text in [opened.title, opened.description, messages] {
            assert_eq!(text.contains("hunter"), kind == "ConfigMap", "{text}");
        }
    }
}

#[tokio::test]
async fn the_pages_of_a_history_fit_together_and_each_key_has_two_current_rows() {
    let journey = shop().await;
    push(&journey, &[(SHOP, "a: v0\nb: v0\nc: v0\nd: v0\ne: v0\n")]).await;
    for value in ["v1", "v2", "v3"] {
        landed(&journey, by_person(&["a", "b", "c", "d", "e"].map(|key| (key, value)))).await;
    }
    assert_eq!(journey.world.count("value_change WHERE is_outdated = 0").await, 10);
    // Release 0.2.0 has not recorded the commit that set this value.
    journey.world.sql(r#"UPDATE value_change SET old_value = '["v9"]' WHERE key_name = 'b' AND new_value = '["v3"]'"#, ()).await;
    let whole = get(&journey.world, "/values/history", &format!("path={SHOP}")).await;
    assert_eq!(history(&journey).await[..4], ["a v2 v3", "b v9 v3", "b v2 v9", "c v2 v3"]);
    for skipped in 0..16 {
        let cursor = if skipped == 0 { String::new() } else { format!("&cursor={skipped}") };
        let page = get(&journey.world, "/values/history", &format!("path={SHOP}&limit=1{cursor}")).await;
        assert_eq!((&page["changes"][0], &page["present"]), (&whole["changes"][skipped], &whole["present"]), "{skipped}");
        assert_eq!(page["next_cursor"].is_null(), skipped == 15);
    }
}

#[tokio::test]
async fn a_key_gets_the_value_that_a_change_sets_under_another_name() {
    let journey = shop().await;
    landed(&journey, by_person(&[("tag", "v41")])).await;
    landed(&journey, edit("first", json!({ "at": ["tag"], "document": 0, "set": "v42" }))).await;
    assert_eq!(history(&journey).await, ["#0 tag v41 v42", "tag v41 v42", "tag v40 v41"]);
}

#[tokio::test]
async fn the_marks_of_rejections_go_when_a_later_build_has_landed() {
    let journey = shop().await;
    let rejected = sent(&journey, job(41, &[("tag", "v41")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    assert_ends(&journey, &rejected, "REJECTED").await;
    landed(&journey, job(42, &[("tag", "v42")])).await;
    journey.world.admitted(job(43, &[("tag", "v43")])).await;
    assert_eq!(journey.world.count("place_mark").await, 2);
    let recovery = super::recovery(&journey.world, &rejected, RecoverTo::Waiting).await;
    assert_eq!(journey.world.run(&recovery).await, RecoverOutcome::TooLate);
}
