//! Merges a pull request with the id of its head, after its required checks have passed.

use serde_json::json;

use super::repository::{Repository, write_error};
use crate::forge::{ForgeError, ForgeResult, MergeAnswer};

pub(super) const NO_MERGE_STYLE: &str = "The repository allows no merge style; allow one in its settings, under \"Pull Requests\"";

impl Repository<'_> {
    pub async fn merge(&self, number: u64, head_sha: &str, message: &str) -> ForgeResult<MergeAnswer> {
        let style = self.settings.merge_style().ok_or_else(|| ForgeError::Refused { detail: NO_MERGE_STYLE.to_owned() })?;
        let (title, rest) = message.split_once('\n').unwrap_or((message, ""));
        // The branch stays, because it stops a frozen runner from making the commit again.
        let body = json!({
            "Do": style, "head_commit_id": head_sha, "MergeTitleField": title, "MergeMessageField": rest, "delete_branch_after_merge": false,
        });
        let reply = self.gitea.client.post("merge the pull request", &self.route(&format!("pulls/{number}/merge")), &body).await?;
        match reply.status {
            200 => Ok(MergeAnswer::Merged),
            404 => Ok(MergeAnswer::NotYet { reason: "the pull request is closed".to_owned() }),
            // A conflict that Gitea had not noticed comes as Git's output, without a message.
            409 if String::from_utf8_lossy(&reply.body).contains("CONFLICT") => Ok(MergeAnswer::Conflict),
            405 | 409 => refusal(reply.text()),
            _ => Err(write_error(&reply)),
        }
    }
}

/// Gitea's refusals have no code, only a text.
fn refusal(reason: String) -> ForgeResult<MergeAnswer> {
    let text = reason.to_lowercase();
    let says = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
    if says(&["try again later", "out of date", "status checks", "already merged"]) || text.is_empty() {
        Ok(MergeAnswer::NotYet { reason })
    } else if says(&["behind the base"]) {
        Ok(MergeAnswer::NeedsRebase)
    } else if says(&["approvals", "requested changes", "review requests", "work in progress"]) {
        Ok(MergeAnswer::NeedsPeople { reason })
    } else if says(&["protected files"]) {
        Ok(MergeAnswer::ContentRefused { reason })
    } else {
        Err(ForgeError::Refused { detail: reason })
    }
}
