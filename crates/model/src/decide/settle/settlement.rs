//! Decides what to do with a batch, from three sources: its stored state, the merge request, and Git.
//!
//! Git decides whether a batch is merged. The merge request only shows when to ask Git. Each `Ask…` of [`Next`] is a question that needs
//! calls of the forge. It is asked only if its answer can change the decision.

mod facts;
mod unfinished;

use crate::state::{BatchStatus, FailCause};
pub use facts::{
    BatchState, FetchedFacts, Head, Jobs, MERGE_UNCERTAIN_S, MergeRequestState, OnTarget, Overdue, Pipeline, Start, Stuck, Target,
};
pub use unfinished::cause as unfinished_cause;

/// Code of a batch that is on the target branch with other content than was rendered: its partition is paused.
pub const MERGED_OTHER_CONTENT: &str = "merged_other_content";

/// Code of a batch that the forge calls merged, while Git does not find it.
pub const MERGED_NOT_ON_TARGET: &str = "merged_not_on_target";

/// Whether the code says that the batch was merged. It then cannot be withdrawn or go on.
pub fn is_after_merge(code: &str) -> bool {
    matches!(code, MERGED_OTHER_CONTENT | MERGED_NOT_ON_TARGET)
}

/// Code of a batch whose merge the forge has begun, and has not finished in time.
pub const LOCKED_PAST_DEADLINE: &str = "locked_past_deadline";

/// Code of a batch if its pipeline failed by its content.
pub const PIPELINE_FAILED: &str = "pipeline_failed";

/// Code of a batch that has shown that the pipeline fails for everybody, or still does. It blames no request.
pub const FAILS_EVERYBODY: &str = "pipeline_fails_everybody";

/// Code of a batch whose only request is tried again in a new batch, because its jobs cannot run again.
pub const FAILED_ALONE: &str = "failed_alone";

/// Code of a batch that failed on a red target branch, and has given its slot to other requests.
pub const TARGET_RED: &str = "target_red";

/// Code of a batch that a merge train or a merge queue has dropped, without blame.
pub const DROPPED_FROM_TRAIN: &str = "dropped_from_train";

/// Code of a batch whose start commit was removed from the target branch. Its merge would bring the removed commits back.
pub const TARGET_REWRITTEN: &str = "target_rewritten";

/// Code of a batch whose merge request has got another target branch.
pub const TARGET_CHANGED: &str = "target_changed";

/// Code of a batch that must be up to date, after a merge of another partition on its branch. It uses up no attempt.
pub const SIBLING_MERGED: &str = "sibling_merged";

/// Code of a batch that is made again without a member, because its requester has withdrawn it.
pub const MEMBER_WITHDRAWN: &str = "member_withdrawn";

/// Code of a batch that is made again with a newer value, before its review.
pub const VALUE_REPLACED: &str = "value_replaced";

/// A call to merge has ended after this time, with or without an answer.
const MERGE_CALL_S: i64 = 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    Wait,
    /// The target branch's own pipeline fails. No time limit applies. The batch ends when other requests can be tried.
    WaitForTarget,
    /// The merge request needs an action of people. No time limit applies, because a withdrawn merge request would lose its approvals.
    WaitForPeople,
    /// A time limit has passed, but the batch cannot be ended safely without an answer of the forge. Operators get an alarm.
    WaitWithAlarm,
    AskTarget,
    AskHead,
    AskStart,
    AskDrops,
    AskJobs,
    AskTargetPipeline,
    AskConvictions,
    /// Run the failed jobs again.
    RunAgain,
    /// The batch goes on with the new head of its branch.
    AcceptHead,
    /// Let the forge bring the branch up to date.
    UpdateBranch,
    Succeed,
    BeginFail {
        cause: FailCause,
        code: &'static str,
    },
    Fail,
    /// The pipeline fails for every request: note the outage, and let the requests that were convicted in a row wait again.
    HoldPartition,
    Block {
        code: &'static str,
    },
    /// A FAILED batch is on the target branch.
    LateMerge,
    /// The batch has ended, and Git agrees.
    Ended,
}

impl Next {
    pub const fn is_question(&self) -> bool {
        matches!(
            self,
            Self::AskTarget
                | Self::AskHead
                | Self::AskStart
                | Self::AskDrops
                | Self::AskJobs
                | Self::AskTargetPipeline
                | Self::AskConvictions
        )
    }
}

