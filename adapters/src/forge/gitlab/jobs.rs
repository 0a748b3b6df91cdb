//! Finds out why a pipeline failed, and runs its failed jobs again.

mod output;

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::json;

use super::repository::Repository;
use super::route::with_query;
use crate::forge::{ForgeError, ForgeResult, JobFailure, ProjectRef};

/// The only `failure_reason` that comes from a project's own script. All other reasons are about runners, quotas, time limits or GitLab. A
/// reason that this version does not know counts as one of these.
const SCRIPT: &str = "script_failure";

/// Pipelines read for one verdict, at most: a child pipeline may have children.
const MOST_PIPELINES: usize = 10;

/// Statuses of a pipeline that continues without a person.
const UNDERWAY: [&str; 5] = ["created", "waiting_for_resource", "preparing", "pending", "running"];

/// The filter for failed jobs.
const FAILED: (&str, &str) = ("scope[]", "failed");

/// Reasons listed in a message, at most.
const MOST_REASONS: usize = 10;

#[derive(Debug, Deserialize)]
struct Job {
    #[serde(default)]
    id: u64,
    web_url: Option<String>,
    /// Of a status that another system has reported.
    target_url: Option<String>,
    description: Option<String>,
    #[serde(default)]
    name: String,
    #[serde(default)]
    status: String,
    allow_failure: Option<bool>,
    failure_reason: Option<String>,
    /// Of a trigger job: the pipeline that it started.
    downstream_pipeline: Option<Downstream>,
}

#[derive(Debug, Deserialize)]
struct Downstream {
    id: u64,
    project_id: Option<u64>,
    #[serde(default)]
    status: String,
}

#[derive(Debug, Deserialize)]
struct Details {
    #[serde(default)]
    sha: String,
    status: String,
    yaml_errors: Option<String>,
}

impl Job {
    fn counts(&self) -> bool {
        self.status == "failed" && self.allow_failure != Some(true)
    }

    fn is_script(&self) -> bool {
        self.counts() && self.failure_reason.as_deref() == Some(SCRIPT)
    }
}

/// The failures of a pipeline and of its child pipelines.
#[derive(Default)]
struct Failures {
    /// The pipelines that have failed jobs of their own, with these jobs.
    pipelines: Vec<(ProjectRef, u64, Vec<Job>)>,
    /// Trigger jobs that failed without a failed child pipeline.
    triggers: Vec<Job>,
    /// A child pipeline runs again. GitLab updates the status of its parent a moment later.
    has_running_child: bool,
}

