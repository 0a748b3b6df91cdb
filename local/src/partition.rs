//! The partition of a local run.

use anyhow::Result;
use local::stack::{PROJECT, TARGET_BRANCH};
use serde_json::json;

use crate::caller::Caller;

/// Usual limit on a batch without progress, in seconds.
pub const NO_PROGRESS_S: u32 = 600;

/// Creates the partition `default`, or changes its limit, as an operator would.
pub async fn set(caller: &Caller, no_progress_s: u32) -> Result<()> {
    let order = json!({
        "action": "set_partition",
        "partition": "default",
        "project": PROJECT,
        "target_branch": TARGET_BRANCH,
        "path_template": "access/{target_key}/{subject_id}.json",
        "allowed_prefixes": ["access/", "teams/"],
        "no_progress_s": no_progress_s,
    });
    let reason = format!("requests land on {TARGET_BRANCH} of {PROJECT}, a batch fails after {no_progress_s} s without progress");
    caller.order(order, &reason).await
}

/// While fewer requests wait, only a manual round takes them.
pub async fn set_min_requests(caller: &Caller, count: u32) -> Result<()> {
    let order = json!({ "action": "set_partition", "partition": "default", "min_requests": count });
    caller.order(order, &format!("the demo sets min_requests to {count}")).await
}

/// Pauses the partition during `admit`, so that the next round takes all its requests, however slow the machine is.
pub async fn gather<T>(caller: &Caller, admit: impl Future<Output = Result<T>>) -> Result<T> {
    caller.order(json!({ "action": "pause", "partition": "default" }), "the demo gathers requests").await?;
    let admitted = admit.await?;
    caller.order(json!({ "action": "resume", "partition": "default" }), "all requests wait").await?;
    Ok(admitted)
}
