//! Posts events to one address: messages to a chat, or signed events to a program.
//!
//! If the receiver does not accept an event, the event is sent again: by the receiver's queue, or by the outbox if `muster serve` posts
//! the events itself. `failures` remembers how the receiver has failed.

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
use futures_util::future::join_all;
use reqwest::Client;
use serde_json::Value;

use call::Answer;
use failures::{Delay, Failures};
pub use lambda::handle;
use message::Message;
use pace::Pace;
pub use pace::{Clock, SystemClock};

/// Time for one call if no caller waits. Standard Webhooks advises 15 to 30 s.
const CALL_LIMIT: Duration = Duration::from_secs(15);
const HURRIED_CALL_LIMIT: Duration = Duration::from_secs(5);
/// Work that is in a hurry treats a failure after this time like a call without an answer.
const SLOW_FAILURE: Duration = Duration::from_secs(2);
/// Time in which work that is in a hurry begins calls. The sweep sends the rest.
const HURRIED_PASS_LIMIT: Duration = Duration::from_secs(15);
/// Calls that run together after a call without an answer. So three sweeps can try more than a hundred events that time out.
const SIDE_BY_SIDE: usize = 20;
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

    /// Events that have not failed go first. The others follow in the caller's order, so that a receiver gets them in that order after an
    /// outage.
    async fn post_within(&self, events: &[(String, String)], limits: Limits) -> Vec<Result<(), Undelivered>> {
        let wanted: Vec<Option<Value>> = events.iter().map(|(_, body)| self.wanted(body)).collect();
        let wanted = wanted.iter().enumerate().filter_map(|(at, event)| Some((at, event.as_ref()?)));
        let turns: Vec<Option<u64>> = events.iter().map(|(id, _)| self.failures().turn_of(id)).collect();
        let (new, failed): (Vec<_>, Vec<_>) = wanted.partition(|(at, _)| turns[*at].is_none());

        let mut messages = VecDeque::from(message::of(self.config.form, &new, self.config.public_url.as_deref()));
        messages.extend(message::of(self.config.form, &failed, self.config.public_url.as_deref()));

        let mut results = vec![Ok(()); events.len()];
        while !messages.is_empty() {
            let mut has_failed_again = false;
            for (message, result) in self.send_next(&mut messages, events, limits).await {
                has_failed_again |= result.is_err() && turns[message.covers[0]].is_some();
                for at in message.covers {
                    results[at] = result.clone();
                }
            }
            self.reorder(messages.make_contiguous(), &turns, has_failed_again);
        }
        results
    }

    /// Takes the next message that may be sent, or several of them, and also those before that must wait. Returns each with its result.
    async fn send_next(
        &self,
        messages: &mut VecDeque<Message>,
        events: &[(String, String)],
        limits: Limits,
    ) -> Vec<(Message, Result<(), Undelivered>)> {
        // A chat has its pace, and shows the messages in the order of their arrival.
        let may_overlap = matches!(self.config.form, Form::Json) && !limits.is_hurried;
        let is_silent = self.failures().delay == Some(Delay::NoAnswer);
        let calls_max = if may_overlap && is_silent { SIDE_BY_SIDE } else { 1 };

        let mut ended = Vec::new();
        let mut calls = Vec::new();
        while calls.len() < calls_max
            && let Some(message) = messages.pop_front()
        {
            let ids: Vec<&str> = message.covers.iter().map(|at| events[*at].0.as_str()).collect();
            match self.begin_call(limits) {
                Err(reason) => ended.push((message, Err(reason))),
                Ok(()) => calls.push(async move {
                    let result = self.send(&ids, &message.body, limits).await;
                    (message, result)
                }),
            }
        }

        ended.extend(join_all(calls).await);
        ended
    }

    /// The time may not allow a call for each of the remaining messages. So the same ones must not always be the last.
    fn reorder(&self, messages: &mut [Message], turns: &[Option<u64>], has_failed_again: bool) {
        if has_failed_again {
            messages.sort_by_key(|message| turns[message.covers[0]]);
        }

        // Neighbours often fail alike, so the newest one goes next.
        let failures = self.failures();
        let new = messages.partition_point(|message| turns[message.covers[0]].is_none());
        if new > 0 && failures.is_down() && failures.delay.is_some() {
            messages[..new].rotate_right(1);
        }
    }

    fn wanted(&self, body: &str) -> Option<Value> {
        let event: Value = serde_json::from_str(body).ok()?;
        let kind = event["type"].as_str()?;
        self.config.events.iter().any(|wanted| wanted == kind).then_some(event)
    }

    fn begin_call(&self, limits: Limits) -> Result<(), Undelivered> {
        let now = self.now();
        let mut failures = self.failures();
        if limits.is_hurried
            && let Some(silence) = failures.silence(now)
        {
            return Err(silence);
        }
        failures.begin_call(now)
    }

    /// Sends one message with the events of these ids. If a receiver that has just worked asks for a wait, sends it once more after that.
    async fn send(&self, ids: &[&str], body: &Value, limits: Limits) -> Result<(), Undelivered> {
        let limit = if limits.is_hurried { HURRIED_CALL_LIMIT } else { CALL_LIMIT };
        let mut refusal = None;
        while self.pace.take_turn(limits.stop_at).await && !self.is_stopped.load(Ordering::Relaxed) {
            let began = self.now();
            let answer = call::call(&self.client, &self.config, ids[0], body, self.pace.clock(), limit).await;

            let may_repeat = matches!(answer, Answer::AsksToWait(..)) && refusal.is_none() && self.failures().calls_in_a_row() <= 1;
            let result = self.note(answer, ids);
            if let Err(undelivered) = &result
                && limits.is_hurried
                && self.now() > began + SLOW_FAILURE
            {
                self.failures().note_silence(self.now(), undelivered.why());
            }
            if !may_repeat {
                return result;
            }
            refusal = Some(result);
        }

        let why = "the time limit passed before the receiver could take this event; it is posted later".to_owned();
        refusal.unwrap_or(Err(Undelivered::NotSent { why, wait: self.pace.wait() }))
    }

    /// Remembers the answer to a call, and returns what it means for the events.
    fn note(&self, answer: Answer, ids: &[&str]) -> Result<(), Undelivered> {
        let now = self.now();
        let asked_wait = if let Answer::AsksToWait(_, wait) = answer { wait } else { Duration::ZERO };
        self.pace.answered(asked_wait);

        let mut failures = self.failures();
        failures.delay = None;
        let undelivered = match answer {
            Answer::Accepted => {
                failures.note_working();
                failures.forget(ids);
                return Ok(());
            }
            Answer::Unreachable(error) => return Err(failures.note_unreachable(now, &error)),
            Answer::Refused(error) => {
                failures.note_working();
                Undelivered::Refused(error)
            }
            Answer::Failed(error) => Undelivered::Failed(error),
            Answer::AsksToWait(error, _) => {
                failures.delay = Some(Delay::AskedToWait);
                Undelivered::Failed(error)
            }
            Answer::TooSlow(error) => {
                failures.delay = Some(Delay::NoAnswer);
                if failures.turn_of(ids[0]).is_none() {
                    failures.note_silence(now, &error);
                }
                Undelivered::Failed(error)
            }
        };
        failures.note_failed(ids);
        Err(undelivered)
    }

    fn now(&self) -> Instant {
        self.pace.clock().now()
    }

    fn failures(&self) -> MutexGuard<'_, Failures> {
        self.failures.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
