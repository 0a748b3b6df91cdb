//! The waiting set, and what a round would take from it.

pub mod changes;
pub mod failures;
pub mod gate;
pub mod plan;
pub mod turns;
pub mod waiting;
