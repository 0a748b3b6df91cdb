//! Batches and their members.

pub mod batch;
pub mod batches;
pub mod convictions;
pub mod corrections;
pub mod deaths;
pub mod events;
pub mod failed;
pub mod looks;
mod objectors;
pub mod red_target;
pub mod rejected;
pub mod requesters;
