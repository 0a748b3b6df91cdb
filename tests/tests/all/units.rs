//! Unit tests of crates that have only a few. A test inside a crate would make cargo compile the crate twice.

mod api;
mod demo;
mod ops;
mod outcomes;
mod pipeline;
mod servers;
