//! Settings of the project, its namespace and the token, which a preflight reads and merges obey.

use serde::{Deserialize, Serialize};

/// How changes reach the target branch: GitLab's merge method.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MergeMethod {
    /// A merge commit, always.
    #[default]
    Merge,
    /// A merge commit, only if the source contains the whole target ("semi-linear").
    RebaseMerge,
    /// No merge commit, and only if the source contains the whole target.
    Ff,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SquashOption {
    Never,
    Always,
    DefaultOn,
    #[default]
    DefaultOff,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    pub merge_method: MergeMethod,
    pub squash_option: SquashOption,
    /// "Pipelines must succeed".
    pub pipelines_must_succeed: bool,
    /// "Skipped pipelines are considered successful".
    pub skipped_counts: bool,
    /// Nothing can be written.
    pub archived: bool,
    /// Namespace setting: a merge must carry `sha`.
    pub sha_required: bool,
    /// Whether the token's user may push to (and so merge into) the target branch.
    pub may_merge: bool,
    pub token_scopes: Vec<String>,
    /// `YYYY-MM-DD`; `None`: never.
    pub token_expires_at: Option<String>,
    /// Branches whose name contains this text refuse pushes.
    pub refused_branch: Option<String>,
    /// Every commit is refused with this text, as GitLab does for a full repository or an unverified committer.
    pub commit_refusal: Option<String>,
    /// Patterns that are protected besides the target branch. They are only shown.
    pub protected_branches: Vec<String>,
    /// Errors of the CI configuration. Only its check shows them.
    pub ci_errors: Vec<String>,
    /// Approvals that a merge request needs (GitLab Premium).
    pub approvals_required: u32,
    /// The project merges by a merge train (GitLab Premium).
    pub merge_trains: bool,
    /// Git LFS stores files whose path contains this text: a commit over the API stores a pointer.
    pub lfs_path: Option<String>,
    /// Push rule: commits that touch a path with this text are refused.
    pub prohibited_path: Option<String>,
    /// Push rule: it is only shown, and refuses no commit.
    pub reject_unsigned_commits: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            merge_method: MergeMethod::default(),
            squash_option: SquashOption::default(),
            pipelines_must_succeed: true,
            skipped_counts: false,
            archived: false,
            sha_required: false,
            may_merge: true,
            token_scopes: vec!["api".to_owned()],
            token_expires_at: Some("2099-12-31".to_owned()),
            refused_branch: None,
            prohibited_path: None,
            reject_unsigned_commits: false,
            commit_refusal: None,
            protected_branches: Vec::new(),
            ci_errors: Vec::new(),
            approvals_required: 0,
            merge_trains: false,
            lfs_path: None,
        }
    }
}

impl Settings {
    /// Whether a merge squashes; `asked`: the call asks for it.
    pub(crate) fn squashes(&self, asked: bool) -> bool {
        match self.squash_option {
            SquashOption::Never => false,
            SquashOption::Always => true,
            SquashOption::DefaultOn | SquashOption::DefaultOff => asked,
        }
    }
}
