//! Chooses between auto-merge, an immediate merge and waiting: GitLab always refuses auto-merge where nothing is left to wait for.

use std::time::SystemTime;

use model::moment::Moment;
use serde_json::json;

use super::reply::Reply;
use super::repository::{Repository, Settings};
use super::wire::Commit;
use crate::forge::trailer::token_of;
use crate::forge::{ForgeResult, Mergeability, PipelineState, git};

/// The order to merge one head of a merge request.
pub(super) struct MergeOrder<'o> {
    pub iid: u64,
    pub head_sha: &'o str,
    /// By auto-merge.
    pub waits: bool,
    /// If squashing is required, GitLab refuses each merge that has not asked for it.
    pub squashes: bool,
}

/// How an open merge request of ours gets merged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    /// By auto-merge: it still waits for something.
    Arm,
    /// Immediately: it waits for nothing, so GitLab would always refuse auto-merge.
    Merge,
    /// Immediately, unless a pipeline appears soon. GitLab would merge without a pipeline, and a pipeline that appears later could not
    /// prevent the merge.
    MergeIfNoneComes,
}

pub(super) fn way(mergeability: &Mergeability, pipeline: PipelineState) -> Way {
    match (mergeability, pipeline) {
        (Mergeability::Ready, PipelineState::Absent) => Way::MergeIfNoneComes,
        (Mergeability::Ready, PipelineState::Passed | PipelineState::Manual) => Way::Merge,
        _ => Way::Arm,
    }
}

/// A pipeline appears within some tens of seconds after its merge request.
const PIPELINE_APPEARS_S: i64 = 60;

impl Repository<'_> {
    pub async fn no_pipeline_comes(&self, iid: u64, settings: &Settings) -> ForgeResult<bool> {
        if self.project.required_checks.is_some() {
            return Ok(self.project.has_no_checks());
        }
        if !settings.has_pipelines() {
            return Ok(true);
        }
        let (found, clock) = self.merge_request_at(iid).await?;
        let opened = found.as_ref().and_then(|found| found.created_at.as_deref()).and_then(|at| Some(Moment::parse(at).ok()?.unix_s()));
        let now = clock.and_then(|now| i64::try_from(now.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs()).ok());
        let is_late = matches!((opened, now), (Some(opened), Some(now)) if now - opened >= PIPELINE_APPEARS_S);
        Ok(is_late && found.is_some_and(|found| found.head_pipeline.is_none()))
    }

    /// GitLab keeps a single commit as it is, if the squash has the same message. So the branch still shows who has asked for each change.
    pub async fn squash_message(&self, order: &MergeOrder<'_>, merge_message: &str) -> ForgeResult<String> {
        if !order.squashes {
            return Ok(merge_message.to_owned());
        }
        let reply = self.get("read a commit", &format!("repository/commits/{}", order.head_sha)).await?;
        let head = git::Commit::from(self.required::<Commit>(&reply, &format!("commit {}", order.head_sha))?);
        // A bot can have made the head, and the squash must name its batch.
        let names_batch = token_of(&head.message) == token_of(merge_message);
        Ok(if names_batch { head.message } else { merge_message.to_owned() })
    }

    /// Merges, or sets auto-merge.
    pub async fn merge(&self, order: &MergeOrder<'_>, message: &str, squash_message: &str) -> ForgeResult<Reply> {
        let mut body = json!({
            "sha": order.head_sha,
            "merge_commit_message": message,
            "squash": order.squashes,
            // A person can still turn squashing on while auto-merge waits.
            "squash_commit_message": squash_message,
            "should_remove_source_branch": false,
        });
        if order.waits {
            body["auto_merge"] = json!(true);
            body["merge_when_pipeline_succeeds"] = json!(true); // Name of `auto_merge` before 17.11.
        }
        self.put("merge", &format!("merge_requests/{}/merge", order.iid), &body).await
    }

    /// Adds the merge request to the merge train, at once or when its checks have passed. The call for a merge bypasses the train: always
    /// before 19.1, and in later versions if nothing is left to wait for.
    pub async fn board(&self, order: &MergeOrder<'_>) -> ForgeResult<Reply> {
        let MergeOrder { iid, head_sha, waits, squashes } = *order;
        // `when_pipeline_succeeds` is the name of `auto_merge` before 17.11.
        let body = json!({ "sha": head_sha, "squash": squashes, "auto_merge": waits, "when_pipeline_succeeds": waits });
        self.post("add to the merge train", &format!("merge_trains/merge_requests/{iid}"), &body).await
    }
}

#[cfg(test)]
mod tests {
    use super::super::holds::held;
    use super::*;

    #[test]
    fn auto_merge_is_set_only_while_a_condition_is_pending() {
        for (mergeability, pipeline, expected) in [
            (Mergeability::Ready, PipelineState::Underway, Way::Arm),
            (Mergeability::Waiting, PipelineState::Underway, Way::Arm),
            (held("not_approved"), PipelineState::Passed, Way::Arm),
            (Mergeability::Ready, PipelineState::Passed, Way::Merge),
            (Mergeability::Ready, PipelineState::Manual, Way::Merge),
            (Mergeability::Ready, PipelineState::Absent, Way::MergeIfNoneComes),
        ] {
            assert_eq!(way(&mergeability, pipeline), expected, "{mergeability:?}, {pipeline:?}");
        }
    }
}
