//! Finds, opens and reads the one merge request of a branch.
//!
//! GitLab caches lists for hours. So a list is only used to find a merge request, and a read of this merge request gives its state.

use std::time::SystemTime;

use model::moment::Moment;
use serde_json::json;

use super::reply::Reply;
use super::repository::Repository;
use super::route::with_query;
use super::wire::{MergeRequest, User};
use crate::forge::optional::{accepted, leave_out, optional};
use crate::forge::{
    ForgeError, ForgeResult, MergeRequestPlan, MergeRequestRef, Mergeability, MergedBranch, MrFacts, MrState, OpenMergeRequest,
    PipelineState,
};

/// Pages of 100 open merge requests that are read, at most.
const MOST_PAGES: usize = 50;

impl Repository<'_> {
    /// Adopts an existing merge request in any state, because a second one for the branch could merge changes that were given up with the first
    /// one.
    pub async fn ensure_merge_request(&self, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        if let Some(found) = self.merge_request_of(&plan.branch).await? {
            return Ok(reference(found));
        }
        let mut body = json!({
            "source_branch": plan.branch,
            "target_branch": self.project.target_branch,
            "title": plan.title,
            "description": plan.description,
            "remove_source_branch": false,
            "squash": false,
        });
        if !plan.labels.is_empty() {
            body["labels"] = json!(plan.labels.join(","));
        }
        if !plan.reviewers.is_empty() {
            body["reviewer_ids"] = json!(self.user_ids(plan).await?);
        }
        let reply = self.post("open a merge request", "merge_requests", &body).await?;
        match reply.status {
            200..300 => reply.parse().map(reference),
            400 if reply.text().contains("source_branch does not exist") => {
                Err(ForgeError::Busy { detail: format!("branch {} is not visible yet", plan.branch) })
            }
            409 => self.adopt_merge_request(plan, &reply).await,
            _ => Err(self.write_error(&reply, "merge requests")),
        }
    }

    /// GitLab takes reviewers only by their ids, and takes no groups.
    async fn user_ids(&self, plan: &MergeRequestPlan) -> ForgeResult<Vec<u64>> {
        let mut ids = Vec::new();
        for name in &plan.reviewers {
            let answer = self.gitlab.client.get("find a reviewer", &with_query("users", &[("username", name.as_str())])).await;
            let Some(users) = optional(plan, name, answer.and_then(accepted).and_then(|reply| reply.parse::<Vec<User>>()))? else {
                continue;
            };
            match users.first() {
                Some(user) => ids.push(user.id),
                None => leave_out(name, "GitLab has no user with this name"),
            }
        }
        Ok(ids)
    }

    /// "Another open merge request already exists for this source branch: !7"
    async fn adopt_merge_request(&self, plan: &MergeRequestPlan, reply: &Reply) -> ForgeResult<MergeRequestRef> {
        let Some(iid) = named_iid(&reply.text()) else {
            return self.merge_request_of(&plan.branch).await?.map(reference).ok_or_else(|| ForgeError::Busy { detail: reply.text() });
        };
        match self.merge_request(iid).await? {
            Some(found) if is_ours(&found, &plan.branch) => Ok(reference(found)),
            Some(found) => Err(ForgeError::Unexpected {
                call: reply.call,
                status: reply.status,
                detail: format!("GitLab names !{iid} for the batch's branch, but it belongs to branch {}", found.source_branch),
            }),
            None => Err(ForgeError::Busy { detail: format!("!{iid} exists but is not visible yet") }),
        }
    }

    pub async fn observe(&self, branch: &str, iid: Option<u64>) -> ForgeResult<Option<MrFacts>> {
        let iid = match iid {
            Some(iid) => iid,
            None => match self.merge_request_of(branch).await? {
                Some(found) => found.iid,
                None => return Ok(None),
            },
        };
        match self.merge_request(iid).await? {
            Some(found) => self.facts(found).await.map(Some),
            None => Ok(None),
        }
    }

    pub async fn has_opened(&self, iid: u64) -> ForgeResult<bool> {
        let author = self.must_read(iid).await?.author.map(|user| user.id);
        Ok(author == Some(self.our_user().await?))
    }

    pub async fn merged_since(&self, since: Moment) -> ForgeResult<Vec<MergedBranch>> {
        let since = since.to_rfc3339();
        let target = self.project.target_branch.as_str();
        let query = [("state", "merged"), ("target_branch", target), ("updated_after", since.as_str()), ("per_page", "100")];
        let mut route = with_query("merge_requests", &query);
        let mut merged = Vec::new();
        loop {
            let reply = self.get("list merged merge requests", &route).await?;
            for found in self.required::<Vec<MergeRequest>>(&reply, "merge requests")? {
                // A fast-forward makes no commit, so the head of the merge request has landed.
                let commit = [found.merge_commit_sha, found.squash_commit_sha, found.sha].into_iter().flatten().find(|id| !id.is_empty());
                merged.extend(commit.map(|commit| MergedBranch { name: found.source_branch, commit }));
            }
            let Some(next) = reply.next_page else { break };
            route = format!("merge_requests?{next}");
        }
        Ok(merged)
    }

    pub async fn activity(&self, iid: u64) -> ForgeResult<Option<String>> {
        let found = self.must_read(iid).await?;
        Ok(Some(json!([found.updated_at, found.state, found.sha, found.mergeability(), found.pipeline(), found.is_armed()]).to_string()))
    }

    pub async fn must_read(&self, iid: u64) -> ForgeResult<MergeRequest> {
        let missing = || ForgeError::NotFound { what: format!("merge request !{iid} in project {}", self.project.path) };
        self.merge_request(iid).await?.ok_or_else(missing)
    }

    /// The merge request as it is now. It must exist.
    pub async fn facts_of(&self, iid: u64) -> ForgeResult<MrFacts> {
        self.facts(self.must_read(iid).await?).await
    }

    pub async fn facts(&self, found: MergeRequest) -> ForgeResult<MrFacts> {
        let by_us = match &found.closed_by {
            Some(user) if found.state() == MrState::Closed => user.id == self.our_user().await?,
            _ => false,
        };
        let mut facts = found.into_facts(by_us);
        if facts.state == MrState::Closed && !by_us {
            facts.branch_deleted = self.branch(&facts.source_branch).await?.is_none();
        }
        if facts.state == MrState::Opened
            && facts.has_reviewers
            && let Some(held) = self.objection(facts.iid).await?
        {
            facts.mergeability = held;
        }
        if facts.state == MrState::Opened && facts.mergeability.lacks_approval() {
            facts.approvals = self.approvals(facts.iid).await?;
        }
        if facts.state == MrState::Opened && facts.mergeability == Mergeability::NeedsRebase {
            facts.is_reviewed = self.approvals(facts.iid).await?.is_some_and(|found| found.given > 0 || !found.missing.is_empty());
        }
        if facts.state == MrState::Opened && facts.pipeline == PipelineState::Skipped && self.skipped_counts().await? {
            facts.pipeline = PipelineState::Passed;
        }
        Ok(facts)
    }

    async fn our_user(&self) -> ForgeResult<u64> {
        let ask = async || {
            let reply = self.gitlab.client.get("read our user", "user").await?;
            let user: User = if reply.is_success() { reply.parse()? } else { return Err(reply.unexpected()) };
            Ok(user.id)
        };
        self.gitlab.our_user.get_or_try_init(ask).await.copied()
    }

    /// `None` if the project has no merge request with this number, or does not show it yet.
    pub async fn merge_request(&self, iid: u64) -> ForgeResult<Option<MergeRequest>> {
        Ok(self.merge_request_at(iid).await?.0)
    }

    /// The same, with the time of GitLab's clock.
    pub async fn merge_request_at(&self, iid: u64) -> ForgeResult<(Option<MergeRequest>, Option<SystemTime>)> {
        let reply = self.get("read a merge request", &format!("merge_requests/{iid}")).await?;
        Ok((self.found(&reply)?, reply.clock))
    }

    /// The newest merge request of the branch. One that a person pointed at another target still belongs to the branch,
    /// but one with our target comes first.
    async fn merge_request_of(&self, branch: &str) -> ForgeResult<Option<MergeRequest>> {
        let query = [("source_branch", branch), ("state", "all"), ("order_by", "created_at"), ("sort", "desc"), ("per_page", "100")];
        let reply = self.get("list merge requests", &with_query("merge_requests", &query)).await?;
        let found: Vec<MergeRequest> = self.required(&reply, "merge requests")?;
        let ours = found.into_iter().filter(|found| is_ours(found, branch));
        Ok(ours.max_by_key(|found| (found.target_branch == self.project.target_branch, found.iid)))
    }

    pub async fn open_with_prefix(&self, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>> {
        let mut route =
            with_query("merge_requests", &[("state", "opened"), ("order_by", "created_at"), ("sort", "asc"), ("per_page", "100")]);
        let mut open = Vec::new();
        for _ in 0..MOST_PAGES {
            let reply = self.get("list open merge requests", &route).await?;
            let page: Vec<MergeRequest> = self.required(&reply, "merge requests")?;
            let ours = page.into_iter().filter(|found| found.source_branch.starts_with(prefix) && found.is_of_this_project());
            open.extend(ours.map(|found| OpenMergeRequest { iid: found.iid, branch: found.source_branch, url: found.web_url }));
            let Some(next) = reply.next_page else { return Ok(open) };
            route = format!("merge_requests?{next}");
        }
        tracing::warn!(
            project = self.project.path,
            pages = MOST_PAGES,
            "there are more open merge requests than Muster reads; newer ones were not checked"
        );
        Ok(open)
    }
}

fn named_iid(text: &str) -> Option<u64> {
    let digits: String = text.rsplit_once('!')?.1.chars().take_while(char::is_ascii_digit).collect();
    digits.parse().ok()
}

fn is_ours(found: &MergeRequest, branch: &str) -> bool {
    found.source_branch == branch && found.is_of_this_project()
}

fn reference(found: MergeRequest) -> MergeRequestRef {
    MergeRequestRef { iid: found.iid, url: found.web_url }
}

#[cfg(test)]
mod tests {
    use super::named_iid;

    #[test]
    fn the_existing_merge_request_is_read_from_the_error_text() {
        assert_eq!(named_iid("Another open merge request already exists for this source branch: !17"), Some(17));
        assert_eq!(named_iid("exists: !17."), Some(17));
        assert_eq!(named_iid("exists"), None);
        assert_eq!(named_iid("exists!"), None);
    }
}