/// Decides one step. If the result is a question, call this function again with the answer.
pub fn decide(batch: &BatchState, merge_request: &MergeRequestState, asked: FetchedFacts) -> Next {
    match by_merge_attempt(batch, merge_request, asked) {
        Next::Wait => undecided(batch),
        next => next,
    }
}

/// The result if the facts allow no action, or if a question gets no answer. A failing batch has the alarm `failing_too_long` instead.
pub fn undecided(batch: &BatchState) -> Next {
    let is_late = batch.status == BatchStatus::Running && !batch.failing && batch.overdue.is_some() && !batch.is_merge_uncertain();
    if is_late { Next::WaitWithAlarm } else { Next::Wait }
}

fn by_merge_attempt(batch: &BatchState, merge_request: &MergeRequestState, asked: FetchedFacts) -> Next {
    let age_s = match batch.merge_attempt_age_s {
        Some(age_s) if batch.status.is_active() => age_s,
        _ => return by_status(batch, merge_request, asked),
    };
    // After a call to merge, the forge can call a merge request open or closed although its commit reaches the target branch.
    match (merge_request, asked.on_target) {
        (MergeRequestState::Unreachable, _) => Next::Wait,
        // The forge first writes the branch, and then marks the merge request as merged.
        (MergeRequestState::Opened { .. }, _) if age_s < MERGE_CALL_S => Next::Wait,
        (_, None) => Next::AskTarget,
        (_, Some(OnTarget::Yes | OnTarget::OtherContent)) => by_status(batch, &MergeRequestState::Merged, asked),
        (_, Some(OnTarget::No | OnTarget::Unknown)) if batch.is_merge_uncertain() => Next::Wait,
        (_, Some(OnTarget::No | OnTarget::Unknown)) => by_status(batch, merge_request, asked),
    }
}

fn by_status(batch: &BatchState, merge_request: &MergeRequestState, asked: FetchedFacts) -> Next {
    match (batch.status, batch.failing) {
        (BatchStatus::Succeeded, _) => Next::Ended,
        (BatchStatus::Failed, _) => after_failure(merge_request, asked),
        (BatchStatus::Running | BatchStatus::Blocked, true) => finish_failing(batch, merge_request, asked),
        (BatchStatus::Running, false) => confirm(run(batch, merge_request, asked), asked),
        (BatchStatus::Blocked, false) => match confirm(hold(merge_request), asked) {
            Next::Block { .. } => Next::Wait,
            next => next,
        },
    }
}

fn after_failure(merge_request: &MergeRequestState, asked: FetchedFacts) -> Next {
    match (merge_request, asked.on_target) {
        (_, Some(OnTarget::Yes)) => Next::LateMerge,
        (MergeRequestState::Merged, None) => Next::AskTarget,
        _ => Next::Ended,
    }
}

/// A failing batch ends only when its merge request is final and Git has been asked. A merge cannot be withdrawn.
fn finish_failing(batch: &BatchState, merge_request: &MergeRequestState, asked: FetchedFacts) -> Next {
    // Our withdrawal is in progress. A merge that is already running can still succeed.
    if matches!(merge_request, MergeRequestState::Opened { .. } | MergeRequestState::Locked | MergeRequestState::Unreachable) {
        return Next::Wait;
    }
    match asked.on_target {
        None => Next::AskTarget,
        Some(OnTarget::Yes) => Next::Succeed,
        Some(OnTarget::OtherContent) => Next::Block { code: MERGED_OTHER_CONTENT },
        Some(OnTarget::No) if *merge_request != MergeRequestState::Merged => Next::Fail,
        // Git may not show a merge for a moment. The total limit gives it no time, because that may have passed before the failure.
        Some(OnTarget::No) if batch.overdue.is_some_and(|limit| limit != Overdue::Total) => Next::Block { code: MERGED_NOT_ON_TARGET },
        Some(OnTarget::No | OnTarget::Unknown) => Next::Wait,
    }
}

