//! Labels and reviewers, which a merge request can do without.

use super::http::reply::Reply;
use super::{ForgeError, ForgeResult, MergeRequestPlan};

/// Logs that the merge request does not get this label or reviewer.
pub(super) fn leave_out(name: &str, error: &str) {
    tracing::warn!(event = "label_or_reviewer_left_out", name, error);
}

/// `None`: the call has failed, and the batch goes on without `name`.
///
/// # Errors
/// If the forge asks Muster to wait, or has a fault that the plan wants repeated.
pub(super) fn optional<T>(plan: &MergeRequestPlan, name: &str, answer: ForgeResult<T>) -> ForgeResult<Option<T>> {
    match answer {
        Ok(found) => Ok(Some(found)),
        Err(error @ (ForgeError::RateLimited { .. } | ForgeError::Busy { .. })) => Err(error),
        Err(error @ ForgeError::Unreachable { .. }) if plan.repeats_faults => Err(error),
        // The text of this error promises another attempt.
        Err(ForgeError::Unreachable { detail, .. }) => {
            leave_out(name, &detail);
            Ok(None)
        }
        Err(error) => {
            leave_out(name, &error.to_string());
            Ok(None)
        }
    }
}

/// Any status but a success is an error.
pub(super) fn accepted(reply: Reply) -> ForgeResult<Reply> {
    if reply.is_success() { Ok(reply) } else { Err(reply.unexpected()) }
}

/// The body that asks one account, or one `organization/team`, for a review. Gitea and GitHub refuse a whole list for one wrong name.
pub(super) fn review_request(reviewer: &str) -> serde_json::Value {
    match reviewer.split_once('/') {
        Some((_, team)) => serde_json::json!({ "team_reviewers": [team] }),
        None => serde_json::json!({ "reviewers": [reviewer] }),
    }
}
