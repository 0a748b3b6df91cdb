//! The GitLab adapter against the stand-in, with real HTTP, real Git, and every wrong answer that was observed in GitLab.
#![allow(clippy::unwrap_used)]

mod commits;
mod contains;
mod files;
mod journey;
mod limits;
mod merge_requests;
mod merging;
mod pipelines;
mod preflight;
mod squashing;
mod tomorrow;
mod trial;
mod withdraw;
mod world;
