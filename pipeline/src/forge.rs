//! What Muster asks of a forge, in Muster's own terms.
//!
//! Every call is idempotent: if it is repeated after a lost answer, it finds the result of the first call. Only an implementation
//! (in the crate `adapters`) contains status codes, field names and error texts.

mod error;
mod facts;
mod files;
mod merging;
pub mod seal;
pub mod timely;
pub mod trailer;
mod wrapping;

use std::collections::BTreeMap;

use async_trait::async_trait;
use model::moment::Moment;
use model::settings::{Settings, required_checks};

pub use error::{ForgeError, Symptom};
pub use facts::{Approvals, Hold, JobFailure, Mergeability, MrFacts, MrState, OBJECTION, PipelineState, Rerun};
pub use files::{Depth, EDITED_BYTES_MAX, ExistingFile, FileAction, FileContent, FileDifference, FolderEntry, PathQuery};
pub use merging::{
    ArmAnswer, Carried, Comment, CommitAnswer, CommitPlan, Containment, MergeAnswer, MergeRequestPlan, MergeRequestRef, MergedBranch,
    OpenMergeRequest, Update,
};
pub use model::decide::settle::job_output::JobOutput;
pub use model::decide::settle::settlement::Target as TargetHealth;
pub use model::decide::values::apply::{BranchCheck, CheckResult};
pub use model::files::Kind;
pub use model::forge_words::ForgeWords;

/// One project and target branch on the forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProjectRef {
    /// Path of the project, such as `acme/access`.
    pub path: String,
    /// The forge's number of the project, known after a preflight; survives a rename of the path.
    pub id: Option<u64>,
    pub target_branch: String,
    /// As in [`Settings`].
    pub required_checks: Option<Vec<String>>,
}

impl ProjectRef {
    /// The forge must require a check.
    pub fn new(path: impl Into<String>, id: Option<u64>, target_branch: impl Into<String>) -> Self {
        Self { path: path.into(), id, target_branch: target_branch.into(), required_checks: None }
    }

    pub fn of(settings: &Settings) -> Self {
        let project = Self::new(&settings.project, settings.project_id, &settings.target_branch);
        Self { required_checks: settings.required_checks.clone(), ..project }
    }

    pub fn is(&self, path: &str, target_branch: &str) -> bool {
        self.path == path && self.target_branch == target_branch
    }

    pub fn at<'a>(&'a self, forge: &'a dyn Forge, commit: &'a str) -> At<'a> {
        At { forge, project: self, commit }
    }

    /// The checks that the partition adds to those of the forge.
    pub fn named_checks(&self) -> &[String] {
        required_checks::names(self.required_checks.as_deref().unwrap_or_default())
    }

    /// Whether a batch may merge without a check, if the forge requires none.
    pub fn has_no_checks(&self) -> bool {
        self.expects_no_ci() || self.ignores_checks()
    }

    /// Whether the partition was set up without a CI. Each check that appears still counts.
    pub fn expects_no_ci(&self) -> bool {
        self.required_checks.as_ref().is_some_and(Vec::is_empty)
    }

    /// Whether an operator has declared that only the checks count that the forge requires.
    pub fn ignores_checks(&self) -> bool {
        self.required_checks.as_deref().is_some_and(required_checks::ignores_checks)
    }
}

/// The files of a project at one commit.
#[derive(Clone, Copy)]
pub struct At<'a> {
    pub forge: &'a dyn Forge,
    pub project: &'a ProjectRef,
    pub commit: &'a str,
}

/// A commit of the repository.
#[derive(Debug, Clone)]
pub struct Commit {
    pub id: String,
    pub message: String,
    pub parents: Vec<String>,
    /// The name of its author, as Git has it.
    pub author: String,
    /// By the clock of its committer. It can be much older than the push.
    pub committed_at: Option<Moment>,
}

/// A list of this many commits may lack older ones.
pub const LISTED_COMMITS_MAX: usize = 1_000;

/// Result of a preflight.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Preflight {
    pub project_id: u64,
    /// Settings that prevent merges or replace our commit, in full sentences. No partition is set up with them.
    pub refusals: Vec<String>,
    /// Settings that hinder or endanger merging, in full sentences; empty if all is well.
    pub problems: Vec<String>,
    /// Risks, and possible problems that Muster cannot verify. They do not make `doctor` fail.
    pub warnings: Vec<String>,
    /// The forge merges only a branch that has the head of the target branch. `false` also if Muster may not read this setting.
    pub must_be_up_to_date: bool,
}

/// What the forge knows of a project's CI. A CI need not have a file in the repository.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CiSigns {
    /// The head of the target branch or a recent merge request has a pipeline or a status.
    pub has_run: bool,
    /// The file with which pipelines begin, if the project's settings name one.
    pub configuration: Option<String>,
}

