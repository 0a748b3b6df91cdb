//! Storms of simultaneous commands. I1, I2, I4 and I6 must hold, and no database error may reach a caller.
//!
//! `make storm` runs the full size, and `make test` a small one. Chance decides who wins a race, but not how many win.

mod admissions;
mod incidents;
mod settlements;
mod tally;
mod triggers;

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::ids::ClaimToken;
use model::settings::PartitionWish;
use muster_tests::deadline::within;
use muster_tests::{OPERATOR, World, claim_of, grant, partition_key, principal, succeed};
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::command::Command;
use shared::transactions::operate::set_partition::SetPartition;
use shared::{Guarded, Store};
use tally::Tally;
use tokio::sync::Barrier;

/// The first two share a branch.
const PARTITIONS: [&str; 3] = ["north", "south", "west"];
/// File with the last lines of `make storm`: the outcomes of all transactions, and the result.
const VERDICT: &str = "storm.txt";

#[derive(Debug, Clone, Copy)]
struct Size {
    triggers: usize,
    rounds: usize,
    /// Keys that are admitted at the same time in every tenth round, each by four callers.
    keys: usize,
    connections: usize,
    /// Limits for locks and transactions as in production. `make test` has longer ones, because on a slow machine the limits
    /// would decide the result.
    has_production_limits: bool,
}

const SMALL: Size = Size { triggers: 18, rounds: 9, keys: 4, connections: 18, has_production_limits: false };
const FULL: Size = Size { triggers: 64, rounds: 500, keys: 16, connections: 64, has_production_limits: true };

impl Size {
    fn store(self, world: &World) -> Store {
        match self.has_production_limits {
            true => world.store_with(|options| options.connections = self.connections),
            false => world.store_patient(self.connections),
        }
    }
}

/// The waiting requests of a partition when the triggers start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Waiting {
    Nothing,
    /// Several requests of the same microsecond: only their numbers distinguish them.
    OfOneInstant,
    /// More than a round can take.
    MoreThanARound,
}

impl Waiting {
    /// Each partition gets each kind in turn, and at any time the partitions differ.
    fn of(round: usize, partition: usize) -> Self {
        [Self::Nothing, Self::OfOneInstant, Self::MoreThanARound][(round + partition) % 3]
    }

    fn count(self) -> usize {
        match self {
            Self::Nothing => 0,
            Self::OfOneInstant => 3,
            Self::MoreThanARound => 6,
        }
    }
}

/// Requests that one round takes at most.
const ROUND_MAX: u32 = 4;

/// Runs all these transactions at the same time, and returns their outcomes. An error is counted, not returned.
async fn all_at_once<G>(store: &Store, transactions: Vec<G>, tally: &mut Tally) -> Vec<(G, G::Outcome)>
where
    G: Guarded + Send + 'static,
    G::Outcome: 'static,
{
    let start = Arc::new(Barrier::new(transactions.len()));
    let running: Vec<_> = transactions
        .into_iter()
        .map(|transaction| {
            let store = store.clone();
            let start = start.clone();
            tokio::spawn(async move {
                start.wait().await;
                let outcome = store.run(&transaction).await;
                (transaction, outcome)
            })
        })
        .collect();
    let mut outcomes = Vec::new();
    for one in running {
        let (transaction, outcome) = within("a transaction of a storm", one).await.expect("no panic");
        outcomes.extend(tally.judged(transaction, outcome));
    }
    outcomes
}

async fn world() -> World {
    let mut world = World::empty().await;
    let [north, south, west] = PARTITIONS;
    world = world.with_partition(north).await.with_partition(west).await;
    let wish = PartitionWish {
        project: Some("acme/access".to_owned()),
        target_branch: Some(north.to_owned()),
        path_template: Some("south/{target_key}/{subject_id}.json".to_owned()),
        allowed_prefixes: Some(vec!["south/".to_owned()]),
        ..PartitionWish::default()
    };
    let command = Command::new("set_partition", principal(OPERATOR), "a storm");
    assert_eq!(world.run(&SetPartition { partition: partition_key(south), wish, command }).await.name(), "done");
    for partition in PARTITIONS {
        world = world.with_target(partition, partition, Some(1_000_000)).await;
    }
    world.sql("UPDATE merge_partition SET max_requests = ?", (ROUND_MAX,)).await;
    world
}

