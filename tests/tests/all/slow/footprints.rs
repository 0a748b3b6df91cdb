//! The locking rules: which rows a transaction locks, through which index, and in which order of tables.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

use model::ids::ClaimToken;
use muster_tests::catalog::Command;
use muster_tests::probes::{Footprint, Lock};
use muster_tests::reviewed::assert_reviewed;
use muster_tests::*;
use shared::Guarded;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::deliveries::{DeliveryOutcome, LeaseDeliveries, LeaseToken, RecordDeliveries, RecordDeliveriesOutcome, Scope};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::sweep::purge::PurgeDated;

/// The order of locks; all histories share one place.
const HOUSE_ORDER: &[&[&str]] = &[
    &["branch_position"],
    &["branch_commit", "branch_head"],
    &["file_outline"],
    &["merge_partition"],
    &["rule_set"],
    &["owner"],
    &["proposal"],
    &["decision"],
    &["review"],
    &["merge_batch"],
    &["file_move"],
    &["place_mark"],
    &["value_change"],
    &["unread_work"],
    &["merge_batch_request"],
    &["operation_content"],
    &["request_path"],
    &["grant_role"],
    &["asked_value"],
    &["tally_position"],
    &["merge_tally"],
    &["operation"],
    &["spelling"],
    &["person_name", "lockout", "sign_in_account"],
    &["binding"],
    &["merge_batch_member", "binding_history", "audit_record", "hand_edit", "due_return", "revoke_key"],
    &["due_comparison"],
    &["apply_state"],
    &["apply_look"],
    &["outbox"],
    &["idempotency_record"],
    &["hot_row"],
    &["target"],
    &["forge_circuit"],
];
/// Record locks of each command by table, at the point with the most locks: `Claim merge_batch_request 2,
/// merge_partition 1, operation 2`.
const REVIEWED: &str = "tests/locks.txt";

/// Locks of a command that does all its work.
async fn footprint(command: Command) -> Vec<Lock> {
    looked_at(command).await.seen()
}

async fn looked_at(command: Command) -> Arc<Footprint> {
    let tables = command.locked_tables().await;
    let footprint = command.footprint(&command.prepare_purged(&tables).await).await;
    assert!(!footprint.seen().is_empty(), "{command:?} locks nothing");
    footprint
}

/// Tables in the order of their first lock, including an intention to insert.
fn tables(seen: &[Lock]) -> Vec<&str> {
    let mut tables: Vec<&str> = Vec::new();
    for lock in seen {
        if !tables.contains(&lock.table.as_str()) {
            tables.push(&lock.table);
        }
    }
    tables
}

#[tokio::test]
async fn every_transaction_locks_tables_in_the_fixed_order() {
    let mut wrong = Vec::new();
    for &command in Command::ALL {
        let mut seen = footprint(command).await;
        // After the gate of the lock-outs, a caller's transaction only adds records. A lock-out or a link takes this gate first.
        let after_gate: Vec<&str> = tables(&seen).into_iter().skip_while(|table| *table != "lockout_gate").skip(1).collect();
        if ![Command::LockOut, Command::Link, Command::Unlink].contains(&command)
            && !after_gate.iter().all(|table| ["audit_record", "outbox"].contains(table))
        {
            wrong.push(format!("{command:?} after the gate of the lock-outs: {after_gate:?}"));
        }
        seen.retain(|lock| lock.table != "lockout_gate");
        let mut tables = tables(&seen);
        match command.transaction_name() {
            "admit" => {
                let access: &[&str] = match command {
                    Command::AdmitAgain | Command::AdmitRevoke | Command::AdmitChange => &["binding", "spelling"],
                    Command::AdmitOvertaking => &["binding", "merge_batch_request", "operation", "spelling"],
                    Command::AdmitSuperseding => &["merge_batch_request", "operation", "place_mark", "spelling"],
                    _ => &[],
                };
                let is_row = |lock: &&Lock| lock.index.is_some() && lock.table != "target";
                let existing: BTreeSet<&str> = seen.iter().filter(is_row).map(|lock| lock.table.as_str()).collect();
                assert_eq!(existing, access.iter().copied().collect(), "{command:?} locks rows that are there: {seen:?}");
            }
            // The row of a person's name is the gate of the transactions that forget this person.
            "forget_rows" => assert_eq!(tables.remove(0), "spelling", "{command:?}"),
            // A split holds the gates of both partitions, and moves the paths after their requests.
            _ if command == Command::SplitPartition => tables.retain(|table| !["request_path", "audit_record"].contains(table)),
            // An operator's command writes its audit record last, and so does the note of an outage.
            _ if matches!(
                command,
                Command::SetPartition
                    | Command::FinishRemoval
                    | Command::SetTarget
                    | Command::RecoverClosing
                    | Command::RecoverMerging
                    | Command::BeginOutage
                    | Command::EndOutage
            ) =>
            {
                assert_eq!(tables.pop(), Some("audit_record"), "{command:?}");
            }
            _ => {}
        }
        let place =
            |table: &&str| HOUSE_ORDER.iter().position(|place| place.contains(table)).unwrap_or_else(|| panic!("{table} has no place"));
        if !tables.iter().map(place).is_sorted() {
            wrong.push(format!("{command:?}: {tables:?}"));
        }
    }
    assert_eq!(wrong, Vec::<String>::new());
}

