//! Isolates the members that make the pipeline fail: the batch is halved until one member fails alone and is convicted.

use crate::state::Action;

/// After a batch failed by its content: the number of its suspects that the next claim may take together.
///
/// `members`: number of members of the batch, at least two. `attempts`: number of content failures of this member, including this one. At
/// `attempts_max` the member is tried alone. Up to three suspects are also tried alone: with one bad member, halving needs as many
/// pipelines, and with two bad members it needs more.
pub fn peer_limit(members: usize, attempts: u64, attempts_max: u64) -> u64 {
    if attempts >= attempts_max || members <= 3 { 1 } else { members.div_ceil(2) as u64 }
}

/// As [`peer_limit`], for the remaining suspects after other suspects of the same batch have merged. At least one of the remaining ones is
/// bad.
pub fn limit_of_rest(rest: usize) -> u64 {
    (rest / 2).max(1) as u64
}

/// After this many failures, a member stays a suspect even if the errors name only other members: they may mislead each time.
const CLEARED_MAX: u64 = 3;

/// Whether a member goes on with the new requests if the errors name only other members. The arguments are those of [`peer_limit`].
pub fn is_cleared(attempts: u64, attempts_max: u64) -> bool {
    attempts <= CLEARED_MAX && attempts < attempts_max
}

/// Numbers of members of a batch that failed by its content, by action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Members {
    pub grants: usize,
    pub revokes: usize,
}

impl Members {
    /// As [`peer_limit`], for a batch with several members. The next claim takes all its revokes without the grants, because the cause is
    /// usually a grant.
    pub fn peer_limit(self, action: Action, attempts: u64, attempts_max: u64) -> u64 {
        match action {
            Action::Revoke if self.grants > 0 && attempts < attempts_max => self.revokes as u64,
            Action::Revoke => peer_limit(self.revokes, attempts, attempts_max),
            Action::Grant | Action::Change => peer_limit(self.grants, attempts, attempts_max),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grants_and_revokes_of_a_failed_batch_are_halved_separately() {
        let limits = |grants, revokes| {
            let members = Members { grants, revokes };
            (members.peer_limit(Action::Grant, 1, 8), members.peer_limit(Action::Revoke, 1, 8))
        };
        assert_eq!((limits(11, 5), limits(1, 1), limits(0, 5), limits(6, 0).0), ((6, 5), (1, 1), (1, 3), 3));
        assert_eq!(Members { grants: 11, revokes: 5 }.peer_limit(Action::Revoke, 8, 8), 1);
    }

    #[test]
    fn halving_reaches_one_request_within_the_allowed_attempts() {
        for max_requests in 1_usize..=1000 {
            let attempts_max = (max_requests as f64).log2().ceil() as u64 + 1;
            let mut members = max_requests;
            let mut attempts = 0;
            while members > 1 {
                attempts += 1;
                assert!(attempts < attempts_max, "{max_requests} is halved without reaching the limit");
                members = peer_limit(members, attempts, attempts_max) as usize;
            }
        }
    }

    #[test]
    fn a_request_that_failed_too_often_is_tried_alone() {
        assert_eq!((peer_limit(64, 1, 8), peer_limit(64, 8, 8), peer_limit(4, 1, 8), peer_limit(3, 1, 8)), (32, 1, 2, 1));
    }
}
