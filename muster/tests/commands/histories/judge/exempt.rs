//! What the judge does not demand, because Muster does not follow these edits of people. No other file has such an exemption.
//!
//! To demand one of them, let its function return `false`.

use crate::histories::branch::Cause;
use crate::histories::files::{File, Place};
use crate::histories::seen::Seen;

/// Holds, numbers and the history stay at the old path of a moved file.
pub fn other_path(one: File, other: File) -> bool {
    one != other
}

/// After a person has written, removed or moved an entry, `accesses` and `revoke` do not know it, and its end may be lost.
/// `adopt` does not take over its role, and takes the entry of a person who is locked out.
pub fn entry_by_hand(seen: &Seen, access: Place) -> bool {
    seen.entries_of(access).into_iter().any(|entry| seen.branch.was_touched(entry, 0))
}

/// The history is not corrected after the merge of a batch has undone a force-push.
pub fn history(seen: &Seen, place: Place) -> bool {
    let mut pushes = seen.branch.after(0).filter(|state| state.cause == Cause::ForcePush && state.changed.contains(&place));
    pushes.any(|push| seen.branch.after(push.at).any(|state| state.cause == Cause::OutdatedBatch))
}
