//! A merge request and its state machine: opened, locked while a merge runs, then closed or merged.

use std::time::Instant;

use serde::Serialize;
use time::OffsetDateTime;

use super::{
    pipeline::{Pipeline, Status},
    settings::{MergeMethod, Settings},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MrState {
    Opened,
    Locked,
    Closed,
    Merged,
}

impl MrState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Opened => "opened",
            Self::Locked => "locked",
            Self::Closed => "closed",
            Self::Merged => "merged",
        }
    }

    /// GitLab's `state_id` in webhooks.
    pub(crate) fn number(self) -> u8 {
        match self {
            Self::Opened => 1,
            Self::Closed => 2,
            Self::Merged => 3,
            Self::Locked => 4,
        }
    }
}

/// State of the asynchronous mergeability check; each read or tick advances it by one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    Preparing,
    Unchecked,
    Checking,
    /// Checked against this target head.
    Done {
        target: String,
        conflict: bool,
        /// The target has commits that the source does not have.
        behind: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Person {
    pub id: u64,
    pub username: String,
    pub name: String,
}

impl Person {
    /// The user of the token, who makes our commits and merges.
    pub fn bot() -> Self {
        Self { id: 42, username: "muster-bot".to_owned(), name: "Muster".to_owned() }
    }

    /// A person with this name; the same name is always the same user.
    pub fn named(username: &str) -> Self {
        let id = username.bytes().fold(1_000_u64, |id, byte| id.wrapping_mul(31).wrapping_add(u64::from(byte)) % 900_000 + 1_000);
        Self { id, username: username.to_owned(), name: username.to_owned() }
    }

    /// The members of the project, who can review.
    pub fn members() -> impl Iterator<Item = Self> {
        ["alice", "dave"].into_iter().map(Self::named)
    }

    pub fn signature(&self) -> super::repo::Signature {
        super::repo::Signature { name: self.name.clone(), email: format!("{}@example.test", self.username) }
    }
}

/// Parameters of the merge, kept from the time at which auto-merge is armed.
#[derive(Clone, Debug, Default)]
pub(crate) struct MergeParams {
    pub sha: Option<String>,
    pub merge_message: Option<String>,
    pub squash: bool,
    pub squash_message: Option<String>,
    pub remove_source: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct MergeRequest {
    pub iid: u64,
    pub title: String,
    pub description: String,
    pub labels: Vec<String>,
    pub reviewers: Vec<Person>,
    /// The reviewers who have requested changes. As on GitLab Free, they block nothing.
    pub objectors: Vec<Person>,
    pub author: Person,
    pub source_branch: String,
    pub target_branch: String,
    pub state: MrState,
    /// Last known head of the source branch.
    pub head: String,
    /// Last known head of the target branch.
    pub target_head: String,
    pub source_missing: bool,
    pub squash: bool,
    pub remove_source: bool,
    /// Files that differ from the merge base; known once prepared.
    pub changed_files: Option<usize>,
    /// Merge base of head and target; known once prepared.
    pub base: Option<String>,
    pub check: Check,
    pub check_at: Instant,
    pub auto_merge: Option<MergeParams>,
    /// GitLab gives these to its worker when a merge begins, so a merge that wins against the cancel still has them.
    pub cancelled_merge: Option<MergeParams>,
    pub merge_error: Option<String>,
    pub merge_commit_sha: Option<String>,
    pub squash_commit_sha: Option<String>,
    pub merged: Option<(OffsetDateTime, Person)>,
    pub closed: Option<(OffsetDateTime, Person)>,
    pub approved_by: Vec<Person>,
    /// The first has the id 1.
    pub notes: Vec<String>,
    pub prepared_at: Option<OffsetDateTime>,
    pub created_at: OffsetDateTime,
    pub updated_at: OffsetDateTime,
    /// Time at which the pipeline of the current head appears.
    pub pipeline_due: Option<Instant>,
}

impl MergeRequest {
    pub fn close(&mut self, by: &Person) {
        self.state = MrState::Closed;
        self.closed = Some((OffsetDateTime::now_utc(), by.clone()));
        self.updated_at = OffsetDateTime::now_utc();
        self.auto_merge = None;
        self.merge_error = None;
    }

    pub fn draft(&self) -> bool {
        let title = self.title.to_lowercase();
        ["draft:", "[draft]", "(draft)"].iter().any(|mark| title.starts_with(mark))
    }

    pub fn conflict(&self) -> bool {
        matches!(self.check, Check::Done { conflict: true, .. })
    }

    /// Restarts the check, because one of the branches moved.
    pub fn recheck(&mut self) {
        if self.check != Check::Preparing {
            self.check = Check::Unchecked;
            self.check_at = Instant::now();
        }
    }

    /// GitLab's old `merge_status` as it is shown: `checking` while the merge request is being prepared.
    pub fn merge_status(&self) -> &'static str {
        match self.check {
            Check::Unchecked => "unchecked",
            Check::Preparing | Check::Checking => "checking",
            Check::Done { conflict: true, .. } => "cannot_be_merged",
            Check::Done { conflict: false, .. } => "can_be_merged",
        }
    }

    /// `detailed_merge_status`: the first failed check in GitLab's order, the pipeline last.
    pub fn detailed_status(&self, pipeline: Option<&Pipeline>, settings: &Settings) -> &'static str {
        if self.state != MrState::Opened {
            return "not_open";
        }
        match self.check {
            Check::Preparing => return "preparing",
            Check::Checking => return "checking",
            Check::Unchecked => return "unchecked",
            Check::Done { .. } => {}
        }
        if self.source_missing {
            return "commits_status";
        }
        if self.draft() {
            return "draft_status";
        }
        if self.approved_by.len() < settings.approvals_required as usize {
            return "not_approved";
        }
        if self.conflict() {
            return "conflict";
        }
        if settings.merge_method != MergeMethod::Merge && matches!(self.check, Check::Done { behind: true, .. }) {
            return "need_rebase";
        }
        if !settings.pipelines_must_succeed {
            return "mergeable";
        }
        match pipeline.map(|pipeline| pipeline.status) {
            Some(Status::Success) => "mergeable",
            Some(Status::Skipped) if settings.skipped_counts => "mergeable",
            Some(status) if status.is_active() => "ci_still_running",
            _ => "ci_must_pass",
        }
    }
}