#[tokio::test]
async fn a_transaction_that_locks_the_gate_locks_it_first() {
    for &command in Command::ALL {
        let seen = footprint(command).await;
        let tables = tables(&seen);
        match command.transaction_name() {
            "claim"
            | "record_render"
            | "record_merge_request"
            | "succeed"
            | "begin_fail"
            | "fail"
            | "fail_as_ordered"
            | "block"
            | "unblock"
            | "reconcile_late_merge"
            | "rearm"
            | "pause"
            | "note_outage"
            | "rename_target"
            | "store_rules"
            | "remove_partition"
            | "split_partition"
            | "set_partition" => {
                assert_eq!(tables[0], "merge_partition", "{command:?}: {seen:?}");
            }
            "recover" if command == Command::RecoverValue => assert_eq!(tables[0], "merge_partition", "{seen:?}"),
            "move_files" => assert!(tables.starts_with(&["branch_position", "merge_partition"]), "{seen:?}"),
            "redirect_change" => assert_eq!(tables, ["merge_batch", "place_mark", "operation_content", "request_path"], "{seen:?}"),
            "note_progress" => assert_eq!(tables, ["merge_batch", "outbox"], "{seen:?}"),
            "note_look" | "note_merge_attempt" | "accept_head" => assert_eq!(tables, ["merge_batch"], "{seen:?}"),
            // The other transactions take not even an intention lock on the gate or a batch.
            _ => assert!(tables.iter().all(|table| !["merge_partition", "merge_batch"].contains(table)), "{command:?}: {seen:?}"),
        }
    }
}

/// Admissions wait for one another at the target, so no transaction without a seat to take or free may lock it.
#[tokio::test]
async fn a_transaction_that_changes_no_seats_does_not_lock_the_target() {
    for command in [Command::Claim, Command::BeginFail, Command::Block, Command::Unblock, Command::RecordMergeRequest, Command::Rearm] {
        let seen = footprint(command).await;
        assert!(!tables(&seen).contains(&"target"), "{command:?}: {seen:?}");
    }
}

#[tokio::test]
async fn every_command_locks_as_many_rows_as_were_reviewed() {
    let mut found = String::new();
    for &command in Command::ALL {
        let counted = looked_at(command).await.counted();
        let counted: Vec<String> = counted.iter().map(|(table, count)| format!("{table} {count}")).collect();
        let rows = if counted.is_empty() { "no row".to_owned() } else { counted.join(", ") };
        let _ = writeln!(found, "{command:?} {rows}");
    }
    assert_reviewed(REVIEWED, |_| found);
}

/// Two requests among many that wait.
#[tokio::test]
async fn a_claim_and_a_settlement_lock_only_rows_of_their_requests() {
    let world = World::with_waiting(100).await;
    let transaction = Claim { token: ClaimToken::random(), max_requests: Some(2), ..claim("") };
    let (outcome, locks) = locks_of(&world, &transaction).await;
    let ClaimOutcome::Claimed { batch, members } = outcome else { panic!("not claimed: {outcome:?}") };
    assert_eq!(members.len(), 2);
    assert_eq!(locks, rows(&[("merge_partition", 1), ("merge_batch_request", 2), ("operation", 2)]));
    let (outcome, locks) = locks_of(&world, &succeed(batch, "settler")).await;
    assert_eq!(outcome, SettleOutcome::Settled);
    let settled = [("merge_partition", 1), ("merge_batch", 1), ("operation", 2), ("binding", 2), ("merge_batch_member", 2)];
    assert_eq!(locks, rows(&settled));
}

