//! The steps of a batch, with their names in the database and in the API.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::forge_words::ForgeWords;

macro_rules! steps {
    (
        with_time_limits { $($(#[$limited_doc:meta])* $limited:ident = $limited_name:literal,)+ }
        without_time_limits { $($(#[$waiting_doc:meta])* $waiting:ident = $waiting_name:literal,)+ }
    ) => {
        /// The last thing that Muster has done for a batch, or has seen on its merge request.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(from = "String", into = "String")]
        pub enum BatchStep {
            $($(#[$limited_doc])* $limited,)+
            $($(#[$waiting_doc])* $waiting,)+
            /// A step that only another release knows. The time limits apply to it.
            Other(String),
        }

        impl BatchStep {
            /// The steps during which no time limit runs, as a list for `IN (…)`. The limits start again after such a step.
            pub const WITHOUT_TIME_LIMITS: &'static str = sql_list!($($waiting_name),+);

            /// At most 64 ASCII characters.
            pub const fn name(&self) -> &str {
                match self {
                    $(Self::$limited => $limited_name,)+
                    $(Self::$waiting => $waiting_name,)+
                    Self::Other(name) => name.as_str(),
                }
            }
        }

        impl From<String> for BatchStep {
            fn from(name: String) -> Self {
                match name.as_str() {
                    $($limited_name => Self::$limited,)+
                    $($waiting_name => Self::$waiting,)+
                    _ => Self::Other(name),
                }
            }
        }
    };
}

macro_rules! sql_list {
    ($first:literal $(, $next:literal)*) => {
        concat!("'", $first, $("', '", $next,)* "'")
    };
}

steps! {
    with_time_limits {
        Claimed = "claimed",
        Rendered = "rendered",
        MergeRequestOpened = "merge_request_opened",
        /// Auto-merge is set.
        Armed = "armed",
        PipelineAbsent = "pipeline_absent",
        PipelineUnderway = "pipeline_underway",
        PipelineManual = "pipeline_manual",
        PipelinePassed = "pipeline_passed",
        PipelineFailed = "pipeline_failed",
        PipelineFailedOnTrain = "pipeline_failed_on_train",
        PipelineCanceled = "pipeline_canceled",
        PipelineSkipped = "pipeline_skipped",
        /// The failed jobs run once more.
        PipelineRunAgain = "pipeline_run_again",
        /// The forge does not say whether it checks the merge request or has found a conflict.
        ConflictSuspected = "conflict_suspected",
        /// The checks have passed, but the forge does not allow the merge.
        HeldByForge = "held_by_forge",
        /// The forge has refused the merge, because the branch is not up to date.
        BranchOutdated = "branch_outdated",
        UpdatingBranch = "updating_branch",
        /// The branch has a new head with the same edits.
        HeadAccepted = "head_accepted",
        Merging = "merging",
        /// The forge reports the merge, and Git has not confirmed it yet.
        Merged = "merged",
        Closed = "closed",
        Blocked = "blocked",
        Unblocked = "unblocked",
        Failing = "failing",
        Failed = "failed",
        Succeeded = "succeeded",
    }
    without_time_limits {
        /// The batch needs an approval, and has none.
        WaitsForApproval = "waits_for_approval",
        /// It has one approval, and needs more. A new approval counts as progress, so the step changes.
        WaitsForApprovalAfter1 = "waits_for_approval_after_1",
        WaitsForApprovalAfter2 = "waits_for_approval_after_2",
        WaitsForApprovalAfter3OrMore = "waits_for_approval_after_3_or_more",
        /// It needs something other than an approval from people.
        WaitsForPeople = "waits_for_people",
        /// The pipeline of the target branch fails without the batch.
        WaitsForTarget = "waits_for_target",
        /// The forge has refused the merge for a reason that only its own words tell. Muster repeats the merge.
        MergeRefused = "merge_refused",
    }
}

impl BatchStep {
    pub fn in_words(&self, forge: ForgeWords) -> String {
        let words = match self {
            Self::Claimed => "its changes are being prepared",
            Self::Rendered => "its commit is being made",
            Self::MergeRequestOpened => &format!("its {} is open", forge.merge_request),
            Self::Armed => "it merges when its pipeline passes",
            Self::BranchOutdated | Self::UpdatingBranch => "its branch is being brought up to date",
            Self::HeadAccepted => "its branch has a new commit, which needs a pipeline",
            Self::Failing => "Muster is closing the batch",
            Self::Blocked => "it waits for an operator",
            Self::Unblocked => "an operator has unblocked it",
            Self::Merging => &format!("Muster waits for the result of a merge on {}", forge.name),
            Self::HeldByForge => "its checks have passed, but the forge does not allow the merge",
            Self::MergeRefused => "the forge refuses its merge, and Muster tries again",
            Self::ConflictSuspected => "it may conflict with the target branch",
            Self::WaitsForTarget => "it waits until the target branch is repaired",
            Self::WaitsForPeople => "it waits for its reviewers",
            step if step.waits_for_people() => "it waits for an approval",
            Self::Merged => "it is merged",
            Self::Closed => &format!("its {} is closed", forge.merge_request),
            Self::PipelineAbsent => "its pipeline has not started",
            Self::PipelineUnderway => "its pipeline is running",
            // A batch also has this step if no check is required, and then no pipeline may have run.
            Self::PipelinePassed => "no check is pending",
            Self::PipelineFailed => "its pipeline failed",
            Self::PipelineCanceled => "its pipeline was cancelled",
            Self::PipelineSkipped => "its pipeline was skipped",
            Self::PipelineManual => "its pipeline waits for a manual job",
            other => return other.name().replace('_', " "),
        };
        words.to_owned()
    }

    /// Whether the merge request needs an approval or another action of people.
    pub const fn waits_for_people(&self) -> bool {
        matches!(
            self,
            Self::WaitsForApproval
                | Self::WaitsForApprovalAfter1
                | Self::WaitsForApprovalAfter2
                | Self::WaitsForApprovalAfter3OrMore
                | Self::WaitsForPeople
        )
    }
}

/// The step of an answer that names none.
impl Default for BatchStep {
    fn default() -> Self {
        Self::Other(String::new())
    }
}

impl From<BatchStep> for String {
    fn from(step: BatchStep) -> Self {
        step.name().to_owned()
    }
}

impl fmt::Display for BatchStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
