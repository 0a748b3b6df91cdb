//! Compares `SETTLEMENT_TABLE.md` with the results of `decide`, cell by cell.

use std::fmt::Write as _;

use model::decide::settle::settlement::{
    BatchState, FetchedFacts, Head, Jobs, MergeRequestState, Next, OnTarget, Overdue, Pipeline, Start, Stuck, Target, decide,
};
use model::state::BatchStatus;
use muster_tests::reviewed::{assert_reviewed, with_section};

const DOCUMENT: &str = "tests/tests/all/settle/SETTLEMENT_TABLE.md";
const BEGIN: &str = "<!-- table: begin -->\n";
const END: &str = "<!-- table: end -->";
const FURTHER_BEGIN: &str = "<!-- further: begin -->\n";
const FURTHER_END: &str = "<!-- further: end -->";

fn opened(pipeline: Pipeline, stuck: Option<Stuck>) -> MergeRequestState {
    MergeRequestState::Opened { foreign_head: false, pipeline, stuck }
}

fn batch_states() -> Vec<(&'static str, BatchStatus, bool)> {
    vec![
        ("RUNNING", BatchStatus::Running, false),
        ("BLOCKED", BatchStatus::Blocked, false),
        ("failing (fail_code set)", BatchStatus::Running, true),
        ("failing while BLOCKED", BatchStatus::Blocked, true),
        ("SUCCEEDED", BatchStatus::Succeeded, false),
        ("FAILED", BatchStatus::Failed, true),
    ]
}

fn merge_request_states() -> Vec<(&'static str, MergeRequestState)> {
    vec![
        ("none", MergeRequestState::None),
        ("opened, pipeline absent or running", opened(Pipeline::Underway, None)),
        ("opened, pipeline passed or manual", opened(Pipeline::Open, None)),
        ("opened, pipeline failed", opened(Pipeline::Failed, None)),
        ("opened, pipeline failed on a merge train", opened(Pipeline::FailedOnTrain, None)),
        ("opened, pipeline cancelled", opened(Pipeline::Canceled, None)),
        ("opened, pipeline skipped, which is no success there", opened(Pipeline::Skipped, None)),
        ("opened, conflict", opened(Pipeline::Open, Some(Stuck::Conflict))),
        ("opened, needs rebase", opened(Pipeline::Open, Some(Stuck::NeedsRebase))),
        ("opened, needs rebase, has or needs an approval", opened(Pipeline::Open, Some(Stuck::ReviewedNeedsRebase))),
        ("opened, waits for people", opened(Pipeline::Open, Some(Stuck::Person))),
        ("opened, blocked without a reason", opened(Pipeline::Open, Some(Stuck::Unexplained))),
        ("opened, with another target branch", opened(Pipeline::Open, Some(Stuck::OtherTarget))),
        ("opened, foreign head", MergeRequestState::Opened { foreign_head: true, pipeline: Pipeline::Open, stuck: None }),
        ("locked", MergeRequestState::Locked),
        ("merged", MergeRequestState::Merged),
        ("closed by us", MergeRequestState::ClosedByUs),
        ("closed with its branch deleted", MergeRequestState::BranchDeleted),
        ("closed by a person", MergeRequestState::ClosedByPerson),
        ("unreachable, or an unknown state", MergeRequestState::Unreachable),
    ]
}

/// A script of the project failed, the pipeline of the target branch passed, and no request was convicted before.
const ANSWERS: FetchedFacts = FetchedFacts {
    on_target: None,
    head: Some(Head::OtherEdits),
    start: Some(Start::Fits),
    dropped_before: Some(false),
    jobs: Some(Jobs::Script { runs: 2 }),
    target: Some(Target::Green),
    convicted_in_a_row: Some(0),
};

fn plain(status: BatchStatus, failing: bool) -> BatchState {
    BatchState {
        status,
        failing,
        infra_attempts: 0,
        infra_attempts_max: 5,
        unfinished_runs: 0,
        sibling_merged: false,
        overdue: None,
        merge_attempt_age_s: None,
        members: 2,
        unblocked: false,
        lone_failures: 0,
        job_retries: 1,
        convictions: 3,
        is_trial: false,
    }
}

