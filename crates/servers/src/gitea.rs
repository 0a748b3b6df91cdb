//! A real Gitea on loopback, with three users, fresh repositories and a small CI program.
//!
//! [`Server`] owns the process. [`Gitea`] calls it, also from another process.

mod api;
mod ci;
mod home;
mod repository;
mod runner;
mod server;
mod users;

pub use api::{Gitea, Reply, VARIABLE};
pub use ci::{Checked, Ci, FORBIDDEN_ROLE, RunningCi, check};
pub use repository::{CHECK, Repository, Status};
pub use runner::{Job, JobResult, RUNNER_LABEL, Runner};
pub use server::Server;
pub use users::User;

pub use crate::sample::TARGET_BRANCH;
