//! Every ordered pair of commands: the first is stopped before each of its statements and before its COMMIT, the
//! second runs, and the first continues.
//!
//! Both must have an outcome, and the invariants must hold. The interleavings are computed, so none can be forgotten.
//! `make sweeps` runs all of them, and `make test` a fixed sample in which each command is the first and the second.

use muster_tests::catalog::{Command, State, on_each};
use muster_tests::commands;
use muster_tests::looks::Saved;
use muster_tests::points::{points, tell_verdict, totals};
use muster_tests::probes::{At, Pause};

/// In `make test`, each command is the first in this many interleavings, and as often the second.
const SAMPLES: usize = 4;

/// Runs `first` up to the point, then `second`, then the rest of `first`.
async fn interleave(state: &State, saved: &Saved, (first, at): (Command, At), second: Command) {
    let here = format!("{first:?} stopped at {at:?}, {second:?} meanwhile");
    state.world.restore(saved).await;
    let pause = Pause::new(first.transaction_name(), at);
    let stopped_store = state.world.store_with(|options| options.probe = Some(pause.clone()));
    let mut running = first.run(stopped_store, state, "first");
    tokio::select! {
        () = pause.reached() => {}
        outcome = &mut running => panic!("{here}: the first came to {outcome:?} without reaching the point"),
    }
    let mut other = second.run(state.world.store_patient(1), state, "second");
    let outcome = tokio::select! {
        outcome = &mut other => Some(outcome),
        () = state.world.until_a_lock_is_awaited() => None,
    };
    pause.release();
    running.await.unwrap_or_else(|error| panic!("{here}: the first failed: {error} ({error:?})"));
    let outcome = match outcome {
        Some(outcome) => outcome,
        None => other.await,
    };
    outcome.unwrap_or_else(|error| panic!("{here}: the second failed: {error} ({error:?})"));
    let broken = state.world.breaches().await;
    assert!(broken.is_empty(), "{here}: {broken:#?}");
}

/// The points before which a command can be stopped.
fn stops(command: Command) -> Vec<At> {
    let statements = points(command).unwrap_or_else(|| panic!("tests/points.txt does not know {command:?}")).statements;
    (1..=statements).map(At::Statement).chain([At::BeforeCommit]).collect()
}

/// Runs each of the other commands at its point of the first; returns the number of interleavings.
async fn interleave_all(first: Command, others: impl Iterator<Item = (At, Command)>) -> u32 {
    let state = first.prepare().await;
    let saved = state.world.save().await;
    let mut count = 0;
    for (at, second) in others {
        interleave(&state, &saved, (first, at), second).await;
        count += 1;
    }
    count
}

/// The sample begins with the command itself before its COMMIT, where it holds all of its locks.
async fn sample(first: Command) {
    let stops = stops(first);
    let all = Command::ALL;
    let other =
        |n: usize| (stops[stops.len() - 1 - n * stops.len() / SAMPLES], all[(first as usize + n * all.len() / SAMPLES) % all.len()]);
    interleave_all(first, (0..SAMPLES).map(other)).await;
}

commands!(test_each, sample);

/// A command that records progress does not take the gate, but raises the version that the end of an emptied batch requires.
#[tokio::test]
async fn a_progress_note_during_the_last_expulsion_causes_no_corruption() {
    interleave_all(Command::RenderEmptying, stops(Command::RenderEmptying).into_iter().map(|at| (at, Command::NoteProgress))).await;
}

#[tokio::test]
#[ignore = "long: `make sweeps`"]
async fn at_every_point() {
    let at_each = |at: At| Command::ALL.iter().map(move |second| (at, *second));
    let count = on_each(async |first| interleave_all(first, stops(first).into_iter().flat_map(at_each)).await).await;
    assert_eq!(count, totals().interleavings);
    tell_verdict("interleavings", &format!("{count} interleavings of {} commands; no error, and no broken invariant", Command::ALL.len()));
}