/// Expiry of our token.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TokenTerm {
    /// `YYYY-MM-DD`; `None` if it does not expire or the forge does not say.
    pub expires_at: Option<String>,
    /// Whole days by the forge's clock; negative once it has expired.
    pub days_left: Option<i64>,
}

/// The differences between forges that the pipeline must know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Features {
    pub words: ForgeWords,
    /// It has an auto-merge that merges only the commit for which it was set. Without that, Muster merges by itself.
    pub has_auto_merge: bool,
    /// Texts in a commit message that skip the pipeline on this forge, besides `[skip ci]` and `[ci skip]`. In lower case.
    pub skip_marks: &'static [&'static str],
    /// Longest description of a merge request.
    pub description_bytes_max: usize,
    /// Its rate limit counts by the hour, so rounds must slow down before the limit is reached. GitLab shows this only in its answers.
    pub has_hourly_budget: bool,
    /// Most files of one call of [`Forge::read_many`].
    pub files_a_call: usize,
}

/// Whether work that can wait may call the forge now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SpareCalls {
    Available,
    /// The forge is down, or the rest of a rate limit is kept for rounds and settlement.
    NoneFor {
        wait_s: u64,
    },
}

pub type ForgeResult<T> = Result<T, ForgeError>;

pub use shared::transactions::sweep::note_forge::{Budget, ForgeCondition};

/// A forge. All calls carry their own time limits (connect 3 s, whole call 15 s by default).
#[async_trait]
pub trait Forge: Send + Sync {
    fn features(&self) -> Features;

    fn words(&self) -> ForgeWords {
        self.features().words
    }

    fn has_auto_merge(&self) -> bool {
        self.features().has_auto_merge
    }

    /// The forge's address, by which processes identify it when they share its state.
    fn place(&self) -> &str;

    /// The forge's state, as far as the calls of this process show it.
    fn condition(&self) -> ForgeCondition;

    /// By the last answers to this process, which count the calls of all processes. Makes no call.
    fn spare_calls(&self) -> SpareCalls;

    /// How many calls were sent to the forge so far, lost ones included.
    fn calls(&self) -> u64;

    /// Applies a hold that another process found.
    fn heed(&self, condition: &ForgeCondition);

    /// The time of an invocation has ended during its calls, so its work will begin again.
    fn note_interruption(&self) {}

    /// Commit id of the target branch's head.
    async fn target_head(&self, project: &ProjectRef) -> ForgeResult<String>;

