//! The samples of `muster serve --demo --samples`: the files of a project, and what three persons send to Muster's API.

mod apply_job;
pub mod fast_time;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::sample::{SampleForge, secret};
pub use apply_job::ApplyJob;

const MERGES_TAKE_MAX: Duration = Duration::from_secs(300);
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The content of `story.yaml`.
#[derive(Deserialize)]
pub struct Story {
    pub persons: Vec<Map<String, Value>>,
    pub commands: Vec<String>,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    by: String,
    path: String,
    bodies: Vec<Value>,
    /// Each body gets the subject and the change that Muster plans for a rollback of this file.
    rolls_back: Option<String>,
    approved_by: Option<String>,
    /// Each call waits until the requests of the caller have ended.
    #[serde(default)]
    waits_for_merges: bool,
    /// The caller then releases the hold of each request, with this reason.
    released_because: Option<String>,
}

impl Story {
    pub fn read() -> Result<Self> {
        serde_saphyr::from_str(include_str!("samples/story.yaml")).context("the story of the samples is not valid")
    }

    /// Pushes the files, and makes the calls to the Muster whose API has the root `api`. The last requests still wait when it returns.
    pub async fn play(&self, forge: &SampleForge, api: &str) -> Result<()> {
        let files: BTreeMap<String, String> = serde_saphyr::from_str(include_str!("samples/files.yaml"))?;
        forge.add_checked_files(&files).await?;
        let http = reqwest::Client::builder().no_proxy().build()?;
        for step in &self.steps {
            for body in &step.bodies {
                let mut body = body.clone();
                if let Some(path) = &step.rolls_back {
                    let plan = send(http.get(format!("{api}/values/rollback?path={path}")), &step.by).await?;
                    body["subject_id"] = plan["subject_id"].clone();
                    body["change"] = serde_json::from_str(plan["change"].as_str().context("the plan has no change")?)?;
                }
                let post = http.post(format!("{api}/{}", step.path)).header("idempotency-key", secret()).json(&body);
                let answer = send(post, &step.by).await.with_context(|| format!("cannot send {body}"))?;
                if step.waits_for_merges {
                    let ended = tokio::time::timeout(MERGES_TAKE_MAX, until_ended(&http, api, &step.by)).await;
                    ended.context("the first deploys were not merged in time")??;
                }
                if let Some(reason) = &step.released_because {
                    let id = answer["operation_id"].as_str().with_context(|| format!("{body} is no request"))?;
                    let hold = reqwest::Url::parse_with_params(&format!("{api}/holds/{id}"), [("reason", reason)])?;
                    send(http.delete(hold), &step.by).await.with_context(|| format!("cannot release {body}"))?;
                }
                if let Some(approver) = &step.approved_by {
                    let id = answer["proposal_id"].as_str().with_context(|| format!("{body} needs no approval"))?;
                    let proposal = send(http.get(format!("{api}/proposals/{id}")), approver).await?;
                    let approval = json!({ "verdict": "approve", "hash": proposal["hash"] });
                    send(http.post(format!("{api}/proposals/{id}/decisions")).json(&approval), approver).await?;
                }
            }
        }
        Ok(())
    }
}

async fn until_ended(http: &reqwest::Client, api: &str, person: &str) -> Result<()> {
    loop {
        let own = send(http.get(format!("{api}/requests?view=mine")), person).await?;
        if own["requests"].as_array().into_iter().flatten().all(|one| one["status"] != "WAITING" && one["status"] != "IN_BATCH") {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn send(call: reqwest::RequestBuilder, person: &str) -> Result<Value> {
    let reply = call.bearer_auth(person).send().await?;
    let status = reply.status();
    let answer = reply.json::<Value>().await?;
    ensure!(status.is_success() && answer["outcome"] != "refused", "Muster answers {answer}");
    Ok(answer)
}