#[tokio::test]
async fn existing_rows_are_locked_through_primary_and_without_gap_locks() {
    for &command in Command::ALL {
        for lock in footprint(command).await {
            // The insert checks for a duplicate, and finds the entries of the account that an operator has just replaced.
            let is_account = command == Command::Bind && lock.index.as_deref().is_some_and(|index| index.starts_with("uk_account_"));
            if lock.index.is_none() || is_account {
                continue;
            }
            assert_eq!(lock.index.as_deref(), Some("PRIMARY"), "{command:?}: {lock:?}");
            assert!(["X,REC_NOT_GAP", "S,REC_NOT_GAP"].contains(&lock.mode.as_str()), "{command:?}: {lock:?}");
        }
    }
}

#[tokio::test]
async fn seats_are_locked_last() {
    for command in [
        Command::Admit,
        Command::AdmitUncounted,
        Command::AdmitRevoke,
        Command::AdmitOvertaking,
        Command::AdmitGroup,
        Command::FailRejecting,
        Command::FailAsOrdered,
        Command::RecordRender,
        Command::RenderEmptying,
        Command::WithdrawWaiting,
        Command::CloseFailed,
    ] {
        let seen = footprint(command).await;
        assert_eq!(tables(&seen).last(), Some(&"target"), "{command:?}: {seen:?}");
    }
}

/// Runs a transaction that is not a command, and returns its outcome and its locks: rows by table, all through PRIMARY.
async fn locks_of<G: Guarded>(world: &World, transaction: &G) -> (G::Outcome, BTreeMap<String, u64>) {
    let footprint = Footprint::new(world.session().await);
    let outcome = world.store_probed(footprint.clone()).run(transaction).await.unwrap_or_else(|error| panic!("{}: {error}", G::NAME));
    // The slot's key remembers a settled batch until the server purges it.
    for lock in footprint.seen().iter().filter(|lock| lock.index.as_ref().is_some_and(|index| index != "uk_active_slot")) {
        assert_eq!((lock.index.as_deref(), lock.mode.as_str()), (Some("PRIMARY"), "X,REC_NOT_GAP"), "{}: {lock:?}", G::NAME);
    }
    (outcome, footprint.counted())
}

fn rows(counts: &[(&str, u64)]) -> BTreeMap<String, u64> {
    counts.iter().map(|(table, count)| ((*table).to_owned(), *count)).collect()
}

#[tokio::test]
async fn the_relay_locks_only_the_effects_that_it_leases_and_records() {
    let world = World::with_waiting(3).await;
    world.claimed("round-1").await;
    world.add_history(500).await;
    let token = LeaseToken::random();
    let (leased, locks) = locks_of(&world, &LeaseDeliveries { scope: Scope::Events, most: 100, token }).await;
    assert_eq!(leased.len(), 4, "three admissions and the claim: {leased:?}");
    assert_eq!(locks, rows(&[("outbox", 4)]));
    let mut outcomes: Vec<(String, DeliveryOutcome)> = leased.into_iter().map(|one| (one.key, DeliveryOutcome::Delivered)).collect();
    // Two kinds of results: a single kind is recorded by one statement, which holds no lock afterwards.
    outcomes[0].1 = DeliveryOutcome::Returned;
    let (recorded, locks) = locks_of(&world, &RecordDeliveries { token, outcomes }).await;
    assert_eq!(recorded, RecordDeliveriesOutcome::Recorded { lost: 0 });
    assert_eq!(locks, rows(&[("outbox", 4)]));
}

#[tokio::test]
async fn the_clean_up_locks_only_the_rows_that_it_deletes() {
    let world = World::with_waiting(3).await;
    world.add_history(60).await;
    let (purged, locks) = locks_of(&world, &PurgeDated { dry_run: false }).await;
    // One event of each request, one effect of each batch of twenty; and each request's key.
    assert_eq!((purged.outbox, purged.idempotency), (63, 60));
    assert_eq!(locks, rows(&[("outbox", 63), ("idempotency_record", 60)]));
}
