//! Merges a pull request with the id of its head, after its required checks have passed.

use serde_json::json;

use super::repository::{Repository, write_error};
use crate::forge::http::reply::Reply;
use crate::forge::own_merge::needs_people;
use crate::forge::{ForgeError, ForgeResult, MergeAnswer, Mergeability};

pub(super) const NO_MERGE_STYLE: &str = "The repository allows no merge style; allow one in its settings, under \"Pull Requests\"";

/// No commit has this id.
const NO_HEAD: &str = "0000000000000000000000000000000000000001";

impl Repository<'_> {
    /// Only an administrator can read the rules of a branch. But Gitea checks them before it compares the head, so a call with an
    /// impossible head shows them, and cannot merge. `None`: Gitea has stopped before that rule.
    pub async fn refuses_for_requested_reviews(&self, number: u64) -> ForgeResult<Option<bool>> {
        let reply = self.post_merge("ask for the rule about reviews", number, NO_HEAD, "").await?;
        let text = reply.text().to_lowercase();
        if text.contains("review requests") {
            return Ok(Some(true));
        }
        let has_stopped_before =
            ["try again later", "status checks", "approvals", "work in progress"].iter().any(|part| text.contains(part));
        Ok(if has_stopped_before { None } else { Some(false) })
    }

    async fn post_merge(&self, call: &'static str, number: u64, head_sha: &str, message: &str) -> ForgeResult<Reply> {
        let style = self.settings.merge_style().ok_or_else(|| ForgeError::Refused { detail: NO_MERGE_STYLE.to_owned() })?;
        let (title, rest) = message.split_once('\n').unwrap_or((message, ""));
        // The branch stays, because it stops a frozen runner from making the commit again.
        let body = json!({
            "Do": style, "head_commit_id": head_sha, "MergeTitleField": title, "MergeMessageField": rest, "delete_branch_after_merge": false,
        });
        self.gitea.client.post(call, &self.route(&format!("pulls/{number}/merge")), &body).await
    }

    pub async fn merge(&self, number: u64, head_sha: &str, message: &str) -> ForgeResult<MergeAnswer> {
        let reviews = self.reviews(number).await?;
        match self.after_reviews(number, &reviews).await? {
            Mergeability::Ready => {}
            held @ Mergeability::Held(_) => return Ok(needs_people(&held)),
            _ => return Ok(MergeAnswer::NotYet { reason: "Gitea does not show yet whether it waits for a review".to_owned() }),
        }
        let reply = self.post_merge("merge the pull request", number, head_sha, message).await?;
        match reply.status {
            200 => Ok(MergeAnswer::Merged),
            201 => Ok(MergeAnswer::Queued),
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
    } else if says(&["approvals", "requested changes", "review requests", "code owner", "work in progress"]) {
        Ok(MergeAnswer::NeedsPeople { reason })
    } else if says(&["protected files"]) {
        Ok(MergeAnswer::ContentRefused { reason })
    } else {
        Err(ForgeError::Refused { detail: reason })
    }
}
