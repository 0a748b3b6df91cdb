//! Periodic work: follows branches, announces what is due, and removes old rows.

pub mod advance_branch;
pub mod announce_due;
pub mod announce_ends;
pub mod announce_overdue;
pub mod note_branch;
pub mod note_forge;
pub mod note_targets;
pub mod note_work;
pub mod purge;
pub mod tally_merges;
