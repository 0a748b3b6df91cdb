//! What the failed jobs of a pipeline have said: their logs, or the descriptions of the statuses of other systems. The page of a status
//! is never read.

use super::{Client, Job, failures, of_project, with_query};
use crate::forge::http::client::logs::JOBS_MAX;
use crate::forge::{ForgeResult, JobOutput, ProjectRef};

impl Job {
    fn output(&self, log: String) -> JobOutput {
        let url = self.web_url.clone().or_else(|| self.target_url.clone());
        JobOutput { name: self.name.clone(), url, messages: self.description.clone().unwrap_or_default(), log }
    }
}

pub(in crate::forge::gitlab) async fn read(
    client: &Client,
    project: &ProjectRef,
    pipeline: u64,
    commit: &str,
) -> ForgeResult<Vec<JobOutput>> {
    let found = failures(client, project, pipeline).await?;
    let mut all = Vec::new();
    for (project, _, jobs) in &found.pipelines {
        for job in jobs {
            if job.is_script() && all.len() < JOBS_MAX {
                all.push(job.output(client.log(&of_project(project, &format!("jobs/{}/trace", job.id))).await));
            }
        }
    }
    if all.is_empty() {
        let route =
            with_query(&of_project(project, &format!("repository/commits/{commit}/statuses")), &[("pipeline_id", &pipeline.to_string())]);
        let statuses: Vec<Job> = client.get("list commit statuses", &route).await?.parse()?;
        all.extend(statuses.iter().filter(|status| status.counts()).take(JOBS_MAX).map(|status| status.output(String::new())));
    }
    Ok(all)
}
