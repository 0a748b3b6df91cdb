//! Merges a pull request with the id of its head, or adds that head to the merge queue.

use reqwest::Method;
use serde_json::{Value, json};

use super::calls::says;
use super::commits::ABOUT_A_FILE;
use super::repository::Repository;
use crate::forge::own_merge::needs_people;
use crate::forge::{ForgeError, ForgeResult, MergeAnswer, MrState};

pub(super) const NO_MERGE_METHOD: &str =
    "The repository's settings and the rules of the target branch leave no merge method; allow squash merging";
const ENQUEUE: &str = "mutation Enqueue($input: EnqueuePullRequestInput!) { enqueuePullRequest(input: $input) { clientMutationId } }";

impl Repository<'_> {
    pub async fn merge(&self, number: u64, head_sha: &str, message: &str) -> ForgeResult<MergeAnswer> {
        let methods = self.rules().await?.methods;
        // `sha` does not pin the base, so the base is read directly before the merge.
        let pull = self.pull(number).await?;
        if pull.state() != MrState::Opened || pull.base_ref_name != self.project.target_branch {
            return Ok(MergeAnswer::NotYet { reason: "the pull request has ended, or has another base".to_owned() });
        }
        if let Some(held) = pull.objection() {
            return Ok(needs_people(&held));
        }
        if pull.is_merge_queue_enabled {
            let input = json!({ "pullRequestId": pull.id, "expectedHeadOid": head_sha });
            return match self.mutate("join the merge queue", ENQUEUE, input).await?.take::<Value>("") {
                Ok(_) => Ok(MergeAnswer::Queued),
                Err(ForgeError::Refused { detail }) if says(&detail, &["already"]) => Ok(MergeAnswer::Queued),
                Err(ForgeError::Refused { detail }) => refusal(detail),
                Err(error) => Err(error),
            };
        }
        let (title, rest) = message.split_once('\n').unwrap_or((message, ""));
        for method in methods {
            let body = json!({ "sha": head_sha, "merge_method": method, "commit_title": title, "commit_message": rest.trim_start() });
            let reply = self.call("merge the pull request", Method::PUT, &format!("pulls/{number}/merge"), Some(&body)).await?;
            return match reply.status {
                200 => Ok(MergeAnswer::Merged),
                404 => Err(ForgeError::Refused { detail: format!("Muster may not merge in {}", self.settings.name_with_owner) }),
                // The head has moved.
                409 => Ok(MergeAnswer::NotYet { reason: reply.text() }),
                // A protection that Muster cannot read forbids this method.
                405 if says(&reply.text(), &["are not allowed", "must not contain merge commits"]) => continue,
                405 | 422 => refusal(reply.text()),
                _ => Err(reply.unexpected()),
            };
        }
        Err(ForgeError::Refused { detail: NO_MERGE_METHOD.to_owned() })
    }
}

fn refusal(reason: String) -> ForgeResult<MergeAnswer> {
    let says = |parts: &[&str]| says(&reason, parts);
    if says(&["already in progress"]) {
        // That merge may still succeed, so the batch must not fail.
        Err(ForgeError::unreachable(reason))
    } else if says(&["conflict"]) {
        Ok(MergeAnswer::Conflict)
    } else if says(&["was modified", "not mergeable", "status check", "expected head", "merge queue", "try again"]) {
        Ok(MergeAnswer::NotYet { reason })
    } else if says(&["out of date", "not up to date"]) {
        Ok(MergeAnswer::NeedsRebase)
    } else if says(&ABOUT_A_FILE) {
        Ok(MergeAnswer::ContentRefused { reason })
    } else if says(&["review", "approv", "draft", "conversation", "must be resolved", "deployment", "rule violations"]) {
        Ok(MergeAnswer::NeedsPeople { reason })
    } else {
        Err(ForgeError::Refused { detail: reason })
    }
}
