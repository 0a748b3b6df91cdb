//! Every ordered pair of commands: the first is stopped before each of its statements and before its COMMIT, the
//! second runs, and the first continues.
//!
//! Both must have an outcome, and the invariants must hold. The interleavings are computed, so none can be forgotten.
//! `make sweeps` runs all of them, and `.ci/run all` a fixed sample in which each command is the first and the second.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use muster_tests::catalog::{Command, State, on_each};
use muster_tests::commands;
use muster_tests::looks::Saved;
use muster_tests::points::{points, tell_verdict, totals};
use muster_tests::probes::{At, Pause};
use shared::tx::{Point, Probe};
use shared::{BoxFuture, Store, StoreError};

/// In the sample, each command is the first in this many interleavings, and as often the second.
const SAMPLES: usize = 4;
/// Most commands end within this time. The look for a lock wait begins after it, because it needs its own connection.
const LOOK_AFTER: Duration = Duration::from_millis(20);

/// The pause of the interleaving that runs now.
#[derive(Default)]
struct CurrentPause(Mutex<Option<Arc<Pause>>>);

impl Probe for CurrentPause {
    fn reached<'a>(&'a self, point: Point<'a>) -> BoxFuture<'a, Result<(), StoreError>> {
        let pause = self.0.lock().expect("no holder panics").clone().expect("each interleaving sets its pause");
        Box::pin(async move { Probe::reached(pause.as_ref(), point).await })
    }
}

/// All interleavings of one command share their connections, and so their prepared statements.
struct Stores {
    first: Store,
    second: Store,
    pause: Arc<CurrentPause>,
}

/// Runs `first` up to the point, then `second`, then the rest of `first`.
async fn interleave(state: &State, saved: &Saved, stores: &Stores, (first, at): (Command, At), second: Command) {
    let here = format!("{first:?} stopped at {at:?}, {second:?} meanwhile");
    state.world.restore(saved).await;
    let pause = Pause::new(first.transaction_name(), at);
    *stores.pause.0.lock().expect("no holder panics") = Some(pause.clone());
    let mut running = first.run(stores.first.clone(), state, "first");
    tokio::select! {
        () = pause.reached() => {}
        outcome = &mut running => panic!("{here}: the first came to {outcome:?} without reaching the point"),
    }
    let mut other = second.run(stores.second.clone(), state, "second");
    let blocked = async {
        tokio::time::sleep(LOOK_AFTER).await;
        state.world.until_a_lock_is_awaited().await;
    };
    let outcome = tokio::select! {
        outcome = &mut other => Some(outcome),
        () = blocked => None,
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
    let pause = Arc::new(CurrentPause::default());
    let stores = Stores { first: state.world.store_probed(pause.clone()), second: state.world.store_patient(1), pause };
    let mut count = 0;
    for (at, second) in others {
        interleave(&state, &saved, &stores, (first, at), second).await;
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

/// A second command takes all points in a row, so that its statements stay prepared.
async fn interleave_whole(first: Command, chosen: &[Command]) -> u32 {
    let stops = stops(first);
    let seconds = if chosen.contains(&first) { Command::ALL } else { chosen };
    let others = seconds.iter().flat_map(|&second| stops.iter().map(move |&at| (at, second)));
    interleave_all(first, others).await
}

#[tokio::test]
#[ignore = "long: `make sweeps`"]
async fn at_every_point() {
    let chosen = Command::chosen();
    let count = on_each(Command::ALL, async |first| interleave_whole(first, &chosen).await).await;
    assert_eq!(count, totals(&chosen).interleavings);
    tell_verdict("interleavings", &format!("{count} interleavings of {} commands; no error, and no broken invariant", chosen.len()));
}
