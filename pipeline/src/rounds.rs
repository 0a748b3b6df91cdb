//! The events that start a round outside the schedule.

use model::ids::PartitionKey;
use serde_json::{Value, json};

/// The event that makes `claim-round` start a follow-up round: like a schedule's, for one partition.
pub fn follow_up_event(partition: &PartitionKey) -> Value {
    json!({ "source": "muster", "detail-type": "Follow-up Round", "detail": { "partition": partition } })
}

/// The same for a round that a request asked for: it does nothing if another process has started that round.
pub fn asked_event(partition: &PartitionKey) -> Value {
    json!({ "source": "muster", "detail-type": "Follow-up Round", "detail": { "partition": partition, "asked": true } })
}