/// Asks Git before a batch is given up. If its commit is on the target branch, the batch has succeeded, even if the verdict was a failure.
fn confirm(verdict: Next, asked: FetchedFacts) -> Next {
    let waits = matches!(verdict, Next::Wait | Next::WaitForTarget | Next::WaitForPeople | Next::RunAgain);
    if waits || (verdict.is_question() && verdict != Next::AskTarget) {
        return verdict;
    }
    match asked.on_target {
        None => Next::AskTarget,
        Some(OnTarget::Yes) => Next::Succeed,
        Some(OnTarget::Unknown) => Next::Wait,
        Some(OnTarget::OtherContent) => Next::Block { code: MERGED_OTHER_CONTENT },
        Some(OnTarget::No) => match verdict {
            Next::AskTarget => Next::Wait,
            other => other,
        },
    }
}

fn run(batch: &BatchState, merge_request: &MergeRequestState, asked: FetchedFacts) -> Next {
    match merge_request {
        MergeRequestState::Unreachable => Next::Wait,
        MergeRequestState::None => within_limits(batch, Next::Wait),
        MergeRequestState::Opened { foreign_head: true, .. } => match asked.head {
            None => Next::AskHead,
            Some(Head::SameEdits) => Next::AcceptHead,
            Some(Head::Outdated) => infrastructure(batch, "conflict"),
            Some(Head::OtherEdits) => Next::Block { code: "foreign_head" },
        },
        MergeRequestState::Opened { pipeline, stuck, .. } => opened(batch, *pipeline, *stuck, asked),
        MergeRequestState::Locked => match batch.overdue {
            Some(_) => Next::Block { code: LOCKED_PAST_DEADLINE },
            None => Next::Wait,
        },
        MergeRequestState::Merged => match (asked.on_target, batch.overdue) {
            (Some(OnTarget::No), Some(_)) => Next::Block { code: MERGED_NOT_ON_TARGET },
            _ => Next::AskTarget,
        },
        MergeRequestState::ClosedByPerson => Next::BeginFail { cause: FailCause::Rejected, code: "closed_by_person" },
        MergeRequestState::ClosedByUs => infrastructure(batch, "closed_by_us"),
        MergeRequestState::BranchDeleted => infrastructure(batch, "branch_deleted"),
    }
}

fn opened(batch: &BatchState, pipeline: Pipeline, stuck: Option<Stuck>, asked: FetchedFacts) -> Next {
    match (pipeline, stuck) {
        // In these cases the pipeline has not tested the batch with the present target branch, so its result does not count.
        (_, Some(Stuck::OtherTarget)) => infrastructure(batch, TARGET_CHANGED),
        _ if asked.start.is_none() => Next::AskStart,
        _ if asked.start == Some(Start::Removed) => infrastructure(batch, TARGET_REWRITTEN),
        // A new batch would reject the members, and the file may be repaired before the review ends.
        (Pipeline::Underway | Pipeline::Open, Some(Stuck::Person)) if asked.start == Some(Start::Unreadable) => Next::WaitForPeople,
        _ if asked.start != Some(Start::Fits) => infrastructure(batch, "conflict"),
        (Pipeline::Failed | Pipeline::Canceled, _) if batch.unblocked => within_limits(batch, Next::RunAgain),
        (Pipeline::Failed, _) => failed(batch, asked),
        (Pipeline::FailedOnTrain, _) => failed_on_train(batch, asked),
        (_, Some(Stuck::Conflict)) => infrastructure(batch, "conflict"),
        // The new batch gets its turn before the other partitions. No approval is lost.
        (_, Some(Stuck::NeedsRebase)) if batch.sibling_merged => infrastructure(batch, "needs_rebase"),
        (_, Some(Stuck::NeedsRebase | Stuck::ReviewedNeedsRebase)) => within_limits(batch, Next::UpdateBranch),
        (Pipeline::Canceled, _) => unfinished::next(batch, pipeline, asked),
        (Pipeline::Skipped, _) => infrastructure(batch, "pipeline_skipped"),
        (Pipeline::Underway | Pipeline::Open, Some(Stuck::Person)) => Next::WaitForPeople,
        // A new merge request would lose what blocks this one, such as an open thread. So an operator decides.
        (Pipeline::Underway | Pipeline::Open, Some(Stuck::Unexplained)) if batch.overdue.is_some() => {
            Next::Block { code: "held_past_deadline" }
        }
        (Pipeline::Underway, None | Some(Stuck::Unexplained)) => unfinished::next(batch, pipeline, asked),
        (Pipeline::Open, None | Some(Stuck::Unexplained)) => within_limits(batch, Next::Wait),
    }
}

