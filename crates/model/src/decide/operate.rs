//! What the actions of operators decide.

pub mod forgotten;
pub mod tally;
