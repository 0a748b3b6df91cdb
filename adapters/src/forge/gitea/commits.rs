//! Makes the one commit of a batch, once, on its own branch.
//!
//! One call makes the branch with its commit. A branch at the start commit would run the CI for that commit again, and replace the result
//! of the target branch. The call starts at the present head of the target branch, and takes no other commit. So the parent is verified.
//! Gitea refuses a branch that exists, and equal calls at the same time get 500. So the branch decides after any other answer.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::repository::{Repository, write_error};
use crate::forge::git::{adopt, blob_id_of};
use crate::forge::http::client::is_timeout;
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::trailer::carries;
use crate::forge::{CommitAnswer, CommitPlan, FileAction, ForgeError, ForgeResult, Symptom};

impl Repository<'_> {
    pub async fn ensure_commit(&self, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        if self.has_moved(plan).await? {
            // An earlier attempt can have made the commit before the target branch moved.
            return Ok(self.found_commit(plan).await?.unwrap_or(CommitAnswer::TargetMoved));
        }
        let files = self.operations(plan).await?;
        let body = json!({ "branch": self.target_branch, "new_branch": plan.branch, "message": plan.message, "files": files });
        let answer = self.gitea.client.post("make the commit", &self.route("contents"), &body).await;
        if let Some(head_sha) = answer.as_ref().ok().and_then(|reply| made(reply, plan)) {
            return Ok(CommitAnswer::Committed { head_sha });
        }
        if let Some(answer) = self.found_commit(plan).await? {
            return Ok(answer);
        }
        // Gitea may have compared the files with a newer commit, so its refusal says nothing about their content.
        if answer.is_ok() && self.has_moved(plan).await? {
            return Ok(CommitAnswer::TargetMoved);
        }
        let answer = not_made(answer, plan);
        let may_exist = matches!(answer, Err(ForgeError::Busy { .. } | ForgeError::Unreachable { symptom: Symptom::Status(500), .. }));
        if may_exist && self.git_has_branch(&plan.branch).await? {
            return Ok(CommitAnswer::Unlisted);
        }
        answer
    }

    /// Gitea lists a branch only after a hook of its push has run. A call that is cut off can lose that hook.
    async fn git_has_branch(&self, branch: &str) -> ForgeResult<bool> {
        // The answer has each ref whose name begins in this way.
        let refs: Option<Vec<Value>> = self.find("read a ref", &format!("git/refs/heads/{}", encoded_path(branch))).await?;
        let name = format!("refs/heads/{branch}");
        Ok(refs.into_iter().flatten().any(|found| found["ref"] == name))
    }

    async fn has_moved(&self, plan: &CommitPlan) -> ForgeResult<bool> {
        Ok(self.target().await?.commit.id != plan.start_sha)
    }

    /// What the batch's branch holds. `None`: there is no such branch.
    async fn found_commit(&self, plan: &CommitPlan) -> ForgeResult<Option<CommitAnswer>> {
        let Some(branch) = self.branch(&plan.branch).await? else { return Ok(None) };
        let head = self.commit(&branch.commit.id).await?;
        if let [parent] = &head.parents[..]
            && *parent != plan.start_sha
            && carries(&head.message, &plan.token_hex)
        {
            return Ok(Some(CommitAnswer::TargetMoved));
        }
        adopt(self, plan, head).await.map(Some)
    }

    async fn operations(&self, plan: &CommitPlan) -> ForgeResult<Vec<Value>> {
        let existing = plan.actions.iter().filter(|action| !matches!(action, FileAction::Create { .. })).map(FileAction::path).collect();
        let before = self.entries(&plan.start_sha, &existing).await?;
        let old_blob = |path: &String| before.get(path).map(|entry| &entry.blob_id).ok_or_else(|| self.lacks("a file in the start commit"));
        let operation = |action: &FileAction| {
            Ok(match action {
                FileAction::Create { path, content } => json!({ "operation": "create", "path": path, "content": STANDARD.encode(content) }),
                FileAction::Update { path, content } => {
                    // The settlement reads this blob after the merge.
                    self.gitea.written.put(blob_id_of(content.as_bytes()), content.len(), content.clone());
                    json!({ "operation": "update", "path": path, "content": STANDARD.encode(content), "sha": old_blob(path)? })
                }
                FileAction::Delete { path } => json!({ "operation": "delete", "path": path, "sha": old_blob(path)? }),
            })
        };
        plan.actions.iter().map(operation).collect()
    }

    pub async fn delete_branch(&self, branch: &str) -> ForgeResult<()> {
        let error = match self.gitea.client.delete("delete the branch", &self.route(&format!("branches/{}", encoded_path(branch)))).await {
            Ok(reply) if reply.is_success() || reply.status == 404 => return Ok(()),
            Ok(reply) => write_error(&reply),
            Err(error) => error,
        };
        // Forgejo answers 500 for a branch that does not exist.
        if matches!(self.branch(branch).await, Ok(None)) { Ok(()) } else { Err(error) }
    }
}

/// The new commit, if its parent is the start.
fn made(reply: &Reply, plan: &CommitPlan) -> Option<String> {
    if !reply.is_success() {
        return None;
    }
    let answer: Value = reply.parse().ok()?;
    let commit = &answer["commit"];
    if commit["parents"][0]["sha"] != plan.start_sha {
        return None;
    }
    commit["sha"].as_str().map(str::to_owned)
}

/// Why there is no branch. The content is the cause only if Gitea names one of our files, or the size.
fn not_made(answer: ForgeResult<Reply>, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
    let names_a_file = |text: &str| {
        text.contains("[path: ")
            || text.split([' ', '\n', '"', '\'', ':', ',']).any(|word| plan.actions.iter().any(|action| action.path() == word))
    };
    match answer {
        Ok(reply) if reply.status == 413 && reply.text().contains("quota") => Err(ForgeError::Refused { detail: reply.text() }),
        Ok(reply) if reply.status == 413 => Ok(CommitAnswer::Refused { reason: format!("the commit is too large: {}", reply.text()) }),
        Ok(reply) if reply.status == 422 && names_a_file(&reply.text()) => Ok(CommitAnswer::Refused { reason: reply.text() }),
        // Another attempt has just made the branch, or a person has just deleted it.
        Ok(reply) if reply.is_success() || reply.status == 409 || reply.text().contains("branch already exists") => {
            Err(ForgeError::Busy { detail: format!("the branch {} is not visible", plan.branch) })
        }
        Ok(reply) => Err(write_error(&reply)),
        // The refusal of a Git hook comes as 403.
        Err(ForgeError::Unauthorized { detail, .. }) if names_a_file(&detail) => Ok(CommitAnswer::Refused { reason: detail }),
        Err(error) if is_timeout(&error) => Ok(CommitAnswer::TooSlow),
        // Gitea gives the reason of a refused push only to an administrator.
        Err(ForgeError::Unreachable { symptom: symptom @ Symptom::Status(500), detail }) => {
            let detail = format!("{detail}; this is also the answer if a rule protects the branch {}", plan.branch);
            Err(ForgeError::Unreachable { symptom, detail })
        }
        Err(error) => Err(error),
    }
}
