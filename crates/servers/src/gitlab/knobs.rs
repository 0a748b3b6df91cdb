//! Settings for the wrong or late answers of a busy forge.

use serde::{Deserialize, Serialize};

use super::{rate_limits::RateLimits, settings::Settings};

/// Behaviour of the whole forge. A counter says how many more times something happens.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Knobs {
    /// GitLab's major version to imitate: 17, 18 or 19.
    pub gitlab_version: u32,
    /// `failure_reason` of the job that fails a pipeline.
    pub job_failure_reason: String,
    /// The log of each job.
    pub job_log: String,
    /// Pipelines that fail at first, and pass when their jobs are run again.
    pub flaky_pipelines: u32,
    /// Merge requests have pipelines of their branch instead of their own.
    pub branch_pipelines: bool,
    /// The pipeline of a merge request has only a trigger job with `strategy: depend`. The job runs in a child pipeline.
    pub child_pipelines: bool,
    /// Merge requests that a merge train drops. Their pipeline fails together with the changes before them on the train, and they stay
    /// open.
    pub train_drops: u32,
    /// The pipeline of a merge train runs until it is ended or cancelled. Otherwise the train merges at once.
    pub slow_trains: bool,
    /// Merge requests claim to have been opened this much earlier.
    pub opened_earlier_s: u64,
    /// The project's path after it was moved. REST also finds it by its number and its old path, GraphQL only by this path.
    pub moved_to: Option<String>,
    /// After the move, a new project with an empty repository has the old path.
    pub old_path_is_taken: bool,
    /// Without limits, answers have no headers `RateLimit-…`.
    pub rate_limits: Option<RateLimits>,
    /// Time for which a mergeability check stays at one step if no call reads it.
    pub check_step_ms: u64,
    /// Time until the pipeline of a new head appears.
    pub pipeline_appears_ms: u64,
    /// Time a merge holds the merge request locked.
    pub merge_takes_ms: u64,
    /// The merge request stays locked: it has merged, but is never marked as merged.
    pub merges_stuck_locked: u32,
    /// Time until a new branch can be seen by `POST merge_requests`.
    pub branch_lag_ms: u64,
    /// Merges that answer 405 although the merge request is mergeable.
    pub merge_405: u32,
    /// Merges that answer 200 and neither merge nor arm.
    pub merge_unarmed: u32,
    /// Merge commits in which the files of the merge request have one line more than requested. Not for a fast-forward.
    pub merged_other_content: u32,
    /// Closes that lose against a merge: the answer and the merge request say closed, but the change is on the target.
    pub closed_yet_merged: u32,
    /// Time after such a close until the merge lands.
    pub closed_yet_merged_after_ms: u64,
    /// Webhooks that are not sent.
    pub webhooks_dropped: u32,
    /// Webhooks that are sent twice (same Idempotency-Key).
    pub webhooks_doubled: u32,
    /// Webhooks that the next one overtakes.
    pub webhooks_reordered: u32,
    /// Webhooks that are sent `webhooks_delay_ms` later.
    pub webhooks_delayed: u32,
    pub webhooks_delay_ms: u64,
    /// Webhooks with a wrong secret, from an attacker or from the time before the secret was changed.
    pub webhooks_forged: u32,
    /// Only a hook with the status executable gets deliveries.
    pub webhook_status: HookStatus,
    /// The hook is disabled for a while after this many consecutive failures, as on gitlab.com after 4; 0: never.
    pub webhook_disabled_after: u32,
    /// Reads of a merge request whose answer has states and a field of a future version.
    pub unknown_values: u32,
    /// Reads of a merge request whose `sha` and `diff_refs` are null.
    pub sha_withheld: u32,
    /// Time for which lists show a merge request in its first state.
    pub lists_stale_ms: u64,
    /// Settings of the project.
    pub project: Settings,
}

/// GitLab's `alert_status` of a webhook.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookStatus {
    #[default]
    Executable,
    TemporarilyDisabled,
    Disabled,
}

impl Default for Knobs {
    fn default() -> Self {
        Self {
            gitlab_version: 19,
            job_failure_reason: "script_failure".to_owned(),
            job_log: String::new(),
            flaky_pipelines: 0,
            branch_pipelines: false,
            child_pipelines: false,
            train_drops: 0,
            slow_trains: false,
            opened_earlier_s: 0,
            moved_to: None,
            old_path_is_taken: false,
            rate_limits: None,
            check_step_ms: 30,
            pipeline_appears_ms: 30,
            merge_takes_ms: 0,
            merges_stuck_locked: 0,
            branch_lag_ms: 0,
            merge_405: 0,
            merge_unarmed: 0,
            merged_other_content: 0,
            closed_yet_merged: 0,
            closed_yet_merged_after_ms: 0,
            webhooks_dropped: 0,
            webhooks_doubled: 0,
            webhooks_reordered: 0,
            webhooks_delayed: 0,
            webhooks_delay_ms: 0,
            webhooks_forged: 0,
            webhook_status: HookStatus::default(),
            webhook_disabled_after: 0,
            unknown_values: 0,
            sha_withheld: 0,
            lists_stale_ms: 0,
            project: Settings::default(),
        }
    }
}

/// Decrements a counter; `true` if it was not zero.
pub(crate) fn take(counter: &mut u32) -> bool {
    let any = *counter > 0;
    *counter = counter.saturating_sub(1);
    any
}
