//! Decides which marks no rule needs any more. An admission deletes them from its files, so a file keeps few marks.

use super::{Mark, Stage};
use crate::state::OperationStatus;

/// Of the changes of a place that have not landed and cannot be recovered, a file keeps this many.
pub const UNLANDED_MAX: usize = 50;

/// `all`: the marks of its file.
pub fn is_obsolete(mark: &Mark, all: &[Mark]) -> bool {
    match mark.stage() {
        Stage::Proposed | Stage::Waiting | Stage::InBatch => false,
        Stage::Replaced => has_too_many_successors(mark, all),
        Stage::Landed if mark.holds => false,
        Stage::Landed => is_overwritten(mark, all) || mark.sequence.is_none() && !has_older_unlanded(mark, all),
        Stage::Failed => mark.is_old,
        // An operator can let it wait again.
        Stage::Ended if mark.status == Some(OperationStatus::Rejected) => mark.is_old,
        // Only the next run of a job needs an ended run.
        Stage::Ended => {
            mark.is_old
                || mark.own_sequence().is_none()
                || is_overwritten(mark, all)
                || has_later_run(mark, all)
                || has_too_many_successors(mark, all)
        }
    }
}

fn successors<'m>(mark: &'m Mark, all: &'m [Mark]) -> impl Iterator<Item = &'m Mark> {
    all.iter().filter(|later| later.created_at > mark.created_at && later.sets(mark))
}

/// Whether a later change has landed on all its places, and refuses all changes that this mark would refuse.
fn is_overwritten(mark: &Mark, all: &[Mark]) -> bool {
    let has_its_number = |later: &Mark| {
        let has_same_scope = if mark.is_of_place { later.is_of_place } else { mark.has_pair_of(later) && !later.is_inherited };
        has_same_scope && (later.sequence, later.is_inherited) >= (mark.sequence, mark.is_inherited)
    };
    successors(mark, all)
        .filter(|later| later.stage() == Stage::Landed && later.asked_at >= mark.asked_at)
        .any(|later| mark.sequence.is_none() || has_its_number(later))
}

/// Whether an older change of one of its places can still come back: by a round, an approval, an operator, or the next run of its job.
fn has_older_unlanded(mark: &Mark, all: &[Mark]) -> bool {
    all.iter()
        .any(|older| older.asked_at < mark.asked_at && older.stage() != Stage::Landed && older.touches(mark) && !is_obsolete(older, all))
}

/// Whether a later run has stored the age and the head of this run.
fn has_later_run(mark: &Mark, all: &[Mark]) -> bool {
    successors(mark, all).any(|run| mark.is_same_job(run) && run.content.is_none() && run.asked_at <= mark.asked_at)
}

fn has_too_many_successors(mark: &Mark, all: &[Mark]) -> bool {
    successors(mark, all).filter(|later| later.stage() == mark.stage()).count() >= UNLANDED_MAX
}
