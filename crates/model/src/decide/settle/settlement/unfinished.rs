//! A pipeline that hangs, is cancelled or loses its runner has not tested its batch, so the members wait again.
//!
//! But a request can be the cause, or the CI can be down for hours. So the second such pipeline begins the search. A single request is
//! blamed only after its last attempt.

use super::{BatchState, DROPPED_FROM_TRAIN, FAILED_ALONE, FetchedFacts, Jobs, Next, Overdue, Pipeline, blame};
use crate::state::FailCause;

/// The code that says why this pipeline has not finished. `None`: it has finished, or it still has time.
pub fn cause(batch: &BatchState, pipeline: Pipeline, jobs: Option<Jobs>) -> Option<&'static str> {
    match (pipeline, jobs) {
        (Pipeline::Canceled, _) => Some("pipeline_canceled"),
        (Pipeline::Failed, Some(Jobs::Infrastructure)) => Some("jobs_not_run"),
        (Pipeline::FailedOnTrain, Some(Jobs::Infrastructure)) => Some(DROPPED_FROM_TRAIN),
        (Pipeline::Underway, _) | (Pipeline::Failed, Some(Jobs::Running)) => batch.overdue.map(Overdue::code),
        (Pipeline::Failed | Pipeline::FailedOnTrain | Pipeline::Open | Pipeline::Skipped, _) => None,
    }
}

pub(super) fn next(batch: &BatchState, pipeline: Pipeline, asked: FetchedFacts) -> Next {
    let Some(code) = cause(batch, pipeline, asked.jobs) else { return Next::Wait };

    let is_last_attempt = batch.unfinished_runs + 1 >= batch.infra_attempts_max;
    // A search and a trial blame no request, so they need not wait for the last attempt.
    let begins_search = batch.members > 1 && batch.unfinished_runs > 0;
    let counts_as_failed = is_last_attempt || begins_search || batch.is_trial;
    if !counts_as_failed {
        return Next::BeginFail { cause: FailCause::Infrastructure, code };
    }

    let new_batch = Next::BeginFail { cause: FailCause::Infrastructure, code: FAILED_ALONE };
    blame(batch, asked, (batch.lone_failures < batch.job_retries).then_some(new_batch))
}
