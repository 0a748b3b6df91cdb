//! `make bench-landing`: the time from a request to MERGED in an idle partition. It fails if a goal is missed.

use std::time::{Duration, Instant};

use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use serde_json::json;

use crate::running::{Server, program};

const PIPELINE: Duration = Duration::from_secs(1);
const REQUESTS: usize = 5;

/// The schedules do not run during the measurement, so only the request itself starts its round.
async fn median_s(has_webhooks: bool) -> f64 {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::pass(PIPELINE));
    let server = Server::start_binary(&program(), &journey, &[("ROUND_EVERY_S", "3600"), ("SWEEP_EVERY_S", "3600")]).await;
    if !has_webhooks {
        journey.forge.set_webhook(None);
    }
    let mut times = Vec::new();
    for number in 0..REQUESTS {
        let start = Instant::now();
        let sent = server.run(&["grant", &format!("person-{number}"), "billing-db"]).await;
        assert_eq!(sent.code, Some(0), "{sent:?}");
        until("the merge", async || (journey.world.count("binding WHERE status = 2").await > number as u64).then_some(())).await;
        times.push(start.elapsed());
    }
    assert_eq!(server.end().await, Some(0));
    times.sort_unstable();
    times[REQUESTS / 2].as_secs_f64()
}

#[tokio::test]
#[ignore = "a benchmark: make bench-landing"]
async fn seconds_from_post_to_merged() {
    let mut results = Vec::new();
    for (has_webhooks, how, goal_s) in [(true, "with webhooks", 5), (false, "without webhooks", 60)] {
        let name = format!("POST to MERGED in s, idle partition, {how}");
        let median_s = median_s(has_webhooks).await;
        println!("{name}: {median_s:.1} (goal: {goal_s})");
        results.push(json!({ "name": name, "median_s": median_s, "pipeline_s": PIPELINE.as_secs_f64(), "goal_s": goal_s }));
    }
    let file = local::places::muster().expect("a folder of our own").join("landing.json");
    std::fs::write(file, json!(results).to_string()).expect("the result can be written");
    assert!(results.iter().all(|one| one["median_s"].as_f64() <= one["goal_s"].as_f64()), "a goal is missed: {results:?}");
}
