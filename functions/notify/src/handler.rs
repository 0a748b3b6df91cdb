//! Posts events to one address: messages to a chat, or signed events to a program.
//!
//! If the receiver does not accept an event, the event is sent again: by the receiver's queue, or by the outbox if `muster serve` posts
//! the events itself. A receiver that is down gets only a few calls, and refused events take turns.

mod approvals;
mod call;
mod failures;
mod lambda;
mod mention;
mod message;
mod pace;
mod summary;
mod tasks;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use adapters::config::{Form, NotifyConfig};
use adapters::outbound::{Pass, Undelivered};
use reqwest::Client;
use serde_json::Value;

use call::Answer;
use failures::{Failures, Try};
pub use lambda::handle;
use message::Message;
use pace::Pace;
pub use pace::{Clock, SystemClock};

/// Time for one call if no caller waits. Standard Webhooks advises 15 to 30 s.
const CALL_LIMIT: Duration = Duration::from_secs(15);
const HURRIED_CALL_LIMIT: Duration = Duration::from_secs(5);
/// Time in which work that is in a hurry begins calls. The sweep sends the rest.
const HURRIED_PASS_LIMIT: Duration = Duration::from_secs(15);
/// Slack accepts one message a second.
const SLACK_GAP: Duration = Duration::from_secs(1);
/// A cautious rate: a workflow of Teams answers before it posts, so its answer does not show that it is throttled.
const TEAMS_GAP: Duration = Duration::from_secs(12);
/// Sandboxes of the function that may post at the same time: `MaximumConcurrency` in template.yaml.
pub const SANDBOXES: u32 = 2;

/// Posts to one receiver.
#[derive(Debug)]
pub struct Notifier<C = SystemClock> {
    config: NotifyConfig,
    client: Client,
    pace: Pace<C>,
    failures: Mutex<Failures>,
    is_stopped: AtomicBool,
}

/// The time that one pass over some events has.
#[derive(Clone, Copy)]
struct Limits {
    /// No call begins after it.
    stop_at: Instant,
    is_hurried: bool,
}

impl Notifier {
    /// A notifier that has the receiver's whole rate.
    ///
    /// # Errors
    /// If no HTTP client can be created.
    pub fn new(config: NotifyConfig) -> Result<Self, String> {
        Self::one_of(1, config, SystemClock)
    }
}

impl<C: Clock> Notifier<C> {
    /// One of several `senders` that share the receiver's rate equally.
    ///
    /// # Errors
    /// If no HTTP client can be created.
    pub fn one_of(senders: u32, config: NotifyConfig, clock: C) -> Result<Self, String> {
        let gap = match config.form {
            Form::Json => Duration::ZERO,
            Form::Slack => SLACK_GAP,
            Form::Teams => TEAMS_GAP,
        };
        let pace = Pace::new(clock, gap * senders);
        Ok(Self { config, client: call::client()?, pace, failures: Mutex::default(), is_stopped: AtomicBool::new(false) })
    }

    /// Posts the messages for these `(id, body)` pairs, and begins none after `stop_at`. Returns one result for each pair, in their
    /// order: that of its message. Events that are left out count as sent.
    pub async fn post(&self, events: &[(String, String)], stop_at: Instant) -> Vec<Result<(), Undelivered>> {
        self.post_within(events, Limits { stop_at, is_hurried: false }).await
    }

    /// As [`post`](Self::post), for a pass of the relay.
    pub async fn publish(&self, events: &[(String, String)], pass: Pass) -> Vec<Result<(), Undelivered>> {
        match pass {
            Pass::Hurried => self.post_within(events, Limits { stop_at: self.now() + HURRIED_PASS_LIMIT, is_hurried: true }).await,
            Pass::Sweep { deadline } => {
                self.failures().note_sweep(deadline);
                self.post(events, deadline).await
            }
        }
    }

