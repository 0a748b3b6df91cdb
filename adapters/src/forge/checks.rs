//! The verdict on the checks of a commit, on forges where the required checks are the pipeline.

mod unnamed;

use std::cmp::Reverse;

use model::settings::apply_checks::ATLANTIS_APPLY;

use super::{BranchCheck, CheckResult, ForgeResult, PipelineState, TargetHealth};

/// Commits of the target branch that are searched for a finished pipeline.
const ANCESTORS_MAX: usize = 5;
/// Most optional checks that a message names.
const NAMED_MAX: usize = 5;
/// Descriptions of Flux and of HCP Terraform, in lower case.
const NOTHING_APPLIED: [&str; 6] =
    ["dependency not ready", "dependencynotready", "artifact failed", "health check canceled", "run not triggered", "terraform plan:"];

/// It takes the place of the event in the name of a job that has run for another branch, or for a tag.
pub(super) const OTHER_REF: &str = " (other ref)";

/// What a check reports. The worst state of a commit decides, and it is the last here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CheckState {
    Passed,
    /// It passes, unless another job of its run is the cause.
    Skipped,
    Underway,
    Manual,
    Canceled,
    /// The check could not run.
    Broken,
    /// It has failed, and its description may mean a cancellation.
    Unclear,
    Failed,
}

/// A status of a commit, or a check run.
#[derive(Clone)]
pub(super) struct Check {
    pub name: String,
    /// As in [`BranchCheck`].
    pub long_names: Vec<String>,
    /// The forge's word for its result, or for its state if it has no result.
    pub word: String,
    pub state: CheckState,
    pub url: Option<String>,
    /// It can name the person of another request, so no note has it.
    pub description: String,
    /// The run of the forge's own CI in which it is a job.
    pub run: Option<u64>,
    pub job: Option<Job>,
    /// The job of the same run that explains its state.
    pub cause: Option<String>,
}

/// The place of a check among the jobs of the forge's own CI.
#[derive(Clone)]
pub(super) struct Job {
    /// The workflow and its event. The newest checks with the same value count as one run.
    pub workflow: String,
    /// Only the order of these numbers matters.
    pub started: i64,
    pub ended: i64,
    pub run_state: RunState,
}

/// The result of a whole run. It can pass with a failed job, if that job has `continue-on-error`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunState {
    Underway,
    Passed,
    /// It has not passed, or the forge does not say. Its jobs decide.
    Other,
}

/// Some tools report a success although they have applied nothing. Only the description shows that.
pub(super) fn of_success(description: &str) -> CheckResult {
    let description = description.to_lowercase();
    if NOTHING_APPLIED.iter().any(|part| description.contains(part)) { CheckResult::NotRun } else { CheckResult::Passed }
}

impl From<Check> for BranchCheck {
    fn from(check: Check) -> Self {
        let result = match check.state {
            // GitHub's `neutral` allows a merge, but does not say that anything was done.
            CheckState::Passed if check.word == "success" => of_success(&check.description),
            CheckState::Passed | CheckState::Skipped | CheckState::Canceled => CheckResult::NotRun,
            CheckState::Underway | CheckState::Manual => CheckResult::Underway,
            CheckState::Broken | CheckState::Unclear | CheckState::Failed => CheckResult::Failed,
        };
        Self { name: check.name, long_names: check.long_names, required_end: None, result, url: check.url }
    }
}

impl Check {
    /// No forge shows which jobs a job needs. So a skipped job is judged by all jobs of its run. A failed job is judged by those that
    /// ended before its start, because it may be a gate that only collects their results. The first bad result is the cause.
    fn judged_by_its_run(self, all: &[Self]) -> Self {
        let Some(job) = &self.job else { return self };
        let is_skipped = self.state == CheckState::Skipped;
        if is_skipped && job.run_state == RunState::Passed {
            return self;
        }
        let others = all.iter().filter_map(|other| Some((other, other.job.as_ref()?)));
        let causes = others.filter(|(other, its)| {
            let may_be_cause = match self.state {
                CheckState::Skipped => other.state > CheckState::Skipped,
                CheckState::Failed => other.state >= CheckState::Canceled && its.ended <= job.started,
                _ => false,
            };
            may_be_cause && its.workflow == job.workflow && other.name != self.name
        });
        let first = causes.min_by_key(|(other, its)| (other.state < CheckState::Canceled, its.ended, Reverse(other.state)));
        let Some((cause, _)) = first else { return self };
        // Only the end of the run shows whether the cause was allowed to fail.
        let is_undecided = is_skipped && cause.state >= CheckState::Canceled && job.run_state == RunState::Underway;
        let state = if is_undecided { CheckState::Underway } else { cause.state };
        Self { state, cause: Some(cause.name.clone()), ..self }
    }
}

pub(super) struct Checks {
    pub required: Vec<Check>,
    pub optional: Vec<Check>,
    /// The required names without a check.
    missing: Vec<String>,
    /// The names of the checks in `required` that are there only because they run or are red.
    only_heeded: Vec<String>,
    /// A commit without a required check passes.
    needs_none: bool,
}

