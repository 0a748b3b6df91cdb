//! Decides what to try while the pipeline may fail for everybody, for example because a secret of the CI has expired.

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

/// The state of an outage, as a round needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Trials {
    /// A request that has failed alone may run again: the pause is over, or a person has started the round.
    pub may_repeat: bool,
    /// The repetitions that have failed in this outage.
    pub repetitions: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Hold,
    Revoke,
    Other,
}

/// A waiting request that a trial may take.
#[derive(Debug, Clone, Copy)]
pub struct ForTrial {
    pub kind: Kind,
    pub was_in_batch: bool,
    /// Its trial would be a repetition.
    pub has_failed_alone: bool,
    /// It has failed on the red target branch, which any other request may repair.
    pub waits_for_target: bool,
    /// Its admission, or the end of its last batch.
    pub waits_since: Moment,
}

/// The order of the trials.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    UntriedHold,
    UntriedRevoke,
    UrgentRepetition,
    Untried,
    Repetition,
}

/// The position of the request for the next trial. `None`: each request has failed alone, and waits for the pause.
///
/// Holds and revokes go first, but they get only each second repetition for that reason. So a bad one cannot take all trials.
pub fn choose_trial(waiting: &[ForTrial], trials: Trials) -> Option<usize> {
    let urgent_ones_repeat = trials.repetitions.is_multiple_of(2);
    let rank = |request: &ForTrial| match (request.has_failed_alone, request.kind) {
        (false, Kind::Hold) => Rank::UntriedHold,
        (false, Kind::Revoke) => Rank::UntriedRevoke,
        (false, Kind::Other) => Rank::Untried,
        (true, Kind::Hold | Kind::Revoke) if urgent_ones_repeat => Rank::UrgentRepetition,
        (true, _) => Rank::Repetition,
    };

    let may_run = waiting.iter().enumerate().filter(|(_, request)| trials.may_repeat || !request.has_failed_alone);
    let first = may_run.min_by_key(|(_, request)| (request.waits_for_target, rank(request), request.was_in_batch, request.waits_since));
    first.map(|(at, _)| at)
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

    const NEW: ForTrial =
        ForTrial { kind: Kind::Other, was_in_batch: false, has_failed_alone: false, waits_for_target: false, waits_since: Moment::EPOCH };
    const SUSPECT: ForTrial = ForTrial { was_in_batch: true, ..NEW };
    const TRIED: ForTrial = ForTrial { has_failed_alone: true, ..SUSPECT };

    /// The positions that up to six failing trials take.
    fn trials(requests: &[ForTrial], may_repeat: bool) -> Vec<usize> {
        let mut waiting = requests.to_vec();
        let mut trials = Trials { may_repeat, repetitions: 0 };
        let mut taken = Vec::new();
        for time in 1..=6 {
            let Some(at) = choose_trial(&waiting, trials) else { break };
            trials.repetitions += u64::from(waiting[at].has_failed_alone);
            waiting[at] = ForTrial { kind: waiting[at].kind, waits_since: Moment::EPOCH.plus_us(time), ..TRIED };
            taken.push(at);
        }
        taken
    }

    #[test]
    fn in_a_pause_each_request_that_has_not_failed_alone_gets_one_trial() {
        let revoke = ForTrial { kind: Kind::Revoke, ..NEW };
        let hold = ForTrial { kind: Kind::Hold, ..SUSPECT };
        let tried_hold = ForTrial { kind: Kind::Hold, ..TRIED };
        let on_red = ForTrial { waits_for_target: true, ..hold };

        assert_eq!(trials(&[TRIED, on_red, SUSPECT, NEW, tried_hold, revoke, hold], false), [6, 5, 3, 2, 1]);
    }

    #[test]
    fn revokes_get_the_first_repetition_and_each_second_one() {
        let revoke = ForTrial { kind: Kind::Revoke, ..TRIED };

        assert_eq!(trials(&[TRIED, TRIED, TRIED], true), [0, 1, 2, 0, 1, 2]);
        assert_eq!(trials(&[TRIED, TRIED, revoke], true), [2, 0, 2, 1, 2, 0]);
        assert_eq!(trials(&[revoke, NEW, NEW], true)[..3], [0, 1, 2]);
    }

    #[test]
    fn a_revoke_goes_first_after_an_hour_or_after_a_pass_between_its_failures() {
        let twice = FailedReturns { count: 2, since_first_s: 600, since_last_s: 119, ..FailedReturns::default() };
        let old = FailedReturns { since_first_s: 3_600, ..twice };

        assert_eq!(twice.next(), NextReturn::Later);
        assert_eq!(FailedReturns { since_last_s: 120, ..twice }.next(), NextReturn::Now);
        assert_eq!(FailedReturns { passed_between: true, ..twice }.next(), NextReturn::AfterRevoke);
        assert_eq!(old.next(), NextReturn::AfterRevoke);
        assert_eq!(FailedReturns { passed_since: true, ..old }.next(), NextReturn::Now);
    }
}
