//! What the relay sends besides its calls to the forge: domain events, follow-up rounds, and reminders to look at a batch later.

use async_trait::async_trait;
use model::ids::PartitionKey;

/// Kind of a hint that Muster sends to itself. It is ignored if the batch has ended by then.
pub const REMINDER: &str = "reminder";
/// Kind of the hint by which `admit` asks `settle` to note the head for new changes.
pub const ADMITTED: &str = "admitted";

/// What `doctor` reports about a queue.
#[derive(Debug, Default)]
pub struct QueueState {
    /// Wrong settings, in full sentences.
    pub problems: Vec<String>,
    /// Messages in its dead-letter queue. `None`: Muster cannot read that queue.
    pub dead_letters: Option<u64>,
}

/// Publishes events and starts rounds, at least once each.
#[async_trait]
pub trait Outbound: Send + Sync {
    /// Publishes `(id, body)` pairs. Returns one result for each, in their order, or an error if none was sent.
    async fn publish(&self, events: &[(String, String)]) -> Result<Vec<Result<(), String>>, String>;

    /// Starts a round of one partition and does not wait for it.
    async fn start_round(&self, partition: &PartitionKey) -> Result<(), String>;

    /// Sends `settle` several reminders within the next minutes to look at the batch of this branch, because the forge's
    /// webhook may not come. If they are lost, the sweep looks at the batch.
    async fn remind(&self, project_id: Option<u64>, branch: &str);

    /// The queues that Muster uses, by their names; nothing is sent.
    async fn queues(&self) -> Vec<(&'static str, QueueState)>;
}

/// The events that the first receiver has accepted, for the next receiver. The readers of a queue recognize a repeated event by its id, but
/// people do not. So events go to queues first, and to people last.
pub fn taken(events: &[(String, String)], results: &[Result<(), String>]) -> Vec<(String, String)> {
    events.iter().zip(results).filter(|(_, result)| result.is_ok()).map(|(event, _)| event.clone()).collect()
}

/// The result of each event for both receivers: an event is published when both have accepted it. `sent` contains the results of the second
/// receiver for the events of [`taken`], in their order.
pub fn with_notices(results: Vec<Result<(), String>>, sent: Vec<Result<(), String>>) -> Vec<Result<(), String>> {
    let mut sent = sent.into_iter();
    let unsaid = || Err("the next receiver's answer does not say whether it accepted this event".to_owned());
    results.into_iter().map(|result| result.and_then(|()| sent.next().unwrap_or_else(unsaid))).collect()
}

/// Seconds after the opening of a merge request at which `settle` looks at it, if a look is due.
pub const LOOKS_AFTER_S: [u32; 5] = [10, 25, 90, 240, 600];

/// The hint that makes `settle` look at the batch of this branch, if a look is due.
pub fn reminder(project_id: Option<u64>, branch: &str) -> String {
    serde_json::json!({ "v": 1, "project_id": project_id.unwrap_or(0), "source_branch": branch, "kind": REMINDER }).to_string()
}

/// A `settle` that does not know this kind drops the hint without an alarm.
pub fn admitted(partition: &PartitionKey) -> String {
    serde_json::json!({ "v": 1, "project_id": 0, "partition": partition, "kind": ADMITTED }).to_string()
}
