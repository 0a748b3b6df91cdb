use super::*;

const STATES: [(BatchStatus, bool); 6] = [
    (BatchStatus::Running, false),
    (BatchStatus::Running, true),
    (BatchStatus::Blocked, false),
    (BatchStatus::Blocked, true),
    (BatchStatus::Succeeded, false),
    (BatchStatus::Failed, true),
];
pub(super) const ANSWERS: [OnTarget; 4] = [OnTarget::Yes, OnTarget::No, OnTarget::OtherContent, OnTarget::Unknown];

fn batch(status: BatchStatus, failing: bool) -> BatchState {
    BatchState { status, failing, ..running_batch() }
}

pub(super) fn running_batch() -> BatchState {
    BatchState {
        status: BatchStatus::Running,
        failing: false,
        infra_attempts: 0,
        infra_attempts_max: 5,
        unfinished_runs: 0,
        sibling_merged: false,
        overdue: None,
        merge_attempt_age_s: None,
        members: 1,
        unblocked: false,
        lone_failures: 0,
        job_retries: 1,
        convictions: 3,
        is_trial: false,
    }
}

pub(super) fn merge_request_states() -> Vec<MergeRequestState> {
    let mut all = vec![
        MergeRequestState::None,
        MergeRequestState::Locked,
        MergeRequestState::Merged,
        MergeRequestState::ClosedByUs,
        MergeRequestState::BranchDeleted,
        MergeRequestState::ClosedByPerson,
        MergeRequestState::Unreachable,
    ];
    for foreign_head in [false, true] {
        for pipeline in
            [Pipeline::Underway, Pipeline::Open, Pipeline::Failed, Pipeline::FailedOnTrain, Pipeline::Canceled, Pipeline::Skipped]
        {
            for stuck in [
                None,
                Some(Stuck::Conflict),
                Some(Stuck::NeedsRebase),
                Some(Stuck::ReviewedNeedsRebase),
                Some(Stuck::Person),
                Some(Stuck::OtherTarget),
                Some(Stuck::Unexplained),
            ] {
                all.push(MergeRequestState::Opened { foreign_head, pipeline, stuck });
            }
        }
    }
    all
}

/// Answers that convict a request: its script failed twice, the target is green, and no request was convicted directly before it.
const CONVICTED: FetchedFacts = FetchedFacts {
    head: Some(Head::OtherEdits),
    on_target: None,
    start: Some(Start::Fits),
    dropped_before: Some(false),
    jobs: Some(Jobs::Script { runs: 2 }),
    target: Some(Target::Green),
    convicted_in_a_row: Some(0),
};

/// Answers the questions until the decision is an action.
fn act(batch: &BatchState, merge_request: &MergeRequestState, on_target: OnTarget) -> Next {
    act_on(batch, merge_request, FetchedFacts { on_target: Some(on_target), ..CONVICTED })
}

fn act_on(batch: &BatchState, merge_request: &MergeRequestState, answers: FetchedFacts) -> Next {
    let mut asked = FetchedFacts::default();
    for _ in 0..7 {
        match decide(batch, merge_request, asked) {
            Next::AskTarget => asked.on_target = answers.on_target,
            Next::AskHead => asked.head = answers.head,
            Next::AskStart => asked.start = answers.start,
            Next::AskDrops => asked.dropped_before = answers.dropped_before,
            Next::AskJobs => asked.jobs = answers.jobs,
            Next::AskTargetPipeline => asked.target = answers.target,
            Next::AskConvictions => asked.convicted_in_a_row = answers.convicted_in_a_row,
            next => return next,
        }
    }
    panic!("asks for ever: {batch:?} {merge_request:?} {answers:?}")
}

#[test]
fn a_batch_on_the_target_branch_never_fails() {
    for (status, failing) in STATES {
        for overdue in [None, Some(Overdue::NotStarted), Some(Overdue::NoProgress), Some(Overdue::Total)] {
            for merge_request in merge_request_states() {
                let batch = BatchState { overdue, ..batch(status, failing) };
                let next = act(&batch, &merge_request, OnTarget::Yes);
                assert!(!matches!(next, Next::Fail | Next::BeginFail { .. } | Next::Block { .. }), "{batch:?} {merge_request:?}: {next:?}");
            }
        }
    }
}

