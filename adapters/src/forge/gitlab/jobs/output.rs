//! What the failed jobs of a pipeline have said: their logs, or the descriptions of the statuses of other systems. The page of a status
//! is never read.

use super::{Job, Repository, statuses_of};
use crate::forge::gitlab::route::of_project;
use crate::forge::http::client::logs::JOBS_MAX;
use crate::forge::{ForgeResult, JobOutput};

impl Job {
    fn output(&self, log: String) -> JobOutput {
        let url = self.web_url.clone().or_else(|| self.target_url.clone());
        JobOutput { name: self.name.clone(), url, messages: self.description.clone().unwrap_or_default(), log }
    }
}

impl Repository<'_> {
    pub async fn job_output(&self, pipeline: u64, commit: &str) -> ForgeResult<Vec<JobOutput>> {
        let found = self.failures(pipeline).await?;
        let mut all = Vec::new();
        for (project, _, jobs) in &found.pipelines {
            for job in jobs {
                if job.is_script() && all.len() < JOBS_MAX {
                    all.push(job.output(self.gitlab.client.log(&of_project(project, &format!("jobs/{}/trace", job.id))).await));
                }
            }
        }
        if all.is_empty() {
            let statuses: Vec<Job> = self.get("list commit statuses", &statuses_of(commit, pipeline)).await?.parse()?;
            all.extend(statuses.iter().filter(|status| status.counts()).take(JOBS_MAX).map(|status| status.output(String::new())));
        }
        Ok(all)
    }
}
