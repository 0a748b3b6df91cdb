//! A fault occurs before every statement of every command, and at its COMMIT. The command must then be done once or not at all.
//!
//! A first run counts the statements, so no point can be forgotten. The network between the command and the server
//! causes the faults, so the server's side is real: after 1213 the transaction is gone and the session in autocommit,
//! after 1205 the transaction is open, after a cut it is unknown what was carried out.

mod slow;

use std::collections::BTreeSet;

use muster_tests::catalog::{Command, on_each};
use muster_tests::commands;
use muster_tests::deadline::until;
use muster_tests::points::{Points, assert_points, tell_verdict, totals};
use muster_tests::prepared::{Prepared, RUNNER};
use muster_tests::probes::{At, Count, Pause};
use muster_tests::proxy::{Cut, Harm, Moment};
use muster_tests::reviewed::is_accepting;
use shared::StoreError;

/// Faults instead of a statement's answer. 1290: the server has become read-only.
const AT_A_STATEMENT: [Harm; 5] =
    [Harm::Refused(1213), Harm::Refused(1205), Harm::Refused(1290), Harm::Cut(Cut::BeforeServer), Harm::Cut(Cut::AfterServer)];
/// Faults instead of a COMMIT's answer. 3101: a group of servers did not certify it; 1180: none of our rules names it.
const AT_COMMIT: [Harm; 6] =
    [Harm::Refused(1213), Harm::Refused(3101), Harm::Refused(1180), Harm::Cut(Cut::BeforeServer), Harm::Cut(Cut::AfterServer), Harm::Reset];
/// Runner that repeats a command of another one.
const LATECOMER: &str = "other";
/// Commands that are never refused: the second run has the same effect, or at least records the result of its lease.
const NEVER_REFUSED: [Command; 6] =
    [Command::ExpectApply, Command::Forget, Command::NoteForge, Command::RecordApply, Command::RecordCommand, Command::RecordMergeRequest];

async fn meets(prepared: &Prepared, moment: Moment, harm: Harm) {
    let world = &prepared.state.world;
    let command = prepared.command;
    let here = format!("{command:?} of {} statements meets {harm:?} at {moment:?}", prepared.statements);
    let before = prepared.restore().await;
    let (store, proxy) = world.store_harmed(moment, harm, 1, |_| {}).await;
    let outcome = command.run(store, &prepared.state, RUNNER).await;
    assert_eq!(proxy.left(), 0, "{here}: it met nothing");
    match (harm, outcome) {
        (Harm::Refused(1205), Err(StoreError::LockWait)) | (Harm::Refused(1180), Err(StoreError::Refused { .. })) => {
            assert_eq!(world.snapshot().await, before, "{here}: a failure left something");
            prepared.again().await;
        }
        (Harm::Refused(1205 | 1180), other) => panic!("{here}: it came to {other:?}"),
        (_, Err(error)) => panic!("{here}: {error} ({error:?})"),
        // The lost transaction may still lock the rows, and this command skips locked rows instead of waiting. So it is run again.
        (Harm::Cut(_) | Harm::Reset | Harm::Refused(1290), Ok(())) if command.skips_what_is_locked() => {
            until("a command that finds all of it free", async || {
                let is_same = world.snapshot().await == before;
                if is_same {
                    prepared.again().await;
                }
                (!is_same).then_some(())
            })
            .await;
        }
        (_, Ok(())) => {}
    }
    prepared.assert_done_once(&here).await;
}

/// While the transaction is stopped, no other session sees its writes.
async fn pauses(prepared: &Prepared, at: At) {
    let world = &prepared.state.world;
    let command = prepared.command;
    let before = prepared.restore().await;
    let pause = Pause::new(command.transaction_name(), at);
    let running = tokio::spawn(command.run(world.store_probed(pause.clone()), &prepared.state, RUNNER));
    pause.reached().await;
    assert_eq!(world.snapshot().await, before, "{command:?} standing at {at:?} shows what is not committed");
    world.assert_invariants().await;
    pause.release();
    running.await.expect("no panic").unwrap_or_else(|error| panic!("{command:?} after it stood at {at:?}: {error}"));
    prepared.assert_done_once(&format!("{command:?} after it stood at {at:?}")).await;
}

/// The command is done, and another runner repeats it: it must be refused with every fault, and nothing may change.
/// Returns the number of statements, and of faults.
async fn refuses(prepared: &Prepared, one_of: usize) -> (u32, u32) {
    let world = &prepared.state.world;
    let command = prepared.command;
    let before = world.snapshot().await;
    let count = Count::new();
    command.run(world.store_probed(count.clone()), &prepared.state, LATECOMER).await.unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert_eq!(count.commits(), 0, "{command:?} was done a second time");
    assert_eq!(world.snapshot().await, before, "{command:?}: a refusal left something");
    let mut faults = 0;
    for n in 1..=count.statements() {
        for (_, harm) in AT_A_STATEMENT.into_iter().enumerate().filter(|(harm, _)| is_its_turn(command, n, *harm, one_of)) {
            faults += 1;
            let here = format!("{command:?} that is refused meets {harm:?} at statement {n}");
            let (store, proxy) = world.store_harmed(Moment::Statement(n), harm, 1, |_| {}).await;
            match (harm, command.run(store, &prepared.state, LATECOMER).await) {
                (Harm::Refused(1205), Err(StoreError::LockWait)) => {}
                (Harm::Refused(1205), other) => panic!("{here}: it came to {other:?}"),
                (_, outcome) => outcome.unwrap_or_else(|error| panic!("{here}: {error} ({error:?})")),
            }
            assert_eq!(proxy.left(), 0, "{here}: it met nothing");
            assert_eq!(world.snapshot().await, before, "{here}: something changed");
        }
    }
    (count.statements(), faults)
}

