//! What each code of a batch or a request means. Answers, the page, the command and chat messages take their sentences from here.

use serde::{Deserialize, Serialize};

use crate::decide::values::order::SUPERSEDED;
use crate::state::ALREADY_APPLIED;

/// The cause of a refusal of the API, if a client must know more than the type of the problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RefusalCode {
    /// No rule covers the target, or only rules for operators do. So the target may be mistyped.
    NoRuleForTarget,
    NeedsReason,
    /// The recorded history has no value for a rollback.
    NoEarlierValue,
    /// A code of a newer release.
    #[serde(other)]
    Other,
}

pub const OFFBOARDED: &str = "offboarded";
pub const SOURCE_ROLLED_BACK: &str = "source_rolled_back";
pub const ROUND_DIED: &str = "round_died";
pub const PARTITION_REMOVED: &str = "partition_removed";

/// A sentence names no person and no file, so every caller may read it. It fits a batch and the requests that were in it.
pub const SENTENCES: &[(&str, &str)] = &[
    // The batch is BLOCKED.
    ("foreign_head", "another user has pushed changes to the branch of the batch, and they are not generated paths"),
    ("forge_refused", "the forge refuses a call of Muster, for example because a token or a right is missing"),
    ("held_past_deadline", "the forge blocks the merge although the checks have passed, and names no reason"),
    ("infra_attempts_exhausted", "too many batches with the same request failed, and their content was not the cause"),
    ("locked_past_deadline", "the forge began the merge and did not finish it in time"),
    ("merged_not_on_target", "the forge reports a merge, but the commit is not on the target branch"),
    ("merged_other_content", "the merge put other content on the target branch than Muster committed"),
    // The batch fails, and its requests wait again.
    ("branch_deleted", "the branch of the batch was deleted before the merge"),
    ("closed_by_us", "Muster's own user closed the batch on the forge"),
    ("commit_too_slow", "the forge took too long to give the files or to make the commit"),
    ("commit_unfinished", "the forge began the commit, and did not finish it"),
    ("conflict", "the batch conflicts with a newer commit on the target branch"),
    ("dropped_from_train", "the pipeline of the merge train failed, and the forge removed the batch from the train"),
    ("failed_alone", "a job failed for this request alone, maybe by chance, so Muster tries it again"),
    ("file_unread", "a request needs a file or a commit that Muster could not read yet, so the other requests go first"),
    ("jobs_not_run", "the pipeline failed, but no script did: for example, a runner was lost"),
    ("lost_batches", "the target branch has batches that the database has lost, so Muster has paused the partition"),
    ("lost_merges", "a force-push has removed merged requests, so Muster has paused the partition"),
    ("member_withdrawn", "a request of the batch was withdrawn, so Muster makes the batch again without it"),
    ("merge_lost", "a force-push has removed its merge from the target branch"),
    ("needs_rebase", "the target branch has newer commits, and the forge merges only branches that are up to date"),
    ("no_progress_in_time", "the batch made no progress within the limit no_progress_s"),
    ("not_finished_in_time", "the batch did not end within the limit total_s"),
    ("not_started_in_time", "Muster could not open the batch on the forge within the limit not_started_s"),
    ("pipeline_canceled", "the pipeline was cancelled"),
    ("pipeline_cannot_rerun", "the forge cannot run the failed jobs again"),
    ("pipeline_fails_everybody", "the pipeline fails for everybody, so Muster blames no request, and tries one at a time until one passes"),
    ("pipeline_skipped", "the pipeline was skipped, and the project does not merge without one"),
    ("requeued", "an operator ended the batch and let its requests wait again"),
    ("sibling_merged", "another partition merges into the same branch, and the forge merges only branches that are up to date"),
    ("value_replaced", "a newer value has arrived before the review, so Muster makes the batch again with it"),
    ("target_changed", "a user of the forge pointed the batch at another target branch"),
    ("target_moved", "the target branch got a new commit while Muster made the commit of the batch"),
    (
        "target_red",
        "the target branch itself is broken, so other requests go first; Muster withdraws a change if a newer one sets the same keys",
    ),
    ("target_rewritten", "a force-push removed the commit on which the batch was built from the target branch"),
    ("target_was_red", "the pipeline failed while the target branch itself was broken"),
    // The batch fails by its content, or by the decision of a person.
    ("aborted", "an operator ended the batch and rejected its requests"),
    ("closed_by_person", "a person closed the batch on the forge without a merge"),
    ("commit_refused", "the forge refused the content of the commit"),
    ("empty", "all requests of the batch were rejected before the commit"),
    ("pipeline_failed", "the pipeline failed"),
    (ROUND_DIED, "the process ended several times while it rendered the batch, for example because its memory was full"),
    // The request does not fit the target branch.
    ("base_mismatch", "a file is not in the state that the request expects"),
    ("base_missing", "the request would replace an existing file, and does not say which content it expects there"),
    ("changed_by_others", "a commit that Muster did not make changed a key of the request after it was first sent"),
    ("doubtful", "an environment may not get the values of the request, or only some of them"),
    ("edit_refused", "an edit of the request cannot be applied to its file"),
    ("entry_file_missing", "the file that should contain the access does not exist"),
    ("entry_stays", "the change would leave the access in its file"),
    ("held", "a key is held; the hold lands first, and no job may change the key until it is released"),
    ("landed_before", "the same build has landed before, and a later change of its key stays"),
    ("late_sequence", "a later change of the same key has landed"),
    ("partly_late", "a later change has set a part of the keys, and the rest of the request cannot land alone"),
    ("path_differs_in_case", "a path differs from another one only in upper and lower case"),
    ("path_encrypted", "Git encrypts a file of the request by a filter, and Muster would write it in clear text"),
    ("path_not_allowed", "the partition does not allow a path that the request writes"),
    ("path_obstructed", "a folder, a link or another object is in the way of a path that the request writes"),
    ("renamed_target_refused", "the target has a new name, and the rules do not allow the grant there"),
    ("requirement_refused", "the access requires another access, which Muster cannot add"),
    ("change_alters_access", "the change would add, alter or remove an access, which only a grant or a revoke may do"),
    ("revoke_adds_access", "the change of the revoke would add an access"),
    // The request ends without a batch.
    ("expired", "the request expired before a round took it"),
    ("revoked", "a revoke of the same access arrived before the request was merged"),
    ("outdated", "a newer request has set one of its keys, so Muster did not try it again and made none of its changes"),
    (SOURCE_ROLLED_BACK, "the promoted version was rolled back or replaced by a hold in the environment that it comes from"),
    ("superseded", "a newer request sets the same keys"),
    // The proposal is REFUSED.
    ("access_changed", "another request for the same access was admitted while the proposal was open"),
    ("forgotten", "an operator removed the data of a person in the proposal"),
    ("not_admitted", "the request had its approvals, but Muster could not admit it"),
    (OFFBOARDED, "an operator offboarded the subject or the requester"),
    ("rule_changed", "the rules do not allow the request any more, because they have changed or its target was renamed"),
    (PARTITION_REMOVED, "an operator removed the partition, so Muster no longer manages its files"),
    ("rules_off", "an operator turned the rules of the partition off"),
    ("target_closed", "an operator closed the target"),
    // The change is on the target branch.
    ("absent", "the target branch did not have the access any more, and Muster recorded its end"),
    ("accepted", "an operator accepted the target branch as it is"),
    ("adopted", "the access was already on the target branch, and Muster recorded it"),
    ("already_applied", "the target branch already had the change"),
    ("late_merge", "the batch was merged after Muster had given it up"),
    ("lost_revoke", "Muster had revoked the access after the backup, and recorded that after the restore"),
    ("recovered", "Muster found the change on the target branch after the request had failed"),
];

