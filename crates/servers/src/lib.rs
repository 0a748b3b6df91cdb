//! Servers that a demo or a test starts on this machine. They listen on loopback, and end with the process that started them.
//!
//! `muster` contains this crate only with its feature `demo`. Errors are `anyhow`, because a person reads them on the terminal.

pub mod gitea;
pub mod github;
pub mod gitlab;
pub mod mysql;
pub mod sample;
pub mod samples;

pub use own_mysql::{apt, conda, environment, places, supervised};
