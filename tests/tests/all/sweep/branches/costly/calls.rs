//! What the reader asks the forge.

mod large;
mod slow;

use std::time::Duration;

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use pipeline::relay::Relay;
use serde_json::json;
use sweep::Extent;

use crate::operate::ops::rules::rules;
use crate::places::{order, push};
use crate::values::costly::incidents::shop;
use crate::values::job;

const HEAD: &str = "repository/branches/main";
/// `sweep_every_s` of `muster setup`.
const PERIOD_S: u32 = 10;

/// Partitions of one branch, each with rules and an access. The newest commit is not that of the rules.
async fn installation(partitions: usize) -> Journey {
    let journey = Journey::with_world(World::empty().await).await;
    let done = async |action, fields| {
        let answer = order(&journey, action, fields).await;
        assert!(answer["outcome"] == "done" || answer["outcome"] == "already", "{answer}");
    };
    let paths: Vec<String> = (0..partitions).map(|number| format!("p{number}/team{number}.yaml")).collect();
    push(&journey, &paths.iter().map(|path| (path.as_str(), "members:\n  - ann\n")).collect::<Vec<_>>()).await;
    push(&journey, &[(model::rules::FILE, &rules("bob"))]).await;
    for key in (0..partitions).map(|number| format!("p{number}")) {
        let settings = json!({
            "partition": key, "project": "acme/access", "target_branch": "main", "allowed_prefixes": [format!("{key}/")],
            "places": [{ "path": format!("{key}/{{target_key}}.yaml"), "at": ["members"] }],
        });
        done("set_partition", settings).await;
        done("adopt", json!({ "partition": key })).await;
    }
    done("set_rules", json!({ "partition": "p0", "on": true })).await;
    assert_eq!(journey.world.count("rule_set").await, partitions as u64);
    push(&journey, &[("notes.txt", "later")]).await;
    journey.sweep().await;
    journey.sweep().await;
    journey.forge.clear_calls();
    journey
}

/// Runs the sweeps and rounds of `muster serve` for this time.
async fn rest(journey: &Journey, seconds: u32) {
    let start: u64 = journey.world.scalar("SELECT CAST(UNIX_TIMESTAMP(swept_at) AS UNSIGNED) FROM branch_position", ()).await;
    for passed in (1..=seconds / PERIOD_S).map(|tick| tick * PERIOD_S) {
        let store = journey.world.store_with(|options| options.session.push(format!("timestamp = {}", start + u64::from(passed))));
        let relay = Relay { store, ..journey.relay.clone() };
        let extent = if passed % 60 == 0 { Extent::Full } else { Extent::Light };
        let report = sweep::run(&relay, extent, Duration::from_secs(PERIOD_S.into()), stop_at()).await;
        assert!(report.problems.is_empty(), "{report:?}");
        if extent == Extent::Full {
            claim_round::run_rounds(&relay, claim_round::Order::scheduled(), stop_at()).await;
        }
    }
}

#[tokio::test]
async fn in_an_idle_minute_all_partitions_share_one_call() {
    let journey = installation(2).await;
    rest(&journey, 60).await;
    assert_eq!([HEAD, "repository/"].map(|path| journey.forge.count_calls("GET", path)), [1, 1], "{:?}", journey.forge.calls());
    assert_eq!(journey.forge.count_calls("POST", "graphql"), 0);
}

#[tokio::test]
async fn the_number_of_calls_for_sixty_deploys_reaches_its_goal() {
    let journey = shop().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(grant("ann", "db")).await;
    journey.armed(journey.claimed().await).await;
    for number in 0..60 {
        journey.world.admitted(job(1, &[(&format!("tag{number}"), "v2")])).await;
    }
    journey.forge.clear_calls();
    journey.forge.inject(Fault::new("GET", HEAD, FaultEffect::Delay { ms: 1_000 }).times(200));
    let mut rounds = tokio::task::JoinSet::new();
    for _ in 0..60 {
        let relay = journey.relay.clone();
        rounds.spawn(
            async move { claim_round::run_rounds(&relay, claim_round::Order::follow_up(partition_key("default")), stop_at()).await },
        );
    }
    rounds.join_all().await;
    assert_eq!(journey.world.count("place_mark WHERE head_sha IS NULL").await, 0);
    goals::at_most("calls for the head, 60 deploys at once on a slow forge", journey.forge.count_calls("GET", HEAD) as u64, 10);
}