/// `None`: there is no code, or a newer version of Muster wrote it.
pub fn sentence(code: Option<&str>) -> Option<&'static str> {
    SENTENCES.iter().find(|(known, _)| Some(*known) == code).map(|(_, sentence)| *sentence)
}

/// The message of these codes says what their sentence says, and more.
const WITH_FULL_MESSAGE: [&str; 2] = [ALREADY_APPLIED, SUPERSEDED];

/// The sentence of a code, and the details of its message. A code without a sentence stands for itself.
pub fn in_words(code: Option<&str>, message: Option<&str>) -> Option<String> {
    let meaning = sentence(code).or(code);
    let Some(message) = message else { return meaning.map(str::to_owned) };
    let is_full = code.is_some_and(|code| WITH_FULL_MESSAGE.contains(&code));
    match meaning {
        Some(meaning) if !is_full => Some(format!("{meaning}: {message}")),
        _ => Some(message.to_owned()),
    }
}

/// As [`in_words`], for an answer that has no member for the code.
pub fn with_code(code: Option<&str>, message: Option<&str>) -> Option<String> {
    let words = in_words(code, message)?;
    Some(if sentence(code).is_some() { format!("{words} ({})", code?) } else { words })
}

#[cfg(test)]
mod tests {
    use super::{in_words, with_code};

    #[test]
    fn a_code_and_its_message_make_one_sentence() {
        for (code, message, said) in [
            (Some("pipeline_canceled"), None, Some("the pipeline was cancelled")),
            (Some("pipeline_canceled"), Some("by ann"), Some("the pipeline was cancelled: by ann")),
            (Some("already_applied"), Some("nothing to add"), Some("nothing to add")),
            (Some("already_applied"), None, Some("the target branch already had the change")),
            (Some("of_tomorrow"), Some("why"), Some("of_tomorrow: why")),
            (None, Some("why"), Some("why")),
            (None, None, None),
        ] {
            assert_eq!(in_words(code, message).as_deref(), said);
        }
    }

    #[test]
    fn a_code_is_named_once() {
        assert_eq!(with_code(Some("pipeline_failed"), None).as_deref(), Some("the pipeline failed (pipeline_failed)"));
        assert_eq!(with_code(Some("of_tomorrow"), Some("why")).as_deref(), Some("of_tomorrow: why"));
    }
}
