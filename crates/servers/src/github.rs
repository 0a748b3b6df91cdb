//! A small stand-in for GitHub Enterprise Server over a real bare Git repository, for tests.
//!
//! It has only the routes and GraphQL operations that the adapter uses. If `GITHUB_CALLS` names a folder, it writes each call with its
//! answer there, and `make test-github` validates them against GitHub's published schemas. The schemas lack the texts of errors.

mod comments;
mod git_data;
mod graphql;
mod labels_and_reviewers;
mod lag;
mod pulls;
mod rest;
mod server;
mod sign_in;
mod world;

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};
use tempfile::TempDir;
use tokio::sync::{Mutex, MutexGuard};
use tokio::task::JoinHandle;

use crate::gitlab::repo::Repo;
pub use world::{APP_ID, CHECK, Check, PERSON, PROJECT, PROJECT_ID, Pull, Refusal, TOKEN, World};

/// It ends when it is dropped.
pub struct StandIn {
    url: String,
    world: Arc<Mutex<World>>,
    server: JoinHandle<()>,
    _folder: TempDir,
}

impl StandIn {
    /// Starts on a free port of loopback. A ruleset requires [`CHECK`] on the branch `main`.
    ///
    /// # Errors
    /// If Git is missing, or no port is free.
    pub async fn start() -> Result<Self> {
        let folder = tempfile::tempdir().context("no folder for the repository could be made")?;
        let repo = Repo::open_or_create(&folder.path().join("access.git"), "main", &world::signature(PERSON)).await?;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}", listener.local_addr()?);
        let record =
            crate::environment::variable("GITHUB_CALLS").map(|calls| Path::new(&calls).join(format!("{}.jsonl", uuid::Uuid::now_v7())));
        let world = Arc::new(Mutex::new(World::new(repo, url.clone(), record)));
        let router = axum::Router::new().fallback(server::answer).with_state(world.clone());
        let server = tokio::spawn(async move { drop(axum::serve(listener, router).await) });
        Ok(Self { url, world, server, _folder: folder })
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// The stand-in answers no call while this is held.
    pub async fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().await
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        self.server.abort();
    }
}
