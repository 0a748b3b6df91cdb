//! Opens, finds and closes pull requests.

use std::convert::identity;

use serde_json::json;

use super::repository::{Repository, write_error};
use super::wire::Pull;
use crate::forge::http::encoding::{encoded, encoded_path};
use crate::forge::{ForgeError, ForgeResult, MergeRequestPlan, MergeRequestRef, OpenMergeRequest};

impl Repository<'_> {
    /// Gitea opens a second pull request for a branch if the first one has ended, or if two calls come at the same time. So this looks
    /// before and after the call, keeps the lowest number, and closes the others.
    pub async fn ensure_pull(&self, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        let (pull, opened) = match self.pull_of(&plan.branch).await? {
            Some(pull) => (pull, false),
            None => (self.open(plan).await?, true),
        };
        let mut open = self.open_with_prefix(&plan.branch).await?;
        open.retain(|other| other.branch == plan.branch);
        let kept = match open.iter().filter(|other| other.iid < pull.number).min_by_key(|other| other.iid) {
            Some(older) => MergeRequestRef { iid: older.iid, url: older.url.clone() },
            None => MergeRequestRef { iid: pull.number, url: pull.html_url },
        };
        open.retain(|other| other.iid != kept.iid);
        for other in open {
            self.close(other.iid).await?;
        }
        let is_new = opened && kept.iid == pull.number;
        let reviewers = if is_new { plan.reviewers.clone() } else { self.not_yet_asked(kept.iid, &plan.reviewers).await? };
        self.ask_reviewers(plan, kept.iid, &reviewers).await?;
        Ok(kept)
    }

    async fn open(&self, plan: &MergeRequestPlan) -> ForgeResult<Pull> {
        let labels = self.label_ids(plan).await?;
        let body =
            json!({ "head": plan.branch, "base": self.target_branch, "title": plan.title, "body": plan.description, "labels": labels });
        let reply = self.gitea.client.post("open the pull request", &self.route("pulls"), &body).await?;
        match reply.status {
            201 => reply.parse(),
            409 => self.pull_of(&plan.branch).await?.ok_or_else(|| ForgeError::Busy { detail: reply.text() }),
            404 => Err(self.lacks(&format!("branch {} or {}", plan.branch, self.target_branch))),
            _ => Err(write_error(&reply)),
        }
    }

    /// The pull request of the branch, in any state. Gitea 29 deprecates this route, but still has it.
    pub async fn pull_of(&self, branch: &str) -> ForgeResult<Option<Pull>> {
        self.find("find the pull request", &format!("pulls/{}/{}", encoded(self.target_branch), encoded_path(branch))).await
    }

    /// Forks can have branches with our names, so their pull requests are left out.
    pub async fn open_with_prefix(&self, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>> {
        // Forgejo lists a pull request that it cannot load as null.
        let open: Vec<Option<Pull>> = self.list("list pull requests", "pulls?state=open", self.gitea.page_size().await?, identity).await?;
        let ours = open.into_iter().flatten().filter(|pull| pull.head.repo_id == pull.base.repo_id && pull.head.label.starts_with(prefix));
        Ok(ours.map(|pull| OpenMergeRequest { iid: pull.number, branch: pull.head.label, url: pull.html_url }).collect())
    }

    pub async fn close(&self, number: u64) -> ForgeResult<()> {
        let body = json!({ "state": "closed" });
        let reply = self.gitea.client.patch("close the pull request", &self.route(&format!("pulls/{number}")), &body).await?;
        // 412: it is merged.
        if reply.is_success() || reply.status == 412 { Ok(()) } else { Err(write_error(&reply)) }
    }

    /// A person can set auto-merge. If Gitea does not let Muster cancel it, the next read shows that it is still set.
    pub async fn cancel_auto_merge(&self, number: u64) -> ForgeResult<()> {
        match self.gitea.client.delete("cancel auto-merge", &self.route(&format!("pulls/{number}/merge"))).await {
            Ok(reply) if reply.is_success() || reply.status == 404 => Ok(()),
            Ok(reply) => Err(write_error(&reply)),
            Err(ForgeError::Unauthorized { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
