//! Sends the events of a server's relay to a queue, a chat and a program, if they are configured, and starts follow-up rounds in the process.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use adapters::outbound::Cloud;
use async_trait::async_trait;
use model::ids::PartitionKey;
use notify::Notifier;
use pipeline::outbound::{LOOKS_AFTER_S, Outbound, Pass, QueueState, Receiver, Undelivered, reminder};
use tokio::sync::mpsc::Sender;
use tokio::time::{Instant, sleep_until};

use super::tasks::Tasks;

/// Without webhooks, only a look shows that a batch without a pipeline has merged, or that a short pipeline has ended.
const EARLY_LOOKS_AFTER_MS: [u64; 6] = [400, 900, 1_500, 2_500, 4_000, 6_500];

/// Outbound connections of one process.
pub struct Within {
    /// `None`: events go to no queue.
    pub queue: Option<Cloud>,
    /// For the addresses that are set.
    pub notifiers: BTreeMap<Receiver, Notifier>,
    pub rounds: Sender<PartitionKey>,
    /// Channel of the task that reads hints.
    pub hints: Sender<String>,
    pub takes_webhooks: bool,
    pub tasks: Tasks,
}

impl Within {
    /// A sweep's calls to a slow receiver take longer than a stopping server waits. So they end with the call that is running.
    async fn post(&self, notifier: &Notifier, events: &[(String, String)], pass: Pass) -> Vec<Result<(), Undelivered>> {
        let mut posting = pin!(notifier.publish(events, pass));
        if pass == Pass::Hurried {
            return posting.await;
        }

        if let Some(results) = self.tasks.unless_stopping(&mut posting).await {
            return results;
        }
        notifier.stop();
        posting.await
    }
}

#[async_trait]
impl Outbound for Within {
    fn receivers(&self) -> Vec<Receiver> {
        let queue = self.queue.as_ref().map(|_| Receiver::Queue);
        queue.into_iter().chain(self.notifiers.keys().copied()).collect()
    }

    async fn publish(&self, to: Receiver, events: &[(String, String)], pass: Pass) -> Vec<Result<(), Undelivered>> {
        match (self.notifiers.get(&to), &self.queue) {
            (Some(notifier), _) => self.post(notifier, events, pass).await,
            (None, Some(queue)) => queue.publish(to, events, pass).await,
            (None, None) => Vec::new(),
        }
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
