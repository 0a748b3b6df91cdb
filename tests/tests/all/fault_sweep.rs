//! A fault occurs before every statement of every command, and at its COMMIT. The command must then be done once or not at all.
//!
//! A first run counts the statements, so no point can be forgotten. The network between the command and the server
//! causes the faults, so the server's side is real: after 1213 the transaction is gone and the session in autocommit,
//! after 1205 the transaction is open, after a cut it is unknown what was carried out.

use std::collections::BTreeSet;

use muster_tests::catalog::{Command, on_each};
use muster_tests::deadline::until;
use muster_tests::each_command;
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
const NEVER_REFUSED: [Command; 4] = [Command::Forget, Command::NoteForge, Command::RecordCommand, Command::RecordMergeRequest];

async fn meets(prepared: &Prepared, moment: Moment, harm: Harm) {
    let (world, command) = (&prepared.state.world, prepared.command);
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
    let (world, command) = (&prepared.state.world, prepared.command);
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
    let (world, command) = (&prepared.state.world, prepared.command);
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

/// `make test` causes one in this many faults at each statement, and the other faults at the next one, so each command meets all of them.
const ONE_OF: usize = 2;

fn is_its_turn(command: Command, statement: u32, harm: usize, one_of: usize) -> bool {
    (command as usize + statement as usize + harm).is_multiple_of(one_of)
}

async fn sweep(command: Command) {
    sweep_one_of(command, ONE_OF).await;
}

/// Every point of a command, with one of this many faults at each; returns the number of faults.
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
    for harm in AT_COMMIT {
        meets(&prepared, Moment::Commit, harm).await;
        faults += 1;
    }
    pauses(&prepared, At::BeforeCommit).await;
    faults += 1;
    println!("counted: fault sweep: {command:?}: {} statements, {faults} faults survived", prepared.statements);
    faults
}

#[tokio::test]
#[ignore = "some minutes: `make sweeps`"]
async fn at_every_point() {
    let faults = on_each(async |command| sweep_one_of(command, 1).await).await;
    assert_eq!(faults, totals().faults + totals().faults_of_refusals);
    tell_verdict("faults", &format!("{faults} at {} commands, each done once or not at all", Command::ALL.len()));
}

each_command!(
    sweep;
    an_admission_is_done_once_or_not_at_all: Admit,
    an_admission_without_a_read_is_done_once_or_not_at_all: AdmitAtOnce,
    an_admission_of_an_ended_access_is_done_once_or_not_at_all: AdmitAgain,
    a_revoke_is_admitted_once_or_not_at_all: AdmitRevoke,
    a_change_is_admitted_once_or_not_at_all: AdmitChange,
    a_revoke_overtakes_a_change_once_or_not_at_all: AdmitOvertaking,
    a_merged_change_is_settled_once_or_not_at_all: SucceedChange,
    an_admission_on_an_uncounted_target_is_done_once_or_not_at_all: AdmitUncounted,
    an_admission_on_an_unknown_target_is_done_once_or_not_at_all: AdmitUnknown,
    a_group_is_admitted_once_or_not_at_all: AdmitGroup,
    a_change_is_superseded_once_or_not_at_all: AdmitSuperseding,
    a_proposal_is_opened_once_or_not_at_all: AdmitProposing,
    an_approval_is_counted_once_or_not_at_all: Approve,
    a_denial_is_counted_once_or_not_at_all: Deny,
    an_end_of_a_proposal_is_recorded_once_or_not_at_all: EndProposal,
    a_change_of_rules_is_stored_once_or_not_at_all: StoreRules,
    a_note_of_rules_is_stored_once_or_not_at_all: NoteRules,
    a_change_is_recovered_once_or_not_at_all: RecoverValue,
    an_access_is_adopted_once_or_not_at_all: Adopt,
    a_claim_is_done_once_or_not_at_all: Claim,
    a_render_is_recorded_once_or_not_at_all: RecordRender,
    a_render_without_members_is_recorded_once_or_not_at_all: RenderEmptying,
    a_merge_request_is_recorded_once_or_not_at_all: RecordMergeRequest,
    a_merge_is_settled_once_or_not_at_all: Succeed,
    a_failure_is_begun_once_or_not_at_all: BeginFail,
    a_failure_that_requeues_is_settled_once_or_not_at_all: FailRequeueing,
    a_failure_that_rejects_is_settled_once_or_not_at_all: FailRejecting,
    a_failure_that_halves_is_settled_once_or_not_at_all: FailHalving,
    a_failure_by_order_is_settled_once_or_not_at_all: FailAsOrdered,
    a_batch_is_blocked_once_or_not_at_all: Block,
    a_batch_is_unblocked_once_or_not_at_all: Unblock,
    a_member_is_withdrawn_once_or_not_at_all: WithdrawMember,
    a_waiting_request_is_withdrawn_once_or_not_at_all: WithdrawWaiting,
    a_late_merge_is_reconciled_once_or_not_at_all: LateMerge,
    a_request_is_recovered_once_or_not_at_all: Recover,
    a_request_is_closed_by_an_operator_once_or_not_at_all: RecoverClosing,
    a_request_is_found_merged_by_an_operator_once_or_not_at_all: RecoverMerging,
    a_rejected_request_is_brought_back_once_or_not_at_all: RecoverRejected,
    a_failed_request_is_closed_once_or_not_at_all: CloseFailed,
    effects_are_leased_once_or_not_at_all: LeaseDeliveries,
    results_of_effects_are_recorded_once_or_not_at_all: RecordDeliveries,
    an_effect_is_repeated_once_or_not_at_all: Rearm,
    a_new_step_is_noted_once_or_not_at_all: NoteProgress,
    a_merge_attempt_is_noted_once_or_not_at_all: BeginMerge,
    a_refused_merge_is_noted_once_or_not_at_all: MergeRefused,
    a_limit_of_the_forge_is_noted_whole_or_not_at_all: NoteForge,
    a_partition_is_paused_once_or_not_at_all: Pause,
    a_partition_is_closed_once_or_not_at_all: SetPartition,
    a_target_is_changed_once_or_not_at_all: SetTarget,
    an_order_is_signed_once_or_not_at_all: RecordCommand,
    everything_old_is_removed_once_or_not_at_all: Purge,
    old_effects_and_keys_are_removed_once_or_not_at_all: PurgeDated,
    old_contents_are_removed_once_or_not_at_all: PurgeContents,
    a_forgetting_is_begun_once_or_not_at_all: Forget,
    accesses_are_forgotten_once_or_not_at_all: ForgetAccesses,
    records_are_forgotten_once_or_not_at_all: ForgetRecords,
    a_forgetting_is_ended_once_or_not_at_all: EndForgetting,
);

