//! A random team works with the real program, and a judge compares the results with the manual and with Git.
//!
//! README.md in this folder says how to run it, and how to read a fault.

mod branch;
mod files;
mod forge;
mod generator;
mod git;
mod installation;
mod judge;
mod patience;
mod polling;
mod renames;
mod seen;
mod steps;
mod team;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Mutex;

use local::environment::variable;

use generator::steps_of;
use judge::Fault;
use steps::{Kind, Step, read_story, write_story};
use team::Team;

const FEW_SEEDS: Range<u64> = 0..2;
/// More than 5,000 steps.
const MANY_SEEDS: Range<u64> = 0..110;
/// A history often waits for a sweep, so several fit on one core.
const SIDE_BY_SIDE: u64 = 4;
/// Futures are large in a build without optimization.
const STACK_BYTES: usize = 16 << 20;

fn number_of(setting: &str, default: u64) -> u64 {
    variable(setting).map_or(default, |text| text.parse().unwrap_or_else(|_| panic!("{setting} is no number")))
}

/// A history up to its end, or up to its first fault.
#[derive(Default)]
struct Played {
    /// Without the steps that have found nothing to act on.
    story: Vec<Step>,
    /// The waits for a merge request do not count.
    steps: usize,
    steps_beside_batch: usize,
    diary: Vec<String>,
    fault: Option<Fault>,
}

impl Played {
    fn report(&self, name: &str) -> String {
        let diary = self.diary.join("\n");
        let Some(Fault { rule, details }) = &self.fault else { return diary };
        format!("{diary}\nFAULT in {name}: {rule}: {details}\nTo play it again: make histories STORY='{}'\n", write_story(&self.story))
    }

    async fn play(&mut self, steps: &[Step]) {
        let mut team = Team::new().await;
        for step in steps.iter().chain([&Step::of(Kind::Rest)]) {
            let was_open = team.has_open_batch();
            self.story.push(step.clone());
            let verdict = team.play(step).await;
            self.diary.append(&mut team.diary);
            match verdict {
                Err(fault) => return self.fault = Some(fault),
                Ok(_) if step.kind == Kind::Open => {}
                Ok(false) => drop(self.story.pop()),
                Ok(true) => {
                    self.steps += 1;
                    self.steps_beside_batch += usize::from(was_open);
                }
            }
            self.story.dedup_by(|next, last| next.kind == Kind::Open && last.kind == Kind::Open);
        }
    }
}

/// Runs the work on its own thread. A panic ends only this work, and gives its message.
fn on_own_thread<T: Send>(work: impl AsyncFnOnce() -> T + Send) -> Result<T, String> {
    let run = || tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(work());
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
    let ended = std::thread::scope(|scope| thread.spawn_scoped(scope, run).expect("a thread").join());
    ended.map_err(|panic| panic.downcast_ref::<String>().cloned().unwrap_or_default())
}

/// Plays the steps on a new installation.
fn play(steps: &[Step]) -> Played {
    let mut played = Played::default();
    if let Err(details) = on_own_thread(async || played.play(steps).await) {
        played.fault = Some(Fault { rule: "the history cannot go on", details });
    }
    played
}

/// Leaves out steps for as long as the history has the same fault.
fn shorten(mut shortest: Played, rule: &str) -> Played {
    for length in [32, 16, 8, 4, 2, 1] {
        let mut start = 0;
        while start + length < shortest.story.len() {
            let shorter = play(&[&shortest.story[..start], &shortest.story[start + length..]].concat());
            if shorter.story.len() < shortest.story.len() && shorter.fault.as_ref().is_some_and(|fault| fault.rule == rule) {
                println!("Shorter: {}", write_story(&shorter.story));
                shortest = shorter;
            } else {
                start += length;
            }
        }
    }
    shortest
}

fn check_seeds(seeds: Range<u64>) {
    let seeds = Mutex::new(seeds);
    let all = Mutex::new(Vec::new());
    let next_seed = || seeds.lock().expect("no panic").next();
    std::thread::scope(|scope| {
        for _ in 0..number_of("SIDE_BY_SIDE", SIDE_BY_SIDE) {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let played = play(&steps_of(seed));
                    match played.fault {
                        Some(_) => println!("\nSeed {seed}:\n{}", played.report(&format!("seed {seed}"))),
                        None => println!("Seed {seed} has no fault in {} steps", played.steps),
                    }
                    all.lock().expect("no panic").push(played);
                }
            });
        }
    });
    let all = all.into_inner().expect("no panic");
    let steps: usize = all.iter().map(|played| played.steps).sum();
    let beside_batch: usize = all.iter().map(|played| played.steps_beside_batch).sum();
    let rules: BTreeSet<&str> = all.iter().filter_map(|played| Some(played.fault.as_ref()?.rule)).collect();
    let rate = 1_000.0 * rules.len() as f64 / steps as f64;
    println!(
        "histories: {} with {steps} steps, {beside_batch} of them beside an open batch; {} different faults, {rate:.1} in 1,000 steps",
        all.len(),
        rules.len()
    );
    assert!(rules.is_empty(), "{rules:#?}\nTo shorten the story of a seed: make histories SEED=NUMBER");
}

fn check_one_seed(seed: u64) {
    let name = format!("seed {seed}");
    let played = play(&steps_of(seed));
    println!("{}", played.report(&name));
    if let Some(Fault { rule, .. }) = played.fault {
        panic!("\n{}", shorten(played, rule).report(&name));
    }
}

#[test]
fn a_few_histories_keep_the_promises() {
    check_seeds(FEW_SEEDS);
}

/// The second grant waits until Muster has read the move and the deletion, and is then REJECTED.
#[test]
fn a_rejected_grant_takes_no_expiry_from_a_file_that_comes_back() {
    let story = "grant web ann writer for; open; pass; open; move web; delete web; grant web ann writer keep; open; restore; rest";
    let played = play(&read_story(story));
    assert!(played.fault.is_none(), "{}", played.report("this story"));
}

#[test]
#[ignore = "long: `make histories`"]
fn many_histories_keep_the_promises() {
    if let Some(story) = variable("STORY") {
        let played = play(&read_story(&story));
        println!("{}", played.report("this story"));
        return assert!(played.fault.is_none(), "the story has a fault");
    }
    let Some(wanted) = variable("SEED") else { return check_seeds(MANY_SEEDS) };
    let number = |text: &str| text.parse().expect("SEED is a number, or a range such as 200..400");
    match wanted.split_once("..") {
        Some((first, end)) => check_seeds(number(first)..number(end)),
        None => check_one_seed(number(&wanted)),
    }
}
