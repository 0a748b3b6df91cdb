//! What lists, events and merge requests say about a change.

use model::paths::SERVICES_FILE;
use pipeline::branch::follow_all;
use shared::transactions::sweep::purge::Purge;

use crate::values::recording::*;

async fn read(journey: &Journey, path: &str, query: &str) -> Value {
    get_by(&journey.world, rules::operator("olga@x.org"), path, query).await
}

fn change(edits: &Value) -> model::request::Request {
    request(&json!({ "subject_id": "shop", "target_key": "default", "action": "change", "change": { "edits": edits } }))
}

#[tokio::test]
async fn events_and_the_merge_request_of_a_first_override_name_the_version_that_ran() {
    let [shared, own] = ["access/base/cart.yaml", "access/prod/cart.yaml"];
    let layout = "environments: [prod]\nservices:\n  - files: ['access/base/{service}.yaml', 'access/{environment}/{service}.yaml']\n";
    let journey = Journey::new().await;
    follow_all(&journey.relay).await;
    push(&journey, &[(SERVICES_FILE, layout), (shared, "image:\n  tag: v1\n"), (own, "replicas: 5\n")]).await;
    follow_all(&journey.relay).await;

    landed(&journey, change(&json!([{ "path": own, "at": ["image", "tag"], "set": "v2", "create": true }]))).await;
    journey.sweep().await;

    let opened = journey.forge.merge_requests().pop().expect("a merge request");
    assert!(opened.title.ends_with("v1 → v2") && opened.description.contains("`v1 → v2`"), "{}", opened.description);
    let merged = journey.published.bodies().into_iter().find(|event| event["type"] == "request.merged").expect("an event");
    assert_eq!(merged["values"][0]["old_inherited"], json!({ "path": shared, "value": "v1" }), "{merged}");
}

#[tokio::test]
async fn a_commit_that_adds_a_version_is_listed_with_the_later_ones_of_its_push() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "replicas: 5\n")]).await;
    follow_all(&journey.relay).await;

    let added = by_hand(&journey, "main", "replicas: 5\nimageTag: v1\n").await;
    let changed = journey.forge.push_as("emil", "main", &[(SHOP, Some("replicas: 5\nimageTag: v2\n"))], "Repair").await.expect("a push");
    push(&journey, &[("notes.txt", "later")]).await;
    follow_all(&journey.relay).await;

    let page = read(&journey, "/values/commits", "").await;
    let line = |one: &Value| json!([one["commit"], one["by"], one["summary"][0]["change"]]);
    let listed: Vec<Value> = page["commits"].as_array().expect("commits").iter().map(line).collect();
    assert_eq!(listed, [json!([changed, "emil", "v1 → v2"]), json!([added, "dora", "(none) → v1"])]);
}

#[tokio::test]
async fn a_search_reaches_a_commit_behind_thousands_of_later_keys() {
    const LATER_KEYS: &str = "INSERT INTO value_change (batch_id, operation_id, number, path, partition_key, target_key, key_name, place, \
            old_value, new_value, is_hold, commit_sha, author, seen_at) \
        SELECT 9, 'outside-1', counted.n, 'access/a.yaml', 'default', 'default', counted.n, 'null', '[1]', '[2]', 0, 'ffff', 'bot', NOW(6) \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (n INT PATH '$')) AS counted";
    let journey = Journey::new().await;
    follow_all(&journey.relay).await;
    let commit = by_hand(&journey, "main", "imageTag: v1\n").await;
    follow_all(&journey.relay).await;
    journey.world.sql(LATER_KEYS, (json!(Vec::from_iter(0..5_001)).to_string(),)).await;

    let first = read(&journey, "/values/commits", "text=dora").await;
    assert_eq!(first["commits"], json!([]));
    let cursor = first["next_cursor"].as_str().expect("older commits");
    let second = read(&journey, "/values/commits", &format!("text=dora&cursor={cursor}")).await;
    assert_eq!(json!([second["commits"][0]["commit"], second["next_cursor"]]), json!([commit, null]));

    assert_eq!(read(&journey, "/values/commits", "text=bot").await["commits"][0]["value_count"], 5_001);
    assert_eq!(read(&journey, "/values/commits", &format!("text=bot&cursor={cursor}")).await["commits"], json!([]));
}

#[tokio::test]
async fn a_commit_that_arrives_between_two_pages_repeats_no_other() {
    let journey = Journey::new().await;
    follow_all(&journey.relay).await;
    let found = async |tag: &str| {
        let commit = by_hand(&journey, "main", &format!("imageTag: {tag}\n")).await;
        follow_all(&journey.relay).await;
        commit
    };
    let commits = [found("v1").await, found("v2").await];

    let first = read(&journey, "/values/commits", "limit=1").await;
    found("v3").await;
    let second = read(&journey, "/values/commits", &format!("limit=1&cursor={}", first["next_cursor"].as_str().expect("a cursor"))).await;

    assert_eq!(json!([second["commits"][0]["commit"], first["commits"][0]["commit"]]), json!(commits));
}

#[tokio::test]
async fn a_search_continues_behind_a_hundred_large_changes_and_reads_each_key() {
    let journey = shop().await;
    let large = |last: &str| {
        let edit = |key: &str, value: &str| json!({ "path": SHOP, "at": [key], "set": value, "create": true });
        let others = (0..20).map(|number| edit(&format!("key{number}"), &"long ".repeat(180)));
        change(&others.chain([edit("tag", last)]).collect())
    };
    let oldest = sent(&journey, large("v41")).await;
    for number in 0..100 {
        sent(&journey, large(&format!("w{number}"))).await;
    }
    journey.world.sql("DELETE FROM place_mark", ()).await;

    let first = read(&journey, "/requests", "text=v41").await;
    assert_eq!(first["requests"], json!([]));
    let second = read(&journey, "/requests", &format!("text=v41&cursor={}", first["next_cursor"].as_str().expect("a cursor"))).await;
    assert_eq!(json!([second["requests"][0]["operation_id"], second["next_cursor"]]), json!([oldest, null]));
}

#[tokio::test]
async fn a_replaced_change_keeps_its_title_if_it_is_large_and_after_the_purge() {
    let journey = shop().await;
    let edits = |tag: &str| {
        let edit = |key: &str, value: &str| json!({ "path": SHOP, "at": [key], "set": value, "create": true });
        json!([edit("tag", tag), edit("note", "ask the cat"), edit("text", &"long ".repeat(4_000))])
    };
    let replaced = sent(&journey, change(&edits("v41"))).await;
    for tag in ["v42", "v43", "v44"] {
        landed(&journey, change(&edits(tag))).await;
    }
    assert_eq!(journey.world.count(&format!("place_mark WHERE operation_id = '{replaced}'")).await, 0);

    let title = async || {
        let page = read(&journey, "/requests", "text=v41&status=CLOSED").await;
        let lines = page["requests"][0]["summary"].as_array().cloned().unwrap_or_default();
        assert!(lines.iter().any(|line| line["change"] == "→ v41"), "{page}");
    };
    title().await;

    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    journey.world.age(31).await;
    while journey.world.run(&Purge).await.total() > 0 {}
    assert_eq!(journey.world.count("operation_content").await, 0);
    title().await;
    assert_eq!([journey.world.count("asked_value").await, journey.world.count("asked_value WHERE asked LIKE '%cat%'").await], [1, 0]);
}
