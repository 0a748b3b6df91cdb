//! Checks the settings and rules of a repository, and Muster's rights there. It needs no right of an administrator.

use std::collections::BTreeSet;

use model::ids::BRANCH_ROOT;
use serde_json::{Value, json};

use super::merge::NO_MERGE_METHOD;
use super::repository::Repository;
use super::rules::{Rule, Rules};
use crate::forge::http::encoding::encoded_path;
use crate::forge::own_merge::{CHECKS_SETTING, found};
use crate::forge::{CiSigns, ForgeError, ForgeResult, Preflight};

/// The App's permissions: GitHub's key, the name in the App's settings, and the level.
const PERMISSIONS: [(&str, &str, &str); 5] = [
    ("contents", "Contents", "write"),
    ("pull_requests", "Pull requests", "write"),
    ("actions", "Actions", "write"),
    ("checks", "Checks", "read"),
    ("statuses", "Commit statuses", "read"),
];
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
const RECENT_HEADS: &str = "query RecentHeads($owner: String!, $name: String!) { \
    repository(owner: $owner, name: $name) { pullRequests(last: 5) { nodes { headRefOid } } } }";

impl Repository<'_> {
    pub async fn preflight(&self) -> ForgeResult<Preflight> {
        let settings = &self.settings;
        let branch = &self.project.target_branch;
        let mut refusals = self.lacking_rights().await?;
        if !refusals.is_empty() {
            return Ok(Preflight {
                project_id: settings.database_id,
                refusals,
                problems: Vec::new(),
                warnings: Vec::new(),
                must_be_up_to_date: false,
            });
        }
        let head = self.target_head().await?;
        let rules = self.rules().await?;
        let cannot_read_checks = match self.checks(&head, &rules.checks).await {
            Err(ForgeError::Unauthorized { .. }) => true,
            checks => checks.map(|_| false)?,
        };
        let of_batches = self.rules_of(&format!("{BRANCH_ROOT}default/{:032}", 0)).await?.unwrap_or_default();
        let batches_have = |kind: &str| of_batches.iter().any(|rule| rule.kind == kind);
        // In a ruleset, `**` at the end matches no slash, and the branch of a batch has two.
        let exclude_batches = format!("exclude `{BRANCH_ROOT}**/*` from it");
        let checks_new_branches =
            |rule: &Rule| rule.kind == "required_status_checks" && rule.parameters["do_not_enforce_on_create"] != true;
        let signatures = rules.needs_signatures || batches_have("required_signatures");
        let has_queue = rules.has("merge_queue") || settings.merge_queue.is_some();
        let on_github = if rules.plan_lacks_rules {
            "GitHub's free plan has no rulesets for a private repository, so choose another plan"
        } else {
            "add a ruleset that names the checks that must pass"
        };
        refusals.extend(found([
            (settings.is_archived, "The repository is archived, so it accepts no commit".to_owned()),
            (cannot_read_checks, "Muster's token cannot read checks; use an App, or a classic token with the scope `repo`".to_owned()),
            (rules.methods.is_empty() && !has_queue, NO_MERGE_METHOD.to_owned()),
            (
                rules.checks.is_empty() && !self.project.has_no_checks(),
                format!("The branch {branch} requires no status check; {on_github}. {CHECKS_SETTING}"),
            ),
            (rules.has("update"), format!("A ruleset restricts updates of {branch}, and Muster bypasses no rule; remove that rule")),
            (
                batches_have("creation") || of_batches.iter().any(checks_new_branches),
                format!("A ruleset forbids new branches of Muster, or requires checks for them; {exclude_batches}"),
            ),
            (
                signatures && !self.github.is_app(),
                "A rule requires signed commits, and GitHub signs only those of an App; sign in as an App".to_owned(),
            ),
        ]));
        let patterns: Vec<&str> = PATTERNS.into_iter().filter(|kind| rules.has(kind) || batches_have(kind)).collect();
        let is_strict = if has_queue { Some(false) } else { self.must_be_up_to_date(&rules).await? };
        let protection = settings.protection();
        let needs_owners =
            protection.requires_code_owner_reviews || rules.rules.iter().any(|rule| rule.parameters["require_code_owner_review"] == true);
        let unread: Vec<&str> = UNREAD_RESULTS.into_iter().filter(|kind| rules.has(kind)).collect();
        let permissions = self.github.permissions(self.project).await?;
        let cannot_queue = has_queue && permissions.is_some_and(|given| given.get("merge_queues").is_none_or(|level| level != "write"));
        let can_bypass = self.can_bypass(&rules).await? == Some(true);
        let days_left = self.github.term().await?.days_left.filter(|days| *days <= EXPIRES_SOON_DAYS);
        let warnings = found([
            (
                rules.approvals > 0,
                format!("The branch {branch} requires approvals, so each batch waits until people approve its pull request"),
            ),
            (
                needs_owners && rules.approvals == 0,
                format!("The branch {branch} requires reviews by code owners, so a batch with their files waits until they approve"),
            ),
            (
                is_strict.is_none(),
                format!(
                    "Muster may not read whether the protection of {branch} requires pull requests to be up to date, which would cost \
                     a batch another pipeline after each other push; give the App \"Administration: read\", or require the checks in a ruleset"
                ),
            ),
        ]);
        let problems = found([
            (
                protection.viewer_can_push == Some(false),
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
                is_strict == Some(true),
                format!("A pull request must be up to date, so each other push to {branch} costs each open batch another pipeline"),
            ),
            (
                rules.has("required_deployments"),
                format!("The branch {branch} requires deployments, so each batch waits until its commit is deployed"),
            ),
            (
                can_bypass,
                format!("Muster may bypass a ruleset of {branch}, and so may a thief of its token; remove it from the bypass list"),
            ),
            (batches_have("deletion"), format!("A ruleset forbids the deletion of Muster's branches; {exclude_batches}")),
            (
                !patterns.is_empty(),
                format!("These rules can refuse a batch, and Muster cannot check them in advance: {}", patterns.join(", ")),
            ),
            (days_left.is_some(), format!("Muster's token expires in {} days; make a new one", days_left.unwrap_or_default())),
        ]);
        Ok(Preflight { project_id: settings.database_id, refusals, problems, warnings, must_be_up_to_date: is_strict == Some(true) })
    }

    pub async fn ci_signs(&self) -> ForgeResult<CiSigns> {
        let recent: Vec<Value> = self.query("list pull requests", RECENT_HEADS, json!({})).await?.take("/repository/pullRequests/nodes")?;
        let heads = recent.iter().filter_map(|pull| pull["headRefOid"].as_str()).map(str::to_owned);
        for commit in [self.target_head().await?].into_iter().chain(heads) {
            let has_run = match self.checks(&commit, &BTreeSet::new()).await {
                // GitHub refuses each check run by itself, so there is one.
                Err(ForgeError::Unauthorized { .. }) => true,
                checks => !checks?.optional.is_empty(),
            };
            if has_run {
                return Ok(CiSigns { has_run, configuration: None });
            }
        }
        Ok(CiSigns::default())
    }

    async fn lacking_rights(&self) -> ForgeResult<Vec<String>> {
        let Some(given) = self.github.permissions(self.project).await? else {
            let may_write = matches!(self.settings.viewer_permission.as_deref(), None | Some("WRITE" | "MAINTAIN" | "ADMIN"));
            // That is the right of the user. The token can have less.
            let scopes = self.github.scopes().await?;
            let is_enough = |scope: &String| scope == "repo" || (scope == "public_repo" && !self.settings.is_private);
            let needs_checks = self.settings.is_private && !self.project.has_no_checks();
            return Ok(found([
                (!may_write, "Muster's user may not write to the repository; give it write access"),
                (
                    scopes.is_some_and(|scopes| !scopes.iter().any(is_enough)),
                    "Muster's token lacks the scope `repo`; make a token that has it",
                ),
                (
                    needs_checks && self.github.has_fine_grained_token(),
                    "A fine-grained token cannot read the checks of a private repository; use an App, or a classic token with the scope `repo`",
                ),
            ]));
        };
        Ok(found(PERMISSIONS.map(|(key, name, level)| {
            let has = given.get(key).is_some_and(|given| given == level || given == "write");
            (!has, format!("The App lacks the permission \"{name}: {level}\"; add it, and accept it in the App's installation"))
        })))
    }

    /// `None`: it is unknown, because only an administrator may read this setting of the classic protection.
    async fn must_be_up_to_date(&self, rules: &Rules) -> ForgeResult<Option<bool>> {
        let by_ruleset = rules.rules.iter().any(|rule| rule.parameters["strict_required_status_checks_policy"] == true);
        if by_ruleset || !rules.has_classic_checks {
            return Ok(Some(by_ruleset));
        }
        let route = format!("branches/{}/protection/required_status_checks", encoded_path(&self.project.target_branch));
        match self.find::<Value>("read the protection's checks", &route).await {
            Err(ForgeError::Unauthorized { .. }) => Ok(None),
            checks => Ok(checks?.and_then(|checks| checks["strict"].as_bool())),
        }
    }
}
