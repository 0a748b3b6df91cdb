//! Posts events to one address: messages to a chat, or signed events to a program.
//!
//! If the receiver does not accept an event, the event counts as failed and is sent again: by the receiver's queue, or by the outbox if
//! `muster serve` posts the events itself.

mod approvals;
mod lambda;
mod mention;
mod message;
mod pace;
mod summary;
mod tasks;

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use adapters::config::{Form, NotifyConfig};
use adapters::forge::retry_after_s;
use adapters::standard_webhooks;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode};
use serde_json::Value;

pub use lambda::handle;
use pace::Pace;
pub use pace::{Clock, SystemClock};

const CALL_LIMIT: Duration = Duration::from_secs(5);
/// After a call has reached its limit, the receiver counts as silent for this time.
const SILENT_FOR: Duration = Duration::from_secs(30);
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
    /// When the last call without an answer reached its limit.
    timed_out_at: Mutex<Option<Instant>>,
}

/// Why a message did not arrive.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Refused {
    /// The receiver accepts other messages.
    This(String),
    /// The receiver is down, or the time is over: the next message would fail in the same way.
    All(String),
    /// The receiver has asked for a wait, after which it accepts this message.
    ForNow(String),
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
        // No redirects: a redirected POST becomes a GET, and the status 200 of a GET says nothing about the message.
        let client = adapters::http_client::builder().timeout(CALL_LIMIT).redirect(Policy::none()).build();
        let gap = match config.form {
            Form::Json => Duration::ZERO,
            Form::Slack => SLACK_GAP,
            Form::Teams => TEAMS_GAP,
        };
        let client = client.map_err(|why| format!("cannot create an HTTP client: {why}"))?;
        Ok(Self { config, client, pace: Pace::new(clock, gap * senders), timed_out_at: Mutex::default() })
    }

    /// The reason to expect no answer now. A caller that has other work then need not wait for the limit of another call.
    pub fn silence(&self) -> Option<String> {
        let timed_out_at = (*self.timed_out_at.lock().unwrap_or_else(PoisonError::into_inner))?;
        (timed_out_at.elapsed() < SILENT_FOR).then(|| format!("{} did not answer within {} s", self.receiver(), CALL_LIMIT.as_secs()))
    }

    /// Its name in errors. The address is a secret, so no error contains it.
    fn receiver(&self) -> &'static str {
        if self.config.is_for_program() { "the program at EVENTS_URL" } else { "the receiver of notices" }
    }

    /// Posts the messages for these `(id, body)` pairs, and begins none after `stop_at`. Returns one result for each pair, in their
    /// order: that of its message. Events that are left out count as sent.
    pub async fn post(&self, events: &[(String, String)], stop_at: Instant) -> Vec<Result<(), String>> {
        let wanted: Vec<Option<Value>> = events.iter().map(|(_, body)| self.wanted(body)).collect();
        let wanted: Vec<(usize, &Value)> = wanted.iter().enumerate().filter_map(|(at, event)| Some((at, event.as_ref()?))).collect();
        let mut results = vec![Ok(()); events.len()];
        let mut ended: Option<String> = None;
        for message in message::of(self.config.form, &wanted, self.config.public_url.as_deref()) {
            let (id, _) = &events[message.covers[0]];
            let result = match &ended {
                Some(why) => Err(why.clone()),
                None => self.send_in_turn(id, &message.body, stop_at).await.map_err(|refused| match refused {
                    Refused::This(why) => why,
                    Refused::All(why) | Refused::ForNow(why) => ended.insert(why).clone(),
                }),
            };
            for at in message.covers {
                results[at] = result.clone();
            }
        }
        results
    }

    fn wanted(&self, body: &str) -> Option<Value> {
        let event: Value = serde_json::from_str(body).ok()?;
        let kind = event["type"].as_str()?;
        self.config.events.iter().any(|wanted| wanted == kind).then_some(event)
    }

    /// Sends the message again after each wait that the receiver asks for, while there is time.
    async fn send_in_turn(&self, id: &str, body: &Value, stop_at: Instant) -> Result<(), Refused> {
        let mut refusal = Refused::All("the time limit passed before the receiver could take this event; it is posted later".to_owned());
        while self.pace.take_turn(stop_at).await {
            match self.send(id, body).await {
                Err(for_now @ Refused::ForNow(_)) => refusal = for_now,
                result => return result,
            }
        }
        Err(refusal)
    }

    async fn send(&self, id: &str, body: &Value) -> Result<(), Refused> {
        let body = body.to_string();
        let mut call = self.client.post(self.config.url.expose()).header("idempotency-key", id).header(CONTENT_TYPE, "application/json");
        if self.config.is_for_program() {
            for (name, value) in standard_webhooks::headers(&self.config.signing_keys, id, now_s(), body.as_bytes()) {
                call = call.header(name, value);
            }
        }

        let answer = call.body(body).send().await.map_err(|why| {
            if why.is_timeout() {
                *self.timed_out_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
            }
            Refused::All(format!("{} does not answer: {}", self.receiver(), why.without_url()))
        })?;

        let status = answer.status();
        let asks_to_wait =
            status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error() && answer.headers().contains_key(RETRY_AFTER);
        let wait_s = if asks_to_wait { retry_after_s(answer.headers()) } else { 0 };
        self.pace.answered(Duration::from_secs(wait_s));
        let why = || format!("{} answered {status}", self.receiver());
        match status {
            _ if status.is_success() => Ok(()),
            _ if asks_to_wait => Err(Refused::ForNow(format!("{}; Muster waits for {wait_s} s", why()))),
            StatusCode::REQUEST_TIMEOUT => Err(Refused::All(why())),
            _ if status.is_client_error() => Err(Refused::This(why())),
            // A program often has a defect that concerns only one event.
            StatusCode::INTERNAL_SERVER_ERROR if self.config.is_for_program() => Err(Refused::This(why())),
            _ => Err(Refused::All(why())),
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "the receiver compares the time of a signature with its own clock; nothing of it is stored")]
fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}
