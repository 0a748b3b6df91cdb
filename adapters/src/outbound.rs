//! What Muster sends to AWS: domain events, follow-up rounds, and reminders to look at a batch later.

use async_trait::async_trait;
use model::ids::PartitionKey;
pub use pipeline::outbound::*;

use crate::queue::Queue;
use crate::rounds::Rounds;
pub use crate::rounds::follow_up_event;

/// Seconds. If a subscriber has not answered by then, the queue delivers its event again.
const EVENTS_VISIBILITY_MIN_S: u64 = 30;
/// Seconds: six times the time-out of `settle`, as AWS recommends for a function that reads a queue.
const HINTS_VISIBILITY_MIN_S: u64 = 360;
/// Seconds: six times the time-out of `notify` and `program`.
const NOTIFY_VISIBILITY_MIN_S: u64 = 270;

/// The queue `events` and the function `claim-round`.
pub struct Cloud {
    events: Queue,
    /// `notices`, which the function `notify` reads; `None`: people get no messages.
    notices: Option<Queue>,
    /// `program`, which the function of the same name reads; `None`: no program gets events.
    program: Option<Queue>,
    /// `mr-status`, for the doctor of `ops`.
    hints: Option<Queue>,
    /// `mr-status`, for a function that opens merge requests.
    reminders: Option<Queue>,
    rounds: Rounds,
}

impl Cloud {
    /// Nothing is connected before the first use.
    pub fn new(events: Queue, claim_round_function: impl Into<String>) -> Self {
        Self { events, notices: None, program: None, hints: None, reminders: None, rounds: Rounds::new(claim_round_function) }
    }

    /// The same, sending reminders to this queue `mr-status`.
    #[must_use]
    pub fn reminding(self, reminders: Option<Queue>) -> Self {
        Self { reminders, ..self }
    }

    /// The same, sending each event to these queues `notices` and `program` too.
    #[must_use]
    pub fn telling(self, notices: Option<Queue>, program: Option<Queue>) -> Self {
        Self { notices, program, ..self }
    }

    /// The same, able to examine the queue `mr-status` too.
    #[must_use]
    pub fn examining(self, hints: Queue) -> Self {
        Self { hints: Some(hints), ..self }
    }

    fn queue_of(&self, receiver: Receiver) -> Option<&Queue> {
        match receiver {
            Receiver::Queue => Some(&self.events),
            Receiver::Chat => self.notices.as_ref(),
            Receiver::Program => self.program.as_ref(),
        }
    }
}

#[async_trait]
impl Outbound for Cloud {
    fn receivers(&self) -> Vec<Receiver> {
        Receiver::ALL.into_iter().filter(|receiver| self.queue_of(*receiver).is_some()).collect()
    }

    async fn publish(&self, to: Receiver, events: &[(String, String)], _: Pass) -> Vec<Result<(), Undelivered>> {
        let Some(queue) = self.queue_of(to) else { return Vec::new() };
        queue.send_batch(events).await.into_iter().map(|result| result.map_err(|error| Undelivered::Refused(error.to_string()))).collect()
    }

    async fn queues(&self) -> Vec<(&'static str, QueueState)> {
        let state = async |name: &'static str, queue: Option<&Queue>, visibility_min_s| Some((name, queue?.state(visibility_min_s).await));
        let (events, hints, mut notices, mut program) = tokio::join!(
            state("events", Some(&self.events), EVENTS_VISIBILITY_MIN_S),
            state("mr-status", self.hints.as_ref(), HINTS_VISIBILITY_MIN_S),
            state("notices", self.notices.as_ref(), NOTIFY_VISIBILITY_MIN_S),
            state("program", self.program.as_ref(), NOTIFY_VISIBILITY_MIN_S),
        );

        // They share the dead-letter queue of `events`, so its messages count only there.
        for (_, sharing) in notices.iter_mut().chain(&mut program) {
            sharing.dead_letters = None;
        }
        [events, hints, notices, program].into_iter().flatten().collect()
    }

    async fn start_round(&self, partition: &PartitionKey) -> Result<(), String> {
        self.rounds.start(&follow_up_event(partition)).await
    }

    async fn remind(&self, project_id: Option<u64>, branch: &str) {
        let Some(reminders) = &self.reminders else { return };
        if let Err(error) = reminders.send_later(&reminder(project_id, branch), &LOOKS_AFTER_S).await {
            tracing::warn!(event = "reminder_lost", branch, %error);
        }
    }
}
