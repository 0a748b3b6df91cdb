//! The values that changes set: their history, holds, numbers and checks.

pub mod expect_apply;
pub mod move_files;
pub mod note_head;
pub mod record_apply;
pub mod record_commits;
pub mod record_found;
pub mod record_layout;
pub mod record_lost;
pub mod record_moves;
pub mod redirect_change;
pub mod release_hold;
pub mod reset_sequence;
