//! What the settings and rules of a repository mean for Muster. It makes no call.

use model::ids::BRANCH_ROOT;

use crate::forge::github::merge::NO_MERGE_METHOD;
use crate::forge::github::repository::Settings;
use crate::forge::github::rules::{Rule, Rules};
use crate::forge::own_merge::{CHECKS_SETTING, found};

/// Rules that can refuse a commit or a branch. Muster does not evaluate their patterns.
const PATTERNS: [&str; 8] = [
    "commit_message_pattern",
    "commit_author_email_pattern",
    "committer_email_pattern",
    "branch_name_pattern",
    "file_path_restriction",
    "file_extension_restriction",
    "max_file_path_length",
    "max_file_size",
];
/// Rules whose results are no required checks.
const UNREAD_RESULTS: [&str; 2] = ["workflows", "code_scanning"];
const EXPIRES_SOON_DAYS: i64 = 30;

/// What the preflight has read.
pub(super) struct Facts<'r> {
    pub settings: &'r Settings,
    pub branch: &'r str,
    pub rules: Rules,
    /// The rules for the branch of a batch.
    pub of_batches: Vec<Rule>,
    /// The partition does not merge without checks.
    pub needs_checks: bool,
    pub has_queue: bool,
    /// A pull request must be up to date. `None`: Muster may not read that.
    pub is_strict: Option<bool>,
    pub is_app: bool,
    pub can_read_checks: bool,
    pub can_use_queues: bool,
    pub can_bypass: bool,
    pub token_days_left: Option<i64>,
}

impl Facts<'_> {
    fn batches_have(&self, kind: &str) -> bool {
        self.of_batches.iter().any(|rule| rule.kind == kind)
    }

    /// With one of these, no batch can merge.
    pub fn refusals(&self) -> Vec<String> {
        let Self { branch, rules, .. } = self;
        let checks_new_branches =
            |rule: &Rule| rule.kind == "required_status_checks" && rule.parameters["do_not_enforce_on_create"] != true;
        let signatures = rules.needs_signatures || self.batches_have("required_signatures");
        let on_github = if rules.plan_lacks_rules {
            "GitHub's free plan has no rulesets for a private repository, so choose another plan"
        } else {
            "add a ruleset that names the checks that must pass"
        };

        found([
            (self.settings.is_archived, "The repository is archived, so it accepts no commit".to_owned()),
            (!self.can_read_checks, "Muster's token cannot read checks; use an App, or a classic token with the scope `repo`".to_owned()),
            (rules.methods.is_empty() && !self.has_queue, NO_MERGE_METHOD.to_owned()),
            (
                rules.checks.is_empty() && self.needs_checks,
                format!("The branch {branch} requires no status check; {on_github}. {CHECKS_SETTING}"),
            ),
            (rules.has("update"), format!("A ruleset restricts updates of {branch}, and Muster bypasses no rule; remove that rule")),
            (
                self.batches_have("creation") || self.of_batches.iter().any(checks_new_branches),
                format!("A ruleset forbids new branches of Muster, or requires checks for them; {}", exclude_batches()),
            ),
            (
                signatures && !self.is_app,
                "A rule requires signed commits, and GitHub signs only those of an App; sign in as an App".to_owned(),
            ),
        ])
    }

    /// These can stop or slow some batches.
    pub fn problems(&self) -> Vec<String> {
        let Self { branch, rules, .. } = self;
        let patterns: Vec<&str> = PATTERNS.into_iter().filter(|kind| rules.has(kind) || self.batches_have(kind)).collect();
        let unread: Vec<&str> = UNREAD_RESULTS.into_iter().filter(|kind| rules.has(kind)).collect();
        let cannot_queue = self.has_queue && !self.can_use_queues;
        let expires_soon = self.token_days_left.is_some_and(|days| days <= EXPIRES_SOON_DAYS);

        found([
            (
                self.settings.protection().viewer_can_push == Some(false),
                format!(
                    "GitHub says that Muster may not push to {branch}; if the branch is locked or restricts who can push, no batch can merge"
                ),
            ),
            (
                !unread.is_empty(),
                format!(
                    "Muster does not read the results of these rules, so a batch that breaks one waits for people: {}; also name their \
                     jobs as required checks",
                    unread.join(", ")
                ),
            ),
            (cannot_queue, format!("The branch {branch} has a merge queue, and the App lacks the permission \"Merge queues: write\"")),
            (
                self.is_strict == Some(true),
                format!("A pull request must be up to date, so each other push to {branch} costs each open batch another pipeline"),
            ),
            (
                rules.has("required_deployments"),
                format!("The branch {branch} requires deployments, so each batch waits until its commit is deployed"),
            ),
            (
                self.can_bypass,
                format!("Muster may bypass a ruleset of {branch}, and so may a thief of its token; remove it from the bypass list"),
            ),
            (self.batches_have("deletion"), format!("A ruleset forbids the deletion of Muster's branches; {}", exclude_batches())),
            (
                !patterns.is_empty(),
                format!("These rules can refuse a batch, and Muster cannot check them in advance: {}", patterns.join(", ")),
            ),
            (expires_soon, format!("Muster's token expires in {} days; make a new one", self.token_days_left.unwrap_or_default())),
        ])
    }

    /// These are no faults, but a user may not expect them.
    pub fn warnings(&self) -> Vec<String> {
        let Self { branch, rules, .. } = self;
        let ruleset_needs_owners = rules.rules.iter().any(|rule| rule.parameters["require_code_owner_review"] == true);
        let needs_owners = self.settings.protection().requires_code_owner_reviews || ruleset_needs_owners;

        found([
            (
                rules.approvals > 0,
                format!("The branch {branch} requires approvals, so each batch waits until people approve its pull request"),
            ),
            (
                needs_owners && rules.approvals == 0,
                format!("The branch {branch} requires reviews by code owners, so a batch with their files waits until they approve"),
            ),
            (
                self.is_strict.is_none(),
                format!(
                    "Muster may not read whether the protection of {branch} requires pull requests to be up to date, which would cost \
                     a batch another pipeline after each other push; give the App \"Administration: read\", or require the checks in a ruleset"
                ),
            ),
        ])
    }
}

/// In a ruleset, `**` at the end matches no slash, and the branch of a batch has two.
fn exclude_batches() -> String {
    format!("exclude `{BRANCH_ROOT}**/*` from it")
}