/// Answers questions until the decision is an action, and returns whether Git was asked.
fn act(batch: &BatchState, merge_request: &MergeRequestState, on_target: OnTarget, answers: FetchedFacts) -> (Next, bool) {
    let mut asked = FetchedFacts::default();
    for _ in 0..7 {
        match decide(batch, merge_request, asked) {
            Next::AskTarget => asked.on_target = Some(on_target),
            Next::AskHead => asked.head = answers.head,
            Next::AskStart => asked.start = answers.start,
            Next::AskDrops => asked.dropped_before = answers.dropped_before,
            Next::AskJobs => asked.jobs = answers.jobs,
            Next::AskTargetPipeline => asked.target = answers.target,
            Next::AskConvictions => asked.convicted_in_a_row = answers.convicted_in_a_row,
            next => return (next, asked.on_target.is_some()),
        }
    }
    panic!("asks for ever: {batch:?} {merge_request:?} {on_target:?}")
}

fn in_words(next: &Next) -> String {
    match next {
        Next::Wait => "wait".into(),
        Next::WaitForTarget => "wait for the target".into(),
        Next::WaitForPeople => "wait for people".into(),
        Next::WaitWithAlarm => "wait, alarm `batch_overdue`".into(),
        Next::RunAgain => "run its failed jobs again".into(),
        Next::AcceptHead => "accept_head".into(),
        Next::UpdateBranch => "update its branch".into(),
        Next::HoldPartition => "hold the partition, then begin_fail infrastructure `pipeline_fails_everybody`".into(),
        Next::Succeed => "succeed".into(),
        Next::Fail => "fail".into(),
        Next::BeginFail { cause, code } => format!("begin_fail {} `{code}`", cause.name()),
        Next::Block { code } => format!("block `{code}`"),
        Next::LateMerge => "reconcile_late_merge".into(),
        Next::Ended => "nothing".into(),
        Next::AskTarget
        | Next::AskHead
        | Next::AskStart
        | Next::AskDrops
        | Next::AskJobs
        | Next::AskTargetPipeline
        | Next::AskConvictions => {
            unreachable!("`act` answers every question")
        }
    }
}

fn table() -> String {
    let mut text = String::from(
        "| our state | merge request | Git | on target: yes | no | no, a limit has passed | other content | Git unreachable |\n|---|---|---|---|---|---|---|---|\n",
    );
    for (batch_name, status, failing) in batch_states() {
        for (merge_request_name, merge_request) in merge_request_states() {
            let batch = |overdue| BatchState { overdue, ..plain(status, failing) };
            let cell = |on_target, overdue| in_words(&act(&batch(overdue), &merge_request, on_target, ANSWERS).0);
            let (_, asks) = act(&batch(None), &merge_request, OnTarget::No, ANSWERS);
            let overdue = if merge_request == MergeRequestState::None { Overdue::NotStarted } else { Overdue::NoProgress };
            let _ = writeln!(
                text,
                "| {batch_name} | {merge_request_name} | {} | {} | {} | {} | {} | {} |",
                if asks { "asks Git" } else { "does not ask" },
                cell(OnTarget::Yes, None),
                cell(OnTarget::No, None),
                cell(OnTarget::No, Some(overdue)),
                cell(OnTarget::OtherContent, None),
                cell(OnTarget::Unknown, None),
            );
        }
    }
    text
}

