//! Every ordered pair of commands: the first is stopped before each of its statements and before its COMMIT, the
//! second runs, and the first continues.
//!
//! Both must have an outcome, and the invariants must hold. The interleavings are computed, so none can be forgotten.
//! `make sweeps` runs all of them, and `make test` one of eight, at least one for each pair.

use muster_tests::catalog::{Command, State, on_each};
use muster_tests::each_command;
use muster_tests::looks::Saved;
use muster_tests::points::{points, tell_verdict, totals};
use muster_tests::probes::{At, Pause};

/// In `make test`, the first command of a pair is stopped at one in this many points. The next pair uses other points.
const ONE_OF: usize = 8;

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

/// Stops the first command at one of this many points for each other command; returns the number of interleavings.
async fn with_each_other(first: Command, one_of: usize) -> u32 {
    let statements = points(first).unwrap_or_else(|| panic!("tests/points.txt does not know {first:?}")).statements;
    let stops: Vec<At> = (1..=statements).map(At::Statement).chain([At::BeforeCommit]).collect();
    let state = first.prepare().await;
    let saved = state.world.save().await;
    let one_of = one_of.min(stops.len());
    let mut count = 0;
    for (number, &second) in Command::ALL.iter().enumerate() {
        for (_, &at) in stops.iter().enumerate().filter(|(stop, _)| (stop + number) % one_of == 0) {
            interleave(&state, &saved, (first, at), second).await;
            count += 1;
        }
    }
    count
}

async fn with_every_other(first: Command) {
    let count = with_each_other(first, ONE_OF).await;
    assert!(count as usize >= Command::ALL.len(), "{first:?} met {count} times only");
}

each_command!(
    with_every_other;
    an_admission_and_every_other: Admit,
    an_admission_without_a_read_and_every_other: AdmitAtOnce,
    an_admission_of_an_ended_access_and_every_other: AdmitAgain,
    an_admission_of_a_revoke_and_every_other: AdmitRevoke,
    an_admission_of_a_change_and_every_other: AdmitChange,
    a_revoke_of_a_changing_access_and_every_other: AdmitOvertaking,
    a_merged_change_and_every_other: SucceedChange,
    an_admission_on_an_uncounted_target_and_every_other: AdmitUncounted,
    an_admission_on_an_unknown_target_and_every_other: AdmitUnknown,
    an_admission_of_a_group_and_every_other: AdmitGroup,
    a_superseding_admission_and_every_other: AdmitSuperseding,
    a_recovery_of_a_change_and_every_other: RecoverValue,
    a_proposal_and_every_other: AdmitProposing,
    an_approval_and_every_other: Approve,
    a_denial_and_every_other: Deny,
    an_end_of_a_proposal_and_every_other: EndProposal,
    a_change_of_rules_and_every_other: StoreRules,
    a_note_of_rules_and_every_other: NoteRules,
    an_adoption_and_every_other: Adopt,
    a_claim_and_every_other: Claim,
    a_render_and_every_other: RecordRender,
    a_render_without_members_and_every_other: RenderEmptying,
    a_merge_request_and_every_other: RecordMergeRequest,
    a_merge_and_every_other: Succeed,
    the_beginning_of_a_failure_and_every_other: BeginFail,
    a_failure_that_requeues_and_every_other: FailRequeueing,
    a_failure_that_rejects_and_every_other: FailRejecting,
    a_failure_that_halves_and_every_other: FailHalving,
    a_failure_on_an_operators_word_and_every_other: FailAsOrdered,
    blocking_and_every_other: Block,
    unblocking_and_every_other: Unblock,
    a_withdrawal_from_a_batch_and_every_other: WithdrawMember,
    a_withdrawal_from_the_waiting_set_and_every_other: WithdrawWaiting,
    a_late_merge_and_every_other: LateMerge,
    a_recovery_and_every_other: Recover,
    a_closing_by_an_operator_and_every_other: RecoverClosing,
    a_merging_by_an_operator_and_every_other: RecoverMerging,
    a_recovery_of_a_rejected_request_and_every_other: RecoverRejected,
    the_closing_of_a_failed_request_and_every_other: CloseFailed,
    a_lease_and_every_other: LeaseDeliveries,
    a_record_of_results_and_every_other: RecordDeliveries,
    rearming_and_every_other: Rearm,
    a_new_step_and_every_other: NoteProgress,
    a_merge_attempt_and_every_other: BeginMerge,
    a_refused_merge_and_every_other: MergeRefused,
    a_note_of_a_forge_and_every_other: NoteForge,
    a_pause_and_every_other: Pause,
    the_closing_of_a_partition_and_every_other: SetPartition,
    a_change_of_a_target_and_every_other: SetTarget,
    a_signature_and_every_other: RecordCommand,
    a_purge_and_every_other: Purge,
    a_purge_of_what_is_dated_and_every_other: PurgeDated,
    a_purge_of_contents_and_every_other: PurgeContents,
    a_beginning_to_forget_and_every_other: Forget,
    a_forgetting_of_accesses_and_every_other: ForgetAccesses,
    a_forgetting_of_records_and_every_other: ForgetRecords,
    an_end_of_a_forgetting_and_every_other: EndForgetting,
);

/// A command that records progress does not take the gate, but raises the version that the end of an emptied batch requires.
#[tokio::test]
async fn a_progress_note_during_the_last_expulsion_causes_no_corruption() {
    let state = Command::RenderEmptying.prepare().await;
    let saved = state.world.save().await;
    for n in 1..=points(Command::RenderEmptying).expect("tests/points.txt knows it").statements {
        interleave(&state, &saved, (Command::RenderEmptying, At::Statement(n)), Command::NoteProgress).await;
    }
}

#[test]
fn no_command_is_left_out() {
    let listed = |command: &Command| include_str!("interleavings.rs").contains(&format!("_and_every_other: {command:?},"));
    assert!(Command::ALL.iter().all(listed), "a command that is never the first");
}

#[tokio::test]
#[ignore = "some minutes: `make sweeps`"]
async fn at_every_point() {
    let count = on_each(async |first| with_each_other(first, 1).await).await;
    assert_eq!(count, totals().interleavings);
    tell_verdict("interleavings", &format!("{count} of {} commands, no error, no invariant broken", Command::ALL.len()));
}
