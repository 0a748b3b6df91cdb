//! Checks the settings of a repository, as far as a user with write access can read them.

use serde_json::{Value, json};

use super::merge::NO_MERGE_STYLE;
use super::repository::Repository;
use super::wire::{Branch, FAST_FORWARD_ONLY, Pull};
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::own_merge::{CHECKS_SETTING, found};
use crate::forge::{CiSigns, ForgeError, ForgeResult, Preflight};

impl Repository<'_> {
    pub async fn preflight(&self) -> ForgeResult<Preflight> {
        let settings = &self.settings;
        let branch = self.target_branch;
        let target = self.target().await?;
        // A token cannot read its own scopes. Gitea checks the scope first, and then refuses a branch without a name, so nothing is written.
        let cannot_write = is_forbidden(self.gitea.client.post("check the token", &self.route("branches"), &json!({})).await)?;
        let cannot_read_issues = is_forbidden(self.get("check the token", "issues/comments?limit=1&page=1").await)?;
        let refusals = [
            (settings.archived, "The repository is archived, so it accepts no commit".to_owned()),
            (settings.mirror, "The repository is a mirror, so it accepts no commit".to_owned()),
            (
                settings.object_format_name.as_deref() == Some("sha256"),
                "The repository uses SHA-256 ids, and Muster needs SHA-1".to_owned(),
            ),
            (!settings.has_pull_requests, "The repository has no pull requests; enable them in its settings".to_owned()),
            (settings.has_pull_requests && settings.merge_style().is_none(), NO_MERGE_STYLE.to_owned()),
            (!settings.permissions.push, "Muster's user may not write to the repository; give it write access".to_owned()),
            (
                settings.permissions.push && !target.user_can_merge,
                format!("Muster's user may not merge into {branch}; add it to the merge allowlist of the branch's protection"),
            ),
            (
                target.lacks_names(),
                format!(
                    "The branch {branch} requires no status check; protect the branch, enable its status check, and name the checks that must \
                     pass. {CHECKS_SETTING}"
                ),
            ),
            (
                settings.permissions.push && cannot_write,
                "Muster's token lacks the scope `write:repository`; make a token that has it".to_owned(),
            ),
            (
                cannot_read_issues,
                "Muster's token lacks the scope `read:issue`; make a token with `write:issue`, which includes it".to_owned(),
            ),
        ];
        let protection = self.protection(&target).await?;
        let must_be_up_to_date = settings.merge_style() == Some(FAST_FORWARD_ONLY) || protection["block_on_outdated_branch"] == true;
        // For a user who cannot read the protection, a signed head is the only sign of this rule.
        let is_signed = !settings.permissions.admin && target.commit.verification.as_ref().is_some_and(|signature| signature.verified);
        let cannot_sign = format!(
            "a rebase removes signatures, so a batch cannot merge after another push to {branch}. Make \"Create merge commit\" or \
             \"Create squash commit\" the repository's default merge style"
        );
        let warnings = [
            (
                target.required_approvals > 0,
                format!("The branch {branch} requires approvals, so each batch waits until people approve its pull request"),
            ),
            (
                is_signed && settings.rebases(),
                format!("The merge style is rebase, and {branch} seems to require signed commits; {cannot_sign}"),
            ),
            (
                (is_signed || protection["require_signed_commits"] == true) && !self.has_signing_key().await?,
                format!(
                    "The branch {branch} seems to require signed commits, and the server has no signing key; if so, no batch can merge \
                     until you set `[repository.signing]` in app.ini"
                ),
            ),
        ];
        let problems = [
            (
                protection["require_signed_commits"] == true && settings.rebases(),
                format!("The merge style is rebase, and {branch} requires signed commits; {cannot_sign}"),
            ),
            (
                settings.merge_style() == Some(FAST_FORWARD_ONLY),
                format!("The merge style is fast-forward only, so each other push to {branch} costs each open batch another pipeline"),
            ),
        ];
        Ok(Preflight {
            project_id: settings.id,
            refusals: found(refusals),
            problems: found(problems),
            warnings: found(warnings),
            must_be_up_to_date,
        })
    }

    pub async fn ci_signs(&self) -> ForgeResult<CiSigns> {
        let recent: Option<Vec<Option<Pull>>> = self.find("list pull requests", "pulls?state=all&limit=5&page=1").await?;
        let heads = recent.into_iter().flatten().flatten().map(|pull| pull.head.sha);
        for commit in [self.target().await?.commit.id].into_iter().chain(heads) {
            if !self.checks(&commit, &[]).await?.optional.is_empty() {
                return Ok(CiSigns { has_run: true, configuration: None });
            }
        }
        Ok(CiSigns::default())
    }

    /// Null if there is none. Only an administrator can read it.
    pub async fn protection(&self, target: &Branch) -> ForgeResult<Value> {
        let name = &target.effective_branch_protection_name;
        if name.is_empty() || !self.settings.permissions.admin {
            return Ok(Value::Null);
        }
        let route = format!("branch_protections/{}", encoded_path(name).replace('/', "%2F"));
        Ok(self.find::<Value>("read the protection", &route).await?.unwrap_or_default())
    }

    async fn has_signing_key(&self) -> ForgeResult<bool> {
        for route in ["signing-key.gpg", "signing-key.pub"] {
            let reply = self.get("read the signing key", route).await?;
            if reply.is_success() && !reply.body.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn is_forbidden(answer: ForgeResult<Reply>) -> ForgeResult<bool> {
    match answer {
        Err(ForgeError::Unauthorized { .. }) => Ok(true),
        answer => answer.map(|_| false),
    }
}
