//! Plans of the statements and locks of the transactions, with an empty history and with years of history.

mod costly;
mod slow;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use muster_tests::catalog::{Command, State};
use muster_tests::explain::{SESSION, explain, rows_of_first_pages};
use muster_tests::reviewed::{assert_reviewed, reviewed};
use muster_tests::{World, statements};
use mysql_async::Conn;
use mysql_async::prelude::Queryable;

const REVIEWED: &str = "tests/plans.txt";
const GROWING: &str = "tests/growing.txt";
/// Ended requests in the tables: enough for an index to be faster than a scan.
const HISTORY: u32 = 2_000;
/// The full size, for `make plans`.
const LONG_HISTORY: u32 = 200_000;
/// Tables that stay small behind any history, so the optimizer is right to scan them.
const SMALL: [&str; 12] = [
    "merge_partition",
    "rule_set",
    "owner",
    "target",
    "forge_circuit",
    "hot_row",
    "due_comparison",
    "due_return",
    "revoke_key",
    "unread_work",
    "lockout",
    "branch_position",
];

/// The database is new, so its ids are the same in each run. In a used one they continue after those of earlier tests.
/// The ids fill the placeholders, so they decide which rows a statement finds.
async fn behind(history: u32) -> (State, Conn) {
    let world = World::spare("plans").await.with_partition("default").await;
    let state = Command::Succeed.prepare_in(world).await;
    state.world.add_history(history).await;
    state.world.analyze().await;
    let mut session = state.world.session().await;
    session.query_drop(SESSION).await.expect("the session can be set");
    (state, session)
}

/// Each statement's plan, behind a history of this length.
async fn plans(history: u32) -> BTreeMap<String, Vec<String>> {
    let (state, mut session) = behind(history).await;
    let mut plans = BTreeMap::new();
    // Queries of the server's own dictionary are not reviewed.
    for statement in statements::all().into_iter().filter(|one| !one.sql.contains("information_schema")) {
        plans.insert(statement.name, explain(&mut session, &statement.sql, &state.cast).await.lines());
    }
    plans
}

fn written(plans: &BTreeMap<String, Vec<String>>) -> String {
    let mut text = String::new();
    for (name, lines) in plans {
        let _ = writeln!(text, "{name}");
        for line in lines {
            let _ = writeln!(text, "    {line}");
        }
    }
    text
}

#[tokio::test]
async fn every_statement_runs_as_it_was_reviewed() {
    let found = written(&plans(HISTORY).await);
    assert_reviewed(REVIEWED, |_| found);
}

/// Accesses to a growing table without an index: `claim.read_oldest_waiting: merge_batch_request ALL`. The audit is
/// excluded, because it must read everything.
fn scans(plans: &BTreeMap<String, Vec<String>>) -> Vec<String> {
    let mut scans = Vec::new();
    for statement in statements::all().iter().filter(|one| !one.name.starts_with("audit.")) {
        for line in plans.get(&statement.name).into_iter().flatten() {
            let mut words = line.split(' ');
            let table = words.next().unwrap_or_default();
            // A plan contains the alias of the table.
            let is_small = SMALL.iter().any(|small| table == *small || statement.sql.contains(&format!("{small} {table} ")));
            if matches!(words.next(), Some("ALL" | "index")) && !is_small {
                scans.push(format!("{}: {line}", statement.name));
            }
        }
    }
    scans
}

/// As [`plans`], from tests/plans.txt.
fn reviewed_plans() -> BTreeMap<String, Vec<String>> {
    let text = reviewed(REVIEWED);
    let mut plans: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut name = "";
    for line in text.lines() {
        match line.strip_prefix("    ") {
            Some(access) => plans.entry(name.to_owned()).or_default().push(access.to_owned()),
            None => name = line,
        }
        plans.entry(name.to_owned()).or_default();
    }
    plans
}

/// Otherwise a write would lock rows that it does not change, and a read would get slower each year.
#[test]
fn only_audit_statements_scan_growing_tables() {
    let reviewed = reviewed_plans();
    let ours = statements::all().into_iter().filter(|one| !one.sql.contains("information_schema")).count();
    assert_eq!(reviewed.len(), ours, "each statement has its plan");
    assert_eq!(scans(&reviewed), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "takes minutes: make plans"]
async fn only_audit_statements_scan_tables_with_a_long_history() {
    let long = plans(LONG_HISTORY).await;
    assert_eq!(scans(&long), Vec::<String>::new());
    // If two indexes cost the same, the optimizer may choose either one.
    let reviewed = reviewed_plans();
    let differing: Vec<&str> =
        long.iter().filter(|(name, lines)| reviewed.get(*name) != Some(*lines)).map(|(name, _)| name.as_str()).collect();
    let differing = if differing.is_empty() { "none".to_owned() } else { differing.join(", ") };
    println!(
        "plans: {} statements with {LONG_HISTORY} stored requests; only the audit reads a growing table without an index. Plans that differ from tests/plans.txt: {differing}",
        long.len()
    );
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Statistics {
    Old,
    Analyzed,
}

/// Record locks by table at the point with the most locks.
async fn locks(command: Command, tables: &BTreeSet<String>, history: u32, statistics: Statistics) -> BTreeMap<String, u64> {
    let state = command.prepare_purged(tables).await;
    state.world.add_history(history).await;
    if statistics == Statistics::Analyzed {
        state.world.analyze().await;
    }
    command.footprint(&state).await.counted()
}

async fn locks_no_more_behind(history: u32, commands: &[Command]) {
    let mut compared = 0;
    for &command in commands {
        let tables = command.locked_tables().await;
        let bare = locks(command, &tables, 0, Statistics::Old).await;
        // The server writes one history with only one core.
        let (old, analyzed) = tokio::join!(
            Box::pin(locks(command, &tables, history, Statistics::Old)),
            Box::pin(locks(command, &tables, history, Statistics::Analyzed))
        );
        assert_eq!(old, bare, "{command:?} behind {history} requests, with old statistics");
        assert_eq!(analyzed, bare, "{command:?} behind {history} requests, with new statistics");
        compared += bare.values().sum::<u64>();
    }
    assert!(compared >= 2 * commands.len() as u64, "{compared} locks of {} commands were compared", commands.len());
    println!("locks: {compared} record locks of {} commands; the same number with {history} stored requests as with none", commands.len());
}

#[tokio::test]
#[ignore = "takes minutes: make plans"]
async fn a_long_history_does_not_increase_the_number_of_locked_rows() {
    // Each of these states is created twice, which takes most of the time.
    let kernel = [Command::Admit, Command::Claim, Command::Succeed, Command::FailHalving];
    let relay_and_sweep = [Command::LeaseDeliveries, Command::WithdrawWaiting];
    locks_no_more_behind(LONG_HISTORY, &[&kernel[..], &relay_and_sweep[..]].concat()).await;
}

/// A server returns -1 for `ROW_COUNT()` once the client of a packet has gone, and continues with the packet. A guard
/// then ends it, but a row that stored the number would be wrong.
#[test]
fn row_count_is_never_stored() {
    let users: Vec<_> = statements::all().into_iter().filter(|one| one.sql.contains("ROW_COUNT")).collect();
    assert!(!users.is_empty());
    for one in users {
        let outside_guards = one.sql.replace("EXP(IF(ROW_COUNT() = ", "");
        assert!(one.sql.contains("*/ SELECT ") || !outside_guards.contains("ROW_COUNT"), "{} may store the number", one.name);
    }
}
