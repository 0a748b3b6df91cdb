//! GitLab's JSON, as far as we read it. Fields that may be absent or null are options. A value that this version does
//! not know becomes the variant that means wait.

use serde::Deserialize;

use super::holds::held;
use crate::forge::{Mergeability, MrFacts, MrState, PipelineState, git};

#[derive(Debug, Deserialize)]
pub(super) struct Commit {
    pub id: String,
    message: Option<String>,
    parent_ids: Option<Vec<String>>,
    author_name: Option<String>,
    committed_date: Option<String>,
}

impl From<Commit> for git::Commit {
    fn from(found: Commit) -> Self {
        Self {
            id: found.id,
            message: found.message.unwrap_or_default(),
            parents: found.parent_ids.unwrap_or_default(),
            author: found.author_name.unwrap_or_default(),
            committed_at: found.committed_date.and_then(|date| model::moment::Moment::parse(&date).ok()),
        }
    }
}

impl Commit {
    pub fn parents(&self) -> &[String] {
        self.parent_ids.as_deref().unwrap_or_default()
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Branch {
    pub commit: BranchHead,
    pub protected: Option<bool>,
    pub developers_can_merge: Option<bool>,
    pub can_push: Option<bool>,
}

#[derive(Debug, Deserialize)]
pub(super) struct BranchHead {
    pub id: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct User {
    pub id: u64,
    #[serde(default)]
    pub username: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct Pipeline {
    pub id: u64,
    pub sha: Option<String>,
    /// Such as `refs/merge-requests/7/train`.
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    pub status: String,
    pub source: Option<String>,
    pub web_url: Option<String>,
}

impl Pipeline {
    /// A pipeline for a merged result or a train runs on a commit of its own.
    fn may_be_of(&self, head_sha: Option<&str>) -> bool {
        let is_of_merge =
            self.reference.as_deref().is_some_and(|name| name.starts_with("refs/merge-requests/") && !name.ends_with("/head"));
        is_of_merge || self.sha.as_deref().zip(head_sha).is_none_or(|(tested, head)| tested == head)
    }

    /// It ran for a merge train, together with the merge requests before it on the train.
    pub fn is_of_train(&self) -> bool {
        self.reference.as_deref().is_some_and(|reference| reference.starts_with("refs/merge-requests/") && reference.ends_with("/train"))
    }
}

/// A merge request, from the single GET, from a list or from the answer to a write.
#[derive(Debug, Deserialize)]
pub(super) struct MergeRequest {
    pub iid: u64,
    pub web_url: String,
    pub state: String,
    pub source_branch: String,
    pub target_branch: String,
    pub source_project_id: Option<u64>,
    pub target_project_id: Option<u64>,
    pub sha: Option<String>,
    pub merge_when_pipeline_succeeds: Option<bool>,
    pub author: Option<User>,
    pub closed_by: Option<User>,
    pub head_pipeline: Option<Pipeline>,
    /// Since 15.6.
    pub detailed_merge_status: Option<String>,
    pub merge_status: Option<String>,
    pub merge_commit_sha: Option<String>,
    pub squash_commit_sha: Option<String>,
    /// Whether its merge will squash, by the settings of the project and of the target branch. Old versions leave it out.
    pub squash_on_merge: Option<bool>,
    pub merge_error: Option<String>,
    pub created_at: Option<String>,
    pub updated_at: Option<String>,
    reviewers: Option<Vec<User>>,
}

impl MergeRequest {
    /// A fork may have a branch of the same name.
    pub fn is_of_this_project(&self) -> bool {
        self.source_project_id == self.target_project_id
    }

    pub fn state(&self) -> MrState {
        match self.state.as_str() {
            "opened" => MrState::Opened,
            "locked" => MrState::Locked,
            "merged" => MrState::Merged,
            "closed" => MrState::Closed,
            _ => MrState::Unknown,
        }
    }

    pub fn head_sha(&self) -> Option<&str> {
        filled(self.sha.as_deref())
    }

    pub fn is_armed(&self) -> bool {
        self.merge_when_pipeline_succeeds == Some(true)
    }

    /// GitLab says `conflict` without commits before it has checked anything.
    pub fn mergeability(&self) -> Mergeability {
        let known = self.head_sha().is_some();
        match (self.detailed_merge_status.as_deref(), self.merge_status.as_deref()) {
            (Some("mergeable"), _) => Mergeability::Ready,
            // The second word is that of older versions.
            (Some("conflict" | "broken_status"), _) if known => Mergeability::Conflict,
            (Some("need_rebase"), _) => Mergeability::NeedsRebase,
            (Some("preparing" | "unchecked" | "checking"), _) => Mergeability::Unchecked,
            (Some(word), _) => held(word),
            // Servers before 15.6 have only the old field.
            (None, Some("can_be_merged")) => Mergeability::Ready,
            (None, Some("cannot_be_merged")) if known => Mergeability::Conflict,
            (None, _) => Mergeability::Waiting,
        }
    }

    /// After a push, GitLab shows the pipeline of the old head until there is a new one.
    pub fn pipeline(&self) -> PipelineState {
        self.head_pipeline.as_ref().filter(|pipeline| pipeline.may_be_of(self.head_sha())).map_or(PipelineState::Absent, |pipeline| {
            match pipeline.status.as_str() {
                "success" => PipelineState::Passed,
                "failed" if pipeline.is_of_train() => PipelineState::FailedOnTrain,
                "failed" => PipelineState::Failed,
                "canceled" => PipelineState::Canceled,
                "skipped" => PipelineState::Skipped,
                "manual" => PipelineState::Manual,
                _ => PipelineState::Underway,
            }
        })
    }

    pub fn into_facts(self, closed_by_us: bool) -> MrFacts {
        MrFacts {
            state: self.state(),
            head_sha: self.head_sha().map(str::to_owned),
            target_head: None,
            armed: self.is_armed(),
            closed_by_us,
            pipeline: self.pipeline(),
            pipeline_note: None,
            lacks_checks: self.pipeline() == PipelineState::Absent,
            mergeability: self.mergeability(),
            iid: self.iid,
            url: self.web_url,
            source_branch: self.source_branch,
            target_branch: self.target_branch,
            closed_by: self.closed_by.map(|user| user.username),
            branch_deleted: false,
            approvals: None,
            is_reviewed: false,
            has_reviewers: self.reviewers.is_some_and(|reviewers| !reviewers.is_empty()),
            pipeline_id: self.head_pipeline.as_ref().map(|pipeline| pipeline.id),
            pipeline_url: self.head_pipeline.and_then(|pipeline| pipeline.web_url),
            merge_commit_sha: filled(self.merge_commit_sha.as_deref()).map(str::to_owned),
            squash_commit_sha: filled(self.squash_commit_sha.as_deref()).map(str::to_owned),
            merge_error: filled(self.merge_error.as_deref()).map(str::to_owned),
        }
    }
}

fn filled(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use serde_json::json;

    use super::*;

    fn with(fields: serde_json::Value) -> MergeRequest {
        let mut all = json!({"iid": 7, "web_url": "http://h/7", "state": "opened", "source_branch": "b",
            "target_branch": "main", "sha": "abc", "a_field_of_tomorrow": {"x": 1}});
        all.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        serde_json::from_value(all).unwrap()
    }

    #[test]
    fn unknown_gitlab_states_count_as_pending() {
        let found = with(json!({"state": "dreaming", "detailed_merge_status": "can_be_merged",
            "head_pipeline": {"id": 1, "status": "levitating"}}));
        assert_eq!(found.state(), MrState::Unknown);
        assert_eq!(found.mergeability(), Mergeability::Waiting);
        assert_eq!(found.pipeline(), PipelineState::Underway);
    }

    #[test]
    fn a_failure_on_a_merge_train_has_its_own_state() {
        let of = |reference: &str| with(json!({"head_pipeline": {"id": 1, "status": "failed", "ref": reference}})).pipeline();
        assert_eq!(of("refs/merge-requests/7/train"), PipelineState::FailedOnTrain);
        for reference in ["refs/merge-requests/7/head", "refs/merge-requests/7/merge", "feature/train"] {
            assert_eq!(of(reference), PipelineState::Failed, "{reference}");
        }
    }

    #[test]
    fn null_fields_count_as_missing() {
        let commit: Commit = serde_json::from_value(json!({"id": "c", "message": null, "parent_ids": null})).unwrap();
        assert_eq!((commit.message.as_deref().unwrap_or_default(), commit.parents()), ("", &[][..]));
        let branch: Branch =
            serde_json::from_value(json!({"commit": {"id": "c"}, "protected": null, "developers_can_merge": null})).unwrap();
        assert_eq!((branch.protected, branch.can_push), (None, None));
    }

    #[test]
    fn the_old_status_is_used_only_if_the_new_one_is_missing() {
        assert_eq!(with(json!({"merge_status": "can_be_merged"})).mergeability(), Mergeability::Ready);
        assert_eq!(with(json!({"merge_status": "cannot_be_merged"})).mergeability(), Mergeability::Conflict);
        assert_eq!(with(json!({"merge_status": "cannot_be_merged_recheck"})).mergeability(), Mergeability::Waiting);
        let both = with(json!({"merge_status": "can_be_merged", "detailed_merge_status": "checking"}));
        assert_eq!(both.mergeability(), Mergeability::Unchecked);
    }

    #[test]
    fn a_conflict_without_a_head_commit_is_ignored() {
        let empty = with(json!({"sha": null, "detailed_merge_status": "conflict", "has_conflicts": true}));
        assert_eq!(empty.mergeability(), Mergeability::Waiting);
        for word in ["conflict", "broken_status"] {
            assert_eq!(with(json!({"detailed_merge_status": word})).mergeability(), Mergeability::Conflict);
        }
    }

    #[test]
    fn a_held_merge_request_keeps_gitlabs_status() {
        let found = with(json!({"detailed_merge_status": "not_approved"})).mergeability();
        assert!(matches!(found, Mergeability::Held(hold) if hold.word == "not_approved"));
    }

    #[test]
    fn empty_ids_and_missing_fields_are_none() {
        let facts = with(json!({"sha": "", "merge_commit_sha": "", "merge_error": null})).into_facts(false);
        assert_eq!((facts.head_sha, facts.merge_commit_sha, facts.merge_error), (None, None, None));
        assert_eq!((facts.pipeline, facts.armed), (PipelineState::Absent, false));
    }
}
