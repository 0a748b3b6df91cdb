//! Decides what to try while the pipeline may fail for everybody, for example because a secret of the CI has expired.

use crate::ids::BatchId;
use crate::moment::Moment;

const FIRST_PAUSE_S: u64 = 60;
const PAUSE_MAX_S: u64 = 15 * 60;

/// Seconds until the next attempt, after this many failures in a row.
pub fn pause_s(failures: u64) -> u64 {
    let doublings = failures.saturating_sub(1).min(4);
    (FIRST_PAUSE_S << doublings).min(PAUSE_MAX_S)
}

/// Whether a round takes only one request, and so begins no new search for a bad one.
///
/// Both numbers count since the last batch that passed. `searches`: failed batches of new requests. `convictions`: requests that
/// failed alone. One bad request explains only one search, so it costs the other requests no pipeline.
pub fn is_in_doubt(searches: usize, convictions: usize) -> bool {
    searches >= 2 && convictions >= 1
}

/// A waiting request that a trial may take.
#[derive(Debug, Clone, Copy)]
pub struct ForTrial {
    /// A revoke or a hold.
    pub is_pressing: bool,
    /// `None`: it was never claimed.
    pub last_batch: Option<BatchId>,
    /// Its admission, or the end of its last batch.
    pub waits_since: Moment,
}

/// The position of the request for the next trial.
///
/// Revokes and holds go first. But after one of them has failed, the request that has waited longest goes, unless a new revoke or hold
/// has arrived. So a bad request cannot take each trial.
pub fn choose_trial(waiting: &[ForTrial]) -> Option<usize> {
    let last_tried = waiting.iter().filter(|request| request.last_batch.is_some()).max_by_key(|request| request.last_batch);
    let pressing_has_failed = last_tried.is_some_and(|request| request.is_pressing);
    let goes_first = |request: &ForTrial| request.is_pressing && (request.last_batch.is_none() || !pressing_has_failed);

    (0..waiting.len()).min_by_key(|at| (!goes_first(&waiting[*at]), waiting[*at].waits_since))
}

/// A temporary role that is overdue for this long ends by a revoke, even if the pipeline may be to blame.
const RETURN_MAX_S: u64 = 60 * 60;

/// The attempts to return from a temporary role that have failed alone in the pipeline.
#[derive(Debug, Clone, Copy, Default)]
pub struct FailedReturns {
    pub count: u64,
    pub since_first_s: u64,
    pub since_last_s: u64,
    /// Another batch has passed between the first and the last failure.
    pub passed_between: bool,
    /// Another batch has passed after the last failure.
    pub passed_since: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextReturn {
    Now,
    Later,
    /// The return itself seems bad. A revoke ends the higher role, and its merge shows that the pipeline works.
    AfterRevoke,
}

impl FailedReturns {
    pub fn next(self) -> NextReturn {
        if self.passed_between {
            NextReturn::AfterRevoke
        } else if self.count == 0 || self.passed_since {
            NextReturn::Now
        } else if self.since_first_s >= RETURN_MAX_S {
            NextReturn::AfterRevoke
        } else if self.since_last_s >= pause_s(self.count) {
            NextReturn::Now
        } else {
            NextReturn::Later
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pauses_double_up_to_15_minutes() {
        assert_eq!([1, 2, 3, 4, 5, 6, u64::MAX].map(pause_s), [60, 120, 240, 480, 900, 900, 900]);
    }

    /// The positions that six failing trials take.
    fn trials(pressing: &[bool]) -> Vec<usize> {
        let new = |is_pressing: &bool| ForTrial { is_pressing: *is_pressing, last_batch: None, waits_since: Moment::EPOCH };
        let mut waiting: Vec<ForTrial> = pressing.iter().map(new).collect();
        let mut taken = Vec::new();
        for batch in 1..=6 {
            let at = choose_trial(&waiting).expect("a request waits");
            waiting[at].last_batch = Some(BatchId(batch));
            waiting[at].waits_since = Moment::EPOCH.plus_us(batch as i64);
            taken.push(at);
        }
        taken
    }

    #[test]
    fn revokes_get_the_first_trials_and_each_second_one() {
        assert_eq!(trials(&[false, false, false]), [0, 1, 2, 0, 1, 2]);
        assert_eq!(trials(&[false, false, true]), [2, 0, 2, 1, 2, 0]);
        assert_eq!(trials(&[false, true, true]), [1, 2, 0, 1, 2, 0]);
    }

    #[test]
    fn a_revoke_goes_first_after_an_hour_or_if_another_batch_has_passed_between_the_failures() {
        let twice = FailedReturns { count: 2, since_first_s: 600, since_last_s: 119, ..FailedReturns::default() };
        let old = FailedReturns { since_first_s: 3_600, ..twice };

        assert_eq!(twice.next(), NextReturn::Later);
        assert_eq!(FailedReturns { since_last_s: 120, ..twice }.next(), NextReturn::Now);
        assert_eq!(FailedReturns { passed_between: true, ..twice }.next(), NextReturn::AfterRevoke);
        assert_eq!(old.next(), NextReturn::AfterRevoke);
        assert_eq!(FailedReturns { passed_since: true, ..old }.next(), NextReturn::Now);
    }
}