impl Checks {
    /// `matches` says whether a required name means a check with the second name.
    pub fn new<'n>(all: Vec<Check>, names: impl Iterator<Item = &'n String> + Clone, matches: fn(&str, &str) -> bool) -> Self {
        let means = |name: &str, check: &Check| matches(name, &check.name) || check.long_names.iter().any(|long| long == name);
        let (required, optional): (Vec<_>, Vec<_>) = all.iter().cloned().partition(|check| names.clone().any(|name| means(name, check)));
        let required: Vec<Check> = required.into_iter().map(|check| check.judged_by_its_run(&all)).collect();
        let missing = names.filter(|name| !required.iter().any(|check| means(name, check))).cloned().collect();
        Self { required, optional, missing, only_heeded: Vec::new(), needs_none: false }
    }

    /// The check that decides.
    pub fn worst(&self) -> Option<&Check> {
        self.required.iter().max_by_key(|check| check.state)
    }

    /// The checks that have made the pipeline fail. The cause stands for a job that was skipped, or is a gate.
    pub fn failed(&self) -> std::vec::IntoIter<&Check> {
        let is_cause = |check: &Check| {
            self.required
                .iter()
                .any(|failed| failed.state >= CheckState::Unclear && *failed.cause.as_ref().unwrap_or(&failed.name) == check.name)
        };
        // A required job may also have failed by itself after its cause.
        let has_failed_itself = |check: &Check| check.word == "failure" && self.required.iter().any(|required| required.name == check.name);
        let all = self.required.iter().chain(&self.optional).filter(|check| check.state >= CheckState::Unclear);
        let mut failed: Vec<&Check> = all.filter(|check| is_cause(check) || has_failed_itself(check)).collect();
        failed.sort_by_key(|check| !is_cause(check));
        failed.into_iter()
    }

    /// The worst state on a target branch. There, a required job is often skipped at once, and an optional job that deploys fails later.
    fn state_of_target(&self) -> Option<CheckState> {
        let end = |check: &Check| check.job.as_ref().map(|job| job.ended);
        let has_later_cause = |check: &Check| {
            self.required.iter().chain(&self.optional).any(|other| check.cause.as_ref() == Some(&other.name) && end(other) > end(check))
        };
        self.required.iter().map(|check| if has_later_cause(check) { CheckState::Skipped } else { check.state }).max()
    }

    pub fn state(&self) -> PipelineState {
        match self.worst().map(|check| check.state) {
            None if self.needs_none => PipelineState::Passed,
            None => PipelineState::Absent,
            Some(CheckState::Passed | CheckState::Skipped) if self.missing.is_empty() => PipelineState::Passed,
            Some(CheckState::Passed | CheckState::Skipped | CheckState::Underway) => PipelineState::Underway,
            Some(CheckState::Manual) => PipelineState::Manual,
            Some(CheckState::Canceled) => PipelineState::Canceled,
            Some(CheckState::Broken | CheckState::Unclear | CheckState::Failed) => PipelineState::Failed,
        }
    }

    pub fn note(&self) -> Option<String> {
        if let Some(check) = self.worst().filter(|check| check.state > CheckState::Underway) {
            let cause = check.cause.as_ref().map(|name| format!(", and {name} of the same run has not passed")).unwrap_or_default();
            let cure = if self.only_heeded.contains(&check.name) { unnamed::STILL_COUNTS } else { "" };
            return Some(format!("the check {} reports {}{cause}{cure}", check.name, check.word));
        }
        let underway = self.required.iter().filter(|check| check.state == CheckState::Underway).map(|check| &check.name);
        if let Some(name) = underway.chain(&self.missing).find(|name| name.starts_with(ATLANTIS_APPLY)) {
            return Some(format!("the required check {name} passes after a person comments `atlantis apply` on the pull request"));
        }
        // An optional check may be a required one with a typing error.
        let others = self.optional.iter().map(|check| &check.name).chain(&self.only_heeded);
        let others: Vec<&str> = others.take(NAMED_MAX).map(String::as_str).collect();
        let others = if others.is_empty() { String::new() } else { format!(" (the commit has {})", others.join(", ")) };
        if !self.missing.is_empty() {
            return Some(format!("no status matches the required {}{others}", self.missing.join(", ")));
        }
        self.only_heeded.first().map(|name| format!("the check {name} has not ended{}", unnamed::STILL_COUNTS))
    }

    /// The page of the check that decides.
    pub fn url(&self) -> Option<String> {
        self.worst()?.url.clone()
    }
}

/// The commits of a target branch, with the checks that are required there.
pub(super) trait CheckedBranch {
    async fn head(&self) -> ForgeResult<String>;
    async fn checks(&self, commit: &str) -> ForgeResult<Checks>;
    async fn first_parent(&self, commit: &str) -> ForgeResult<Option<String>>;

    async fn health(&self, commit: &str) -> ForgeResult<TargetHealth> {
        Ok(if !self.is_red(commit.to_owned()).await? {
            TargetHealth::Green
        } else if self.is_red(self.head().await?).await? {
            TargetHealth::Red
        } else {
            TargetHealth::Recovered
        })
    }

    /// Whether the last finished pipeline at or before this commit has failed.
    async fn is_red(&self, mut commit: String) -> ForgeResult<bool> {
        for _ in 0..ANCESTORS_MAX {
            // Some required checks run only for pull requests, so a missing one does not matter here.
            match self.checks(&commit).await?.state_of_target() {
                Some(CheckState::Passed | CheckState::Skipped) => return Ok(false),
                // In doubt the target is red, so that no request is blamed.
                Some(CheckState::Unclear | CheckState::Failed) => return Ok(true),
                Some(CheckState::Underway | CheckState::Manual | CheckState::Canceled | CheckState::Broken) | None => {}
            }
            let Some(parent) = self.first_parent(&commit).await? else { break };
            commit = parent;
        }
        Ok(false)
    }
}