impl Repository<'_> {
    /// The children of a pipeline are read only if it has no failed job of its own.
    async fn failures(&self, pipeline: u64) -> ForgeResult<Failures> {
        let mut found = Failures::default();
        let mut queue = vec![(self.project.clone(), pipeline)];
        for _ in 0..MOST_PIPELINES {
            let Some((project, pipeline)) = queue.pop() else { break };
            let jobs = self.gitlab.repository(&project).jobs(pipeline, "jobs", &[FAILED]).await?;
            if jobs.iter().any(Job::counts) {
                found.pipelines.push((project, pipeline, jobs));
                continue;
            }
            for trigger in self.gitlab.repository(&project).jobs(pipeline, "bridges", &[]).await? {
                match &trigger.downstream_pipeline {
                    Some(child) if trigger.status != "success" && UNDERWAY.contains(&child.status.as_str()) => {
                        found.has_running_child = true
                    }
                    _ if !trigger.counts() => {}
                    Some(child) if child.status == "failed" => {
                        queue.push((ProjectRef { id: child.project_id.or(project.id), ..project.clone() }, child.id));
                    }
                    _ => found.triggers.push(trigger),
                }
            }
        }
        Ok(found)
    }

    /// Reads the failed jobs, including those of child pipelines. If a pipeline failed without a failed job, the statuses
    /// that other systems reported for its commit decide.
    pub async fn job_failure(&self, pipeline: u64) -> ForgeResult<JobFailure> {
        let found = self.failures(pipeline).await?;
        let mut runs: Option<u64> = None;
        for (project, pipeline, jobs) in found.pipelines.iter().filter(|(_, _, jobs)| jobs.iter().any(Job::is_script)) {
            let all = self.gitlab.repository(project).jobs(*pipeline, "jobs", &[FAILED, ("include_retried", "true")]).await?;
            runs = runs.into_iter().chain(least_runs(jobs, &all)).min();
        }
        let failed = found.pipelines.iter().flat_map(|(_, _, jobs)| jobs).chain(&found.triggers).filter(|job| job.counts());
        let reasons: BTreeSet<&str> = failed.map(|job| job.failure_reason.as_deref().unwrap_or("unknown_failure")).collect();
        match runs {
            Some(runs) => Ok(JobFailure::Script { runs }),
            None if !reasons.is_empty() => {
                Ok(JobFailure::Infrastructure { reasons: reasons.into_iter().take(MOST_REASONS).collect::<Vec<_>>().join(", ") })
            }
            None if found.has_running_child => Ok(JobFailure::Running),
            None => self.without_jobs(pipeline).await,
        }
    }

    /// A pipeline without jobs fails if GitLab cannot read its configuration, or if a system outside GitLab rejects the commit.
    async fn without_jobs(&self, pipeline: u64) -> ForgeResult<JobFailure> {
        let reply = self.get("read a pipeline", &format!("pipelines/{pipeline}")).await?;
        let details: Details = self.required(&reply, &format!("pipeline {pipeline}"))?;
        if details.status != "failed" {
            return Ok(JobFailure::Running);
        }
        if let Some(errors) = details.yaml_errors.filter(|errors| !errors.is_empty()) {
            return Ok(JobFailure::Infrastructure { reasons: format!("the CI configuration cannot be read: {errors}") });
        }
        let reply = self.get("list commit statuses", &statuses_of(&details.sha, pipeline)).await?;
        let statuses: Vec<Job> = match reply.status {
            200 => reply.parse()?,
            404 => Vec::new(),
            _ => return Err(reply.unexpected()),
        };
        Ok(if statuses.iter().any(Job::counts) {
            // Only the system that reported the failure can run it again.
            JobFailure::Script { runs: u64::MAX }
        } else {
            JobFailure::Infrastructure { reasons: "GitLab shows no failed job".to_owned() }
        })
    }

    /// `kind` is `jobs` or `bridges`. GitLab 19.2 deprecates `bridges` for `trigger_jobs`, which older versions lack.
    /// Runs that a later run of the same job replaced are listed only with the filter `include_retried`.
    async fn jobs(&self, pipeline: u64, kind: &str, filters: &[(&str, &str)]) -> ForgeResult<Vec<Job>> {
        let query = [filters, &[("per_page", "100")]].concat();
        let reply = self.get("list jobs", &with_query(&format!("pipelines/{pipeline}/{kind}"), &query)).await?;
        self.required(&reply, &format!("pipeline {pipeline}"))
    }

    /// Retries the pipelines that contain the failed jobs, because the retry of a parent does not run its trigger jobs again.
    pub async fn run_again(&self, pipeline: u64) -> ForgeResult<()> {
        let found = self.failures(pipeline).await?;
        // A cancelled pipeline has no failed job.
        if found.pipelines.is_empty() {
            return self.retry(pipeline).await;
        }
        for (project, pipeline, _) in &found.pipelines {
            self.gitlab.repository(project).retry(*pipeline).await?;
        }
        Ok(())
    }

    /// GitLab runs each failed job again once at most, however often it is asked: a job that runs again is no longer failed.
    async fn retry(&self, pipeline: u64) -> ForgeResult<()> {
        let reply = self.post("run a pipeline again", &format!("pipelines/{pipeline}/retry"), &json!({})).await?;
        match reply.status {
            // 409: it is already being run again.
            200..300 | 409 => Ok(()),
            400 | 422 => Err(ForgeError::Refused { detail: reply.text() }),
            _ => Err(self.write_error(&reply, &format!("pipeline {pipeline}"))),
        }
    }
}

fn statuses_of(commit: &str, pipeline: u64) -> String {
    format!("repository/commits/{commit}/statuses?pipeline_id={pipeline}")
}

/// Looks at the jobs with a last run that failed by its script. Returns the number of failures of the job that failed least often.
fn least_runs(last: &[Job], all: &[Job]) -> Option<u64> {
    let times = |name: &str| all.iter().filter(|job| job.name == name).count() as u64;
    last.iter().filter(|job| job.is_script()).map(|job| times(&job.name).max(1)).min()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn runs_of_a_job_are_counted_by_its_name() {
        let jobs = |value| serde_json::from_value::<Vec<Job>>(value).unwrap();
        let last = jobs(json!([
            {"name": "lint", "status": "failed", "failure_reason": "script_failure", "allow_failure": false},
            {"name": "docs", "status": "failed", "failure_reason": "script_failure", "allow_failure": true},
            {"name": "scan", "status": "failed", "failure_reason": null, "allow_failure": null},
        ]));
        let all = jobs(json!([{"name": "lint"}, {"name": "lint"}, {"name": "docs"}]));
        assert_eq!((least_runs(&last, &all), least_runs(&last[1..], &all)), (Some(2), None));
        assert_eq!(last.iter().filter(|job| job.counts()).count(), 2);
    }
}
