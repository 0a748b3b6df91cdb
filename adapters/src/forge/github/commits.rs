//! Makes the one commit of a batch, once, on its own branch.
//!
//! Trees and commits change nothing until a branch points to them, so the call that makes the branch decides between two attempts.

use std::time::{Duration, Instant};

use reqwest::Method;
use serde_json::{Value, json};

use super::calls::says;
use super::files::chunks;
use super::repository::Repository;
use crate::forge::git::{Object, adopt};
use crate::forge::http::client::is_timeout;
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::{CommitAnswer, CommitPlan, FileAction, ForgeError, ForgeResult, Symptom};

/// Time for all trees of one commit. The function that makes the commit must have time left to record the result.
const TREES_LIMIT: Duration = Duration::from_secs(25);
const PLAIN_FILE: &str = "100644";
/// Parts of a refusal that is about a file.
pub(super) const ABOUT_A_FILE: [&str; 5] = ["tree.path", "file path", "file size", "file extension", "secret"];

impl Repository<'_> {
    pub async fn ensure_commit(&self, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        if let Some(head) = self.branch_head(&plan.branch).await? {
            return adopt(self, plan, self.commit(&head).await?).await;
        }
        let mut tree = self.git_commit(&plan.start_sha).await?.tree.sha;
        let groups = chunks(self.tree_entries(plan).await?, |entry: &Value| entry["content"].as_str().map_or(0, str::len));
        let started = Instant::now();
        for entries in groups {
            if started.elapsed() > TREES_LIMIT {
                return Ok(CommitAnswer::TooSlow);
            }
            // Without `base_tree`, the new tree would lack all other files.
            tree = match self.post("make a tree", "git/trees", json!({ "base_tree": tree, "tree": entries })).await {
                Ok(reply) if reply.is_success() => reply.parse::<Object>()?.sha,
                Ok(reply) => return self.not_made(&reply),
                // GitHub's own time limit also comes as 502.
                Err(ForgeError::Unreachable { symptom: Symptom::Status(502), .. }) => return Ok(CommitAnswer::TooSlow),
                Err(error) if is_timeout(&error) => return Ok(CommitAnswer::TooSlow),
                Err(error) => return Err(error),
            };
        }
        // GitHub signs the commit of an App only if the call names no author and no committer.
        let body = json!({ "message": plan.message, "tree": tree, "parents": [plan.start_sha] });
        let made = self.post("make the commit", "git/commits", body).await?;
        if !made.is_success() {
            return self.not_made(&made);
        }
        let head_sha = made.parse::<Object>()?.sha;
        let created =
            self.post("make the branch", "git/refs", json!({ "ref": format!("refs/heads/{}", plan.branch), "sha": head_sha })).await?;
        if created.is_success() {
            return Ok(CommitAnswer::Committed { head_sha });
        }
        match self.branch_head(&plan.branch).await? {
            Some(head) => adopt(self, plan, self.commit(&head).await?).await,
            None => self.not_made(&created),
        }
    }

    /// Deletions come first, because a new file can take the place of a folder.
    async fn tree_entries(&self, plan: &CommitPlan) -> ForgeResult<Vec<Value>> {
        let updated: Vec<&str> = plan.actions.iter().filter(|one| matches!(one, FileAction::Update { .. })).map(FileAction::path).collect();
        let before = self.entries(&plan.start_sha, &updated).await?;
        let mut deleted = Vec::new();
        let mut written = Vec::new();
        let mut empty_blob = None;
        for action in &plan.actions {
            let mode = before.get(action.path()).map_or_else(|| PLAIN_FILE.to_owned(), |entry| entry.mode());
            let mut entry = json!({ "path": action.path(), "mode": mode, "type": "blob" });
            match action {
                FileAction::Delete { .. } => {
                    entry["sha"] = Value::Null;
                    deleted.push(entry);
                    continue;
                }
                // GitHub does not say whether an empty `content` counts as given.
                FileAction::Create { content, .. } | FileAction::Update { content, .. } if content.is_empty() => {
                    if empty_blob.is_none() {
                        let reply = self.post("make an empty file", "git/blobs", json!({ "content": "" })).await?;
                        empty_blob = Some(self.parsed::<Object>(&reply, "git/blobs")?.sha);
                    }
                    entry["sha"] = json!(empty_blob);
                }
                FileAction::Create { content, .. } | FileAction::Update { content, .. } => entry["content"] = json!(content),
            }
            written.push(entry);
        }
        deleted.append(&mut written);
        Ok(deleted)
    }

    /// The content is the cause only if GitHub's text is about a file.
    fn not_made(&self, reply: &Reply) -> ForgeResult<CommitAnswer> {
        let text = reply.text();
        match reply.status {
            404 => Err(ForgeError::Refused { detail: format!("Muster may not write to {}", self.settings.name_with_owner) }),
            413 => Ok(CommitAnswer::Refused { reason: format!("the commit is too large: {text}") }),
            409 | 422 if says(&text, &["timed out", "too large to process"]) => Ok(CommitAnswer::TooSlow),
            409 | 422 if says(&text, &ABOUT_A_FILE) => Ok(CommitAnswer::Refused { reason: text }),
            409 | 422 if says(&text, &["reference update failed", "already exists"]) => Err(ForgeError::Busy { detail: text }),
            409 | 422 => Err(ForgeError::Refused { detail: text }),
            _ => Err(reply.unexpected()),
        }
    }

    pub async fn delete_branch(&self, branch: &str) -> ForgeResult<()> {
        let reply = self.call("delete the branch", Method::DELETE, &format!("git/refs/heads/{}", encoded_path(branch)), None).await?;
        // A branch that is gone gives 422, like a refusal. A read can still show it for a moment.
        if reply.is_success() || says(&reply.text(), &["reference does not exist"]) || self.branch_head(branch).await?.is_none() {
            return Ok(());
        }
        Err(ForgeError::Refused { detail: format!("the branch {branch} cannot be deleted: {}", reply.text()) })
    }
}
