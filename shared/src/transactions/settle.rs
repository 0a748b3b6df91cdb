//! Takes a claimed batch to its end. [`succeed`] and [`fail`] free its slot.

pub mod accept_head;
pub mod batch_row;
pub mod begin_fail;
pub mod block;
pub mod close_failed;
pub mod fail;
pub mod fail_as_ordered;
pub mod members;
pub mod note_look;
pub mod note_merge_attempt;
pub mod note_progress;
pub mod rearm;
pub mod reconcile_late_merge;
pub mod record_merge_request;
pub mod record_render;
pub mod recover;
pub mod settling;
pub mod succeed;
mod suspects;
pub mod unblock;