#[test]
fn no_command_is_left_out() {
    for source in [include_str!("fault_sweep.rs"), include_str!("killed.rs")] {
        let listed = |command: &Command| source.contains(&format!("_at_all: {command:?},"));
        assert!(Command::ALL.iter().all(listed), "a command without a sweep of its own");
    }
}

#[tokio::test]
async fn commands_work_on_a_server_that_counts_matched_rows() {
    // ProxySQL sets this flag by itself. Each guarded write raises `version`, so it changes every row that it matches.
    for &command in Command::ALL {
        let prepared = Prepared::new(command).await;
        prepared.restore().await;
        let (store, proxy) = prepared.state.world.store_harmed(Moment::Handshake, Harm::FoundRows, 1, |_| {}).await;
        for turn in ["done", "given twice"] {
            command.run(store.clone(), &prepared.state, RUNNER).await.unwrap_or_else(|error| panic!("{command:?} {turn}: {error}"));
            prepared.assert_done_once(&format!("{command:?} {turn} where matched rows are counted")).await;
        }
        assert_eq!(proxy.left(), 0, "{command:?}: the flag was not set");
    }
}

/// `max_prepared_stmt_count` applies to the whole server, and may be reached at any statement of a transaction.
#[tokio::test]
async fn a_failed_prepare_names_the_statement_and_writes_nothing() {
    for command in [Command::SetPartition, Command::SetTarget] {
        let prepared = Prepared::new(command).await;
        let mut named = BTreeSet::new();
        for n in 1..=prepared.statements {
            let before = prepared.restore().await;
            let (store, proxy) = prepared.state.world.store_harmed(Moment::Prepare(n), Harm::Refused(1461), 1, |_| {}).await;
            let error = command.run(store.clone(), &prepared.state, RUNNER).await.expect_err("a statement cannot be prepared");
            assert!(!error.is_fault() && proxy.left() == 0, "{command:?} at statement {n}: {error:?}");
            let StoreError::Refused { statement, .. } = error else { panic!("{command:?} at statement {n}: {error:?}") };
            named.insert(statement);
            assert_eq!(prepared.state.world.snapshot().await, before, "{command:?} at statement {n}");
            command.run(store, &prepared.state, RUNNER).await.expect("there is room again");
            prepared.assert_done_once(&format!("{command:?} after there was no room for its statement {n}")).await;
        }
        assert_eq!(named.len(), prepared.statements as usize, "each statement was the one: {named:?}");
    }
}
