//! Guarded transactions, one in each file.

// The life of a request.
pub mod admit;
pub mod claim;
pub mod settle;
pub mod sweep;

// What builds on it.
pub mod access;
pub mod operate;
pub mod values;

// Parts that several of these use.
pub mod called;
pub mod command;
pub mod deliveries;
mod gates;
mod outdated_values;
pub mod seats;

// Programs that use this library import these paths.
#[doc(hidden)]
pub use self::{
    access::{adopt, bind, end_absent, forget, names, review, set_lockout},
    admit::{proposals, withdraw},
    operate::{commanded, pause, record_command, set_partition, set_target, store_rules},
    settle::{
        accept_head, batch_row, begin_fail, block, close_failed, fail, fail_as_ordered, members, note_merge_attempt, note_progress, rearm,
        reconcile_late_merge, record_merge_request, record_render, recover, settling, succeed, unblock,
    },
    sweep::{announce_ends, announce_overdue, note_forge, note_targets, purge},
    values::{expect_apply, note_head, record_apply, release_hold},
};
