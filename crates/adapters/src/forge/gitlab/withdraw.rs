//! Withdraws a merge request in the safest order: cancel auto-merge, close, cancel the pipeline, read again.
//!
//! GitLab checks no precondition for these calls, and a merge that already runs wins over our close. So the answer is
//! the state after the calls, and Git decides whether the work has landed.

use serde_json::json;

use super::GitLab;
use super::branches;
use super::client::Client;
use super::pipelines;
use super::route::of_project;
use crate::forge::{ForgeError, MrFacts, MrState, PipelineState, ProjectRef};

pub(super) async fn disarm(gitlab: &GitLab, project: &ProjectRef, iid: u64) -> Result<MrFacts, ForgeError> {
    let facts = gitlab.facts_of(project, iid).await?;
    if facts.state != MrState::Opened {
        return Ok(facts);
    }
    cancel_auto_merge(&gitlab.client, project, iid).await?;
    gitlab.facts_of(project, iid).await
}

pub(super) async fn withdraw(gitlab: &GitLab, project: &ProjectRef, iid: u64) -> Result<MrFacts, ForgeError> {
    let found = gitlab.must_read(project, iid).await?;
    // `locked`: its merge is in flight. Merged or closed: nothing is left to withdraw.
    if found.state() == MrState::Opened {
        cancel_auto_merge(&gitlab.client, project, iid).await?;
        close(&gitlab.client, project, iid).await?;
    }
    let now = gitlab.must_read(project, iid).await?;
    match &now.head_pipeline {
        Some(pipeline) if now.state() == MrState::Closed && now.pipeline() == PipelineState::Underway => {
            pipelines::cancel(&gitlab.client, project, pipeline.id).await;
            gitlab.facts_of(project, iid).await
        }
        _ => gitlab.facts(project, now).await,
    }
}

/// GitLab answers 201 in either case, with the result in the body. A merge request that is not armed is no error, and
/// the second read shows a refusal.
async fn cancel_auto_merge(client: &Client, project: &ProjectRef, iid: u64) -> Result<(), ForgeError> {
    let route = of_project(project, &format!("merge_requests/{iid}/cancel_merge_when_pipeline_succeeds"));
    let reply = client.post("cancel auto-merge", &route, &json!({})).await?;
    match reply.status {
        200..300 | 405 | 406 => Ok(()),
        404 => Err(branches::missing(&reply, project, &format!("merge request !{iid}"))),
        409 => Err(ForgeError::Busy { detail: reply.text() }),
        _ => Err(reply.unexpected()),
    }
}

/// GitLab also answers 200 if the merge request was merged or is locked, or if we may not close it.
async fn close(client: &Client, project: &ProjectRef, iid: u64) -> Result<(), ForgeError> {
    let route = of_project(project, &format!("merge_requests/{iid}"));
    let reply = client.put("close a merge request", &route, &json!({"state_event": "close"})).await?;
    match reply.status {
        200..300 => Ok(()),
        404 => Err(branches::missing(&reply, project, &format!("merge request !{iid}"))),
        409 => Err(ForgeError::Busy { detail: reply.text() }),
        _ => Err(reply.unexpected()),
    }
}
