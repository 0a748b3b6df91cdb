//! What a forge reports about a merge request and its pipelines.

use serde::Serialize;

use super::{ArmAnswer, ForgeWords};

/// State of a merge request, as the forge reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MrState {
    Opened,
    /// A merge is in flight, or stuck: wait, never close, never re-create.
    Locked,
    Merged,
    Closed,
    /// A value this version does not know: wait.
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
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
    /// The forge does not say whether it still checks or has found a conflict, and the target branch has changed one of our files.
    MaybeConflict,
    /// Needs a person or a setting.
    Held(Hold),
    /// The forge blocks it without a reason. Muster does not try the merge, because it may have the right to bypass the rule.
    Blocked,
}

/// Why the forge holds a merge request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Hold {
    /// The forge's own word for it.
    pub word: String,
    /// What people must do, such as `people approve it`; `None` if nothing is needed from them.
    pub awaited: Option<String>,
    pub lacks_approval: bool,
}

/// The word of a hold by a reviewer's request for changes.
pub const OBJECTION: &str = "requested changes";

impl Mergeability {
    pub fn is_objection(&self) -> bool {
        matches!(self, Self::Held(hold) if hold.word == OBJECTION)
    }

    pub fn lacks_approval(&self) -> bool {
        matches!(self, Self::Held(hold) if hold.lacks_approval)
    }

    /// What people must do before the forge merges it; `None` if nothing is needed from them.
    pub fn awaited(&self) -> Option<&str> {
        let Self::Held(hold) = self else { return None };
        hold.awaited.as_deref()
    }
}

/// One merge request, read by itself (never from a list, which may be hours old).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MrFacts {
    pub iid: u64,
    pub url: String,
    pub state: MrState,
    pub source_branch: String,
    pub target_branch: String,
    /// Head of the source branch as the merge request sees it; `None` while it is being prepared.
    pub head_sha: Option<String>,
    /// Head of the partition's target branch, if the forge was asked for it during this read.
    pub target_head: Option<String>,
    /// Auto-merge is set.
    pub armed: bool,
    /// Who closed it, if it is closed and the forge says so.
    pub closed_by: Option<String>,
    /// It was closed by the user that our token belongs to.
    pub closed_by_us: bool,
    /// It is closed and its source branch is gone: the forge closes it in the name of the user who deletes the branch.
    pub branch_deleted: bool,
    pub pipeline: PipelineState,
    /// Number of the pipeline that `pipeline` describes, if the forge has such numbers.
    pub pipeline_id: Option<u64>,
    pub pipeline_url: Option<String>,
    /// Which check has failed or is missing, if the forge shows that without more calls.
    pub pipeline_note: Option<String>,
    /// Its head has no check or pipeline so far.
    pub lacks_checks: bool,
    pub mergeability: Mergeability,
    /// Given and missing approvals; read only while the forge waits for approvals.
    pub approvals: Option<Approvals>,
    /// It has an approval, or needs one. It is certain only if the forge would merge it, or demands an update of its branch.
    pub is_reviewed: bool,
    /// It has reviewers, and the forge's auto-merge may ignore their objections.
    pub has_reviewers: bool,
    pub merge_commit_sha: Option<String>,
    pub squash_commit_sha: Option<String>,
    pub merge_error: Option<String>,
}

impl MrFacts {
    /// Whether auto-merge could overtake a reviewer's objection. Muster then orders the merge only when nothing is left to wait for.
    pub fn is_too_early_to_arm(&self) -> bool {
        let is_ready = matches!(self.mergeability, Mergeability::Ready | Mergeability::Unchecked);
        self.has_reviewers && (!is_ready || self.pipeline == PipelineState::Underway)
    }

    /// What people must do before the merge, and who.
    pub fn people_note(&self) -> Option<String> {
        let what = self.mergeability.awaited()?;
        Some(match &self.approvals {
            Some(approvals) if !approvals.missing.is_empty() => format!("it is merged when {what}: {}", approvals.missing.join("; ")),
            _ => format!("it is merged when {what}"),
        })
    }

    /// Whether its pipeline has passed, and a merge waits for nothing but the forge's own check.
    pub fn is_due_to_merge(&self) -> bool {
        self.pipeline == PipelineState::Passed
            && matches!(self.mergeability, Mergeability::Ready | Mergeability::Unchecked | Mergeability::MaybeConflict)
    }

    /// Whether Muster may merge `head_sha` now, on a forge without auto-merge. Muster checks the pipeline itself, because a forge merges a
    /// red commit if the branch has lost its protection.
    pub fn readiness(&self, words: ForgeWords, target_branch: &str, head_sha: &str) -> ArmAnswer {
        let name = words.name;
        match (self.state, &self.head_sha) {
            (MrState::Merged, _) => ArmAnswer::Merged,
            (MrState::Closed | MrState::Locked, _) => ArmAnswer::Closed,
            (MrState::Unknown, _) | (_, None) => {
                ArmAnswer::NotYet { reason: format!("{name} does not show the state of the pull request") }
            }
            _ if self.target_branch != target_branch => {
                ArmAnswer::Never { reason: format!("its target branch is {} instead of {target_branch}", self.target_branch) }
            }
            (_, Some(head)) if head != head_sha => ArmAnswer::ForeignHead { head_sha: head.clone() },
            _ if !self.is_due_to_merge() => ArmAnswer::Waits,
            _ if self.mergeability == Mergeability::Ready => ArmAnswer::Ready,
            _ => ArmAnswer::NotYet {
                reason: self.pipeline_note.clone().unwrap_or_else(|| format!("{name} checks the pull request for conflicts")),
            },
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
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
    /// As `Script`, on a forge that cannot run a job again.
    ScriptWithoutRerun,
    /// A cancellation or a verdict on the content, on a forge that cannot run a job again.
    Unclear { reasons: String },
    /// Runners, quotas, time limits or the forge itself: no verdict on the content.
    Infrastructure { reasons: String },
    /// The failed jobs run again, so no job is failed.
    Running,
}

/// Result of the order to run failed jobs again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rerun {
    Started,
    /// Only a new commit gets a new pipeline.
    Impossible,
}
