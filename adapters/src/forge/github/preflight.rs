//! Checks the settings and rules of a repository, and Muster's rights there. It needs no right of an administrator.

mod verdicts;

use std::collections::BTreeSet;

use model::ids::BRANCH_ROOT;
use serde_json::{Value, json};

use super::repository::Repository;
use super::rules::Rules;
use crate::forge::http::encoding::encoded_path;
use crate::forge::own_merge::found;
use crate::forge::{CiSigns, ForgeError, ForgeResult, Preflight};
use verdicts::Facts;

/// The App's permissions: GitHub's key, the name in the App's settings, and the level.
const PERMISSIONS: [(&str, &str, &str); 5] = [
    ("contents", "Contents", "write"),
    ("pull_requests", "Pull requests", "write"),
    ("actions", "Actions", "write"),
    ("checks", "Checks", "read"),
    ("statuses", "Commit statuses", "read"),
];
const RECENT_HEADS: &str = "query RecentHeads($owner: String!, $name: String!) { \
    repository(owner: $owner, name: $name) { pullRequests(last: 5) { nodes { headRefOid } } } }";

impl Repository<'_> {
    pub async fn preflight(&self) -> ForgeResult<Preflight> {
        let project_id = self.settings.database_id;
        let refusals = self.lacking_rights().await?;
        if !refusals.is_empty() {
            return Ok(Preflight { project_id, refusals, problems: Vec::new(), warnings: Vec::new(), must_be_up_to_date: false });
        }

        let facts = self.preflight_facts().await?;
        Ok(Preflight {
            project_id,
            refusals: facts.refusals(),
            problems: facts.problems(),
            warnings: facts.warnings(),
            must_be_up_to_date: facts.is_strict == Some(true),
        })
    }

    async fn preflight_facts(&self) -> ForgeResult<Facts<'_>> {
        let head = self.target_head().await?;
        let rules = self.rules().await?;
        let can_read_checks = match self.checks(&head, &rules.checks).await {
            Ok(_) => true,
            Err(ForgeError::Unauthorized { .. }) => false,
            Err(error) => return Err(error),
        };
        let of_batches = self.rules_of(&format!("{BRANCH_ROOT}default/{:032}", 0)).await?.unwrap_or_default();

        let has_queue = rules.has("merge_queue") || self.settings.merge_queue.is_some();
        let is_strict = if has_queue { Some(false) } else { self.must_be_up_to_date(&rules).await? };
        let permissions = self.github.permissions(self.project).await?;
        let can_use_queues = permissions.is_none_or(|given| given.get("merge_queues").is_some_and(|level| level == "write"));
        let can_bypass = self.can_bypass(&rules).await? == Some(true);
        let token_days_left = self.github.term().await?.days_left;

        Ok(Facts {
            settings: &self.settings,
            branch: &self.project.target_branch,
            rules,
            of_batches,
            needs_checks: !self.project.has_no_checks(),
            has_queue,
            is_strict,
            is_app: self.github.is_app(),
            can_read_checks,
            can_use_queues,
            can_bypass,
            token_days_left,
        })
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
