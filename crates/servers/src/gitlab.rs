//! A stand-in for GitLab over a real bare Git repository.
//!
//! It has the paths, fields, status codes and error bodies of GitLab's REST API v4 (19.x) that the adapter uses, and
//! the one GraphQL query. The real `git` makes the commits and merges, so `git log` in the repository shows what
//! really happened. It is worse than GitLab on purpose: new merge requests are unprepared, arming too early answers
//! 405, and faults and knobs lose answers, drop webhooks and let a merge win over a close.
//!
//! The state outside the repository (merge requests, pipelines) lives as long as the process.
//!
//! Calls below `/_standin` control it, and need no token:
//!
//! - `PATCH knobs` sets late and wrong answers, lost webhooks, rate limits and the project's settings (`knobs.rs`).
//! - `POST faults` cuts, replaces or delays the answer of certain calls, before or after their effect (`faults.rs`).
//! - `PUT chaos` causes random faults. The same seed and calls give the same answers (`chaos.rs`).
//! - `POST scenario` sets all of these at once, and lets people act at certain moments (`scenario.rs`).
//! - The other calls act as a person, plan pipelines, and list calls and webhooks (`admin.rs`).

mod actions;
mod admin;
mod admin_settings;
mod app;
mod chaos;
mod commit_view;
mod connection;
mod errors;
mod faults;
mod graphql;
mod knobs;
mod landing;
mod merge_request;
mod merging;
pub mod pages;
mod paging;
mod params;
mod payload;
mod people;
mod pipeline;
mod rate_limits;
mod refresh;
mod remembered;
pub(crate) mod repo;
mod routes;
mod routes_close;
mod routes_commits;
mod routes_merge;
mod routes_merge_requests;
mod routes_pipelines;
mod routes_project;
mod routes_repository;
mod routes_review;
mod scenario;
mod settings;
pub mod signing;
mod standin;
mod stepping;
pub(crate) mod tree;
mod views;
mod webhook;
mod world;

pub use chaos::{Chaos, Sending};
pub use faults::{Fault, FaultEffect};
pub use knobs::{HookStatus, Knobs};
pub use merge_request::MrState;
pub use pipeline::{PipelinePlan, Status as PipelineStatus};
pub use rate_limits::RateLimits;
pub use scenario::{Scenario, Step, When};
pub use settings::{MergeMethod, Settings, SquashOption};
pub use standin::{Options, StandIn};
pub use webhook::{Delivery, Webhook};
pub use world::{MrView, PipelineView};
