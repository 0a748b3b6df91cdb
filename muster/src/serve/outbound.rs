//! Sends the events of a server's relay to a queue and to people, if they are configured, and starts follow-up rounds in the process.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use adapters::outbound::Cloud;
use async_trait::async_trait;
use model::ids::PartitionKey;
use notify::Notifier;
use pipeline::outbound::{LOOKS_AFTER_S, Outbound, QueueState, reminder, taken, with_notices};
use tokio::sync::mpsc::Sender;
use tokio::time::{Instant, sleep_until};

/// Time for all messages to people in one pass of the relay, which is shorter than its lease. The next pass sends the rest.
const NOTICES_LIMIT: Duration = Duration::from_secs(15);
/// Without webhooks, only a look shows that a batch without a pipeline has merged, or that a short pipeline has ended.
const EARLY_LOOKS_AFTER_MS: [u64; 6] = [400, 900, 1_500, 2_500, 4_000, 6_500];
/// Most ids of events in memory.
const KEPT_MAX: usize = 10_000;

/// Outbound connections of one process.
pub struct Within {
    /// `None`: events go to no queue.
    pub queue: Option<Cloud>,
    /// `None`: people get no messages.
    pub notifier: Option<Notifier>,
    /// Events that the queue has accepted, but the receiver of messages to people has not. They are sent to this receiver again, and must
    /// not be sent to the queue again. The receiver may be down for hours.
    pub queued: Mutex<BTreeSet<String>>,
    pub rounds: Sender<PartitionKey>,
    /// Channel of the task that reads hints.
    pub hints: Sender<String>,
    pub takes_webhooks: bool,
}

#[async_trait]
impl Outbound for Within {
    async fn publish(&self, events: &[(String, String)]) -> Result<Vec<Result<(), String>>, String> {
        let results = match &self.queue {
            Some(queue) => self.queue(queue, events).await?,
            None => vec![Ok(()); events.len()],
        };
        let Some(notifier) = &self.notifier else { return Ok(results) };
        let taken = taken(events, &results);
        let posted = notifier.post(&taken, std::time::Instant::now() + NOTICES_LIMIT).await;
        if self.queue.is_some() {
            self.keep(&taken, &posted);
        }
        Ok(with_notices(results, posted))
    }

    async fn start_round(&self, partition: &PartitionKey) -> Result<(), String> {
        self.rounds
            .try_send(partition.clone())
            .map_err(|_| "the server is stopping, or too many rounds wait in it; Muster tries again".to_owned())
    }

    async fn remind(&self, project_id: Option<u64>, branch: &str) {
        let hints = self.hints.clone();
        let hint = reminder(project_id, branch);
        let early: &[u64] = if self.takes_webhooks { &[] } else { &EARLY_LOOKS_AFTER_MS };
        let later = LOOKS_AFTER_S.map(|seconds| Duration::from_secs(seconds.into()));
        tokio::spawn(async move {
            let opened = Instant::now();
            for after in early.iter().copied().map(Duration::from_millis).chain(later) {
                sleep_until(opened + after).await;
                if hints.try_send(hint.clone()).is_err() {
                    return; // The sweep checks the batch each minute.
                }
            }
        });
    }

    async fn queues(&self) -> Vec<(&'static str, QueueState)> {
        match &self.queue {
            Some(queue) => queue.queues().await,
            None => Vec::new(),
        }
    }
}

impl Within {
    /// Sends the events to the queue that it has not accepted before.
    async fn queue(&self, queue: &Cloud, events: &[(String, String)]) -> Result<Vec<Result<(), String>>, String> {
        let is_new: Vec<bool> = {
            let queued = self.queued.lock().unwrap_or_else(PoisonError::into_inner);
            events.iter().map(|(id, _)| !queued.contains(id)).collect()
        };
        let new: Vec<_> = events.iter().zip(&is_new).filter(|(_, is_new)| **is_new).map(|(event, _)| event.clone()).collect();
        let mut answers = if new.is_empty() { Vec::new() } else { queue.publish(&new).await? }.into_iter();
        let unsaid = || Err("the queue's answer does not say whether it accepted this event".to_owned());
        Ok(is_new.into_iter().map(|is_new| if is_new { answers.next().unwrap_or_else(unsaid) } else { Ok(()) }).collect())
    }

    fn keep(&self, taken: &[(String, String)], posted: &[Result<(), String>]) {
        let mut queued = self.queued.lock().unwrap_or_else(PoisonError::into_inner);
        for ((id, _), posted) in taken.iter().zip(posted) {
            if posted.is_ok() {
                queued.remove(id);
            } else if queued.len() < KEPT_MAX {
                queued.insert(id.clone());
            }
        }
    }
}
