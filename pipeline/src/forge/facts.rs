//! What a forge reports about a merge request and its pipelines.

use serde::{Deserialize, Serialize};

/// State of a merge request, as the forge reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MrState {
    Opened,
    /// A merge is in flight, or stuck: wait, never close, never re-create.
    Locked,
    Merged,
    Closed,
    /// A value this version does not know: wait.
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PipelineState {
    /// No pipeline is known for this head yet.
    Absent,
    /// Created, pending, running, or any value this version does not know.
    Underway,
    Passed,
    Failed,
    Canceled,
    /// It failed on a merge train, where it also contained the changes of other merge requests.
    FailedOnTrain,
    /// Skipped, and the project does not count that as success.
    Skipped,
    /// Waits for a person.
    Manual,
}

impl PipelineState {
    pub fn has_ended_badly(self) -> bool {
        matches!(self, Self::Failed | Self::FailedOnTrain | Self::Canceled | Self::Skipped)
    }
}

/// Whether the forge can merge the merge request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mergeability {
    /// Not checked yet: until then the forge refuses every request to merge. Reading the merge request starts the check.
    Unchecked,
    /// Waits for a pipeline, or has a state that this version does not know.
    Waiting,
    Ready,
    /// Conflicts with the target branch.
    Conflict,
    NeedsRebase,
    /// Needs a person or a setting. The text is the forge's own word for it.
    Held(String),
}

impl Mergeability {
    pub fn lacks_approval(&self) -> bool {
        matches!(self, Self::Held(word) if matches!(word.as_str(), "not_approved" | "code_owners_approval" | "security_policy_violations"))
    }

    /// What people must do before the forge merges it; `None` if nothing is needed from them.
    pub fn awaited(&self) -> Option<&'static str> {
        let Self::Held(word) = self else { return None };
        Some(match word.as_str() {
            "not_approved" => "people approve it",
            "code_owners_approval" => "code owners approve it",
            "security_policy_violations" => "people approve it as a security policy requires",
            "draft_status" => "a person marks it as ready: it is a draft",
            "discussions_not_resolved" => "people resolve its open threads",
            "requested_changes" => "a reviewer withdraws the request for changes",
            "merge_request_blocked" => "the merge requests that block it are merged",
            "jira_association_missing" => "a person names a Jira issue in its title or description",
            "locked_paths" | "locked_lfs_files" => "people unlock the files that it changes",
            "status_checks_must_pass" => "the external status checks of the project pass",
            "title_regex" => "a person gives it a title that the project accepts",
            _ => return None,
        })
    }
}

/// One merge request, read by itself (never from a list, which may be hours old).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MrFacts {
    pub iid: u64,
    pub url: String,
    pub state: MrState,
    pub source_branch: String,
    pub target_branch: String,
    /// Head of the source branch as the merge request sees it; `None` while it is being prepared.
    pub head_sha: Option<String>,
    /// Auto-merge is set.
    pub armed: bool,
    /// Who closed it, if it is closed and the forge says so.
    pub closed_by: Option<String>,
    /// It was closed by the user that our token belongs to.
    pub closed_by_us: bool,
    /// It is closed and its source branch is gone: the forge closes it in the name of the user who deletes the branch.
    pub branch_deleted: bool,
    pub pipeline: PipelineState,
    /// Number of the pipeline that `pipeline` describes.
    pub pipeline_id: Option<u64>,
    pub pipeline_url: Option<String>,
    pub mergeability: Mergeability,
    /// Given and missing approvals; read only while the forge waits for approvals.
    pub approvals: Option<Approvals>,
    pub merge_commit_sha: Option<String>,
    pub squash_commit_sha: Option<String>,
    pub merge_error: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approvals {
    pub given: u64,
    /// Such as `1 of ana, ben (rule Security)`.
    pub missing: Vec<String>,
}

/// Why the jobs of a pipeline failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobFailure {
    /// A script of the project ended with an error: its verdict on the content.
    Script {
        /// Runs of the job that has run least often.
        runs: u64,
    },
    /// Runners, quotas, time limits or the forge itself: no verdict on the content.
    Infrastructure { reasons: String },
    /// The failed jobs run again, so no job is failed.
    Running,
}

/// State of the target branch by its own pipelines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TargetHealth {
    /// It was not red at the commit in question.
    Green,
    /// It was red there, and still is.
    Red,
    /// It was red there, and a later commit has passed.
    Recovered,
}
