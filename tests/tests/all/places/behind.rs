//! Muster says what it has not read, and which files it cannot read.

use local::gitlab::Fault;
use muster_tests::logged::Lines;

use super::*;
use crate::http::{ALICE, Api, OLGA};

async fn with_ann() -> Journey {
    let journey = with_places(teams(), &[(CORE, "reader: [ann]\n")]).await;
    adopt(&journey).await;
    journey
}

async fn check(journey: &Journey, name: &str) -> Option<Value> {
    let answer = order(journey, "doctor", json!({})).await;
    answer["doctor"]["checks"].as_array().expect("checks").iter().find(|check| check["name"] == name).cloned()
}

#[tokio::test]
async fn all_callers_see_that_muster_is_behind_but_only_operators_see_the_paths() {
    let journey = with_ann().await;
    let api = Api::of(&journey.world);
    assert_eq!(api.get(OLGA, "/status").await.body.get("behind"), None);

    journey.leave_unread(json!([{ "path": "apps/shop.yaml" }]), 120).await;
    assert_eq!(api.get(OLGA, "/status").await.body["behind"][0]["files"], json!(["apps/shop.yaml"]));
    assert_eq!(api.get(OLGA, "/accesses").await.body.get("behind"), None, "this file has no accesses");

    journey.leave_unread(json!([{ "path": CORE }]), 60).await;
    for (path, file_count) in [("/status", 2), ("/accesses", 1)] {
        let of_operator = api.get(OLGA, path).await.body["behind"][0].take();
        assert!(of_operator["files"].to_string().contains(CORE) && of_operator["error"] == "the forge answered 502", "{of_operator}");
        let of_other = api.get(ALICE, path).await.body["behind"][0].take();
        assert_eq!(json!([of_other["file_count"], of_other["files"], of_other["error"]]), json!([file_count, [], null]), "{path}");
        assert_eq!(of_other["since"], of_operator["since"]);
    }

    let table = api.table(OLGA, "/accesses?format=csv").await;
    let last = table.lines().last().expect("a line");
    assert!(last.starts_with("\"NOT UP TO DATE: ") && last.contains("for 1 file: teams/core.yaml."), "{table}");
    assert!(!api.table(ALICE, "/accesses?format=csv").await.contains(CORE));
}

#[tokio::test]
async fn after_ten_minutes_doctor_fails_and_the_sweep_reports_the_age() {
    let journey = with_ann().await;
    assert_eq!(check(&journey, "reading.default").await, None);
    journey.leave_unread(json!([{ "path": CORE }]), 60).await;
    assert_eq!(check(&journey, "reading.default").await.expect("a warning")["ok"], true);

    journey.leave_unread(Value::Null, 600).await;
    let failed = check(&journey, "reading.default").await.expect("a failure");
    assert!(failed["ok"] == false && failed["problem"].to_string().contains("1 or more files: teams/core.yaml"), "{failed}");

    let (lines, _guard) = Lines::gathered();
    journey.sweep().await;
    let text = lines.text();
    let seen = text.lines().find(|line| line.contains("partition_seen")).expect("a line");
    assert!(serde_json::from_str::<Value>(seen).expect("JSON")["behind_s"].as_u64() >= Some(600), "{seen}");
}

#[tokio::test]
async fn muster_is_behind_while_a_route_of_the_forge_fails_and_catches_up_by_itself() {
    let journey = with_ann().await;
    let api = Api::of(&journey.world);
    push(&journey, &[(CORE, "reader: [ann, ben]\n")]).await;
    journey.forge.inject(Fault::bad_gateway("POST", "/graphql").times(u32::MAX));
    journey.sweep().await;
    let behind = api.get(OLGA, "/accesses").await.body["behind"].take();
    assert!(behind[0]["error"].to_string().contains("502"), "{behind}");

    journey.forge.clear_faults();
    let _ = sweep::handle(&journey.runner_in(3_600).await, json!({}), stop_at()).await.expect("a sweep always answers");
    let listed = api.get(OLGA, "/accesses").await;
    assert_eq!(listed.each("accesses", "subject_id"), ["ann", "ben"]);
    assert_eq!(listed.body.get("behind"), None);
}

#[tokio::test]
async fn muster_is_behind_since_the_first_failed_read_of_the_head_until_a_read_works() {
    let journey = with_ann().await;
    let api = Api::of(&journey.world);
    let head = "repository/branches/main";
    journey.forge.inject(Fault::broken("GET", head).times(u32::MAX));
    pipeline::branch::follow_all(&journey.runner_in(-700).await).await;
    journey.forge.clear_faults();
    journey.forge.inject(Fault::bad_gateway("GET", head).times(u32::MAX));
    let (lines, _guard) = Lines::gathered();
    journey.sweep().await;

    for path in ["/status", "/accesses"] {
        let behind = api.get(OLGA, path).await.body["behind"][0].take();
        assert!(behind["age_s"].as_u64() >= Some(700) && behind["error"].to_string().contains("502"), "{path}: {behind}");
    }
    let failed = check(&journey, "reading.default").await.expect("a failure");
    assert!(failed["ok"] == false && failed["problem"].to_string().contains("out of date for any file"), "{failed}");
    let text = lines.text();
    let seen = text.lines().find(|line| line.contains("partition_seen")).expect("a line");
    assert!(serde_json::from_str::<Value>(seen).expect("JSON")["behind_s"].as_u64() >= Some(700), "{seen}");

    journey.forge.clear_faults();
    pipeline::branch::follow_all(&journey.runner(|_| {})).await;
    assert_eq!(api.get(OLGA, "/status").await.body.get("behind"), None);
}

#[tokio::test]
async fn no_list_names_a_commit_for_an_edit_whose_commit_is_unknown() {
    let journey = with_ann().await;
    let api = Api::of(&journey.world);
    push(&journey, &[(CORE, "reader: [ann, zed]\n")]).await;
    for number in 0..10 {
        push(&journey, &[(CORE, &format!("reader: [ann, zed] # {number}\n"))]).await;
    }
    pipeline::branch::follow_all(&journey.relay).await;
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a head");

    let table = api.table(OLGA, "/accesses?format=csv").await;
    assert!(table.contains("zed") && !table.contains(&format!("\"{head}\"")), "{table}");
    let listed = api.get(OLGA, "/accesses").await.body["accesses"][1]["by_hand"].take();
    let edit: api::accesses::ByHand = serde_json::from_value(listed).expect("an edit by hand");
    assert_eq!(edit.to_string(), format!("by hand: an unknown commit up to {head:.8}"));
    let log = order(&journey, "log", json!({ "subject_id": "zed" })).await.to_string();
    assert!(log.contains("added by hand in an unknown commit up to"), "{log}");
}

#[tokio::test]
async fn doctor_names_a_team_file_that_it_cannot_read() {
    let journey = with_ann().await;
    assert_eq!(check(&journey, "files.default").await, None);
    push(&journey, &[("teams/web.yaml", "reader: [ben\n")]).await;
    let warning = check(&journey, "files.default").await.expect("a warning");
    assert!(warning["problem"].to_string().contains("teams/web.yaml: "), "{warning}");
}
