//! Releases 0.1.0, 0.2.0 and 0.3.0 have stored pauses without a cause. The beginning of the reason shows it.
//!
//! New pauses begin with the same words, because the commands of these releases read them.

use model::ids::Principal;

use crate::pauses::PauseCause;

/// The beginning of the reason of each pause that an audit orders.
pub const AUDIT_REASON: &str = "the audit found broken";
pub const LOST_BATCHES_REASON: &str =
    "the target branch has batches that the database has lost, as after a restore; `muster doctor` lists them";
pub const LOST_MERGES_REASON: &str = "a force-push has removed merged requests from the target branch; `muster doctor` lists them";

pub fn cause(by: &str, reason: &str) -> PauseCause {
    if !reports_fault(by, reason) {
        PauseCause::Operator
    } else if reason.starts_with(LOST_BATCHES_REASON) {
        PauseCause::LostBatches
    } else if reason.starts_with(LOST_MERGES_REASON) {
        PauseCause::LostMerges
    } else {
        PauseCause::Fault
    }
}

/// Whether a settlement, a round or an audit has ordered a pause that has no [`PauseCause`].
pub fn reports_fault(by: &str, reason: &str) -> bool {
    by == Principal::muster().as_str() || reason.starts_with(AUDIT_REASON)
}
