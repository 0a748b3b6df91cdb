//! Tests of the crate `places`, through its public functions.
#![allow(clippy::unwrap_used)]

mod cases;
mod repository;
