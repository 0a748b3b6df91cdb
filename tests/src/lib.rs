//! Shared code of the integration tests: a real database for each test, initial states, and faults.
//!
//! Tests report errors by panics: each says what was expected and what was found.

pub mod catalog;
pub mod codes;
pub mod commands;
pub mod crash;
pub mod deadline;
pub mod existing;
pub mod explain;
pub mod forge;
pub mod goals;
pub mod history;
pub mod journey;
pub mod lease;
pub mod logged;
pub mod looks;
pub mod lost;
pub mod mutated;
pub mod points;
pub mod port;
pub mod prepared;
pub mod probes;
pub mod process;
pub mod proxy;
pub mod reviewed;
pub mod rows;
pub mod rules;
pub mod shape;
pub mod sqs;
pub mod statements;
pub mod steps;
pub mod waits;
pub mod world;

pub use commands::*;
pub use world::World;