/// The sample causes one in this many faults. The choice differs between commands, so the sample contains every kind of fault.
const ONE_OF: usize = 18;

fn is_its_turn(command: Command, statement: u32, harm: usize, one_of: usize) -> bool {
    // 7 and the six faults of a statement have no common divisor, so a sample does not meet the same fault each time.
    (command as usize + 7 * statement as usize + harm).is_multiple_of(one_of)
}

async fn sweep(command: Command) {
    sweep_one_of(command, ONE_OF).await;
}

/// Every point of a command, with one in this many faults; returns the number of faults.
async fn sweep_one_of(command: Command, one_of: usize) -> u32 {
    let prepared = Prepared::new(command).await;
    let (refusal, mut faults) = if NEVER_REFUSED.contains(&command) { (0, 0) } else { refuses(&prepared, one_of).await };
    let counted = Points { statements: prepared.statements, refusal };
    assert_points(command, counted);
    if is_accepting() {
        return 0;
    }
    prepared.again().await;
    prepared.assert_done_once(&format!("{command:?} given twice, because its answer was not heard")).await;
    // A reset is another network error than an end of the connection; it occurs in the middle.
    meets(&prepared, Moment::Statement(prepared.statements.div_ceil(2)), Harm::Reset).await;
    faults += 1;
    for n in 1..=prepared.statements {
        for (_, harm) in AT_A_STATEMENT.into_iter().enumerate().filter(|(harm, _)| is_its_turn(command, n, *harm, one_of)) {
            meets(&prepared, Moment::Statement(n), harm).await;
            faults += 1;
        }
        if is_its_turn(command, n, AT_A_STATEMENT.len(), one_of) {
            pauses(&prepared, At::Statement(n)).await;
            faults += 1;
        }
    }
    // Each command meets two faults of its COMMIT, at least.
    let is_due = |number: usize| (command as usize + number).is_multiple_of(one_of.min(3));
    for (_, harm) in AT_COMMIT.into_iter().enumerate().filter(|(number, _)| is_due(*number)) {
        meets(&prepared, Moment::Commit, harm).await;
        faults += 1;
    }
    if is_due(0) {
        pauses(&prepared, At::BeforeCommit).await;
        faults += 1;
    }
    println!("counted: fault sweep: {command:?}: {} statements, {faults} faults survived", prepared.statements);
    faults
}

#[tokio::test]
#[ignore = "long: `make sweeps`"]
async fn at_every_point() {
    let chosen = Command::chosen();
    let faults = on_each(&chosen, async |command| sweep_one_of(command, 1).await).await;
    assert_eq!(faults, totals(&chosen).faults + totals(&chosen).faults_of_refusals);
    tell_verdict(
        "faults",
        &format!("{faults} faults injected into {} commands; each command took effect once or not at all", chosen.len()),
    );
}

commands!(test_each, sweep);

/// `max_prepared_stmt_count` applies to the whole server, and may be reached at any statement of a transaction.
#[tokio::test]
async fn a_failed_prepare_names_the_statement_and_writes_nothing() {
    for command in [Command::SetPartition, Command::SetTarget] {
        let prepared = Prepared::new(command).await;
        let mut named = BTreeSet::new();
        for n in 1..=prepared.statements {
            let before = prepared.restore().await;
            let (store, proxy) = prepared.state.world.store_harmed(Moment::Prepare(n), Harm::Refused(1461), 1, |_| {}).await;
            let Err(error) = command.run(store.clone(), &prepared.state, RUNNER).await else {
                // A repeated statement is prepared only once, and a statement that is sent as text is not prepared.
                assert_eq!(proxy.left(), 1, "{command:?} went on without its statement {n}");
                break;
            };
            assert!(!error.is_fault() && proxy.left() == 0, "{command:?} at statement {n}: {error:?}");
            let StoreError::Refused { statement, .. } = error else { panic!("{command:?} at statement {n}: {error:?}") };
            assert!(named.insert(statement), "{command:?} at statement {n}: {named:?}");
            assert_eq!(prepared.state.world.snapshot().await, before, "{command:?} at statement {n}");
            command.run(store, &prepared.state, RUNNER).await.expect("there is room again");
            prepared.assert_done_once(&format!("{command:?} after there was no room for its statement {n}")).await;
        }
        assert!(named.len() >= 3, "{command:?} prepares only {named:?}");
    }
}
