//! What a check means for a merge if neither the forge nor the partition requires it.

use model::settings::apply_checks::ATLANTIS_APPLY;

use super::{Check, CheckState, Checks, RunState};
use crate::forge::ProjectRef;

pub(super) const STILL_COUNTS: &str = "; it is not required, but Muster heeds each check unless the partition has `--no-checks`";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unnamed {
    /// An operator has declared `--no-checks`.
    Ignored,
    /// Muster does not merge while it runs or is red.
    Heeded,
    /// Nobody has named a check, so each one that appears must pass.
    Required,
}

impl Unnamed {
    /// `has_names`: the forge or the partition requires a check.
    fn of(project: &ProjectRef, has_names: bool) -> Self {
        if project.ignores_checks() {
            Self::Ignored
        } else if project.expects_no_ci() && !has_names {
            Self::Required
        } else {
            Self::Heeded
        }
    }

    fn counts(self, check: &Check) -> bool {
        let is_red = check.state >= CheckState::Broken;
        // Its workflow allows it to fail, with `continue-on-error`.
        let may_fail = is_red && run_state(check) == Some(RunState::Passed);
        // Atlantis leaves this check pending until a person applies.
        let is_running = check.state == CheckState::Underway && !check.name.starts_with(ATLANTIS_APPLY);
        match self {
            Self::Ignored => false,
            Self::Heeded => is_running || (is_red && !may_fail),
            Self::Required => !may_fail,
        }
    }
}

fn run_state(check: &Check) -> Option<RunState> {
    check.job.as_ref().map(|job| job.run_state)
}

impl Checks {
    /// For the head of a pull request.
    pub fn of_merge(self, project: &ProjectRef) -> Self {
        let unnamed = Unnamed::of(project, self.has_names());
        self.with(unnamed)
    }

    /// For a commit of the target branch. There, an optional job that deploys can fail, so it counts only if no check is named.
    pub fn of_target(self, project: &ProjectRef) -> Self {
        match Unnamed::of(project, self.has_names()) {
            Unnamed::Required => self.with(Unnamed::Required),
            Unnamed::Ignored | Unnamed::Heeded => self,
        }
    }

    /// Whether the commit has no check, and needs none.
    pub fn are_none(&self) -> bool {
        self.needs_none && self.required.is_empty() && self.optional.is_empty()
    }

    fn has_names(&self) -> bool {
        !self.required.is_empty() || !self.missing.is_empty()
    }

    /// Makes the optional checks required that count.
    fn with(mut self, unnamed: Unnamed) -> Self {
        self.needs_none = !self.has_names() && unnamed != Unnamed::Heeded;

        let all = [&self.required[..], &self.optional[..]].concat();
        // A required check already stands for its cause.
        let causes: Vec<String> = self.required.iter().filter_map(|check| check.cause.clone()).collect();
        for check in self.optional.extract_if(.., |check| unnamed.counts(check) && !causes.contains(&check.name)) {
            let mut check = check.judged_by_its_run(&all);
            // Only the end of its run shows whether more jobs follow, and whether a job was allowed to fail.
            if run_state(&check) == Some(RunState::Underway) {
                check.state = CheckState::Underway;
            }
            if unnamed == Unnamed::Heeded {
                self.only_heeded.push(check.name.clone());
            }
            self.required.push(check);
        }
        self
    }
}
