//! Random histories with many steps, passing time, lost answers, and commands that are repeated or killed, compared
//! with a reference model without a database. All subjects have their entries in one file, which colleagues edit,
//! too. `make soak` runs them for a given time.

mod branch;
mod reference;
mod system;

use std::time::{Duration, Instant};

use model::state::FailCause;
use proptest::prelude::*;
use proptest::strategy::Union;
use proptest::test_runner::{RngAlgorithm, TestRng, TestRunner};
use proptest_state_machine::{ReferenceStateMachine, StateMachineTest};
use reference::{Reference, SUBJECTS};
use system::{Model, STEPS};

const CASES: u32 = 6;
const LONGEST: usize = 40;
/// Seconds for which `make soak` runs without SOAK_S.
const SOAK_S: u64 = 300;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Asked {
    Grant,
    Revoke,
}

/// A command on a subject, or on the n-th request or batch.
#[derive(Debug, Clone)]
pub enum Step {
    Grant(usize),
    Revoke(usize),
    Withdraw(usize),
    Expire(usize),
    Recover(usize),
    Claim,
    Succeed(usize),
    BeginFail(usize, FailCause),
    Fail(usize),
    Block(usize),
    Unblock(usize),
    LateMerge(usize),
    /// A colleague removes a subject's entry from the file, or adds a line if there is none.
    ByHand(usize),
    /// This many seconds pass.
    Tick(u32),
}

/// The fault of a command. Its result is certain: the command was done once, or not at all.
#[derive(Debug, Clone, Copy)]
pub enum DeliveryOutcome {
    Clean,
    /// The connection breaks at COMMIT, before or after the server has it.
    LostCommit {
        is_done: bool,
    },
    /// The command is done, its answer is lost, and it is repeated: a redelivery.
    GivenTwice,
    /// Its runner dies before this statement, or before COMMIT, and another runner repeats it.
    DiesAt(u32),
    /// Its runner dies before COMMIT, and it is not repeated.
    Abandoned,
}

#[derive(Debug, Clone)]
pub struct Attempt {
    pub step: Step,
    pub outcome: DeliveryOutcome,
}

impl ReferenceStateMachine for Reference {
    type State = Self;
    type Transition = Attempt;

    fn init_state() -> BoxedStrategy<Self> {
        Just(Self::default()).boxed()
    }

    fn transitions(state: &Self) -> BoxedStrategy<Attempt> {
        let outcomes = prop_oneof![
            4 => Just(DeliveryOutcome::Clean),
            1 => any::<bool>().prop_map(|is_done| DeliveryOutcome::LostCommit { is_done }),
            1 => Just(DeliveryOutcome::GivenTwice),
            1 => (1..14_u32).prop_map(DeliveryOutcome::DiesAt),
            1 => Just(DeliveryOutcome::Abandoned),
        ];
        (steps(state), outcomes).prop_map(|(step, outcome)| Attempt { step, outcome }).boxed()
    }

    fn preconditions(state: &Self, attempt: &Attempt) -> bool {
        state.knows(&attempt.step)
    }

    fn apply(mut state: Self, attempt: &Attempt) -> Self {
        // Time passes and colleagues work, even if a runner dies.
        if !matches!(attempt.outcome, DeliveryOutcome::Abandoned) || matches!(attempt.step, Step::Tick(_) | Step::ByHand(_)) {
            Self::apply(&mut state, &attempt.step);
        }
        state
    }
}

/// Steps on existing objects, mostly on the latest ones.
fn steps(state: &Reference) -> BoxedStrategy<Step> {
    // Some states need many steps on one access.
    let latest_subject = state.requests.last().map_or(0, |request| request.subject);
    let subject = || prop_oneof![2 => Just(latest_subject), 1 => 0..SUBJECTS];
    let mut all: Vec<(u32, BoxedStrategy<Step>)> = vec![
        (4, subject().prop_map(Step::Grant).boxed()),
        (3, subject().prop_map(Step::Revoke).boxed()),
        (4, Just(Step::Claim).boxed()),
        (1, (0..SUBJECTS).prop_map(Step::ByHand).boxed()),
        (4, prop_oneof![3 => Just(1), 1 => Just(700)].prop_map(Step::Tick).boxed()),
    ];
    if let Some(latest) = state.requests.len().checked_sub(1) {
        let one = || prop_oneof![Just(latest), 0..=latest];
        all.push((3, one().prop_map(Step::Withdraw).boxed()));
        all.push((1, one().prop_map(Step::Expire).boxed()));
        all.push((2, one().prop_map(Step::Recover).boxed()));
    }
    if let Some(latest) = state.batches.len().checked_sub(1) {
        let one = || prop_oneof![4 => Just(latest), 1 => 0..=latest];
        let cause = prop_oneof![Just(FailCause::Infrastructure), Just(FailCause::Rejected), Just(FailCause::Content)];
        all.push((3, one().prop_map(Step::Succeed).boxed()));
        all.push((4, (one(), cause).prop_map(|(n, cause)| Step::BeginFail(n, cause)).boxed()));
        all.push((4, one().prop_map(Step::Fail).boxed()));
        all.push((1, one().prop_map(Step::Block).boxed()));
        all.push((1, one().prop_map(Step::Unblock).boxed()));
        all.push((2, one().prop_map(Step::LateMerge).boxed()));
    }
    Union::new_weighted(all).boxed()
}

fn config(cases: u32) -> ProptestConfig {
    // A failed history is printed in its smallest form; nothing is written into the checkout.
    ProptestConfig { cases, failure_persistence: None, max_shrink_iters: 200, ..ProptestConfig::default() }
}

fn histories(runner: &mut TestRunner) {
    let strategy = <Reference as ReferenceStateMachine>::sequential_strategy(5..LONGEST);
    let config = runner.config().clone();
    let result = runner.run(&strategy, |(state, steps, seen)| {
        Model::test_sequential(config.clone(), state, steps, seen);
        Ok(())
    });
    if let Err(why) = result {
        panic!("a history that contradicts the reference: {why}");
    }
}

fn count() -> u64 {
    let steps = STEPS.lock().expect("no holder panics");
    for (name, count) in steps.iter() {
        println!("{count:>8}  {name}");
    }
    steps.values().sum()
}

#[test]
fn random_histories_agree_with_the_reference_model() {
    // Each run tries the same histories.
    let mut runner = TestRunner::new_with_rng(config(CASES), TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    histories(&mut runner);
    println!("counted: model: {CASES} histories, {} steps", count());
}

#[test]
#[ignore = "as long as SOAK_S says: `make soak`"]
fn soak() {
    let seconds = local::environment::variable("SOAK_S").map_or(SOAK_S, |text| text.parse().expect("SOAK_S is a number of seconds"));
    let started = Instant::now();
    let mut cases = 0;
    while started.elapsed() < Duration::from_secs(seconds) {
        histories(&mut TestRunner::new(config(CASES)));
        cases += CASES;
    }
    let verdict =
        format!("soak: {cases} random histories with {} steps in {} s; no difference from the model", count(), started.elapsed().as_secs());
    println!("counted: {verdict}");
    let path = local::places::muster().expect("a folder of our own").join("soak.txt");
    std::fs::write(path, verdict + "\n").expect("a line can be written");
}
