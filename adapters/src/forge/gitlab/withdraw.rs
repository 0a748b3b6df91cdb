//! Withdraws a merge request in the safest order: cancel auto-merge, close, cancel the pipeline, read again.
//!
//! GitLab checks no precondition for these calls, and a merge that already runs wins over our close. So the answer is
//! the state after the calls, and Git decides whether the work has landed.

use serde_json::json;

use super::repository::Repository;
use super::wire::Pipeline;
use crate::forge::{ForgeResult, MrFacts, MrState, PipelineState};

impl Repository<'_> {
    pub async fn disarm(&self, iid: u64) -> ForgeResult<MrFacts> {
        let facts = self.facts_of(iid).await?;
        if facts.state != MrState::Opened {
            return Ok(facts);
        }
        self.cancel_auto_merge(iid).await?;

        let now = self.must_read(iid).await?;
        let was_on_train = facts.armed && now.head_pipeline.as_ref().is_some_and(Pipeline::is_of_train);
        if !was_on_train || now.state() != MrState::Opened || now.is_armed() {
            return self.facts(now).await;
        }
        // GitLab cancels the pipeline of the train. That stays the head pipeline, and cannot run again.
        self.start_pipeline(iid).await?;
        self.facts_of(iid).await
    }

    async fn start_pipeline(&self, iid: u64) -> ForgeResult<()> {
        let reply = self.post("start a pipeline", &format!("merge_requests/{iid}/pipelines"), &json!({})).await?;
        if reply.is_success() { Ok(()) } else { Err(self.write_error(&reply, &format!("merge request !{iid}"))) }
    }

    pub async fn withdraw(&self, iid: u64) -> ForgeResult<MrFacts> {
        let found = self.must_read(iid).await?;
        // `locked`: its merge is in flight. Merged or closed: nothing is left to withdraw.
        if found.state() == MrState::Opened {
            self.cancel_auto_merge(iid).await?;
            self.close(iid).await?;
        }
        let now = self.must_read(iid).await?;
        match &now.head_pipeline {
            Some(pipeline) if now.state() == MrState::Closed && now.pipeline() == PipelineState::Underway => {
                self.cancel_pipeline(pipeline.id).await;
                self.facts_of(iid).await
            }
            _ => self.facts(now).await,
        }
    }

    /// GitLab answers 201 in either case, with the result in the body. A merge request that is not armed is no error, and
    /// the second read shows a refusal. By the notes of other clients, GitLab 19.5 deprecates this route, but still has it.
    async fn cancel_auto_merge(&self, iid: u64) -> ForgeResult<()> {
        let route = format!("merge_requests/{iid}/cancel_merge_when_pipeline_succeeds");
        let reply = self.post("cancel auto-merge", &route, &json!({})).await?;
        match reply.status {
            200..300 | 405 | 406 => Ok(()),
            _ => Err(self.write_error(&reply, &format!("merge request !{iid}"))),
        }
    }

    /// GitLab also answers 200 if the merge request was merged or is locked, or if we may not close it.
    async fn close(&self, iid: u64) -> ForgeResult<()> {
        let route = format!("merge_requests/{iid}");
        let reply = self.put("close a merge request", &route, &json!({"state_event": "close"})).await?;
        match reply.status {
            200..300 => Ok(()),
            _ => Err(self.write_error(&reply, &format!("merge request !{iid}"))),
        }
    }
}