#[test]
fn no_batch_is_settled_while_git_is_unavailable() {
    for (status, failing) in STATES {
        for merge_request in merge_request_states() {
            let next = act(&BatchState { overdue: Some(Overdue::Total), ..batch(status, failing) }, &merge_request, OnTarget::Unknown);
            assert!(
                matches!(next, Next::Wait | Next::WaitForPeople | Next::WaitWithAlarm | Next::Ended),
                "{status:?} {failing} {merge_request:?}: {next:?}"
            );
        }
    }
}

#[test]
fn a_batch_succeeds_only_if_its_commit_is_on_the_target() {
    for (status, failing) in STATES {
        for merge_request in merge_request_states() {
            for answer in ANSWERS.into_iter().filter(|answer| *answer != OnTarget::Yes) {
                assert_ne!(act(&batch(status, failing), &merge_request, answer), Next::Succeed, "{status:?} {merge_request:?} {answer:?}");
            }
        }
    }
}

#[test]
fn a_failing_batch_ends_only_when_its_merge_request_is_final() {
    let failing = BatchState { failing: true, ..running_batch() };
    for merge_request in merge_request_states() {
        let is_final = matches!(
            merge_request,
            MergeRequestState::None | MergeRequestState::ClosedByUs | MergeRequestState::BranchDeleted | MergeRequestState::ClosedByPerson
        );
        assert_eq!(act(&failing, &merge_request, OnTarget::No), if is_final { Next::Fail } else { Next::Wait }, "{merge_request:?}");
        let merged = is_final || merge_request == MergeRequestState::Merged;
        assert_eq!(act(&failing, &merge_request, OnTarget::Yes), if merged { Next::Succeed } else { Next::Wait }, "{merge_request:?}");
    }
}

#[test]
fn only_a_close_by_a_person_rejects_the_requests() {
    let running = running_batch();
    let rejected = Next::BeginFail { cause: FailCause::Rejected, code: "closed_by_person" };
    assert_eq!(act(&running, &MergeRequestState::ClosedByPerson, OnTarget::No), rejected);
    let requeued = Next::BeginFail { cause: FailCause::Infrastructure, code: "closed_by_us" };
    assert_eq!(act(&running, &MergeRequestState::ClosedByUs, OnTarget::No), requeued);
}

const FAILED: MergeRequestState = MergeRequestState::Opened { foreign_head: false, pipeline: Pipeline::Failed, stuck: None };
const CONVICT: Next = Next::BeginFail { cause: FailCause::Content, code: PIPELINE_FAILED };

#[test]
fn only_a_failed_script_on_a_green_target_convicts_a_request() {
    let said = |jobs, target| {
        let answers = FetchedFacts { on_target: Some(OnTarget::No), jobs: Some(jobs), target: Some(target), ..CONVICTED };
        act_on(&running_batch(), &FAILED, answers)
    };
    let script = Jobs::Script { runs: 2 };
    assert_eq!(said(script, Target::Green), CONVICT);
    assert_eq!(said(script, Target::Red), Next::WaitForTarget);
    assert_eq!(said(script, Target::Recovered), Next::BeginFail { cause: FailCause::Infrastructure, code: "target_was_red" });
    let not_run = Next::BeginFail { cause: FailCause::Infrastructure, code: "jobs_not_run" };
    assert_eq!(said(Jobs::Infrastructure, Target::Green), not_run);
    assert_eq!(said(Jobs::Running, Target::Green), Next::Wait);
    let train = MergeRequestState::Opened { foreign_head: false, pipeline: Pipeline::FailedOnTrain, stuck: None };
    let dropped = Next::BeginFail { cause: FailCause::Infrastructure, code: "dropped_from_train" };
    assert_eq!(act(&running_batch(), &train, OnTarget::No), dropped);
}

#[test]
fn a_single_request_gets_a_second_run_before_its_conviction() {
    let once = FetchedFacts { on_target: Some(OnTarget::No), jobs: Some(Jobs::Script { runs: 1 }), ..CONVICTED };
    let one = running_batch();
    assert_eq!(act_on(&one, &FAILED, once), Next::RunAgain);
    assert_eq!(act_on(&BatchState { job_retries: 0, ..one.clone() }, &FAILED, once), CONVICT);
    assert_eq!(act_on(&BatchState { members: 2, ..one }, &FAILED, once), CONVICT, "two are halved");
}

