//! Decisions as pure functions. They read only their arguments and change nothing.
//!
//! They have the groups of the transactions in `shared`.

pub mod access;
pub mod admit;
pub mod claim;
pub mod operate;
pub mod settle;
pub mod values;
