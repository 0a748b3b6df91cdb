//! What the relay sends besides its calls to the forge: domain events, follow-up rounds, and reminders to look at a batch later.

use std::time::{Duration, Instant};

use async_trait::async_trait;
use model::ids::PartitionKey;

/// Kind of a hint that Muster sends to itself. It is ignored if the batch has ended by then.
pub const REMINDER: &str = "reminder";
/// Kind of the hint by which `admit` asks `settle` to note the head for new changes.
pub const ADMITTED: &str = "admitted";

/// If a receiver still lacks an event after this time, the alarm `events-late` rings.
pub const LATE_AFTER_S: u64 = 300;

/// What `doctor` reports about a queue.
#[derive(Debug, Default)]
pub struct QueueState {
    /// Wrong settings, in full sentences.
    pub problems: Vec<String>,
    /// Messages in its dead-letter queue. `None`: Muster cannot read that queue.
    pub dead_letters: Option<u64>,
}

/// Who gets events. Its number is its bit in the column `outbox.taken_by`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Receiver {
    /// The SQS queue `events`.
    Queue = 1,
    /// `NOTIFY_URL`, or its queue on AWS.
    Chat = 2,
    /// `EVENTS_URL`, or its queue on AWS.
    Program = 4,
}

impl Receiver {
    pub const ALL: [Self; 3] = [Self::Queue, Self::Chat, Self::Program];
}

/// The work that publishes events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pass {
    /// A round, a settlement or an action. A caller or a batch waits for it.
    Hurried,
    /// Nothing waits for it. It begins no call after its deadline.
    Sweep { deadline: Instant },
}

/// Why a receiver does not have an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Undelivered {
    /// The receiver has refused it. Each further attempt waits longer.
    Refused(String),
    /// The call has failed as in an outage. The sender limits such calls, so the event needs no wait of its own.
    Failed(String),
    /// The event has not left Muster, so it has used no attempt. The sender can try it after `wait`, or in the next sweep.
    NotSent { why: String, wait: Duration },
}

impl Undelivered {
    pub fn why(&self) -> &str {
        match self {
            Self::Refused(why) | Self::Failed(why) | Self::NotSent { why, .. } => why,
        }
    }
}

/// Publishes events and starts rounds, at least once each.
#[async_trait]
pub trait Outbound: Send + Sync {
    /// The receivers that are configured.
    fn receivers(&self) -> Vec<Receiver>;

    /// Sends `(id, body)` pairs to one of these receivers. Returns one result for each, in their order.
    async fn publish(&self, to: Receiver, events: &[(String, String)], pass: Pass) -> Vec<Result<(), Undelivered>>;

    /// Starts a round of one partition and does not wait for it.
    async fn start_round(&self, partition: &PartitionKey) -> Result<(), String>;

    /// Sends `settle` several reminders within the next minutes to look at the batch of this branch, because the forge's
    /// webhook may not come. If they are lost, the sweep looks at the batch.
    async fn remind(&self, project_id: Option<u64>, branch: &str);

    /// The queues that Muster uses, by their names; nothing is sent.
    async fn queues(&self) -> Vec<(&'static str, QueueState)>;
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
