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
