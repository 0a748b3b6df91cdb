//! A process dies or freezes at any point of a command: its open transaction is undone, its committed one stays.
//!
//! The process is a real one, and SIGKILL gives it no time for cleaning up.

use muster_tests::catalog::{Command, on_each};
use muster_tests::claim;
use muster_tests::commands;
use muster_tests::deadline::until;
use muster_tests::points::{tell_verdict, totals};
use muster_tests::prepared::Prepared;
use muster_tests::probes::At;
use muster_tests::process::{Part, Playing};
use shared::transactions::claim::ClaimOutcome;

/// Longer than any test, so that no silent session is ended.
const NEVER_S: u32 = 600;

#[tokio::test]
#[ignore = "not a test: what the tests below run in a process of its own"]
async fn the_process_that_dies() {
    Part::play().await;
}

/// The name of the test above in its own binary: without the crate's name.
fn child() -> String {
    let (_, module) = module_path!().split_once("::").expect("a module of a crate");
    format!("{module}::the_process_that_dies")
}

fn part(prepared: &Prepared, at: At, wait_timeout_s: u32) -> Part {
    let url = prepared.state.world.url().to_owned();
    Part { url, command: prepared.command, cast: prepared.state.cast.clone(), at, wait_timeout_s }
}

/// Kills a process at this point. The database must then be as before, or as after a run without a fault.
async fn dies(prepared: &Prepared, at: At) {
    let world = &prepared.state.world;
    let command = prepared.command;
    let here = format!("{command:?} killed at {at:?}");
    let before = prepared.restore().await;
    let connections = world.connections().await;
    let mut child = Playing::start(&child(), &part(prepared, at, NEVER_S)).await;
    child.stands().await;
    child.kill().await;
    world.until_only(&connections).await;
    if at == At::AfterCommit {
        prepared.assert_done_once(&here).await;
    } else {
        assert_eq!(world.snapshot().await, before, "{here}: something is left of it");
        world.assert_invariants().await;
    }
    // The caller got no answer, and repeats the command.
    prepared.again().await;
    prepared.assert_done_once(&format!("{here} and given again")).await;
}

/// The sample kills each command once. The point differs between commands.
async fn sweep(command: Command) {
    let prepared = Prepared::new(command).await;
    let at = [At::Statement(prepared.statements.div_ceil(2)), At::BeforeCommit, At::AfterCommit][command as usize % 3];
    dies(&prepared, at).await;
}

/// Returns the number of kills.
async fn sweep_whole(command: Command) -> u32 {
    let prepared = Prepared::new(command).await;
    let mut deaths = 0;
    for at in (1..=prepared.statements).map(At::Statement).chain([At::BeforeCommit, At::AfterCommit]) {
        dies(&prepared, at).await;
        deaths += 1;
    }
    deaths
}

#[tokio::test]
#[ignore = "long: `make sweeps`"]
async fn at_every_point() {
    let chosen = Command::chosen();
    let deaths = on_each(&chosen, sweep_whole).await;
    assert_eq!(deaths, totals(&chosen).deaths);
    tell_verdict(
        "deaths",
        &format!("{deaths} processes killed during {} commands; each command took effect completely or not at all", chosen.len()),
    );
}

commands!(test_each, sweep);

#[tokio::test]
async fn a_frozen_claim_loses_its_locks_and_does_not_claim_later() {
    let prepared = Prepared::new(Command::Claim).await;
    prepared.restore().await;
    let world = &prepared.state.world;
    let mut child = Playing::start(&child(), &part(&prepared, At::BeforeCommit, 1)).await;
    child.stands().await;
    child.signal("STOP").await;
    // The frozen process holds the gate and the slot until the server ends its silent session.
    let batch = until("a claim by another", async || match world.run(&claim("another")).await {
        ClaimOutcome::Claimed { batch, .. } => Some(batch),
        ClaimOutcome::Contended => None,
        other => panic!("a claim beside a frozen one: {other:?}"),
    })
    .await;
    child.signal("CONT").await;
    child.go_on().await;
    // Its COMMIT met a closed connection. After the rerun the slot belongs to another batch: an outcome, not an error.
    assert_eq!(child.ends().await, "well");
    assert_eq!(world.count("merge_batch WHERE status IN (1, 4)").await, 1);
    assert_eq!(world.run(&claim("third")).await, ClaimOutcome::SlotOccupied { batch });
    world.assert_invariants().await;
}
