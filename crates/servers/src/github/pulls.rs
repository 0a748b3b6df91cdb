//! Pull requests: their state, their merge, and the merge queue.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::server::{StatusAndBody, refused, text};
use super::world::{BOT, CHECK, Pull, SOME_TIME, World};

/// What a merge does with the commits of a pull request.
#[derive(Clone, Copy)]
enum History {
    Squashed,
    Kept,
}

impl Pull {
    pub fn is_open(&self) -> bool {
        self.closed_by.is_none() && self.merged_as.is_none()
    }
}

impl World {
    pub(super) async fn follow_branches(&mut self) -> Result<()> {
        if self.pulls.iter().any(Pull::is_open) {
            let heads = self.repo.branches().await?;
            for pull in self.pulls.iter_mut().filter(|pull| pull.is_open()) {
                pull.head = heads.get(&pull.branch).unwrap_or(&pull.head).clone();
            }
        }
        Ok(())
    }

    /// `None`: it conflicts.
    async fn merged_tree(&self, pull: &Pull) -> Result<Option<String>> {
        let base = format!("refs/heads/{}", pull.base);
        let output = self.repo.attempt(&["merge-tree", "--write-tree", "--no-messages", &base, &pull.head], b"", &[]).await?;
        Ok(output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned()))
    }

    /// GitHub's `mergeStateStatus`, once it has checked the pull request.
    pub(super) async fn merge_state(&self, pull: &Pull) -> Result<&'static str> {
        let rules = self.rules_of(&pull.base);
        let needs_check = self.has_rule(&pull.base, "required_status_checks") || (pull.base == "main" && !self.protected_checks.is_empty());
        let has_passed = self
            .checks
            .iter()
            .any(|check| check.commit == pull.head && check.name == CHECK && matches!(check.result, Some("SUCCESS" | "SKIPPED")));
        let approvals = pull.reviews.iter().filter(|review| **review == "APPROVED").count() as u64;
        let lacks_approval = rules.iter().any(|rule| rule["parameters"]["required_approving_review_count"].as_u64() > Some(approvals));
        let is_strict = rules.iter().any(|rule| rule["parameters"]["strict_required_status_checks_policy"] == true);
        Ok(if self.merged_tree(pull).await?.is_none() {
            "DIRTY"
        } else if is_strict && !self.repo.is_ancestor(&format!("refs/heads/{}", pull.base), &pull.head).await? {
            "BEHIND"
        } else if self.is_blocked || lacks_approval || (needs_check && !has_passed) {
            "BLOCKED"
        } else {
            "CLEAN"
        })
    }

    pub(super) fn listed(&self, at: usize) -> Value {
        let pull = &self.pulls[at];
        let url = format!("{}/{}/pull/{}", self.url, self.name, at + 1);
        json!({ "number": at + 1, "url": url, "headRefName": pull.branch, "isCrossRepository": pull.is_from_fork })
    }

    pub(super) async fn pull_view(&self, at: usize) -> Result<Value> {
        let pull = &self.pulls[at];
        let status = if pull.is_open() && pull.is_checked { self.merge_state(pull).await? } else { "UNKNOWN" };
        let status = if status == "CLEAN" && self.seems_blocked { "BLOCKED" } else { status };
        let mergeable = match status {
            "UNKNOWN" => status,
            "DIRTY" => "CONFLICTING",
            _ => "MERGEABLE",
        };
        let state = match (&pull.merged_as, &pull.closed_by) {
            (Some(_), _) => "MERGED",
            (None, Some(_)) => "CLOSED",
            (None, None) => "OPEN",
        };
        let reviews: Vec<Value> =
            pull.reviews.iter().map(|state| json!({ "state": state, "author": { "login": super::PERSON } })).collect();
        let closes: Vec<Value> = match &pull.closed_by {
            Some(login) if !self.hides_closes => vec![json!({ "actor": { "login": login } })],
            _ => Vec::new(),
        };
        let tested = pull.queue_commit.as_ref().map(|oid| json!({ "oid": oid }));
        let removals: Vec<Value> = pull
            .removal
            .iter()
            .map(|(login, reason)| json!({ "actor": { "login": login }, "reason": reason, "beforeCommit": tested }))
            .collect();
        Ok(json!({
            "id": (at + 1).to_string(), "number": at + 1, "url": self.listed(at)["url"], "state": state, "isDraft": false,
            "headRefName": pull.branch, "headRefOid": pull.head, "baseRefName": pull.base, "author": { "login": BOT }, "viewerDidAuthor": true,
            "mergeable": mergeable, "mergeStateStatus": status, "reviewDecision": null, "viewerCanMergeAsAdmin": self.is_admin,
            "isMergeQueueEnabled": self.has_queue(&pull.base), "isInMergeQueue": pull.is_queued,
            "autoMergeRequest": pull.is_armed.then(|| json!({ "enabledAt": SOME_TIME })),
            "mergeCommit": pull.merged_as.as_ref().map(|oid| json!({ "oid": oid })),
            "reviewRequests": { "totalCount": pull.reviewers.len() },
            "reviews": { "nodes": reviews }, "closes": { "nodes": closes }, "removals": { "nodes": removals },
        }))
    }

    pub(super) async fn merge(&mut self, at: usize, body: &Value) -> Result<StatusAndBody> {
        let pull = &self.pulls[at];
        let squashes = body["merge_method"] == "squash";
        let is_allowed = match text(&body["merge_method"]) {
            "merge" => self.settings["mergeCommitAllowed"] == true && !self.has_rule(&pull.base, "required_linear_history"),
            _ => squashes && self.settings["squashMergeAllowed"] == true,
        };
        let state = self.merge_state(pull).await?;
        let (status, message) = match state {
            _ if !pull.is_open() || state == "DIRTY" => (405, "Pull Request is not mergeable"),
            _ if body["sha"].as_str().is_some_and(|sha| sha != pull.head) && !self.ignores_sha => {
                (409, "Head branch was modified. Review and try the merge again.")
            }
            _ if self.has_queue(&pull.base) => (405, "Changes must be made through the merge queue"),
            _ if !is_allowed => (405, "Merges of this kind are not allowed on this repository."),
            "BLOCKED" | "BEHIND" if !self.can_bypass && !self.is_admin => (405, "Repository rule violations found"),
            _ => {
                let message = format!("{}\n\n{}", text(&body["commit_title"]), text(&body["commit_message"]));
                let history = if squashes { History::Squashed } else { History::Kept };
                let sha = self.land(at, history, &message).await?;
                return Ok((200, json!({ "sha": sha, "merged": true, "message": "Pull Request successfully merged" })));
            }
        };
        Ok(refused(status, message))
    }

    /// Merges the base into the branch. Approvals stay.
    pub(super) async fn update_branch(&mut self, at: usize, body: &Value) -> Result<StatusAndBody> {
        let pull = &self.pulls[at];
        if body["expected_head_sha"].as_str().is_some_and(|sha| sha != pull.head) {
            return Ok(refused(422, "expected head sha didn't match current head ref."));
        }
        let Some(tree) = self.merged_tree(pull).await? else { return Ok(refused(422, "merge conflict between base and head")) };
        let base = self.repo.branch(&pull.base).await?.context("the base branch is gone")?;
        let head = self.commit(BOT, &tree, &[&pull.head, &base], "Merge the base branch\n").await?;
        self.repo.force_ref(&format!("refs/heads/{}", pull.branch), &head).await?;
        Ok((202, json!({ "message": "Updating pull request branch.", "url": self.url })))
    }

    async fn land(&mut self, at: usize, history: History, message: &str) -> Result<String> {
        let pull = &self.pulls[at];
        let tree = self.merged_tree(pull).await?.context("the pull request conflicts")?;
        let base = self.repo.branch(&pull.base).await?.context("the base branch is gone")?;
        let parents = match history {
            History::Squashed => vec![base.as_str()],
            History::Kept => vec![base.as_str(), pull.head.as_str()],
        };
        let sha = self.commit(BOT, &tree, &parents, message).await?;
        self.repo.force_ref(&format!("refs/heads/{}", pull.base), &sha).await?;
        if self.deletes_merged_branches {
            self.repo.delete_branch(&pull.branch).await?;
        }
        self.pulls[at].merged_as = Some(sha.clone());
        self.pulls[at].is_queued = false;
        Ok(sha)
    }

    /// The merge queue tests each of its pull requests on a commit of its own, gets this result, and removes the pull request.
    ///
    /// # Errors
    /// If one of them conflicts.
    pub async fn drop_queue(&mut self, result: &'static str) -> Result<()> {
        while let Some(at) = self.pulls.iter().position(|pull| pull.is_queued) {
            let tree = self.merged_tree(&self.pulls[at]).await?.context("the pull request conflicts")?;
            let tested = self.commit(BOT, &tree, &[&self.pulls[at].head], "Tested by the queue\n").await?;
            self.report(&tested, Some(result));
            let pull = &mut self.pulls[at];
            pull.is_queued = false;
            pull.removal = Some(("github-merge-queue", "failed_checks"));
            pull.queue_commit = Some(tested);
        }
        Ok(())
    }

    /// The merge queue squashes all its pull requests, with a message of its own.
    ///
    /// # Errors
    /// If one of them conflicts.
    pub async fn run_queue(&mut self) -> Result<()> {
        while let Some(at) = self.pulls.iter().position(|pull| pull.is_queued) {
            self.land(at, History::Squashed, "Merged by the queue\n").await?;
        }
        Ok(())
    }
}
