//! The verdict on the checks of a commit, on forges where the required checks are the pipeline.

use super::{ForgeResult, PipelineState, TargetHealth};

/// Commits of the target branch that are searched for a finished pipeline.
const ANCESTORS_MAX: usize = 5;
/// Most optional checks that a message names.
const NAMED_MAX: usize = 5;

/// What a check reports. The worst state of a commit decides, and it is the last here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CheckState {
    Passed,
    Underway,
    Manual,
    Canceled,
    /// The check could not run.
    Broken,
    Failed,
}

/// A status of a commit, or a check run. Its description is left out, because it can name the person of another request.
pub(super) struct Check {
    pub name: String,
    /// The forge's word for its result, or for its state if it has no result.
    pub word: String,
    pub state: CheckState,
    pub url: Option<String>,
    /// The run of the forge's own CI in which it is a job.
    pub run: Option<u64>,
}

pub(super) struct Checks {
    pub required: Vec<Check>,
    pub optional: Vec<Check>,
    /// The required names without a check.
    missing: Vec<String>,
}

impl Checks {
    /// `matches` says whether a required name means a check with the second name.
    pub fn new<'n>(all: Vec<Check>, names: impl Iterator<Item = &'n String> + Clone, matches: fn(&str, &str) -> bool) -> Self {
        let (required, optional): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|check| names.clone().any(|name| matches(name, &check.name)));
        let missing = names.filter(|name| !required.iter().any(|check| matches(name, &check.name))).cloned().collect();
        Self { required, optional, missing }
    }

    /// The check that decides.
    pub fn worst(&self) -> Option<&Check> {
        self.required.iter().max_by_key(|check| check.state)
    }

    pub fn state(&self) -> PipelineState {
        match self.worst().map(|check| check.state) {
            None => PipelineState::Absent,
            Some(CheckState::Passed) if self.missing.is_empty() => PipelineState::Passed,
            Some(CheckState::Passed | CheckState::Underway) => PipelineState::Underway,
            Some(CheckState::Manual) => PipelineState::Manual,
            Some(CheckState::Canceled) => PipelineState::Canceled,
            Some(CheckState::Broken | CheckState::Failed) => PipelineState::Failed,
        }
    }

    pub fn note(&self) -> Option<String> {
        if let Some(check) = self.worst().filter(|check| check.state > CheckState::Underway) {
            return Some(format!("the check {} reports {}", check.name, check.word));
        }
        // An optional check may be a required one with a typing error.
        let others: Vec<&str> = self.optional.iter().take(NAMED_MAX).map(|check| check.name.as_str()).collect();
        let others = if others.is_empty() { String::new() } else { format!(" (the commit has {})", others.join(", ")) };
        (!self.missing.is_empty()).then(|| format!("no status matches the required {}{others}", self.missing.join(", ")))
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
            let state = self.checks(&commit).await?.worst().map(|check| check.state);
            if matches!(state, Some(CheckState::Passed | CheckState::Failed)) {
                return Ok(state == Some(CheckState::Failed));
            }
            let Some(parent) = self.first_parent(&commit).await? else { break };
            commit = parent;
        }
        Ok(false)
    }
}
