//! Gitea's JSON, as far as several modules read it. Gitea writes an empty list as null.

use serde::Deserialize;

#[derive(Debug, Deserialize)]
pub(super) struct Settings {
    pub id: u64,
    /// `owner/name`.
    pub full_name: String,
    /// In kilobytes, with the history.
    #[serde(default)]
    pub size: u64,
    pub archived: bool,
    pub mirror: bool,
    pub has_pull_requests: bool,
    pub permissions: Permissions,
    pub object_format_name: Option<String>,
    default_merge_style: String,
    allow_merge_commits: bool,
    allow_squash_merge: bool,
    allow_rebase: bool,
    allow_rebase_explicit: bool,
    #[serde(default)]
    allow_fast_forward_only_merge: bool,
}

#[derive(Debug, Deserialize)]
pub(super) struct Permissions {
    pub push: bool,
    pub admin: bool,
}

pub(super) const FAST_FORWARD_ONLY: &str = "fast-forward-only";

impl Settings {
    /// Whether a merge applies the commits of a branch one by one.
    pub fn rebases(&self) -> bool {
        matches!(self.merge_style(), Some("rebase" | "rebase-merge"))
    }

    /// The repository's default style if it is allowed, else the first allowed one.
    pub fn merge_style(&self) -> Option<&'static str> {
        let styles = [
            ("merge", self.allow_merge_commits),
            ("squash", self.allow_squash_merge),
            ("rebase", self.allow_rebase),
            ("rebase-merge", self.allow_rebase_explicit),
            (FAST_FORWARD_ONLY, self.allow_fast_forward_only_merge),
        ];
        let allowed = styles.into_iter().filter_map(|(style, is_allowed)| is_allowed.then_some(style));
        allowed.min_by_key(|style| *style != self.default_merge_style)
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Branch {
    pub commit: BranchHead,
    #[serde(default)]
    pub protected: bool,
    pub required_approvals: u64,
    pub enable_status_check: bool,
    pub status_check_contexts: Option<Vec<String>>,
    pub user_can_merge: bool,
    /// Only an administrator gets it.
    #[serde(default)]
    pub effective_branch_protection_name: String,
    /// The names in the setting `required_checks` of the partition.
    #[serde(skip)]
    pub partition_checks: Option<Vec<String>>,
}

#[derive(Debug, Deserialize)]
pub(super) struct BranchHead {
    pub id: String,
    pub verification: Option<Verification>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Verification {
    pub verified: bool,
}

impl Branch {
    /// The patterns that the branch's protection names.
    fn named_checks(&self) -> &[String] {
        if self.enable_status_check { self.status_check_contexts.as_deref().unwrap_or_default() } else { &[] }
    }

    /// Whether nobody has said which checks must pass. A protection that enables the status check needs at least one.
    pub fn lacks_names(&self) -> bool {
        self.named_checks().is_empty() && self.partition_checks.as_ref().is_none_or(|names| names.is_empty() && self.enable_status_check)
    }

    /// Patterns of the checks that count. If the protection enables the status check and names none, all count.
    pub fn required_checks(&self) -> Vec<String> {
        let all_count = self.lacks_names() || (self.enable_status_check && self.named_checks().is_empty());
        let named = self.named_checks().iter().chain(self.partition_checks.iter().flatten()).cloned();
        named.chain(all_count.then(|| "*".to_owned())).collect()
    }

    /// Whether a job may count that has no status yet. Gitea gives a waiting job its status only if the protection names it.
    pub fn may_require_hidden_jobs(&self) -> bool {
        let required = self.required_checks();
        let is_own_pattern = |name: &String| name.contains(['*', '?', '[', '{']) && !self.named_checks().contains(name);
        required.is_empty() || required.iter().any(is_own_pattern)
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Pull {
    pub number: u64,
    pub html_url: String,
    pub user: Option<User>,
    pub state: String,
    pub merged: bool,
    /// False for a conflict, for a draft, and while Gitea checks. It ignores statuses and approvals.
    pub mergeable: bool,
    #[serde(default)]
    pub draft: bool,
    /// It is 0 if nobody has sent a comment on the code.
    #[serde(default)]
    pub review_comments: u64,
    pub merge_base: String,
    pub merge_commit_sha: Option<String>,
    pub closed_at: Option<String>,
    /// Each review and each comment changes it.
    pub updated_at: Option<String>,
    pub head: Side,
    pub base: Side,
}

#[derive(Debug, Deserialize)]
pub(super) struct Side {
    /// The branch's name, also after its deletion.
    pub label: String,
    pub sha: String,
    /// Negative if the repository was deleted.
    pub repo_id: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(super) struct User {
    pub login: String,
}
