//! Says in words why a request, a batch or a partition does not continue.

use serde_json::Value;
use shared::codes::explained;

use super::look::given;
use crate::moment::ago;

/// Why a request or a batch is in its state.
pub fn reason(one: &Value) -> Option<String> {
    let failing = one["fail_code"].as_str().filter(|_| one["settled_at"].is_null());
    explained(failing.or(one["code"].as_str()), one["message"].as_str())
}

/// Everything that stops the requests of a partition in the status, on one line.
pub fn notes(partition: &Value) -> String {
    let (batch, revokes) = (&partition["active_batch"], &partition["revokes"]);
    let of_batch = match reason(batch) {
        Some(reason) if batch["status"] == "BLOCKED" => Some(format!("BLOCKED until an operator acts: {reason}")),
        Some(reason) => Some(format!("the batch is failing: {reason}")),
        None => {
            (batch["cannot_open"] == true).then(|| "the forge refuses the batch or does not answer; `muster why` has its answer".to_owned())
        }
    };
    let failed = revokes["oldest_failed_age_s"]
        .as_u64()
        .map(|age_s| format!("FAILED revokes: {}, the oldest from {} ago; their accesses still exist", revokes["failed"], ago(age_s)));
    let paused = given(&partition["paused"]["reason"]).map(|reason| format!("paused: {reason}"));
    let closed = given(&partition["closed_at"]).map(|_| "closed".to_owned());
    let frozen = given(&partition["frozen"]["until_local"]).map(|until| format!("frozen until {until}"));
    [paused.or(closed), frozen, of_batch, failed].into_iter().flatten().collect::<Vec<_>>().join("; ")
}
