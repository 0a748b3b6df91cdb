//! The cases of the crate `places`, from `adopt` to the bytes on the target branch.

use std::collections::BTreeSet;

use muster_tests::journey::Journey;
use muster_tests::revoke;
use serde_json::{Value, json};

use crate::places::{adopt, assert_agree, ended, file, finish, grant_with, order, with_places};

const CASES: &str = include_str!("../../../../../crates/places/tests/cases.json");

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn files(value: &Value) -> Vec<(&str, &str)> {
    value.as_object().expect("files").iter().map(|(path, content)| (path.as_str(), text(content))).collect()
}

async fn step(journey: &Journey, step: &Value) {
    let subject = text(&step["subject"]);
    let target = text(&step["target"]);
    let request = match text(&step["action"]) {
        "revoke" if target == "*" => {
            assert_eq!(order(journey, "offboard", json!({ "subject_id": subject })).await["outcome"], "done");
            return finish(journey).await;
        }
        "revoke" => revoke(subject, target),
        _ => {
            let mut attributes = step["attributes"].as_object().cloned().unwrap_or_default();
            attributes.extend(step.get("role").map(|role| ("role".to_owned(), role.clone())));
            grant_with(subject, target, json!({ "attributes": attributes }))
        }
    };
    assert_eq!(ended(journey, request).await, "MERGED", "{step}");
}

/// Runs every third case, so that three tests share the time.
async fn run_from(first: usize) {
    let cases: Value = serde_json::from_str(CASES).expect("JSON");
    for case in items(cases.get("cases").unwrap_or(&cases)).iter().skip(first).step_by(3) {
        let name = &case["name"];
        let journey = with_places(case["places"].clone(), &files(&case["files"])).await;
        let adopted = adopt(&journey).await;
        assert_eq!((&adopted["unreadable"], &adopted["unmatched"]), (&json!([]), &json!([])), "{name}: {adopted}");
        let stored = "SELECT b.subject_id, b.target_key, \
                      COALESCE(NULLIF(JSON_UNQUOTE(JSON_EXTRACT(c.content, '$.entries.listed.role')), 'null'), '') \
                      FROM binding b JOIN operation_content c ON c.operation_id = b.granted_by_operation_id";
        let found: BTreeSet<(String, String, String)> = journey.world.rows(stored, ()).await.into_iter().collect();
        let named = |access: &Value| ["subject", "target", "role"].map(|name| text(&access[name]).to_owned()).into();
        assert_eq!(found, items(&case["accesses"]).iter().map(named).collect(), "{name}");
        for (number, one) in items(&case["steps"]).iter().enumerate() {
            step(&journey, one).await;
            for (path, expected) in files(&one["expect_files"]) {
                assert_eq!(file(&journey, path), expected, "{name}: {one}");
            }
            assert_eq!(journey.forge.merge_requests().len(), number + 1, "{name}: each step is one commit");
        }
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn the_first_third_of_the_cases_has_the_expected_accesses_and_bytes() {
    run_from(0).await;
}

#[tokio::test]
async fn the_second_third_of_the_cases_has_the_expected_accesses_and_bytes() {
    run_from(1).await;
}

#[tokio::test]
async fn the_last_third_of_the_cases_has_the_expected_accesses_and_bytes() {
    run_from(2).await;
}

#[tokio::test]
async fn a_change_of_the_role_needs_no_other_attribute_and_leavers_have_their_own_file() {
    let places = json!([{ "path": "teams/{target_key}.csv", "entry": "{subject_id},{email},{role}", "except": "former",
        "leavers": { "path": "teams/former.csv" } }]);
    let journey =
        with_places(places, &[("teams/db.csv", "ann,a@example.com,read\n"), ("teams/former.csv", "old,o@example.com,read\n")]).await;
    adopt(&journey).await;
    for role in ["write", "admin"] {
        step(&journey, &json!({ "action": "grant", "subject": "ann", "target": "db", "role": role })).await;
        assert_eq!(file(&journey, "teams/db.csv"), format!("ann,a@example.com,{role}\n"));
    }
    assert_agree(&journey).await;
    step(&journey, &json!({ "action": "revoke", "subject": "ann", "target": "db" })).await;
    assert_eq!(file(&journey, "teams/former.csv"), "old,o@example.com,read\nann,a@example.com,admin\n");
}
