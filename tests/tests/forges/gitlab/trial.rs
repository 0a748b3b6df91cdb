//! The trial meets a rate limit.

use local::gitlab::{Fault, FaultEffect};
use muster_tests::journey::{Journey, order, stop_at};
use serde_json::{Value, json};

/// Runs all parts, and asserts that no branch is left. Returns the checks, and the number of waits.
async fn trial(journey: &Journey) -> (Vec<Value>, usize) {
    let mut relay = journey.runner(|_| {});
    let mut checks = Vec::new();
    let mut waits = 0;
    let mut part = json!("close");
    while !part.is_null() {
        let event = order("trial", json!({ "partition": "default", "part": part }));
        let mut answer = ops::handle(&relay, event, stop_at()).await.expect("the database answers");
        if answer["retry_after_s"].is_u64() {
            // The limit ends, in the database and in the process.
            journey.world.sql("DELETE FROM forge_circuit", ()).await;
            relay.forge = journey.forge.client();
            waits += 1;
            continue;
        }
        checks.append(answer["checks"].as_array_mut().expect("checks"));
        part = answer["next"].take();
    }

    assert_eq!(journey.forge.git(&["branch", "--list", "muster-trial/*"]).expect("a list"), "");
    (checks, waits)
}

#[tokio::test]
async fn the_trial_continues_after_a_limit_in_each_stage() {
    let journey = Journey::new().await;
    let limit = |method, path, skip| Fault { skip, ..Fault::rate_limited(method, path, Some(600)) };
    let limits = [
        // Before the first commit, and at the close.
        limit("GET", "/repository/branches/", 0),
        limit("PUT", "/merge_requests/1", 0),
        // Before and after the order to merge.
        limit("PUT", "/merge_requests/3/merge", 0),
        limit("GET", "/repository/merge_base", 0),
        // In the last of three clean-ups, which delete three times each.
        limit("DELETE", "/repository/branches/", 7),
    ];
    let count = limits.len();
    for fault in limits {
        journey.forge.inject(fault);
    }

    let (checks, waits) = trial(&journey).await;

    assert!(checks.iter().all(|check| check["ok"] == true), "{checks:#?}");
    let names = checks.iter().filter_map(|check| check["name"].as_str()?.strip_prefix("trial."));
    let steps: Vec<&str> = names.filter(|name| *name != "clean_up").collect();
    assert_eq!((steps, waits), (vec!["commit_and_open", "read_files", "repeat", "close", "merge", "find_merge"], count));
}

#[tokio::test]
async fn the_trial_ends_if_a_limit_stops_each_attempt() {
    let journey = Journey::new().await;
    journey.forge.inject(Fault::rate_limited("POST", "/merge_requests", Some(600)).times(u32::MAX));

    let (checks, waits) = trial(&journey).await;

    let left: Vec<Value> = checks.iter().filter(|check| check["ok"] != true).map(|check| json!([check["name"], check["ok"]])).collect();
    assert_eq!((json!(left), waits), (json!([["trial.commit_and_open", null], ["trial.merge", null]]), 8));
}

#[tokio::test]
async fn a_limit_does_not_hide_an_earlier_failure() {
    let journey = Journey::new().await;
    let only_another = json!([{ "id": "0".repeat(40), "name": "other", "type": "blob", "path": "other", "mode": "100644" }]);
    journey.forge.inject(Fault::new("GET", "recursive=true", FaultEffect::json(200, &only_another.to_string())));
    journey.forge.inject(Fault::rate_limited("PUT", "/merge_requests/1", Some(600)));

    let (checks, waits) = trial(&journey).await;

    let problems: Vec<&Value> = checks.iter().filter(|check| check["ok"] != true).map(|check| &check["problem"]).collect();
    assert_eq!((json!(problems), waits), (json!(["the list of a folder is not complete"]), 1));
}
