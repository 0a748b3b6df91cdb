//! Makes the one commit of a batch, once, on its own branch.
//!
//! Gitea needs two calls: one for the branch, and one for the commit. Each update and deletion names the old blob, so Gitea refuses a
//! second commit of the same plan. Equal calls at the same time get 500, so the branch decides after any answer.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::repository::{Repository, write_error};
use crate::forge::git::adopt;
use crate::forge::http::client::is_timeout;
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::{CommitAnswer, CommitPlan, FileAction, ForgeError, ForgeResult};

impl Repository<'_> {
    pub async fn ensure_commit(&self, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        let body = json!({ "new_branch_name": plan.branch, "old_ref_name": plan.start_sha });
        let created = self.gitea.client.post("make the branch", &self.route("branches"), &body).await?;
        if !created.is_success() {
            match self.branch(&plan.branch).await? {
                Some(branch) if branch.commit.id == plan.start_sha => {}
                Some(branch) => return adopt(self, plan, self.commit(&branch.commit.id).await?).await,
                // Gitea also answers 409 if a rule protects the name, or if a branch is named like one of its folders.
                None if created.status == 409 => {
                    let detail = format!("the branch {} cannot be made ({}); no rule may protect it", plan.branch, created.text());
                    return Err(ForgeError::Refused { detail });
                }
                None => return Err(write_error(&created)),
            }
        }
        let body = json!({ "branch": plan.branch, "message": plan.message, "files": self.operations(plan).await? });
        let answer = self.gitea.client.post("make the commit", &self.route("contents"), &body).await;
        if let Some(head_sha) = answer.as_ref().ok().and_then(|reply| made(reply, plan)) {
            return Ok(CommitAnswer::Committed { head_sha });
        }
        match self.branch(&plan.branch).await? {
            Some(branch) if branch.commit.id != plan.start_sha => adopt(self, plan, self.commit(&branch.commit.id).await?).await,
            Some(_) => not_made(answer, plan),
            None => Err(ForgeError::Busy { detail: format!("the branch {} was just deleted", plan.branch) }),
        }
    }

    async fn operations(&self, plan: &CommitPlan) -> ForgeResult<Vec<Value>> {
        let existing = plan.actions.iter().filter(|action| !matches!(action, FileAction::Create { .. })).map(FileAction::path).collect();
        let before = self.entries(&plan.start_sha, &existing).await?;
        let old_blob = |path: &String| before.get(path).map(|entry| &entry.blob_id).ok_or_else(|| self.lacks("a file in the start commit"));
        let operation = |action: &FileAction| {
            Ok(match action {
                FileAction::Create { path, content } => json!({ "operation": "create", "path": path, "content": STANDARD.encode(content) }),
                FileAction::Update { path, content } => {
                    json!({ "operation": "update", "path": path, "content": STANDARD.encode(content), "sha": old_blob(path)? })
                }
                FileAction::Delete { path } => json!({ "operation": "delete", "path": path, "sha": old_blob(path)? }),
            })
        };
        plan.actions.iter().map(operation).collect()
    }

    pub async fn delete_branch(&self, branch: &str) -> ForgeResult<()> {
        let reply = self.gitea.client.delete("delete the branch", &self.route(&format!("branches/{}", encoded_path(branch)))).await?;
        if reply.is_success() || reply.status == 404 { Ok(()) } else { Err(write_error(&reply)) }
    }
}

/// The new commit, if no other commit came between the start and it.
fn made(reply: &Reply, plan: &CommitPlan) -> Option<String> {
    let answer: Value = reply.parse().ok().filter(|_| reply.is_success())?;
    let commit = &answer["commit"];
    commit["sha"].as_str().filter(|_| commit["parents"][0]["sha"] == plan.start_sha).map(str::to_owned)
}

/// Why the branch is still at its start. The content is the cause only if Gitea names one of our files, or the size.
fn not_made(answer: ForgeResult<Reply>, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
    let names_a_file = |text: &str| {
        text.contains("[path: ")
            || text.split([' ', '\n', '"', '\'', ':', ',']).any(|word| plan.actions.iter().any(|action| action.path() == word))
    };
    match answer {
        Ok(reply) if reply.status == 413 && reply.text().contains("quota") => Err(ForgeError::Refused { detail: reply.text() }),
        Ok(reply) if reply.status == 413 => Ok(CommitAnswer::Refused { reason: format!("the commit is too large: {}", reply.text()) }),
        Ok(reply) if reply.status == 422 && names_a_file(&reply.text()) => Ok(CommitAnswer::Refused { reason: reply.text() }),
        Ok(reply) => Err(write_error(&reply)),
        // The refusal of a Git hook comes as 403.
        Err(ForgeError::Unauthorized { detail, .. }) if names_a_file(&detail) => Ok(CommitAnswer::Refused { reason: detail }),
        Err(error) if is_timeout(&error) => Ok(CommitAnswer::TooSlow),
        Err(error) => Err(error),
    }
}
