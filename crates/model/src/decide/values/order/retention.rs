//! Decides which marks no rule needs any more. An admission deletes them from its files, so a file keeps few marks.

use super::{Mark, Stage};
use crate::state::OperationStatus;

/// For each place, a file keeps this many marks of replaced changes, and this many of changes that ended without landing.
pub const UNLANDED_MAX: usize = 50;

/// `all`: the marks of its file.
pub fn is_obsolete(mark: &Mark, all: &[Mark]) -> bool {
    match mark.stage() {
        Stage::Proposed | Stage::Waiting | Stage::InBatch => false,
        Stage::Replaced => has_too_many_successors(mark, all),
        Stage::Landed if mark.holds || has_ended_failed_hold(mark, all) => false,
        Stage::Landed => is_overwritten(mark, all) || mark.sequence.is_none() && !has_older_unlanded(mark, all),
        Stage::Failed => mark.is_old && !mark.is_hold_in_force(all),
        // An operator can let it wait again, until a later change has landed.
        Stage::Ended if mark.status == Some(OperationStatus::Rejected) => {
            mark.is_old || is_overwritten(mark, all) || has_too_many_successors(mark, all)
        }
        // Only a retry of the same job needs this mark: the retry takes its age and its head.
        Stage::Ended => {
            mark.is_old
                || mark.own_sequence().is_none()
                || is_overwritten(mark, all)
                || has_later_run(mark, all)
                || has_too_many_successors(mark, all)
        }
    }
}

/// Without this mark, that hold would be in force again.
fn has_ended_failed_hold(mark: &Mark, all: &[Mark]) -> bool {
    let mut ends = all.iter().filter(|hold| !hold.is_old && hold.is_in_file_of(mark)).filter_map(|hold| hold.failed_hold_ended_by(all));
    ends.any(|landed| landed.operation_id == mark.operation_id)
}

fn successors<'m>(mark: &'m Mark, all: &'m [Mark]) -> impl Iterator<Item = &'m Mark> {
    all.iter().filter(|later| later.created_at > mark.created_at && later.sets(mark))
}

/// Whether a later change has landed on all its places, and refuses all changes that this mark would refuse. For example, the mark of
/// build 6 refuses build 4, so the mark of build 5 can go.
fn is_overwritten(mark: &Mark, all: &[Mark]) -> bool {
    let has_its_number = |later: &Mark| {
        let has_same_scope = if mark.is_of_place { later.is_of_place } else { mark.has_pair_of(later) && !later.is_inherited };
        has_same_scope && (later.sequence, later.is_inherited) >= (mark.sequence, mark.is_inherited)
    };
    successors(mark, all)
        .filter(|later| later.stage() == Stage::Landed && later.asked_at >= mark.asked_at)
        .any(|later| mark.sequence.is_none() || has_its_number(later))
}

/// Whether an older change of one of its places can still come back: by a round, an approval, an operator, or a retry of its job.
fn has_older_unlanded(mark: &Mark, all: &[Mark]) -> bool {
    all.iter()
        .any(|older| older.asked_at < mark.asked_at && older.stage() != Stage::Landed && older.touches(mark) && !is_obsolete(older, all))
}

/// Whether a retry of the same job has copied the age and the head of this mark.
fn has_later_run(mark: &Mark, all: &[Mark]) -> bool {
    successors(mark, all).any(|run| mark.is_same_job(run) && run.asked_at <= mark.asked_at)
}

fn has_too_many_successors(mark: &Mark, all: &[Mark]) -> bool {
    successors(mark, all).filter(|later| later.stage() == mark.stage()).count() >= UNLANDED_MAX
}
