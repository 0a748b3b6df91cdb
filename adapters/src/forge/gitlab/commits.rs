//! Makes the one commit of a batch, once, on its own branch.
//!
//! GitLab has no compare-and-swap for the head of a branch. The name of the branch makes the write idempotent: it is a
//! function of the claim token, and without `force` the API refuses a branch that exists. Such a branch is read and adopted.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use serde_json::json;

use super::refusal::{CommitRefusal, of_commit};
use super::reply::Reply;
use super::repository::Repository;
use super::wire::Commit;
use crate::forge::{CommitAnswer, CommitPlan, FileAction, ForgeError, ForgeResult, git};

#[derive(Serialize)]
struct Action<'a> {
    action: &'static str,
    file_path: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    content: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    encoding: Option<&'static str>,
}

impl Repository<'_> {
    pub async fn ensure_commit(&self, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        let actions: Vec<Action<'_>> = plan.actions.iter().map(written).collect();
        let body = json!({
            "branch": plan.branch, "start_sha": plan.start_sha, "commit_message": plan.message, "actions": actions, "stats": false,
        });
        let reply = self.post("commit", "repository/commits", &body).await?;
        match reply.status {
            200..300 => made(&reply, plan),
            400 if reply.is_parameter_error() => Err(reply.unexpected()),
            400 => self.refused_commit(plan, &reply).await,
            // A check before the push, such as a protected branch or a full namespace.
            422 => Err(ForgeError::Refused { detail: reply.text() }),
            413 => Ok(CommitAnswer::Refused { reason: format!("the forge does not accept a commit of this size: {}", reply.text()) }),
            _ => Err(self.write_error(&reply, "the repository")),
        }
    }

    async fn refused_commit(&self, plan: &CommitPlan, reply: &Reply) -> ForgeResult<CommitAnswer> {
        match of_commit(&reply.text(), plan.actions.iter().map(FileAction::path)) {
            CommitRefusal::BranchExists => self.adopt_commit(plan).await,
            CommitRefusal::Passing => Err(ForgeError::Busy { detail: reply.text() }),
            CommitRefusal::Held => Err(ForgeError::Refused { detail: reply.text() }),
            CommitRefusal::Mistaken => Err(reply.unexpected()),
            CommitRefusal::Content => Ok(CommitAnswer::Refused { reason: reply.text() }),
        }
    }

    /// Adopts the branch if it holds the commit that this plan would make.
    async fn adopt_commit(&self, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        let Some(branch) = self.branch(&plan.branch).await? else {
            return Err(ForgeError::Busy { detail: format!("branch {} exists but is not visible yet", plan.branch) });
        };
        let head_sha = branch.commit.id;
        let reply = self.get("read a commit", &format!("repository/commits/{head_sha}")).await?;
        let Some(commit) = self.found::<Commit>(&reply)? else {
            return Err(ForgeError::Busy { detail: format!("commit {head_sha} is not visible yet") });
        };
        git::adopt(self, plan, commit.into()).await
    }
}

fn made(reply: &Reply, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
    let commit: Commit = reply.parse()?;
    if commit.parents() == [plan.start_sha.as_str()] {
        return Ok(CommitAnswer::Committed { head_sha: commit.id });
    }
    Err(ForgeError::Unexpected {
        call: reply.call,
        status: reply.status,
        detail: format!("commit {} has parents {:?} instead of {}", commit.id, commit.parents(), plan.start_sha),
    })
}

fn written(action: &FileAction) -> Action<'_> {
    let with_content = |action, file_path, content: &str| {
        let (content, encoding) = if is_plain(content) { (content.to_owned(), "text") } else { (STANDARD.encode(content), "base64") };
        Action { action, file_path, content: Some(content), encoding: Some(encoding) }
    };
    match action {
        FileAction::Create { path, content } => with_content("create", path, content),
        FileAction::Update { path, content } => with_content("update", path, content),
        FileAction::Delete { path } => Action { action: "delete", file_path: path, content: None, encoding: None },
    }
}

/// GitLab refuses a request whose JSON strings contain a NUL. Other control characters are encoded too, so that nothing changes them.
fn is_plain(content: &str) -> bool {
    content.chars().all(|character| !character.is_control() || matches!(character, '\n' | '\t'))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn content_that_json_or_a_proxy_could_change_is_sent_as_base64() {
        let text = FileAction::Create { path: "a".into(), content: "é\tß\n".into() };
        assert_eq!(written(&text).encoding, Some("text"));
        for content in ["a\0b", "a\r\nb", "\u{1b}[0m"] {
            let action = FileAction::Update { path: "a".into(), content: content.into() };
            let written = written(&action);
            assert_eq!(written.encoding, Some("base64"));
            assert_eq!(STANDARD.decode(written.content.unwrap()).unwrap(), content.as_bytes());
        }
    }

    #[test]
    fn a_delete_action_has_no_content() {
        let action = FileAction::Delete { path: "a".into() };
        let body = serde_json::to_value(written(&action)).unwrap();
        assert_eq!(body, json!({"action": "delete", "file_path": "a"}));
    }
}
