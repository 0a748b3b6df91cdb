//! Tests of the crate `places`, through its public functions.
#![allow(clippy::unwrap_used)]

mod batches;
mod blocks;
mod cases;
mod chains;
mod file_kinds;
mod language;
mod refusals;
mod repository;
mod roles;
mod templates;
