//! The sample project of the demos, and the forge that serves it.

use std::time::Duration;

use anyhow::Result;
use rand::distr::{Alphanumeric, SampleString};

use crate::gitlab::{Options, PipelinePlan, StandIn};
use crate::places::RunFolder;

/// The project of the stand-in forge.
pub const PROJECT: &str = "acme/access";
pub const PROJECT_ID: u64 = 42;
pub const TARGET_BRANCH: &str = "main";

/// The stand-in for GitLab on a free port, with the folder of its repository and its token.
///
/// # Errors
/// If the repository cannot be created, or no port is free.
pub async fn start_stand_in(pipeline_takes: Duration) -> Result<(StandIn, RunFolder, String)> {
    let token = secret();
    let folder = RunFolder::create("repository")?;
    let stand_in = StandIn::start(Options {
        repository: folder.path().join("access.git"),
        project: PROJECT.to_owned(),
        project_id: PROJECT_ID,
        target_branch: TARGET_BRANCH.to_owned(),
        token: token.clone(),
        webhook: None,
        pipeline: PipelinePlan::pass(pipeline_takes),
        bind: ([127, 0, 0, 1], 0).into(),
    })
    .await?;
    Ok((stand_in, folder, token))
}

/// A random secret for the parts of one run.
#[must_use]
pub fn secret() -> String {
    Alphanumeric.sample_string(&mut rand::rng(), 32)
}
