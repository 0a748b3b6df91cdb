//! Pipelines: their planned result, and their steps by a real clock.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

/// Plan for the next pipelines. Durations are milliseconds in JSON (`after_ms`), counted from the start of the pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum PipelinePlan {
    Pass {
        #[serde(rename = "after_ms", with = "millis", default = "one_second")]
        after: Duration,
    },
    Fail {
        #[serde(rename = "after_ms", with = "millis", default = "one_second")]
        after: Duration,
    },
    /// Runs until it is cancelled, or ended through the admin API.
    Hang,
    /// No pipeline ever appears.
    None,
    /// Appears as skipped.
    Skip,
    /// Fails if the merge request touches a path that contains this text; else passes.
    FailIfPath {
        substring: String,
        #[serde(rename = "after_ms", with = "millis", default = "one_second")]
        after: Duration,
    },
    /// Fails if a line added by the merge request contains this text; else passes.
    FailIfContent {
        substring: String,
        #[serde(rename = "after_ms", with = "millis", default = "one_second")]
        after: Duration,
    },
    /// Checks the changed files as the CI of the local Gitea does, and writes the problems into the job's log.
    CheckFiles {
        #[serde(rename = "after_ms", with = "millis", default = "one_second")]
        after: Duration,
    },
}

impl Default for PipelinePlan {
    fn default() -> Self {
        Self::Pass { after: one_second() }
    }
}

impl PipelinePlan {
    pub fn pass(after: Duration) -> Self {
        Self::Pass { after }
    }

    pub fn fail(after: Duration) -> Self {
        Self::Fail { after }
    }
}

fn one_second() -> Duration {
    Duration::from_secs(1)
}

mod millis {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(value: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(u64::try_from(value.as_millis()).unwrap_or(u64::MAX))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        u64::deserialize(deserializer).map(Duration::from_millis)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    Pending,
    Running,
    Success,
    Failed,
    Canceled,
    Skipped,
    Manual,
}

impl Status {
    pub fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Running => "running",
            Self::Success => "success",
            Self::Failed => "failed",
            Self::Canceled => "canceled",
            Self::Skipped => "skipped",
            Self::Manual => "manual",
        }
    }

    pub(crate) fn is_active(self) -> bool {
        matches!(self, Self::Pending | Self::Running)
    }
}

/// Subject of a pipeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RunsOn {
    MergeRequest(u64),
    /// The merge request, together with the merge requests before it on the train.
    Train(u64),
    Branch(String),
}

/// One failed run of the pipeline's only job.
#[derive(Clone, Debug)]
pub(crate) struct FailedRun {
    pub id: u64,
    pub reason: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Pipeline {
    pub id: u64,
    pub runs_on: RunsOn,
    /// The branch, if the project runs pipelines of branches for its merge requests.
    pub of_branch: Option<String>,
    /// Cause of the pipeline if it is not a push: `schedule`, `web`.
    pub caused_by: Option<String>,
    /// The pipeline that runs the job. This pipeline then has only a trigger job, and the status of its child.
    pub child: Option<u64>,
    pub parent: Option<u64>,
    pub sha: String,
    pub status: Status,
    /// Its final status, and the time until then; `None`: it hangs.
    pub verdict: Option<(Status, Duration)>,
    /// Whether the pipeline passes when its job is run again.
    pub is_flaky: bool,
    /// Oldest first.
    pub failed_runs: Vec<FailedRun>,
    /// `None`: the job has the log of the knob `job_log`.
    pub log: Option<String>,
    /// Start of the current status.
    pub since: Instant,
    pub created_at: OffsetDateTime,
    pub updated_at: OffsetDateTime,
    pub finished_at: Option<OffsetDateTime>,
}

/// Time for which a pipeline is pending before a runner takes it.
const PENDING: Duration = Duration::from_millis(10);

impl Pipeline {
    pub fn new(id: u64, runs_on: RunsOn, sha: String, verdict: Option<(Status, Duration)>) -> Self {
        let now = OffsetDateTime::now_utc();
        Self {
            id,
            runs_on,
            of_branch: None,
            caused_by: None,
            child: None,
            parent: None,
            sha,
            status: Status::Pending,
            verdict,
            is_flaky: false,
            failed_runs: Vec::new(),
            log: None,
            since: Instant::now(),
            created_at: now,
            updated_at: now,
            finished_at: None,
        }
    }

    /// Moves the job into a new child pipeline, which gets the next id.
    pub fn trigger_child(&mut self) -> Self {
        let child = Self { id: self.id + 1, parent: Some(self.id), caused_by: Some("parent_pipeline".to_owned()), ..self.clone() };
        self.child = Some(child.id);
        child
    }

    pub fn is_for(&self, iid: u64) -> bool {
        self.parent.is_none() && (self.runs_on == RunsOn::MergeRequest(iid) || self.runs_on == RunsOn::Train(iid))
    }

    pub fn reference(&self) -> String {
        match &self.runs_on {
            _ if self.of_branch.is_some() => self.of_branch.clone().unwrap_or_default(),
            RunsOn::MergeRequest(iid) => format!("refs/merge-requests/{iid}/head"),
            RunsOn::Train(iid) => format!("refs/merge-requests/{iid}/train"),
            RunsOn::Branch(name) => name.clone(),
        }
    }

    pub fn source(&self) -> &str {
        match (&self.caused_by, &self.runs_on) {
            (Some(cause), _) => cause,
            (None, RunsOn::MergeRequest(_) | RunsOn::Train(_)) if self.of_branch.is_none() => "merge_request_event",
            (None, _) => "push",
        }
    }

    /// Prepares the next run of the failed job. `false`: there is no such job. GitLab's retry of a pipeline skips trigger jobs.
    pub fn retry(&mut self) -> bool {
        let has_job = self.child.is_none() && matches!(self.status, Status::Failed | Status::Canceled);
        if has_job && self.is_flaky {
            self.verdict = self.verdict.map(|(_, after)| (Status::Success, after));
        }
        has_job
    }

    pub fn enter(&mut self, status: Status) {
        self.status = status;
        self.since = Instant::now();
        self.updated_at = OffsetDateTime::now_utc();
        self.finished_at = (!status.is_active()).then_some(self.updated_at);
    }

    /// Time and status of the next step.
    pub fn next(&self) -> Option<(Instant, Status)> {
        match (self.status, self.verdict) {
            _ if self.child.is_some() => None,
            (Status::Pending, _) => Some((self.since + PENDING, Status::Running)),
            (Status::Running, Some((verdict, after))) => Some((self.since + after, verdict)),
            _ => None,
        }
    }
}
