//! Compares the accesses of the database with the entries of the branch, and records the differences.
//!
//! The reader of the branch does that for the targets of the changed files. `adopt`, `drift`, `offboard` and the audit do it for all files.

mod carry;
mod compare;
pub mod linked;
mod own_changes;
mod past;
mod record;
pub mod rejected_end;

pub use compare::{Difference, Finding, compare};
pub(crate) use compare::{folded, of_access};
pub use own_changes::compare_own_changes;
pub(crate) use record::note_due;
pub use record::{AT_ONCE, Recorder};
