//! Commits and merge requests of batches, as Muster orders them and as the forge answers.

use std::collections::BTreeMap;

use super::files::FileAction;

/// One commit on a new branch that is named after the claim token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommitPlan {
    pub branch: String,
    /// Full commit id the branch starts at.
    pub start_sha: String,
    /// Ends with the trailer line `Muster-Batch: <token hex>`.
    pub message: String,
    /// The claim token as lower-case hex: the value of the trailer.
    pub token_hex: String,
    /// Never empty.
    pub actions: Vec<FileAction>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommitAnswer {
    /// The branch holds exactly our one commit, made now or by an earlier attempt.
    Committed { head_sha: String },
    /// The branch exists and its head is not our commit.
    Foreign { head_sha: String },
    /// The forge permanently refuses a file or path of this commit. Other refusals are [`ForgeError::Refused`].
    Refused { reason: String },
    /// The forge answers other calls, but did not make this commit within the time limit.
    TooSlow,
    /// Git has the branch, but the forge does not list it. Another attempt is still making it, or was cut off. Then no pipeline ever starts.
    Unlisted,
    /// The forge starts a branch only at the head of the target branch, and that is not the start commit any more.
    TargetMoved,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MergeRequestPlan {
    pub branch: String,
    pub head_sha: String,
    pub title: String,
    pub description: String,
    /// A label or a reviewer that the forge does not accept is logged and left out. Empty lists cost no call.
    pub labels: Vec<String>,
    /// Accounts, or teams as `organization/team`.
    pub reviewers: Vec<String>,
    /// If a call for a label or a reviewer fails for a cause that may pass, the attempt fails, so that the caller repeats it.
    pub repeats_faults: bool,
}

/// A merge request of our branch, in any state: an existing one is always adopted, and no second one is opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergeRequestRef {
    pub iid: u64,
    pub url: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ArmAnswer {
    /// The forge says it has merged.
    Merged,
    /// Auto-merge is set for our head.
    Armed,
    /// Checks or people are awaited, and auto-merge is not set. The settlement orders the merge when they are done.
    Waits,
    /// Without auto-merge: Muster can merge now.
    Ready,
    /// Not yet possible: ask again later.
    NotYet {
        reason: String,
    },
    /// Waiting does not help: conflict, needs rebase, or a person's decision.
    Never {
        reason: String,
    },
    Closed,
    /// The head of the branch is not the commit that we made.
    ForeignHead {
        head_sha: String,
    },
}

/// A clear answer to a call to merge. Each answer except `Merged` means that this call has not merged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergeAnswer {
    Merged,
    /// A merge queue has taken this head, and merges it after its own checks. `disarm` and `withdraw` take it out again.
    Queued,
    /// The merge request has changed since it was read: read it again.
    NotYet {
        reason: String,
    },
    Conflict,
    NeedsRebase,
    NeedsPeople {
        reason: String,
    },
    /// A rule of the target branch forbids the change of a file.
    ContentRefused {
        reason: String,
    },
}

/// Result of the order to bring a branch up to date.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Update {
    /// The branch has a new head, or gets one soon.
    Started,
    Refused {
        reason: String,
    },
}

/// The one comment that Muster writes on a merge request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comment {
    /// Part of the text, by which Muster finds its comment again.
    pub mark: String,
    pub text: String,
}

/// The changes that a batch leaves on the target branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Carried {
    pub token_hex: String,
    /// The branch's commits start after this one, so no older commit is read.
    pub start_sha: String,
    /// The one commit that we made, if it is known.
    pub head_sha: Option<String>,
    /// The commits that the forge names as the merge, the outermost first: merge commit, squash commit, or our own after a fast-forward.
    pub landed_as: Vec<String>,
    /// Expected blob id of each path; `None` if the path must be gone.
    pub blobs: BTreeMap<String, Option<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Containment {
    /// The batch has been on the target branch since this commit, and our paths have our content there. It is the merge commit, if there is
    /// one.
    Yes {
        commit: String,
    },
    No,
    /// Our work is on the target branch, but the commit that brought it has other content in `paths`.
    OtherContent {
        commit: String,
        paths: Vec<String>,
    },
}

/// The source branch of a merged merge request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergedBranch {
    pub name: String,
    /// The commit that has brought it to the target branch.
    pub commit: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenMergeRequest {
    pub iid: u64,
    pub branch: String,
    pub url: String,
}