    /// Lets the running calls end, and begins no other.
    pub fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    /// Events that the receiver has not refused go first. The refused ones follow in the caller's order, so that a receiver gets them in
    /// that order after an outage. If one of them fails again, those go next that have waited longest for a try.
    async fn post_within(&self, events: &[(String, String)], limits: Limits) -> Vec<Result<(), Undelivered>> {
        let wanted: Vec<Option<Value>> = events.iter().map(|(_, body)| self.wanted(body)).collect();
        let wanted = wanted.iter().enumerate().filter_map(|(at, event)| Some((at, event.as_ref()?)));
        let places: Vec<Option<usize>> = events.iter().map(|(id, _)| self.failures().place_of(id)).collect();
        let (refused, others): (Vec<_>, Vec<_>) = wanted.partition(|(at, _)| places[*at].is_some());

        let mut results = vec![Ok(()); events.len()];
        for (were_refused, group) in [(false, others), (true, refused)] {
            let mut messages = VecDeque::from(message::of(self.config.form, &group, self.config.public_url.as_deref()));
            while let Some(Message { covers, body }) = messages.pop_front() {
                let ids: Vec<&str> = covers.iter().map(|at| events[*at].0.as_str()).collect();
                let next = if were_refused { Try::Repeated } else { self.failures().first_try_of(&ids) };
                let result = self.send(&ids, &body, next, limits).await;

                match (next, &result) {
                    (Try::Repeated, Err(_)) => messages.make_contiguous().sort_by_key(|message| places[message.covers[0]]),
                    (Try::First, Err(Undelivered::NotSent { .. })) => self.failures().note_not_sent(&ids),
                    // The time does not allow a call for each event. Neighbours often fail alike, so the newest one goes next.
                    (Try::Overdue, Err(_)) if self.failures().is_slow() && !messages.is_empty() => messages.rotate_right(1),
                    _ => {}
                }
                for at in covers {
                    results[at] = result.clone();
                }
            }
        }
        results
    }

    fn wanted(&self, body: &str) -> Option<Value> {
        let event: Value = serde_json::from_str(body).ok()?;
        let kind = event["type"].as_str()?;
        self.config.events.iter().any(|wanted| wanted == kind).then_some(event)
    }

    /// Sends one message with the events of these ids. If the receiver asks for a wait, sends it once more after that wait.
    async fn send(&self, ids: &[&str], body: &Value, next: Try, limits: Limits) -> Result<(), Undelivered> {
        if let Some(reason) = self.reason_to_wait(next, limits) {
            return Err(reason);
        }

        let limit = if limits.is_hurried { HURRIED_CALL_LIMIT } else { CALL_LIMIT };
        let mut refusal = None;
        while self.pace.take_turn(limits.stop_at).await && !self.is_stopped.load(Ordering::Relaxed) {
            let begun = self.now();
            let answer = call::call(&self.client, &self.config, ids[0], body, self.pace.clock(), limit).await;

            let asks_to_wait = matches!(answer, Answer::AsksToWait(..));
            if let (Answer::AsksToWait(error, _), Some(_)) = (&answer, &refusal) {
                self.failures().count_slow(next, begun, error);
            }
            let result = self.note(answer, ids, next, begun);
            if !asks_to_wait || refusal.is_some() {
                return result;
            }
            refusal = Some(result);
        }

        let why = "the time limit passed before the receiver could take this event; it is posted later".to_owned();
        refusal.unwrap_or(Err(Undelivered::NotSent { why, wait: self.pace.wait() }))
    }

    fn reason_to_wait(&self, next: Try, limits: Limits) -> Option<Undelivered> {
        let now = self.now();
        let mut failures = self.failures();
        if limits.is_hurried
            && let Some(silence) = failures.silence(now)
        {
            return Some(silence);
        }
        failures.reason_to_wait(next, now)
    }

    /// Remembers the answer to a call, and returns what it means for the events.
    fn note(&self, answer: Answer, ids: &[&str], tried: Try, begun: Instant) -> Result<(), Undelivered> {
        let now = self.now();
        let asked_wait = if let Answer::AsksToWait(_, wait) = answer { wait } else { Duration::ZERO };
        self.pace.answered(asked_wait);

        let mut failures = self.failures();
        let undelivered = match answer {
            Answer::Accepted => {
                failures.note_accepted(ids);
                return Ok(());
            }
            Answer::Unreachable(error) => return Err(failures.note_unreachable(now, &error)),
            Answer::Refused(error) => Undelivered::Refused(error),
            Answer::Defect(error) => {
                if tried == Try::Repeated {
                    failures.count(tried, begun, &error);
                }
                Undelivered::Refused(error)
            }
            Answer::AsksToWait(error, _) => Undelivered::Failed(error),
            Answer::Failed(error) => {
                failures.count(tried, begun, &error);
                Undelivered::Failed(error)
            }
            Answer::TooSlow(error) => {
                failures.count_slow(tried, begun, &error);
                if tried != Try::Repeated {
                    failures.note_silence(now, &error);
                }
                Undelivered::Failed(error)
            }
        };
        failures.note_refused(ids);
        Err(undelivered)
    }

    fn now(&self) -> Instant {
        self.pace.clock().now()
    }

    fn failures(&self) -> MutexGuard<'_, Failures> {
        self.failures.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
