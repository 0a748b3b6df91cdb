//! `make bench-growth`: durations of rounds, sweeps and audits with more data, as ratios to the smallest.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use model::ids::ClaimToken;
use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::points::tell_verdict;
use muster_tests::{World, begin_fail, claim, fail};
use serde_json::json;
use shared::audit::{INVARIANTS, ROWS, Window};
use shared::read::operate::status::status;
use shared::read::sweep::expiry::{Page, expired_accesses, expired_waiting, failed_revokes};
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::sweep::purge::Purge;

const REPEATED: usize = 5;
/// Long enough for a million rows; time decides nothing here.
const LOOK_LIMIT: Duration = Duration::from_secs(600);

/// This many requests wait behind this many that have ended.
async fn waiting_behind(ended: u32, waiting: u32) -> World {
    let world = World::new().await;
    world.add_history(ended + waiting).await;
    let first = format!("01880000-0000-7000-8000-{ended:012x}");
    for sql in [
        "UPDATE operation SET status = 1, batch_id = NULL, code = NULL, settled_at = NULL WHERE operation_id >= ?",
        "UPDATE merge_batch_request SET batch_id = NULL WHERE operation_id >= ?",
        "UPDATE binding SET status = 1, granted_by_operation_id = NULL WHERE operation_id >= ?",
        "DELETE FROM merge_batch_member WHERE operation_id >= ?",
    ] {
        world.sql(sql, (&first,)).await;
    }
    world.analyze().await;
    world
}

/// The shortest of several runs, because other programs slow some runs down.
async fn fastest(mut run: impl AsyncFnMut()) -> Duration {
    let mut all = Vec::new();
    for _ in 0..REPEATED {
        let begun = Instant::now();
        run().await;
        all.push(begun.elapsed());
    }
    all.into_iter().min().expect("some runs")
}

async fn round(world: &World) {
    let outcome = world.run(&Claim { token: ClaimToken::random(), ..claim("") }).await;
    let ClaimOutcome::Claimed { batch, .. } = outcome else { panic!("{outcome:?}") };
    let _ = world.run(&begin_fail(batch, FailCause::Infrastructure)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

async fn looks_of_a_sweep(world: &World) {
    let store = world.store();
    let page = Page { limit: 200, skip: 0 };
    status(&store).await.expect("a status");
    expired_waiting(&store, page).await.expect("a page");
    expired_accesses(&store, page).await.expect("a page");
    failed_revokes(&store, page).await.expect("a page");
}

async fn audit(world: &World) {
    let store = world.store();
    let window = Window::newest(&store, ROWS).await.expect("a window");
    let statements: Vec<String> = INVARIANTS.iter().map(|one| window.of(one.sql)).collect();
    store.snapshot::<(String,)>(&statements, LOOK_LIMIT).await.expect("an answer");
}

/// Rounds in this many partitions, one of which has a project that does not answer. Also returns how many opened a merge request.
async fn rounds(partitions: u32) -> (Duration, u64) {
    let mut world = World::new().await;
    for number in 1..partitions {
        world = world.with_partition(&format!("p{number}")).await;
    }
    let journey = Journey::with_world(world).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    for number in 0..partitions {
        let key = if number == 0 { "default".to_owned() } else { format!("p{number}") };
        if number > 0 {
            journey.forge.git(&["branch", &key, "main"]).expect("a branch");
        }
        journey.world.sql("INSERT INTO target (target_key, partition_key) VALUES (?, ?)", (format!("t{number}"), &key)).await;
        journey.world.admitted(muster_tests::grant("alice", &format!("t{number}"))).await;
    }
    if partitions > 1 {
        journey.world.sql("UPDATE merge_partition SET project_id = 8 WHERE partition_key = 'p1'", ()).await;
        journey.forge.inject(Fault::new("GET", "/projects/8", FaultEffect::Delay { ms: 60_000 }).times(1_000));
    }
    let begun = Instant::now();
    let stop_at = begun + Duration::from_secs(42);
    claim_round::handle(&journey.relay, json!({}), stop_at).await.expect("an answer");
    (begun.elapsed(), journey.world.count("merge_batch WHERE mr_iid IS NOT NULL").await)
}

fn line(table: &mut String, what: &str, times: &[Duration]) {
    let first = times[0].as_secs_f64();
    let cells: String = times.iter().map(|time| format!(" {:.1} |", time.as_secs_f64() / first)).collect();
    let _ = writeln!(table, "| {what} | {:.1} ms |{cells}", first * 1_000.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "up to an hour: make bench-growth"]
async fn ratios() {
    let given = local::environment::variable("GROWTH").unwrap_or_default();
    let number = |name: &str, otherwise: u32| {
        let value = given.split_once(name).and_then(|(_, rest)| rest.split_whitespace().next());
        value.map_or(otherwise, |value| value.parse().expect("a number"))
    };
    let is_quick = given.contains("--quick");
    let ended = [0, number("--ended", if is_quick { 20_000 } else { 1_000_000 })];
    let waiting_max = number("--waiting", if is_quick { 1_000 } else { 100_000 });
    let waiting: Vec<u32> = [100, 1_000, 10_000, 100_000].into_iter().filter(|waiting| *waiting <= waiting_max).collect();
    let partitions = if is_quick { vec![1, 5] } else { vec![1, 10, 100] };
    let mut heads = String::new();
    let mut times = [const { Vec::new() }; 4];
    for ended in ended {
        for &waiting in &waiting {
            let _ = write!(heads, " {waiting} behind {ended} |");
            let world = waiting_behind(ended, waiting).await;
            times[0].push(fastest(async || round(&world).await).await);
            times[1].push(fastest(async || looks_of_a_sweep(&world).await).await);
            times[2].push(fastest(async || drop(world.run(&Purge).await)).await);
            times[3].push(fastest(async || audit(&world).await).await);
        }
    }
    let mut table = format!("\n| waiting behind ended | first |{heads}\n|---|---|{}\n", "---|".repeat(times[0].len()));
    for (what, times) in ["a round of 100, claimed and given back", "looks of a sweep", "one purge", "an audit"].into_iter().zip(&times) {
        line(&mut table, what, times);
    }
    let _ = writeln!(table, "\n| partitions, one of them hanging | rounds took | merge requests opened |\n|---|---|---|");
    for partitions in partitions {
        let (time, opened) = rounds(partitions).await;
        let _ = writeln!(table, "| {partitions} | {:.1} s | {opened} |", time.as_secs_f64());
    }
    tell_verdict("growth", &table);
}
