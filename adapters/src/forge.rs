//! The forges that Muster works with. Each has one folder with its client and its webhook reader.

mod checks;
mod differences;
mod git;
pub mod gitea;
pub mod github;
pub mod gitlab;
mod http;
mod kept;
mod kind;
mod new_branch;
mod optional;
mod own_merge;
mod remembered;
mod resuming;
pub mod webhook;

pub use http::ForgeOptions;
pub use http::address::BadForgeOptions;
pub use http::probe::{CallProbe, Moment};
pub use http::rate_limit::retry_after_s;
pub use kind::ForgeKind;
pub use pipeline::forge::*;
