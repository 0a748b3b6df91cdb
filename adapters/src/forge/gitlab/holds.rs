//! GitLab's reasons to hold a merge request.

use crate::forge::{Hold, Mergeability};

/// Only a person, a setting or a new pipeline changes the values of `detailed_merge_status` that are named here. All others
/// (`approvals_syncing`, `ci_still_running`, `merge_time` and unknown ones) change by themselves.
pub(super) fn held(word: &str) -> Mergeability {
    let awaited = awaited(word).map(str::to_owned);
    if awaited.is_none() && !matches!(word, "ci_must_pass" | "commits_status" | "not_open") {
        return Mergeability::Waiting;
    }
    let lacks_approval = matches!(word, "not_approved" | "code_owners_approval" | "security_policy_violations");
    Mergeability::Held(Hold { word: word.to_owned(), awaited, lacks_approval })
}

fn awaited(word: &str) -> Option<&'static str> {
    Some(match word {
        "not_approved" => "people approve it",
        "code_owners_approval" => "code owners approve it",
        "security_policy_violations" => "people approve it as a security policy requires",
        "draft_status" => "a person marks it as ready: it is a draft",
        "discussions_not_resolved" => "people resolve its open threads",
        "requested_changes" => "a reviewer withdraws the request for changes",
        "merge_request_blocked" => "the merge requests that block it are merged",
        "jira_association_missing" => "a person names a Jira issue in its title or description",
        "locked_paths" | "locked_lfs_files" => "people unlock the files that it changes",
        "status_checks_must_pass" => "the external status checks of the project pass",
        "title_regex" => "a person gives it a title that the project accepts",
        _ => return None,
    })
}
