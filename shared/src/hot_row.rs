//! Merges concurrent operations on one popular row: one lock and one commit for all operations that wait at the same time.
//!
//! A [`Merger`] accepts operations on rows of one kind, a [`HotRow`]. Operations that wait in one process form a
//! group ([`Groups`]). Its leader takes the row's lock, applies them in their order and commits once. The row's lock
//! orders the processes. Verdicts are given only after the commit; a failed group changes nothing.
//!
//! [`Counters`] is such a kind: numbers between two bounds. Requests for one target also form groups
//! ([`crate::transactions::admit::Admissions`]). `shared/COUNTERS.md` has an example, which is this module's documentation test.
#![cfg_attr(doctest, doc = include_str!("../COUNTERS.md"))]

mod counters;
mod fold;
mod groups;
mod merge;
mod merger;
mod rows;

use crate::packet::Statement;
pub use counters::{Addition, CounterRow, Counters};
pub use fold::{Counter, Verdict};
pub use groups::{Drawn, Groups, Limits, Unanswered, Work};
pub use merge::{Applied, HotRow, Locked, Patience};
pub use merger::{Merger, Merging, Mode};
pub(crate) use rows::Rows;

const NOTE_GROUP: &str = "/* hot_row.note_group */ \
    INSERT INTO hot_row (row_key, group_last, group_max, groups_merged, operations, merged_at) VALUES (?, ?, ?, 1, ?, CURRENT_TIMESTAMP(6)) \
    ON DUPLICATE KEY UPDATE group_last = ?, group_max = GREATEST(group_max, ?), groups_merged = groups_merged + 1, \
        operations = operations + ?, merged_at = CURRENT_TIMESTAMP(6), version = version + 1";

/// Counts a group of this size for `hot_row_stats`. Written under the row's lock.
pub(crate) fn note_group(row: &str, size: u64) -> Statement {
    (NOTE_GROUP, (row, size, size, size, size, size, size).into())
}
