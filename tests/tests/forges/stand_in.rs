//! The GitLab stand-in, called over HTTP as the adapter calls it; `git log` in its repository shows what really happened.

#![allow(clippy::unwrap_used)] // A test says what went wrong by failing.

mod admin;
mod cycle;
mod faults;
mod forge;
mod graphql;
mod pages;
mod races;
mod reads;
mod refusals;
mod settings;
mod trouble;
mod webhooks;