    /// The members of `paths` that exist at `commit`, folders included.
    async fn existing_paths(&self, project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>>;

    /// The entries of a folder at `commit`; empty if there is no such folder. One call returns a hundred entries or more.
    async fn list_folder(&self, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>>;

    /// Content of a file that [`existing_paths`](Self::existing_paths) found at `commit` with this blob id; one call.
    async fn read_file(&self, project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> ForgeResult<FileContent>;

    /// The texts of several files, each given by its path and its blob id; one call. The answer has no order, and texts may be missing or
    /// changed. So the caller finds each text by its blob id, and reads the other files with [`read_file`](Self::read_file).
    async fn read_many(&self, project: &ProjectRef, commit: &str, files: &[(String, String)]) -> ForgeResult<Vec<String>>;

    /// Makes the branch with its one commit, or adopts the one that an earlier attempt made.
    async fn ensure_commit(&self, project: &ProjectRef, plan: &CommitPlan) -> ForgeResult<CommitAnswer>;

    /// Opens the branch's one merge request, or adopts the existing one in any state.
    async fn ensure_merge_request(&self, project: &ProjectRef, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef>;

    /// Sets auto-merge, or merges if nothing is left to wait for; only for `head_sha`. A forge without auto-merge only reads, and answers
    /// [`ArmAnswer::Ready`] when the required checks have passed.
    async fn arm_or_merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<ArmAnswer>;

    /// Merges now, only if the head is `head_sha`, and if a new read of the reviews shows no objection.
    /// The caller got [`ArmAnswer::Ready`], and has recorded the attempt.
    async fn merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<MergeAnswer>;

    /// Cancels auto-merge and reads again: the answer is the state after that.
    async fn disarm(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts>;

    /// Cancels auto-merge, closes, cancels a running pipeline, and reads again: the answer is the state after that.
    async fn withdraw(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts>;

    /// The merge request, read by itself: by `iid` if known, else the one of `branch`; `None` if there is none.
    async fn observe(&self, project: &ProjectRef, branch: &str, iid: Option<u64>) -> ForgeResult<Option<MrFacts>>;

    /// The accounts whose request for changes is in force, also in a closed merge request.
    async fn objectors(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Vec<String>>;

    /// The accounts whose approval is in force.
    async fn approvers(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Vec<String>>;

    /// Whether the account of our token has opened the merge request. Unlike the author of a commit, nobody else can claim that.
    async fn has_opened(&self, project: &ProjectRef, iid: u64) -> ForgeResult<bool>;

    /// What was merged into the target branch since this time, and perhaps before.
    async fn merged_since(&self, project: &ProjectRef, since: Moment) -> ForgeResult<Vec<MergedBranch>>;

    /// A text that changes when a person reviews, changes or ends the merge request; one call. `None`: only a full look can tell.
    async fn activity(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Option<String>>;

    /// Lets the forge bring the branch up to date with the target branch, unless its head is not `head_sha` any more.
    async fn update_branch(&self, project: &ProjectRef, iid: u64, head_sha: &str) -> ForgeResult<Update>;

    /// Writes the comment, or replaces the text of the one with the same mark.
    async fn ensure_comment(&self, project: &ProjectRef, iid: u64, comment: &Comment) -> ForgeResult<()>;

    /// The commit from which a merge of `head_sha` takes its changes. `None`: the head has no single such commit, or too many own commits,
    /// or the merge could land other content than the head has. `compared_sha` is an earlier head that Muster has made or accepted.
    async fn merge_base(&self, project: &ProjectRef, head_sha: &str, compared_sha: &str) -> ForgeResult<Option<String>>;

    /// Asks Git, not the merge request, whether the batch's work is reachable from the target branch.
    async fn target_contains(&self, project: &ProjectRef, carried: &Carried) -> ForgeResult<Containment>;

    /// Whether the history of the target branch contains `commit`. A force-push can remove it. One or two calls.
    async fn is_on_target(&self, project: &ProjectRef, commit: &str) -> ForgeResult<bool>;

    /// The newest commits of `head` that `start` does not contain, without diffs. [`LISTED_COMMITS_MAX`] or more may lack older ones.
    async fn commits_between(&self, project: &ProjectRef, start: &str, head: &str) -> ForgeResult<Vec<Commit>>;

    /// One page with `tip` and its newest ancestors, without diffs.
    async fn ancestors(&self, project: &ProjectRef, tip: &str) -> ForgeResult<Vec<Commit>>;

    /// All files that differ between two commits, by path. Neither must contain the other. A moved file is listed under both paths.
    /// Up to three calls for a few files. [`ForgeError::NotFound`]: the forge has lost one of the commits.
    async fn changed_files(&self, project: &ProjectRef, before: &str, after: &str) -> ForgeResult<Vec<FileDifference>>;

    /// The newest commits of `head` that have changed this path, also those of merged branches; one call.
    /// GitLab omits merges, and goes on with the commits of a file from which this one was renamed or copied.
    /// If a merge has the file as one parent has it, GitHub and Gitea omit the commits of the other parent.
    async fn commits_of_file(&self, project: &ProjectRef, head: &str, path: &str, most: usize) -> ForgeResult<Vec<Commit>>;

    /// Result of the target branch's own last finished pipeline at or before `commit`, and of the newest one.
    async fn target_health(&self, project: &ProjectRef, commit: &str) -> ForgeResult<TargetHealth>;

    /// The jobs and statuses of a commit of the target branch, each with its newest result. Usually one call.
    async fn branch_checks(&self, project: &ProjectRef, commit: &str) -> ForgeResult<Vec<BranchCheck>>;

    /// Why the pipeline of this merge request failed.
    async fn job_failure(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<JobFailure>;

    /// The texts and the ends of the logs of a few failed jobs. A log that cannot be read is empty.
    async fn job_output(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Vec<JobOutput>>;

    /// Runs the failed jobs of this merge request's pipeline again. Jobs that already run are left alone.
    async fn run_again(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Rerun>;

    /// Open merge requests with a source branch that begins with `prefix`.
    async fn open_with_prefix(&self, project: &ProjectRef, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>>;

    /// The head of the branch with exactly this name, if there is one; one call.
    async fn branch_head(&self, project: &ProjectRef, branch: &str) -> ForgeResult<Option<String>>;

    /// Git cannot have both branches `a` and `a/b`. Returns the error for the branch that prevents this name, or each name with this
    /// prefix. `None` also if the forge does not answer.
    async fn branch_in_the_way(&self, project: &ProjectRef, name: &str) -> Option<ForgeError> {
        for (end, _) in name.match_indices('/') {
            if self.branch_head(project, &name[..end]).await.ok()?.is_some() {
                return Some(ForgeError::BranchInTheWay { branch: name[..end].to_owned() });
            }
        }
        None
    }

    /// Removes a branch. If it is already gone, that is success.
    async fn delete_branch(&self, project: &ProjectRef, branch: &str) -> ForgeResult<()>;

    /// Reads the project's settings and our own rights.
    async fn preflight(&self, project: &ProjectRef) -> ForgeResult<Preflight>;

    /// Looks for a CI; a few calls.
    async fn ci_signs(&self, project: &ProjectRef) -> ForgeResult<CiSigns>;

    /// Expiry of our token; one call.
    async fn token_term(&self) -> ForgeResult<TokenTerm>;
}
