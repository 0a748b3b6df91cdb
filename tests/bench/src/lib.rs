//! Shared code of the benchmarks. They print tables and ratios of one run; no test depends on a speed.

pub mod machine;
pub mod numbers;
pub mod profile;
pub mod report;
pub mod server;
pub mod settings;
