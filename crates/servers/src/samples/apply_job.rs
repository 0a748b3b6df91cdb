//! The job that applies one file of the samples. It changes nothing: it only reports its check on each commit of the target branch.
//!
//! The branch does not become red by it. Gitea does not require this check, and the stand-in keeps statuses apart from pipelines.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::gitea::{Status, User};
use crate::gitlab::PipelineStatus;
use crate::sample::{SampleForge, TARGET_BRANCH};

/// `story.yaml` has the same check, file and tag.
const CHECK: &str = "deploy/pay";
const FILE: &str = "apps/production/pay.yaml";
const BAD_TAG: &str = "v6";
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The job in the background. It ends when this is dropped.
pub struct ApplyJob {
    task: JoinSet<()>,
}

impl ApplyJob {
    #[must_use]
    pub fn start(forge: Arc<SampleForge>) -> Self {
        let mut task = JoinSet::new();
        task.spawn(run(forge));
        Self { task }
    }

    /// Returns when the job has dropped its reference to the forge.
    pub async fn stop(mut self) {
        self.task.shutdown().await;
    }
}

async fn run(forge: Arc<SampleForge>) {
    let mut reported = HashSet::new();
    loop {
        if let Err(error) = report_new_commits(&forge, &mut reported).await {
            tracing::warn!("the apply job tries again: {error:#}");
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn report_new_commits(forge: &SampleForge, reported: &mut HashSet<String>) -> Result<()> {
    let branch = format!("refs/heads/{TARGET_BRANCH}");
    let commits = forge.git(&["rev-list", "--first-parent", "--reverse", &branch]).await?;
    for commit in commits.lines() {
        if !reported.contains(commit) {
            report(forge, commit).await?;
            reported.insert(commit.to_owned());
        }
    }
    Ok(())
}

async fn report(forge: &SampleForge, commit: &str) -> Result<()> {
    let fails = has_bad_tag(forge, commit).await?;
    match forge {
        SampleForge::StandIn { stand_in, .. } => {
            let status = if fails { PipelineStatus::Failed } else { PipelineStatus::Success };
            stand_in.report_status(TARGET_BRANCH, commit, CHECK, status);
        }
        SampleForge::Gitea { repository, .. } => {
            let status = if fails { Status::Failure } else { Status::Success };
            let body = json!({ "context": CHECK, "state": status });
            repository.call(User::Admin, "POST", &format!("/statuses/{commit}"), body).await?.ok()?;
        }
    }
    Ok(())
}

async fn has_bad_tag(forge: &SampleForge, commit: &str) -> Result<bool> {
    if forge.git(&["ls-tree", commit, "--", FILE]).await?.is_empty() {
        return Ok(false);
    }
    let text = forge.git(&["cat-file", "blob", &format!("{commit}:{FILE}")]).await?;
    Ok(serde_saphyr::from_str::<Value>(&text).is_ok_and(|values| values["image"]["tag"] == BAD_TAG))
}
