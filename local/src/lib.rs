//! The local stack of Muster, which replaces the cloud on a developer's machine.
//!
//! Nothing here is deployed. Errors are `anyhow`, because a person reads them on the terminal.

pub mod cloud;
pub mod functions;
pub mod glab;
pub mod interrupt;
pub mod mutants;
pub mod progress;
pub mod rounds;
pub mod stack;
pub mod tools;

pub use migrations;
pub use servers::{apt, environment, gitea, github, gitlab, mysql, places};
