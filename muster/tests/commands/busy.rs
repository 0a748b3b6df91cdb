//! `make bench-growth`: the calls to the forge and the delays of busy partitions, in real time and with all timers of `muster serve`.
//!
//! All cases run side by side for 12 minutes, and need a machine without other work. `PROGRAM=/path/muster` measures another binary.

mod case;
mod forge;

use std::time::Duration;

use muster_tests::goals;
use tokio::task::LocalSet;

use case::{Case, Measured, SecondPipeline};
use forge::Kind;

/// The mean seconds from the end of a pipeline to MERGED. The merge may take 2 s. Without webhooks, one period of the sweeps is added:
/// all pipelines of a case end at the same time, which can be just after a sweep. 0.4.0 needs 18 s there.
const MERGED_WITH_WEBHOOKS_S: f64 = 2.0;
const MERGED_WITHOUT_WEBHOOKS_S: f64 = 12.0;
const FAILURE_SEEN_S: f64 = 60.0;

struct Goal {
    what: String,
    measured: f64,
    at_most: f64,
}

fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for kind in [Kind::GitHub, Kind::GitLab] {
        for has_webhooks in [true, false] {
            cases.extend([1, 10].map(|partitions| Case { kind, has_webhooks, partitions, second: SecondPipeline::Passes }));
        }
        cases.push(Case { kind, has_webhooks: false, partitions: 5, second: SecondPipeline::FailsEarly });
    }
    cases
}

fn goals_of(case: Case, measured: &Measured, all: &[(Case, Measured)]) -> Vec<Goal> {
    let goal = |what: &str, measured, at_most| Goal { what: format!("{what}: {case}"), measured, at_most };
    if case.second == SecondPipeline::FailsEarly {
        return vec![goal("most seconds until an early failure is seen", longest_s(&measured.delays), FAILURE_SEEN_S)];
    }

    if case.partitions == 1 {
        let queries = goal("GraphQL queries for a batch", measured.calls.graphql() as f64, if case.has_webhooks { 22.0 } else { 36.0 });
        return if case.kind == Kind::GitHub { vec![queries] } else { Vec::new() };
    }

    let alone = Case { partitions: 1, ..case };
    let Some((_, alone)) = all.iter().find(|(other, _)| *other == alone) else { return Vec::new() };
    let ratio = measured.calls.all() as f64 / case.partitions as f64 / alone.calls.all() as f64;
    let merged_s = if case.has_webhooks { MERGED_WITH_WEBHOOKS_S } else { MERGED_WITHOUT_WEBHOOKS_S };
    vec![
        goal("calls for a batch, against one partition", ratio, 1.15),
        goal("mean seconds from the end of a pipeline to MERGED", mean_s(&measured.delays), merged_s),
    ]
}

fn longest_s(delays: &[Duration]) -> f64 {
    delays.iter().max().expect("each partition has a delay").as_secs_f64()
}

fn mean_s(delays: &[Duration]) -> f64 {
    delays.iter().sum::<Duration>().as_secs_f64() / delays.len() as f64
}

fn print(case: Case, Measured { calls, delays }: &Measured) {
    println!("\n{case}\n  from the end of a pipeline until Muster has stored its result: {delays:.1?}");
    if case.second == SecondPipeline::FailsEarly {
        return;
    }
    let for_a_batch = |count: usize| count as f64 / case.partitions as f64;
    println!("  {:6.1} calls for a batch, of which {:.1} count for a rate limit", for_a_batch(calls.all()), for_a_batch(calls.counted));
    for (route, count) in &calls.routes {
        println!("  {:6.1} {route}", for_a_batch(*count));
    }
}

async fn measure_and_print(case: Case) -> Measured {
    let measured = case.measure().await;
    print(case, &measured);
    measured
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark: make bench-growth"]
async fn the_cost_of_a_busy_partition_reaches_its_goal() {
    let side_by_side = LocalSet::new();
    let running: Vec<_> = cases().into_iter().map(|case| (case, side_by_side.spawn_local(measure_and_print(case)))).collect();
    let mut all = Vec::new();
    let mut missed = Vec::new();
    for (case, task) in running {
        match side_by_side.run_until(task).await {
            Ok(measured) => all.push((case, measured)),
            Err(error) => missed.push(format!("{case}: {error}")),
        }
    }

    for Goal { what, measured, at_most } in all.iter().flat_map(|(case, measured)| goals_of(*case, measured, &all)) {
        let is_met = measured <= at_most;
        goals::report(&what, &((measured * 100.0).round() / 100.0).to_string(), &at_most.to_string(), is_met);
        if !is_met {
            missed.push(what);
        }
    }
    assert!(missed.is_empty(), "these goals are missed: {missed:#?}");
}
