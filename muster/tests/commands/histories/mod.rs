//! Random histories of deploy jobs and incidents, judged only by the promises to callers.
//!
//! The callers run the real command. The test causes each round, sweep and end of a pipeline, so a seed always gives the same history.

mod generator;
mod installation;
mod looks;
mod pairs;
mod player;
mod promises;
mod seen;
mod steps;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;

use generator::{Generator, STEERED_SEEDS, seed_of};
use pairs::{KINDS, KindsByPlace, Pairs};
use player::Player;
use promises::{Broken, Verdict};
use steps::Step;

/// Seeds of `make histories`.
const ALL_SEEDS: u64 = 150;
/// Histories that run at the same time.
const THREADS: usize = 2;
/// The futures of the handlers are large in a build without optimization.
const STACK_BYTES: usize = 16 << 20;

/// A history that has ended, or has broken a promise.
struct Played {
    /// The steps before the end, which is the same for all histories.
    chosen: Vec<Step>,
    steps: usize,
    story: Vec<String>,
    kinds: KindsByPlace,
    verdict: Verdict,
}

impl Played {
    fn report(&self, seed: u64, Broken { promise, rule, details }: &Broken) -> String {
        format!("Seed {seed} breaks promise {promise}: {rule}: {details}.\n{}\n", self.story.join("\n"))
    }
}

/// Plays the steps that `next` chooses, on a new installation.
fn play(mut next: impl FnMut(&Player) -> Option<Step>) -> Played {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(Box::pin(async {
        let mut player = Player::new().await;
        let mut chosen = Vec::new();
        let verdict = loop {
            let Some(step) = next(&player) else { break player.finish().await };
            let verdict = player.play(&step).await;
            chosen.push(step);
            if verdict.is_err() {
                break verdict;
            }
        };
        Played { chosen, steps: player.steps, story: player.story.clone(), kinds: player.kinds.clone(), verdict }
    }))
}

fn play_seed(seed: u64) -> Played {
    let mut generator = Generator::new(seed);
    play(|player| generator.next_step(&player.seen))
}

/// Leaves out steps for as long as the history breaks the same rule.
fn shrink(mut shortest: Played, rule: &str) -> Played {
    for length in [8, 4, 2, 1, 1] {
        let mut start = 0;
        while start < shortest.chosen.len() {
            let mut steps = shortest.chosen[..start].iter().chain(shortest.chosen.iter().skip(start + length)).cloned();
            let shorter = play(|_| steps.next());
            if shorter.verdict.as_ref().is_err_and(|broken| broken.rule == rule) {
                shortest = shorter;
            } else {
                start += length;
            }
        }
    }
    shortest
}

/// The thread has the seed as its name, so a panic names the seed.
fn in_thread<T: Send>(seed: u64, work: impl FnOnce() -> T + Send) -> T {
    let thread = std::thread::Builder::new().name(format!("seed {seed}")).stack_size(STACK_BYTES);
    let ended = std::thread::scope(|scope| thread.spawn_scoped(scope, work).expect("a thread").join());
    ended.unwrap_or_else(|_| panic!("the history of seed {seed} could not go on"))
}

fn play_seeds(seeds: impl Iterator<Item = u64> + Send) -> BTreeMap<u64, Played> {
    let seeds = Mutex::new(seeds);
    let played = Mutex::new(BTreeMap::new());
    let next_seed = || seeds.lock().expect("no panic").next();
    std::thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let history = in_thread(seed, || play_seed(seed));
                    if let Err(Broken { promise, rule, details }) = &history.verdict {
                        println!("Seed {seed} breaks promise {promise} at step {}: {rule}: {details}", history.steps);
                    }
                    played.lock().expect("no panic").insert(seed, history);
                }
            });
        }
    });
    played.into_inner().expect("no panic")
}

fn check_seeds(seeds: Range<u64>) {
    let mut played = play_seeds(seeds);
    let mut pairs = Pairs::default();
    played.values().for_each(|history| pairs.add(&history.kinds));
    // The steps that prepare a step can separate it from the planned step before it.
    for (seed, history) in play_seeds(pairs.missing().into_iter().map(seed_of)) {
        pairs.add(&history.kinds);
        played.insert(seed, history);
    }
    let mut shortest_first: Vec<(&u64, &Played)> = played.iter().collect();
    shortest_first.sort_by_key(|(_, history)| history.steps);
    let mut reports = BTreeMap::new();
    for (seed, history) in shortest_first {
        if let Err(broken) = &history.verdict {
            reports.entry((broken.promise, broken.rule)).or_insert_with(|| history.report(*seed, broken));
        }
    }
    println!("{}", pairs.table());
    let reports = Vec::from_iter(reports.into_values()).join("\n");
    assert!(reports.is_empty(), "\n{reports}\nTo play one history again and shorten it: make histories SEED=NUMBER");
    assert_eq!(pairs.missing(), [], "these pairs of steps never met on one place");
    let steps: usize = played.values().map(|history| history.steps).sum();
    println!("histories: {} with {steps} steps and all {} ordered pairs of steps, no promise broken", played.len(), KINDS.len().pow(2));
}

#[test]
fn each_pair_of_steps_keeps_the_promises() {
    check_seeds(0..STEERED_SEEDS);
}

#[test]
#[ignore = "five minutes: `make histories`"]
fn many_histories_keep_the_promises() {
    let Some(wanted) = local::environment::variable("SEED") else { return check_seeds(0..ALL_SEEDS) };
    if let Some((first, end)) = wanted.split_once("..") {
        return check_seeds(first.parse().expect("SEED begins with a number")..end.parse().expect("SEED ends with a number"));
    }
    let seed = wanted.parse().expect("SEED is a number, or a range such as 200..400");
    let history = in_thread(seed, || play_seed(seed));
    let Err(broken) = history.verdict.clone() else { return println!("{}", history.story.join("\n")) };
    println!("{}\nShortening this history.", history.report(seed, &broken));
    let shortest = in_thread(seed, || shrink(history, broken.rule));
    panic!("\n{}", shortest.report(seed, shortest.verdict.as_ref().expect_err("it breaks the same rule")));
}