/// `next`, unless a time limit has passed.
fn within_limits(batch: &BatchState, next: Next) -> Next {
    batch.overdue.map_or(next, |overdue| infrastructure(batch, overdue.code()))
}

/// A BLOCKED batch changes only if its merge request was merged, or closed by a person.
fn hold(merge_request: &MergeRequestState) -> Next {
    match merge_request {
        MergeRequestState::Merged => Next::AskTarget,
        MergeRequestState::ClosedByPerson => Next::BeginFail { cause: FailCause::Rejected, code: "closed_by_person" },
        MergeRequestState::None
        | MergeRequestState::Opened { .. }
        | MergeRequestState::Locked
        | MergeRequestState::ClosedByUs
        | MergeRequestState::BranchDeleted
        | MergeRequestState::Unreachable => Next::Wait,
    }
}

/// The members did not cause the failure: they wait again, unless this was the last attempt.
pub fn infrastructure(batch: &BatchState, code: &'static str) -> Next {
    if code == "needs_rebase" && batch.sibling_merged {
        Next::BeginFail { cause: FailCause::Infrastructure, code: SIBLING_MERGED }
    } else if batch.is_last_attempt() {
        Next::Block { code: "infra_attempts_exhausted" }
    } else {
        Next::BeginFail { cause: FailCause::Infrastructure, code }
    }
}

/// The content is the cause only if a script failed and the target branch's own pipeline passes. `fail` then halves the batch.
fn failed(batch: &BatchState, asked: FetchedFacts) -> Next {
    match asked.jobs {
        None => Next::AskJobs,
        Some(Jobs::Running | Jobs::Infrastructure) => unfinished::next(batch, Pipeline::Failed, asked),
        Some(Jobs::Script { runs }) => script_failed(batch, asked, runs),
    }
}

/// On a train, the changes of others can be the cause. So the content is blamed only if a script fails there after an earlier drop.
fn failed_on_train(batch: &BatchState, asked: FetchedFacts) -> Next {
    match (asked.dropped_before, asked.jobs) {
        (None, _) => Next::AskDrops,
        (Some(true), None) => Next::AskJobs,
        // The jobs of a train cannot run again. The earlier batch was their first run.
        (Some(true), Some(Jobs::Script { .. })) => script_failed(batch, asked, u64::MAX),
        (Some(true), Some(Jobs::Infrastructure)) => unfinished::next(batch, Pipeline::FailedOnTrain, asked),
        (Some(false), _) | (_, Some(Jobs::Running)) => infrastructure(batch, DROPPED_FROM_TRAIN),
    }
}

fn script_failed(batch: &BatchState, asked: FetchedFacts, script_runs: u64) -> Next {
    match asked.target {
        None => Next::AskTargetPipeline,
        Some(Target::Red) => Next::WaitForTarget,
        // Allowed even after the last attempt: a new batch starts from the present head of the branch.
        Some(Target::Recovered) => Next::BeginFail { cause: FailCause::Infrastructure, code: "target_was_red" },
        Some(Target::Green) => {
            let second_run = (script_runs <= batch.job_retries).then(|| within_limits(batch, Next::RunAgain));
            blame(batch, asked, second_run)
        }
    }
}

/// Decides about a pipeline that counts as failed. A job may fail once by chance, and a pipeline that fails for every request is broken.
/// `second_run`: how a single request is tried again, if it has a try left.
fn blame(batch: &BatchState, asked: FetchedFacts, second_run: Option<Next>) -> Next {
    let by_content = Next::BeginFail { cause: FailCause::Content, code: PIPELINE_FAILED };
    match asked.convicted_in_a_row {
        _ if batch.is_trial => Next::HoldPartition,
        _ if batch.members > 1 => by_content,
        None => Next::AskConvictions,
        // This blames no request, so the jobs need no second run.
        Some(before) if before + 1 >= batch.convictions => Next::HoldPartition,
        Some(_) => second_run.unwrap_or(by_content),
    }
}

#[cfg(test)]
mod tests;

#[cfg(test)]
mod limit_tests;
