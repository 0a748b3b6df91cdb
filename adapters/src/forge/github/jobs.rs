//! Jobs of GitHub Actions: why they failed, a new run, and their cancellation. Statuses and the checks of other Apps cannot run again.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::json;

use super::calls::says;
use super::repository::Repository;
use crate::forge::checks::{Check, CheckState};
use crate::forge::{ForgeError, ForgeResult, JobFailure, Rerun};

/// The step in which a runner prepares itself.
const SET_UP: &str = "Set up job";

#[derive(Deserialize)]
struct Jobs {
    jobs: Vec<Step>,
}

/// A job, or one of its steps.
#[derive(Deserialize)]
struct Step {
    name: String,
    conclusion: Option<String>,
    run_attempt: Option<u64>,
    #[serde(default)]
    steps: Vec<Step>,
}

impl Step {
    fn has_failed(&self) -> bool {
        self.conclusion.as_deref() == Some("failure")
    }
}

impl Repository<'_> {
    /// The required checks that have ended without passing.
    async fn ended_badly(&self, commit: &str) -> ForgeResult<Vec<Check>> {
        let names = self.rules().await?.checks;
        let mut checks = self.checks(commit, &names).await?.of_merge(self.project).required;
        checks.retain(|check| check.state >= CheckState::Canceled);
        Ok(checks)
    }

    /// The jobs of the run's last attempt.
    async fn jobs(&self, run: u64) -> ForgeResult<Vec<Step>> {
        self.all("list jobs", &format!("actions/runs/{run}/jobs"), |page: Jobs| page.jobs).await
    }

    /// No field gives the reason of a failure. A job without a failed step of the project has lost its runner, or never got one.
    pub async fn job_failure(&self, commit: &str) -> ForgeResult<JobFailure> {
        let mut runs = Vec::new();
        let mut reasons = Vec::new();
        for check in self.ended_badly(commit).await? {
            match (check.state, check.run) {
                (CheckState::Failed, None) => return Ok(JobFailure::ScriptWithoutRerun),
                (CheckState::Failed, Some(run)) => {
                    let mut failed = self.jobs(run).await?;
                    failed.retain(|job| job.has_failed() && (job.name == check.name || check.cause.as_ref() == Some(&job.name)));
                    match failed.iter().find(|job| !job.steps.iter().any(|step| step.has_failed() && step.name != SET_UP)) {
                        Some(job) => reasons.push(format!("no failed step in the check {}", job.name)),
                        None => runs.extend(failed.iter().map(|job| job.run_attempt.unwrap_or(1))),
                    }
                }
                _ => reasons.push(match &check.cause {
                    Some(cause) => format!("a cancellation or a fault of the check {cause}"),
                    None => format!("{} of the check {}", check.word, check.name),
                }),
            }
        }
        Ok(match runs.into_iter().min() {
            Some(runs) => JobFailure::Script { runs },
            None if reasons.is_empty() => JobFailure::Running,
            None => JobFailure::Infrastructure { reasons: reasons.join(", ") },
        })
    }

    pub async fn run_again(&self, commit: &str) -> ForgeResult<Rerun> {
        let runs: Option<BTreeSet<u64>> = self.ended_badly(commit).await?.into_iter().map(|check| check.run).collect();
        let Some(runs) = runs else { return Ok(Rerun::Impossible) };
        for run in runs {
            match self.post("run the failed jobs again", &format!("actions/runs/{run}/rerun-failed-jobs"), json!({})).await {
                Ok(reply) if reply.is_success() => {}
                Ok(reply) => return Err(reply.unexpected()),
                Err(ForgeError::Unauthorized { detail, .. }) if says(&detail, &["already running"]) => {
                    return Err(ForgeError::Busy { detail });
                }
                // The run is too old, or has had all its attempts.
                Err(ForgeError::Unauthorized { detail, .. }) if says(&detail, &["retry", "retried", "rerun", "re-run"]) => {
                    return Ok(Rerun::Impossible);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Rerun::Started)
    }

    /// A run that has just ended gives 409, which needs nothing.
    pub async fn cancel_runs(&self, commit: &str) -> ForgeResult<()> {
        let checks = self.checks(commit, &BTreeSet::new()).await?.optional;
        let runs: BTreeSet<u64> =
            checks.into_iter().filter(|check| check.state == CheckState::Underway).filter_map(|check| check.run).collect();
        for run in runs {
            self.post("cancel a run", &format!("actions/runs/{run}/cancel"), json!({})).await?;
        }
        Ok(())
    }
}
