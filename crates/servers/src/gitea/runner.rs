//! A runner of Gitea Actions for one repository. It runs no steps: its caller decides the result of each job.
//!
//! Gitea itself makes the runs, skips and cancels jobs, and posts the statuses. The protocol is Connect RPC, which accepts JSON.
//! Each function fails if Gitea refuses it.

use anyhow::{Context, Result};
use serde::Serialize;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{Gitea, Reply, Repository, User};

/// The value of `runs-on` in a workflow.
pub const RUNNER_LABEL: &str = "local";

#[derive(Debug)]
pub struct Runner {
    gitea: Gitea,
    uuid: String,
    token: String,
}

#[derive(Debug)]
pub struct Job {
    id: String,
    /// Its key in the workflow.
    pub name: String,
    pub commit: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum JobResult {
    #[serde(rename = "RESULT_SUCCESS")]
    Success,
    #[serde(rename = "RESULT_FAILURE")]
    Failure,
    #[serde(rename = "RESULT_CANCELLED")]
    Cancelled,
    /// Its condition is false.
    #[serde(rename = "RESULT_SKIPPED")]
    Skipped,
}

fn text(answer: &Value, pointer: &str) -> Result<String> {
    answer.pointer(pointer).and_then(Value::as_str).map(str::to_owned).with_context(|| format!("Gitea's answer has no {pointer}"))
}

impl Runner {
    pub async fn register(repository: &Repository) -> Result<Self> {
        let gitea = repository.gitea().clone();
        let invitation = repository.call(User::Admin, "POST", "/actions/runners/registration-token", Value::Null).await?.ok()?;
        let body = json!({ "name": RUNNER_LABEL, "labels": [RUNNER_LABEL], "token": invitation["token"] });
        let answer = Reply::to(gitea.runner_request("Register").json(&body)).await?.ok()?;
        Ok(Self { gitea, uuid: text(&answer, "/runner/uuid")?, token: text(&answer, "/runner/token")? })
    }

    /// Starts a job. `None`: no job waits.
    pub async fn take_job(&self) -> Result<Option<Job>> {
        let answer = self.call("FetchTask", json!({})).await?;
        let Some(task) = answer.get("task") else { return Ok(None) };
        Ok(Some(Job { id: text(task, "/id")?, name: text(task, "/context/job")?, commit: text(task, "/context/sha")? }))
    }

    pub async fn end_job(&self, job: &Job, result: JobResult, log: &str) -> Result<()> {
        let now = OffsetDateTime::now_utc().format(&Rfc3339)?;
        let rows: Vec<Value> = log.lines().map(|line| json!({ "time": now, "content": line })).collect();
        self.call("UpdateLog", json!({ "taskId": job.id, "rows": rows, "noMore": true })).await?;
        self.call("UpdateTask", json!({ "state": { "id": job.id, "result": result, "stoppedAt": now } })).await.map(drop)
    }

    async fn call(&self, procedure: &str, body: Value) -> Result<Value> {
        let call = self.gitea.runner_request(procedure).header("x-runner-uuid", &self.uuid).header("x-runner-token", &self.token);
        Reply::to(call.json(&body)).await?.ok()
    }
}
