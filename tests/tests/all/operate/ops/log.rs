//! `log`: its pages contain each wanted audit record once, newest first.

use muster_tests::journey::Journey;
use serde_json::{Value, json};
use shared::read::operate::audit_log::WINDOW;

use super::{ask, order, refused};

const REQUESTS: [&str; 2] = ["01890000-0000-7000-8000-000000000000", "01890000-0000-7000-8000-000000000001"];

/// The ids of the records of all pages, and the number of pages.
async fn pages(journey: &Journey, mut event: Value) -> (Vec<String>, usize) {
    event["action"] = json!("log");
    let mut ids = Vec::new();
    let mut count = 0;
    loop {
        let answer = ask(journey, event.clone()).await;
        let records = answer["records"].as_array().unwrap_or_else(|| panic!("{event}: {answer}"));
        ids.extend(records.iter().map(|record| record["audit_id"].as_str().expect("an id").to_owned()));
        count += 1;
        if answer["next_after"].is_null() {
            return (ids, count);
        }
        event["after"] = answer["next_after"].clone();
    }
}

#[tokio::test]
async fn the_pages_of_each_filter_contain_exactly_its_records() {
    let journey = Journey::new().await;
    let insert = "INSERT INTO audit_record (dedup_key, action, actor, partition_key, operation_id, batch_id, at) \
        VALUES (?, ?, ?, ?, ?, ?, '2026-01-01' + INTERVAL ? SECOND)";
    // Five records have the same time, so pages end between them.
    for n in 0..30_usize {
        let row = (format!("k:{n:02}"), ["admit", "pause"][n % 2], format!("actor-{}", n % 3), format!("p{}", n % 5));
        journey.world.sql(insert, (row.0, row.1, row.2, row.3, REQUESTS[n / 2 % 2], 1 + n % 7, n / 5)).await;
    }
    type Wanted = fn(&usize) -> bool;
    let filters: [(Value, Wanted); 8] = [
        (json!({}), |_| true),
        (json!({ "of_action": "pause" }), |n| n % 2 == 1),
        (json!({ "by_actor": "actor-1" }), |n| n % 3 == 1),
        (json!({ "partition": "p2" }), |n| n % 5 == 2),
        (json!({ "operation_id": REQUESTS[1] }), |n| n / 2 % 2 == 1),
        (json!({ "batch_id": 3 }), |n| n % 7 == 2),
        (json!({ "since": "2026-01-01T00:00:01Z", "until": "2026-01-01T01:00:04+01:00" }), |n| (5..20).contains(n)),
        (json!({ "operation_id": REQUESTS[1], "batch_id": 3, "of_action": "pause" }), |n| *n == 23),
    ];
    for (mut filter, is_wanted) in filters {
        filter["limit"] = json!(3);
        let wanted: Vec<String> = (0..30).rev().filter(is_wanted).map(|n| format!("k:{n:02}")).collect();
        assert_eq!(pages(&journey, filter.clone()).await, (wanted.clone(), wanted.len().div_ceil(3)), "{filter}");
    }
}

#[tokio::test]
async fn a_search_continues_behind_a_window_without_a_match() {
    let journey = Journey::new().await;
    let fill = "INSERT INTO audit_record (dedup_key, action, actor, at) \
        WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 149) \
        SELECT 150 * a.i + b.i, 'admit', 'portal', '2026-01-01' - INTERVAL (150 * a.i + b.i) SECOND FROM n a, n b";
    journey.world.sql(fill, ()).await;
    // The last record of the first window, and the first one of the second.
    let rare = [WINDOW - 1, WINDOW].map(|n| n.to_string());
    journey.world.sql("UPDATE audit_record SET actor = 'rare' WHERE dedup_key IN (?, ?)", (&rare[0], &rare[1])).await;
    assert_eq!(pages(&journey, json!({ "by_actor": "rare" })).await, (rare.to_vec(), 2));
    assert_eq!(pages(&journey, json!({ "by_actor": "nobody" })).await, (Vec::new(), 2));
    // An index finds a rare subject. A frequent one is found by time.
    let name = "UPDATE audit_record SET after_state = JSON_OBJECT('subject_id', actor) WHERE actor = 'rare' OR dedup_key < 2100";
    journey.world.sql(name, ()).await;
    assert_eq!(pages(&journey, json!({ "subject_id": "Rare" })).await, (rare.to_vec(), 1));
    assert_eq!(pages(&journey, json!({ "subject_id": "portal", "limit": 1_000 })).await.0.len(), 2_100);
}

#[tokio::test]
async fn a_record_shows_its_order_and_a_wrong_filter_is_named() {
    let journey = Journey::new().await;
    let paused = order(&journey, "pause", json!({ "partition": "default" })).await;
    let record = &ask(&journey, json!({ "action": "log" })).await["records"][0];
    for name in ["audit_id", "action", "before", "after"] {
        assert_eq!(record[name], paused[name], "{name}");
    }
    assert_eq!((&record["actor"], &record["reason"]), (&json!(muster_tests::OPERATOR), &json!("because of a test")));
    for (fields, reason) in [
        (json!({ "since": "yesterday" }), "since: "),
        (json!({ "since": "2026-01-02T00:00:00Z", "until": "2026-01-01T00:00:00Z" }), "earlier than until"),
        (json!({ "after": "2026-01-01T00:00:00Z/ö" }), "after: "),
        (json!({ "of_action": "ö" }), "of_action: "),
        (json!({ "limit": 0 }), "limit 0"),
        (json!({ "limit": -1 }), "limit must be a whole number"),
    ] {
        refused(&journey, "log", fields, reason).await;
    }
}
