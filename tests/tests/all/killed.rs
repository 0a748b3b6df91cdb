//! A process dies or freezes at any point of a command: its open transaction is undone, its committed one stays.
//!
//! The process is a real one, and SIGKILL gives it no time for cleaning up.

use muster_tests::catalog::{Command, on_each};
use muster_tests::claim;
use muster_tests::deadline::until;
use muster_tests::each_command;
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
    let (world, command) = (&prepared.state.world, prepared.command);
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

/// `make test` kills at one of this many statements.
const ONE_OF: usize = 2;

async fn sweep(command: Command) {
    sweep_one_of(command, ONE_OF).await;
}

/// Returns the number of kills.
async fn sweep_one_of(command: Command, one_of: usize) -> u32 {
    let prepared = Prepared::new(command).await;
    let mut deaths = 0;
    for n in (1..=prepared.statements).filter(|n| (*n as usize).is_multiple_of(one_of)) {
        dies(&prepared, At::Statement(n)).await;
        deaths += 1;
    }
    dies(&prepared, At::BeforeCommit).await;
    dies(&prepared, At::AfterCommit).await;
    deaths + 2
}

#[tokio::test]
#[ignore = "some minutes: `make sweeps`"]
async fn at_every_point() {
    let deaths = on_each(async |command| sweep_one_of(command, 1).await).await;
    assert_eq!(deaths, totals().deaths);
    tell_verdict("deaths", &format!("{deaths} of processes at {} commands, each there whole or not at all", Command::ALL.len()));
}

each_command!(
    sweep;
    a_killed_admission_is_there_whole_or_not_at_all: Admit,
    a_killed_admission_without_a_read_is_there_whole_or_not_at_all: AdmitAtOnce,
    a_killed_admission_of_an_ended_access_is_there_whole_or_not_at_all: AdmitAgain,
    a_killed_admission_of_a_revoke_is_there_whole_or_not_at_all: AdmitRevoke,
    a_killed_admission_of_a_change_is_there_whole_or_not_at_all: AdmitChange,
    a_killed_revoke_of_a_changing_access_is_there_whole_or_not_at_all: AdmitOvertaking,
    a_killed_settlement_of_a_change_is_there_whole_or_not_at_all: SucceedChange,
    a_killed_admission_on_an_uncounted_target_is_there_whole_or_not_at_all: AdmitUncounted,
    a_killed_admission_on_an_unknown_target_is_there_whole_or_not_at_all: AdmitUnknown,
    a_killed_admission_of_a_group_is_there_whole_or_not_at_all: AdmitGroup,
    a_killed_superseding_admission_is_there_whole_or_not_at_all: AdmitSuperseding,
    a_killed_proposal_is_there_whole_or_not_at_all: AdmitProposing,
    a_killed_approval_is_there_whole_or_not_at_all: Approve,
    a_killed_denial_is_there_whole_or_not_at_all: Deny,
    a_killed_end_of_a_proposal_is_there_whole_or_not_at_all: EndProposal,
    a_killed_change_of_rules_is_there_whole_or_not_at_all: StoreRules,
    a_killed_note_of_rules_is_there_whole_or_not_at_all: NoteRules,
    a_killed_recovery_of_a_change_is_there_whole_or_not_at_all: RecoverValue,
    a_killed_adoption_is_there_whole_or_not_at_all: Adopt,
    a_killed_claim_is_there_whole_or_not_at_all: Claim,
    a_killed_render_is_there_whole_or_not_at_all: RecordRender,
    a_killed_render_without_members_is_there_whole_or_not_at_all: RenderEmptying,
    a_killed_merge_request_is_there_whole_or_not_at_all: RecordMergeRequest,
    a_killed_merge_is_there_whole_or_not_at_all: Succeed,
    a_killed_beginning_of_a_failure_is_there_whole_or_not_at_all: BeginFail,
    a_killed_failure_that_requeues_is_there_whole_or_not_at_all: FailRequeueing,
    a_killed_failure_that_rejects_is_there_whole_or_not_at_all: FailRejecting,
    a_killed_failure_that_halves_is_there_whole_or_not_at_all: FailHalving,
    a_killed_failure_by_order_is_there_whole_or_not_at_all: FailAsOrdered,
    a_killed_blocking_is_there_whole_or_not_at_all: Block,
    a_killed_unblocking_is_there_whole_or_not_at_all: Unblock,
    a_killed_withdrawal_of_a_member_is_there_whole_or_not_at_all: WithdrawMember,
    a_killed_withdrawal_is_there_whole_or_not_at_all: WithdrawWaiting,
    a_killed_late_merge_is_there_whole_or_not_at_all: LateMerge,
    a_killed_recovery_is_there_whole_or_not_at_all: Recover,
    a_killed_closing_by_an_operator_is_there_whole_or_not_at_all: RecoverClosing,
    a_killed_merging_by_an_operator_is_there_whole_or_not_at_all: RecoverMerging,
    a_killed_recovery_of_a_rejected_request_is_there_whole_or_not_at_all: RecoverRejected,
    a_killed_closing_is_there_whole_or_not_at_all: CloseFailed,
    a_killed_lease_is_there_whole_or_not_at_all: LeaseDeliveries,
    a_killed_record_of_results_is_there_whole_or_not_at_all: RecordDeliveries,
    a_killed_rearming_is_there_whole_or_not_at_all: Rearm,
    a_killed_note_of_a_step_is_there_whole_or_not_at_all: NoteProgress,
    a_killed_note_of_a_merge_attempt_is_there_whole_or_not_at_all: BeginMerge,
    a_killed_note_of_a_refused_merge_is_there_whole_or_not_at_all: MergeRefused,
    a_killed_note_of_a_forge_is_there_whole_or_not_at_all: NoteForge,
    a_killed_pause_is_there_whole_or_not_at_all: Pause,
    a_killed_change_of_a_partition_is_there_whole_or_not_at_all: SetPartition,
    a_killed_change_of_a_target_is_there_whole_or_not_at_all: SetTarget,
    a_killed_signature_is_there_whole_or_not_at_all: RecordCommand,
    a_killed_purge_is_there_whole_or_not_at_all: Purge,
    a_killed_purge_of_what_is_dated_is_there_whole_or_not_at_all: PurgeDated,
    a_killed_purge_of_contents_is_there_whole_or_not_at_all: PurgeContents,
    a_killed_beginning_to_forget_is_there_whole_or_not_at_all: Forget,
    a_killed_forgetting_of_accesses_is_there_whole_or_not_at_all: ForgetAccesses,
    a_killed_forgetting_of_records_is_there_whole_or_not_at_all: ForgetRecords,
    a_killed_end_of_a_forgetting_is_there_whole_or_not_at_all: EndForgetting,
);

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