/// Adds waiting requests, all admitted at the same time in the past.
async fn let_wait(world: &World, round: usize, partition: usize) {
    let waiting = Waiting::of(round, partition);
    if waiting == Waiting::Nothing {
        return drain(world, PARTITIONS[partition]).await;
    }
    let left: u64 = world
        .scalar("SELECT COUNT(*) FROM merge_batch_request WHERE partition_key = ? AND batch_id IS NULL", (PARTITIONS[partition],))
        .await;
    let past = world.store_in(-5).await;
    for number in left as usize..waiting.count() {
        let transaction = muster_tests::admit(grant(&format!("subject-{round}-{number}"), PARTITIONS[partition]));
        let outcome = past.run(&transaction).await.expect("an admission without a rival");
        assert_eq!(outcome.name(), "admitted", "{outcome:?}");
    }
}

/// Merges the batches that earlier rounds left.
async fn drain(world: &World, partition: &'static str) {
    loop {
        let transaction = Claim { token: ClaimToken::random(), ..claim_of(partition, "") };
        let batch = match world.run(&transaction).await {
            ClaimOutcome::Claimed { batch, .. } => batch,
            ClaimOutcome::NothingToClaim => return,
            other => panic!("a claim without a rival: {other:?}"),
        };
        assert_eq!(world.run(&succeed(batch, "drain")).await.name(), "settled");
    }
}

async fn storm(size: Size) -> Tally {
    let world = world().await;
    let store = size.store(&world);
    let watching = Arc::new(AtomicBool::new(true));
    let calm = Arc::new(AtomicBool::new(false));
    let watch = tokio::spawn(triggers::most_active(world.session().await, watching.clone(), calm.clone()));
    let mut tally = Tally::default();
    for round in 0..size.rounds {
        for partition in 0..PARTITIONS.len() {
            let_wait(&world, round, partition).await;
        }
        let claimed = triggers::start_together(&store, size.triggers, round, &mut tally).await;
        if round % 10 == 0 {
            admissions::of_the_same_keys(&store, size.keys, round, &mut tally).await;
        }
        for batch in claimed {
            settlements::of_one_batch(&world, &store, batch, round, &mut tally).await;
        }
        if round % 50 == 0 {
            world.assert_invariants().await;
        }
    }
    watching.store(false, Ordering::SeqCst);
    tally.max_active = watch.await.expect("no panic");
    assert!(calm.load(Ordering::SeqCst), "the number of active batches was never read");
    world.assert_invariants().await;
    tally
}

/// # Panics
/// Unless the storm had the expected result.
fn judge(size: Size, tally: &Tally) {
    println!("{tally}");
    println!("counted: {}", tally.verdict(size));
    assert_eq!(tally.raw_errors, 0, "{:#?}", tally.errors);
    assert_eq!(tally.max_active, 1, "more than one active batch, or never one");
    for name in ["claimed", "slot_occupied", "nothing_to_claim", "admitted", "replayed", "key_reused", "settled"] {
        assert!(tally.of(name) > 0, "no transaction had the outcome {name}: {tally}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn heavy_load_causes_no_error_and_no_second_active_batch() {
    judge(SMALL, &storm(SMALL).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "some minutes: `make storm`"]
async fn at_full_size() {
    let tally = storm(FULL).await;
    judge(FULL, &tally);
    let path = local::places::muster().expect("a folder of our own").join(VERDICT);
    fs::write(&path, format!("{tally}{}\n", tally.verdict(FULL))).expect("a line can be written");
}
