//! TRANSITIONS.md says which state follows which, by which transaction and under which guard. This test compares it
//! with the code: with every transition that the transactions make from every reachable state, with every SQL text that
//! writes a state, with the enums, and with its own drawings.

mod accept;
mod document;
mod explore;
mod layers;
mod map;
mod slow;
mod statements;

use std::collections::{BTreeMap, BTreeSet};

use model::state::{AccessStatus, BatchStatus, OperationStatus};
use muster_tests::reviewed::{assert_reviewed, is_accepting};

use document::{Row, drawn, table};
use map::Transitions;

/// Transactions that change no state of a request, an access or a batch: they run no statement of the table.
const STATELESS: [&str; 52] = [
    "accept_head",
    "advance_branch",
    "announce_due",
    "announce_ends",
    "announce_overdue",
    "begin_fail",
    "bind",
    "end_due_return",
    "end_forgetting",
    "end_proposal",
    "expect_apply",
    "forget",
    "forget_rows",
    "lease_deliveries",
    "link",
    "move_files",
    "note_branch",
    "note_comparison",
    "note_forge",
    "note_head",
    "note_look",
    "note_merge_attempt",
    "note_outage",
    "note_progress",
    "note_rules",
    "note_targets",
    "note_work",
    "pause",
    "purge",
    "purge_contents",
    "purge_dated",
    "rearm",
    "record_apply",
    "record_command",
    "record_commits",
    "record_deliveries",
    "record_found",
    "record_layout",
    "record_merge_request",
    "record_moves",
    "redirect_change",
    "release_hold",
    "remove_partition",
    "rename_target",
    "reset_sequence",
    "set_lockout",
    "set_partition",
    "set_target",
    "split_partition",
    "store_rules",
    "tally_merges",
    "unlink",
];
/// These run the statements of `admit`. Their other statements change no state of a request.
const ADMITTING: [&str; 4] = ["decide", "replace_waiting", "review", "send_again"];

/// The common part of a row in the table and an observed transition.
type Edge = (String, String, String, String);

fn edge(row: &Row) -> Edge {
    (row.machine.clone(), row.from.clone(), row.to.clone(), row.transaction.clone())
}

#[test]
fn the_table_lists_every_statement_that_writes_a_state() {
    let named: BTreeSet<String> = table().into_iter().map(|row| row.statement).collect();
    let writing: BTreeSet<String> = statements::all().into_iter().filter(statements::writes_a_state).map(|one| one.name).collect();
    assert_eq!(named, writing);
}

#[test]
fn the_table_lists_every_transaction_that_changes_a_state() {
    let in_table: BTreeSet<String> = table().into_iter().map(|row| row.transaction).collect();
    let accounted: BTreeSet<String> =
        in_table.into_iter().chain(STATELESS.map(str::to_owned)).chain(ADMITTING.map(str::to_owned)).collect();
    assert_eq!(accounted, statements::transactions());
}

#[test]
fn the_table_has_the_same_states_as_the_code() {
    let mut named: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for row in table() {
        let states = named.entry(row.machine).or_default();
        states.extend([row.from, row.to]);
        states.remove(document::NOTHING);
    }
    let of = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect::<BTreeSet<_>>();
    let known = BTreeMap::from([
        ("operation".to_owned(), of(OperationStatus::ALL.iter().map(|one| one.name()).collect())),
        ("binding".to_owned(), of(AccessStatus::ALL.iter().map(|one| one.name()).collect())),
        ("batch".to_owned(), of(BatchStatus::ALL.iter().map(|one| one.name()).collect())),
    ]);
    assert_eq!(named, known);
}

#[test]
fn the_diagrams_agree_with_the_table() {
    for machine in ["operation", "binding", "batch"] {
        let documented: BTreeSet<(String, String)> =
            table().into_iter().filter(|row| row.machine == machine).map(|row| (row.from, row.to)).collect();
        assert_eq!(drawn(machine), documented, "the drawing of {machine}");
    }
}