type Also = (&'static str, fn(&mut BatchState, &mut FetchedFacts));

const ALSO: [Also; 22] = [
    ("the head differs from the target branch only by the batch's edits and generated paths", |_, answers| {
        answers.head = Some(Head::SameEdits)
    }),
    ("the head has newer commits of the target branch, which the batch does not fit", |_, answers| answers.head = Some(Head::Outdated)),
    ("another partition has merged into the target branch", |batch, _| batch.sibling_merged = true),
    ("a merge train has dropped a member before", |_, answers| answers.dropped_before = Some(true)),
    ("a merge train has dropped a member before, and no script has failed now", |_, answers| {
        answers.dropped_before = Some(true);
        answers.jobs = Some(Jobs::Infrastructure);
    }),
    ("a merge train has dropped a member before, and the target's own pipeline is red", |_, answers| {
        answers.dropped_before = Some(true);
        answers.target = Some(Target::Red);
    }),
    ("it is one request alone, whose jobs have run once, and a merge train has dropped it alone before", |batch, answers| {
        batch.members = 1;
        answers.dropped_before = Some(true);
        answers.jobs = Some(Jobs::Script { runs: 1 });
    }),
    ("its start commit is no longer on the target branch", |_, answers| answers.start = Some(Start::Removed)),
    ("a newer commit has touched the place of a member", |_, answers| answers.start = Some(Start::Outdated)),
    ("a newer commit has made a file of the batch invalid", |_, answers| answers.start = Some(Start::Unreadable)),
    ("runners, quotas or the forge failed its jobs", |_, answers| answers.jobs = Some(Jobs::Infrastructure)),
    ("the target's own pipeline is red", |_, answers| answers.target = Some(Target::Red)),
    ("the target was red at our start, and has passed since", |_, answers| answers.target = Some(Target::Recovered)),
    ("it is one request alone, and its failed jobs have run once (`job_retries`)", |batch, answers| {
        batch.members = 1;
        answers.jobs = Some(Jobs::Script { runs: 1 });
    }),
    ("it is one request alone, and would be the third convicted in a row (`convictions`)", |batch, answers| {
        batch.members = 1;
        answers.convicted_in_a_row = Some(2);
    }),
    ("an operator has just unblocked it", |batch, _| batch.unblocked = true),
    ("this is the last attempt (`infra_attempts`)", |batch, _| batch.infra_attempts = 4),
    ("this is the last attempt, and the limit `no_progress_s` has passed", |batch, _| {
        batch.infra_attempts = 4;
        batch.overdue = Some(Overdue::NoProgress);
    }),
    ("an earlier pipeline did not finish, and runners, quotas or the forge failed its jobs", |batch, answers| {
        batch.unfinished_runs = 1;
        answers.jobs = Some(Jobs::Infrastructure);
    }),
    ("it is one request alone, and pipelines that did not finish have used up its attempts", |batch, _| {
        batch.members = 1;
        batch.unfinished_runs = 4;
    }),
    ("it is a trial in an outage", |batch, _| batch.is_trial = true),
    ("only the limit `total_s` has passed", |batch, _| batch.overdue = Some(Overdue::Total)),
];

/// The cells whose result differs if one more fact is true, and Git does not find the batch on the target.
fn further() -> String {
    let mut text = String::from("| and also | our state | merge request | decided |\n|---|---|---|---|\n");
    for (also, change) in ALSO {
        for (batch_name, status, failing) in batch_states() {
            for (merge_request_name, merge_request) in merge_request_states() {
                let mut batch = plain(status, failing);
                let mut answers = ANSWERS;
                change(&mut batch, &mut answers);
                // Only a running batch can have been unblocked.
                batch.unblocked &= status == BatchStatus::Running && !failing;
                let decided = act(&batch, &merge_request, OnTarget::No, answers).0;
                if decided != act(&plain(status, failing), &merge_request, OnTarget::No, ANSWERS).0 {
                    let _ = writeln!(text, "| {also} | {batch_name} | {merge_request_name} | {} |", in_words(&decided));
                }
            }
        }
    }
    text
}

#[test]
fn the_document_shows_every_cell_as_it_is_decided() {
    assert_reviewed(DOCUMENT, |document| {
        let document = with_section(document, BEGIN, END, &table());
        with_section(&document, FURTHER_BEGIN, FURTHER_END, &further())
    });
}
