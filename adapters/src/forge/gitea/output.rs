//! What the failed checks of a commit have said: their descriptions, and the logs of Gitea Actions. The page of a status is never read.

use serde::Deserialize;

use super::repository::Repository;
use crate::forge::http::client::logs::JOBS_MAX;
use crate::forge::{ForgeResult, JobOutput};

/// A run or a job of Actions.
#[derive(Deserialize)]
struct Page {
    id: u64,
    html_url: String,
}

#[derive(Deserialize)]
struct Pages {
    #[serde(alias = "workflow_runs")]
    jobs: Option<Vec<Page>>,
}

/// The end of the address of a run or a job, such as `12/jobs/0`. Its numbers count within the repository and the run.
pub(super) fn place(url: &str) -> Option<&str> {
    url.split_once("/actions/runs/").map(|(_, place)| place)
}

impl Repository<'_> {
    pub async fn job_output(&self, commit: &str) -> ForgeResult<Vec<JobOutput>> {
        let checks = self.head_checks(commit, &self.target().await?).await?.checks;
        let mut all = Vec::new();
        for check in checks.failed().take(JOBS_MAX) {
            let job = match check.url.as_deref().and_then(place) {
                Some(place) if check.job.is_some() => self.job_at(commit, place).await,
                _ => None,
            };
            let log = match job {
                Some(id) => self.gitea.client.log(&self.route(&format!("actions/jobs/{id}/logs"))).await,
                None => String::new(),
            };
            all.push(JobOutput { name: check.name.clone(), url: check.url.clone(), messages: check.description.clone(), log });
        }
        Ok(all)
    }

    /// Gitea 1.25 lists runs only for an owner of the repository, so the list is read only if the run's number is not its id. Older servers
    /// and Forgejo lack these routes.
    async fn job_at(&self, commit: &str, job: &str) -> Option<u64> {
        let number: u64 = job.split('/').next()?.parse().ok()?;
        let jobs = |run: u64| format!("actions/runs/{run}/jobs?status=failure&limit=50");
        if let Some(id) = self.id_at(&jobs(number), job).await {
            return Some(id);
        }
        let run = self.id_at(&format!("actions/runs?head_sha={commit}&limit=50"), &number.to_string()).await?;
        self.id_at(&jobs(run), job).await
    }

    async fn id_at(&self, route: &str, wanted: &str) -> Option<u64> {
        let pages = self.find::<Pages>("list jobs", route).await.inspect_err(|error| tracing::warn!(event = "job_output_unread", %error));
        let pages = pages.ok()??.jobs?;
        pages.into_iter().find(|page| place(&page.html_url) == Some(wanted)).map(|page| page.id)
    }
}
