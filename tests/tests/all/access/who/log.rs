//! The log names persons, subjects and targets.

use serde_json::{Value, json};

use super::{Company, DAY, who};
use crate::places::{finish, order};

/// The records of requests and orders, sorted, as `ACTION PERSON SUBJECT TARGET`.
async fn told(company: &Company, filter: Value) -> Vec<String> {
    let answer = order(&company.journey, "log", filter).await;
    let records = answer["records"].as_array().unwrap_or_else(|| panic!("{answer}"));
    let line = |record: &Value| ["action", "person", "subject_id", "target_key"].map(|name| record[name].as_str().unwrap_or("-")).join(" ");
    let is_wanted = |record: &&Value| ["propose", "approve", "admit", "offboard", "pause"].iter().any(|action| record["action"] == *action);
    let mut lines: Vec<String> = records.iter().filter(is_wanted).map(line).collect();
    lines.sort();
    lines
}

#[tokio::test]
async fn the_log_names_and_finds_the_person_behind_each_actor() {
    let company = Company::new().await;
    company.granted("admin", json!({ "duration_s": DAY }), Some("bob")).await;
    order(&company.journey, "offboard", json!({ "subject_id": "ann@x.org", "actor_person": "Ölga@x.org" })).await;
    finish(&company.journey).await;
    let all = [
        "admit ann@x.org ann@x.org prod-db",
        "admit Ölga@x.org ann@x.org prod-db",
        "approve bob@x.org ann@x.org prod-db",
        "offboard Ölga@x.org ann@x.org -",
        "propose ann@x.org ann@x.org prod-db",
    ];
    for (filter, expected) in [
        (json!({}), &[0, 1, 2, 3, 4][..]),
        (json!({ "by_actor": "BOB@x.org" }), &[2]),
        (json!({ "by_actor": "ölga@x.org" }), &[1, 3]),
        (json!({ "by_actor": muster_tests::OPERATOR }), &[1, 3]),
        (json!({ "subject_id": "Ann@x.org", "target_key": "PROD-db" }), &[0, 1, 2, 4]),
        (json!({ "subject_id": "bob@x.org" }), &[]),
        (json!({ "target_key": "vault" }), &[]),
        (json!({ "partitions": ["default"] }), &[0, 1, 2, 4]),
        (json!({ "partitions": ["other"] }), &[]),
    ] {
        assert_eq!(told(&company, filter.clone()).await, expected.iter().map(|at| all[*at]).collect::<Vec<_>>(), "{filter}");
    }
    let world = &company.journey.world;
    // These records do not store the person. The second one is older than the account.
    let others = "INSERT INTO audit_record (dedup_key, action, actor, at) VALUES ('new', 'withdraw', ?, NOW(6)), ('old', 'withdraw', ?, '2020-01-01')";
    world.sql(others, (who("bob").principal, who("ann").principal)).await;
    let found = order(&company.journey, "log", json!({ "of_action": "withdraw" })).await;
    assert_eq!([&found["records"][0]["person"], &found["records"][1]["person"]], ["bob@x.org", "ann@x.org"], "{found}");
    assert_eq!(world.count("operation WHERE action = 2 AND requester = 'Ölga@x.org'").await, 1, "the merge request shows this column");
    let paused = order(&company.journey, "pause", json!({ "partition": "default", "actor_person": "olga@x.org" })).await;
    assert_eq!(world.count("merge_partition WHERE pause_by = 'olga@x.org'").await, 1, "{paused}");

    world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL AND given_up_at IS NULL", ()).await;
    let forgotten = order(&company.journey, "forget", json!({ "subject_id": "olga@x.org" })).await;
    assert_eq!(world.count("audit_record WHERE CAST(person AS BINARY) = 'olga@x.org'").await, 0, "{forgotten}");
}