#[test]
fn three_convictions_in_a_row_pause_the_partition() {
    let after = |before| FetchedFacts { on_target: Some(OnTarget::No), convicted_in_a_row: Some(before), ..CONVICTED };
    let one = running_batch();
    assert_eq!(act_on(&one, &FAILED, after(1)), CONVICT);
    assert_eq!(act_on(&one, &FAILED, after(2)), Next::HoldPartition);
    assert_eq!(act_on(&BatchState { members: 2, ..one }, &FAILED, after(2)), CONVICT, "two are halved");
}

#[test]
fn a_failed_trial_blames_no_request_and_does_not_run_again() {
    let once = FetchedFacts { on_target: Some(OnTarget::No), jobs: Some(Jobs::Script { runs: 1 }), ..CONVICTED };
    for members in [1, 2] {
        assert_eq!(act_on(&BatchState { is_trial: true, members, ..running_batch() }, &FAILED, once), Next::HoldPartition);
    }
}

#[test]
fn an_unblocked_batch_gets_a_new_pipeline_run() {
    let unblocked = BatchState { unblocked: true, ..running_batch() };
    assert_eq!(act(&unblocked, &FAILED, OnTarget::No), Next::RunAgain);
}

#[test]
fn time_limits_stop_while_a_batch_waits_for_a_person() {
    let overdue = BatchState { overdue: Some(Overdue::Total), ..running_batch() };
    let held = MergeRequestState::Opened { foreign_head: false, pipeline: Pipeline::Open, stuck: Some(Stuck::Person) };
    assert_eq!(act(&overdue, &held, OnTarget::No), Next::WaitForPeople);
}

#[test]
fn a_deleted_branch_rejects_no_request() {
    let requeued = Next::BeginFail { cause: FailCause::Infrastructure, code: "branch_deleted" };
    assert_eq!(act(&running_batch(), &MergeRequestState::BranchDeleted, OnTarget::No), requeued);
}

#[test]
fn infrastructure_failures_block_a_batch_after_the_limit() {
    let merge_request = MergeRequestState::Opened { foreign_head: false, pipeline: Pipeline::Open, stuck: Some(Stuck::Conflict) };
    let last_but_one = BatchState { infra_attempts: 3, ..running_batch() };
    assert_eq!(act(&last_but_one, &merge_request, OnTarget::No), Next::BeginFail { cause: FailCause::Infrastructure, code: "conflict" });
    let exhausted = BatchState { infra_attempts: 4, ..last_but_one };
    assert_eq!(act(&exhausted, &merge_request, OnTarget::No), Next::Block { code: "infra_attempts_exhausted" });
}

#[test]
fn a_time_limit_blocks_a_locked_merge_instead_of_ending_it() {
    let overdue = BatchState { overdue: Some(Overdue::NoProgress), ..running_batch() };
    assert_eq!(act(&overdue, &MergeRequestState::Locked, OnTarget::No), Next::Block { code: "locked_past_deadline" });
    assert_eq!(act(&overdue, &MergeRequestState::Merged, OnTarget::No), Next::Block { code: "merged_not_on_target" });
    assert_eq!(act(&running_batch(), &MergeRequestState::Locked, OnTarget::No), Next::Wait);
}

#[test]
fn after_a_call_to_merge_only_git_ends_the_batch_until_the_result_is_certain() {
    for (status, failing) in [BatchStatus::Running, BatchStatus::Blocked].into_iter().flat_map(|status| [(status, false), (status, true)]) {
        for merge_request in merge_request_states().into_iter().filter(|state| *state != MergeRequestState::Unreachable) {
            let plain = BatchState { overdue: Some(Overdue::Total), ..batch(status, failing) };
            let after = |age_s, answer| act(&BatchState { merge_attempt_age_s: Some(age_s), ..plain.clone() }, &merge_request, answer);
            let is_open = matches!(merge_request, MergeRequestState::Opened { .. });
            let found = [after(0, OnTarget::Yes), after(20, OnTarget::Yes), after(119, OnTarget::No), after(120, OnTarget::No)];
            let at_once = if is_open { Next::Wait } else { Next::Succeed };
            let expected = [at_once, Next::Succeed, Next::Wait, act(&plain, &merge_request, OnTarget::No)];
            assert_eq!(found, expected, "{plain:?} {merge_request:?}");
        }
    }
}
