//! Input of a decision: the stored state, the merge request, and the answers of Git and the target's pipeline.

use crate::state::BatchStatus;

/// The batch, as stored in the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchState {
    pub status: BatchStatus,
    /// `begin_fail` has stored a cause.
    pub failing: bool,
    /// Highest number of infrastructure failures of any member.
    pub infra_attempts: u64,
    pub infra_attempts_max: u64,
    /// Highest number of earlier pipelines of any member that did not finish. They are no `infra_attempts`, but have the same limit.
    pub unfinished_runs: u64,
    /// Another partition has merged into the branch since this batch began, or may just have done so.
    pub sibling_merged: bool,
    pub overdue: Option<Overdue>,
    /// Seconds since Muster's last call to merge began. `None`: there was no call, or the forge refused it.
    pub merge_attempt_age_s: Option<i64>,
    pub members: u64,
    /// An operator has unblocked it, and its failed pipeline has not run again yet.
    pub unblocked: bool,
    /// Earlier batches in which a member has failed alone, and that did not make it FAILED.
    pub lone_failures: u64,
    /// How often the failed jobs of one request alone are run again before it is convicted.
    pub job_retries: u64,
    /// After this many convictions in a row, without a success between them, the pipeline is considered broken.
    pub convictions: u64,
    /// The pipeline fails for everybody, and this batch finds out whether it still does.
    pub is_trial: bool,
}

/// For this time after a call to merge began, the forge may still put the commit on the target branch. It is twice the time limit of the
/// function that makes the call.
pub const MERGE_UNCERTAIN_S: i64 = 120;

impl BatchState {
    pub fn is_last_attempt(&self) -> bool {
        self.infra_attempts + 1 >= self.infra_attempts_max
    }

    /// Whether a merge by Muster may still reach the target branch.
    pub fn is_merge_uncertain(&self) -> bool {
        self.merge_attempt_age_s.is_some_and(|age_s| age_s < MERGE_UNCERTAIN_S)
    }
}

/// Which of the three time limits has passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overdue {
    /// No merge request in time.
    NotStarted = 1,
    /// No new step or pipeline status in time.
    NoProgress,
    Total,
}

impl Overdue {
    pub const fn code(self) -> &'static str {
        match self {
            Self::NotStarted => "not_started_in_time",
            Self::NoProgress => "no_progress_in_time",
            Self::Total => "not_finished_in_time",
        }
    }
}

/// The merge request, as the forge reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergeRequestState {
    None,
    Opened {
        foreign_head: bool,
        pipeline: Pipeline,
        stuck: Option<Stuck>,
    },
    Locked,
    Merged,
    ClosedByUs,
    /// Its source branch was deleted, and the forge closed it in the name of the user who deleted the branch.
    BranchDeleted,
    ClosedByPerson,
    /// The forge could not be asked, or returned a state that this version of Muster does not support.
    Unreachable,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pipeline {
    /// The pipeline does not exist yet, or is running.
    Underway,
    /// The pipeline waits for a person, or has passed.
    Open,
    Failed,
    /// The pipeline failed on a merge train, together with other merge requests.
    FailedOnTrain,
    Canceled,
    Skipped,
}

/// Why an open merge request cannot merge by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stuck {
    Conflict,
    /// The forge merges only a branch that is up to date.
    NeedsRebase,
    /// The same, for a merge request that has an approval or needs one.
    ReviewedNeedsRebase,
    /// A person must approve it, answer, or mark it as ready.
    Person,
    /// A person has changed its target branch.
    OtherTarget,
    /// The forge blocks the merge, and names no reason.
    Unexplained,
}

/// How a head that Muster did not make differs from the target branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Head {
    /// By exactly the batch's edits, and by generated paths.
    SameEdits,
    /// It has newer commits of the target branch, and the batch does not fit them.
    Outdated,
    OtherEdits,
}

/// What has happened on the target branch since the batch's start commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    /// Nothing that concerns the batch.
    Fits,
    /// A newer commit has touched the place of a member, or a merge would give a wrong text.
    Outdated,
    /// A newer commit has made a file of the batch invalid.
    Unreadable,
    /// A force-push has removed the start commit. A merge would bring the removed commits back.
    Removed,
}

/// Git's answer to the question whether the batch's commit is on the target branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnTarget {
    Yes,
    No,
    /// A commit that carries our token is there with other content.
    OtherContent,
    /// Git could not be asked.
    Unknown,
}

/// Cause of the failed jobs of a pipeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Jobs {
    /// A script of the project failed, after this many runs.
    Script { runs: u64 },
    /// Runners, quotas or the forge failed, so the content was not tested.
    Infrastructure,
    /// The failed jobs are running again.
    Running,
}

/// State of the target branch's own pipelines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// It did not fail at our start commit.
    Green,
    /// It failed at our start commit, and still fails.
    Red,
    /// It failed at our start commit, and has passed since.
    Recovered,
}

/// The facts that a settlement has fetched so far. It fetches a fact only if the decision needs it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FetchedFacts {
    pub on_target: Option<OnTarget>,
    pub head: Option<Head>,
    pub start: Option<Start>,
    /// Whether a merge train has dropped an earlier batch with one of the members. For a single member, it was alone there, too.
    pub dropped_before: Option<bool>,
    pub jobs: Option<Jobs>,
    pub target: Option<Target>,
    /// Requests that were convicted one after the other before this one, without a success between them.
    pub convicted_in_a_row: Option<u64>,
}
