//! What a branch requires. Rulesets and the classic protection are separate systems, and both apply.

use std::collections::BTreeSet;
use std::convert::identity;

use serde::Deserialize;
use serde_json::Value;

use super::calls::says;
use super::repository::Repository;
use crate::forge::http::encoding::encoded_path;
use crate::forge::{ForgeError, ForgeResult};

/// An active rule of a ruleset of the repository or its organization.
#[derive(Deserialize)]
pub(super) struct Rule {
    #[serde(rename = "type")]
    pub kind: String,
    #[serde(default)]
    pub parameters: Value,
    pub ruleset_id: Option<u64>,
}

/// The requirements of the target branch.
pub(super) struct Rules {
    pub rules: Vec<Rule>,
    /// The plan of the repository's owner has no rulesets and no protection for this repository.
    pub plan_lacks_rules: bool,
    /// The classic protection requires checks.
    pub has_classic_checks: bool,
    /// Names of the checks and statuses that must pass, with those of the partition.
    pub checks: BTreeSet<String>,
    pub approvals: u64,
    pub needs_signatures: bool,
    /// The merge methods that Muster may use, the best first.
    pub methods: Vec<&'static str>,
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

impl Rules {
    pub fn needs_code_owners(&self) -> bool {
        self.rules.iter().any(|rule| rule.parameters["require_code_owner_review"] == true)
    }

    pub fn has(&self, kind: &str) -> bool {
        self.rules.iter().any(|rule| rule.kind == kind)
    }
}

impl Repository<'_> {
    /// The branch need not exist. `None`: the plan of the repository's owner has no rulesets.
    pub async fn rules_of(&self, branch: &str) -> ForgeResult<Option<Vec<Rule>>> {
        match self.all("read the rules", &format!("rules/branches/{}", encoded_path(branch)), identity).await {
            Err(ForgeError::Unauthorized { detail, .. }) if says(&detail, &["upgrade to github"]) => Ok(None),
            rules => rules.map(Some),
        }
    }

    pub async fn rules(&self) -> ForgeResult<Rules> {
        let settings = &self.settings;
        let target = &self.project.target_branch;
        // Unlike the route of the protection, this one needs no right of an administrator.
        let branch: Value = self.get("read the protection", &format!("branches/{}", encoded_path(target))).await?;
        let rules = self.rules_of(target).await?;
        let plan_lacks_rules = rules.is_none();
        let rules = rules.unwrap_or_default();
        let of_kind = |kind: &'static str| rules.iter().filter(move |rule| rule.kind == kind).map(|rule| &rule.parameters);
        let has = |kind| of_kind(kind).next().is_some();

        let classic = &branch["protection"]["required_status_checks"];
        let has_classic_checks = classic["enforcement_level"] != "off" && items(&classic["contexts"]).next().is_some();
        let of_protection: Vec<&Value> = if has_classic_checks { items(&classic["contexts"]).collect() } else { Vec::new() };
        let of_rulesets =
            of_kind("required_status_checks").flat_map(|one| items(&one["required_status_checks"])).map(|one| &one["context"]);
        let of_forge = of_protection.into_iter().chain(of_rulesets).filter_map(Value::as_str).map(str::to_owned);
        let checks = of_forge.chain(self.project.named_checks().iter().cloned()).collect();

        let protection = settings.protection();
        let approvals = of_kind("pull_request").filter_map(|one| one["required_approving_review_count"].as_u64());
        let approvals = approvals.chain(protection.required_approving_review_count).max().unwrap_or(0);
        let needs_signatures = protection.requires_signatures || has("required_signatures");
        let methods = [
            ("merge", settings.merge_commit_allowed && !protection.requires_linear_history && !has("required_linear_history")),
            ("squash", settings.squash_merge_allowed),
            // GitHub cannot sign a commit that it rebases.
            ("rebase", settings.rebase_merge_allowed && !needs_signatures),
        ];
        let is_listed = |method: &str| {
            let mut lists = of_kind("pull_request").filter_map(|one| one["allowed_merge_methods"].as_array());
            lists.all(|list| list.iter().any(|one| one.as_str() == Some(method)))
        };
        let methods =
            methods.into_iter().filter(|(method, is_allowed)| *is_allowed && is_listed(method)).map(|(method, _)| method).collect();
        Ok(Rules { rules, plan_lacks_rules, has_classic_checks, checks, approvals, needs_signatures, methods })
    }

    /// Whether Muster may bypass one of these rulesets. `None`: GitHub does not say.
    pub async fn can_bypass(&self, rules: &Rules) -> ForgeResult<Option<bool>> {
        let mut answer = Some(false);
        for id in rules.rules.iter().filter_map(|rule| rule.ruleset_id).collect::<BTreeSet<u64>>() {
            let ruleset: Option<Value> = self.find("read a ruleset", &format!("rulesets/{id}")).await?;
            match ruleset.unwrap_or_default()["current_user_can_bypass"].as_str() {
                Some("never") => {}
                Some(_) => return Ok(Some(true)),
                None => answer = None,
            }
        }
        Ok(answer)
    }
}
