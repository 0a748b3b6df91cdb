//! Makes one call to the receiver, and says what its answer means.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use adapters::config::NotifyConfig;
use adapters::forge::retry_after_s;
use adapters::standard_webhooks;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, Response, StatusCode};
use serde_json::Value;

use crate::Clock;

/// Shorter than each limit of a whole call, so that a network that drops the packets is not taken for a slow receiver.
const CONNECT_LIMIT: Duration = Duration::from_secs(4);

/// How a call has ended. Each text is the error for the log.
#[derive(Debug)]
pub enum Answer {
    Accepted,
    /// The receiver works, and refuses this message.
    Refused(String),
    /// The receiver is down, or it fails only for this message. A gateway answers 502 in both cases.
    Failed(String),
    TooSlow(String),
    /// There was no connection, so the message has not left Muster.
    Unreachable(String),
    AsksToWait(String, Duration),
}

pub fn client() -> Result<Client, String> {
    // No redirects: a redirected POST becomes a GET, and the status 200 of a GET says nothing about the message.
    let client = adapters::http_client::builder().connect_timeout(CONNECT_LIMIT).redirect(Policy::none()).build();
    client.map_err(|why| format!("cannot create an HTTP client: {why}"))
}

pub async fn call(client: &Client, config: &NotifyConfig, id: &str, body: &Value, clock: &impl Clock, limit: Duration) -> Answer {
    let body = body.to_string();
    let mut call = client.post(config.url.expose()).header("idempotency-key", id).header(CONTENT_TYPE, "application/json");
    if config.is_for_program() {
        for (name, value) in standard_webhooks::headers(&config.signing_keys, id, now_s(), body.as_bytes()) {
            call = call.header(name, value);
        }
    }

    let receiver = name_of(config);
    let sent = tokio::select! {
        sent = call.body(body).send() => sent,
        () = clock.time_out(limit) => return Answer::TooSlow(format!("{receiver} did not answer within {} s", limit.as_secs())),
    };

    match sent {
        Ok(response) => meaning(config, &response),
        Err(why) if why.is_connect() && why.is_timeout() => {
            Answer::Unreachable(format!("{receiver} accepted no connection within {} s", CONNECT_LIMIT.as_secs()))
        }
        Err(why) if why.is_connect() => Answer::Unreachable(format!("{receiver} cannot be reached: {}", first_cause(&why.without_url()))),
        Err(why) => Answer::Failed(format!("{receiver} does not answer: {}", first_cause(&why.without_url()))),
    }
}

fn meaning(config: &NotifyConfig, response: &Response) -> Answer {
    let status = response.status();
    if status.is_success() {
        return Answer::Accepted;
    }

    let error = format!("{} answered {status}", name_of(config));
    let names_wait = status.is_server_error() && response.headers().contains_key(RETRY_AFTER);
    if status == StatusCode::TOO_MANY_REQUESTS || names_wait {
        let wait_s = retry_after_s(response.headers());
        return Answer::AsksToWait(format!("{error}; Muster waits for {wait_s} s"), Duration::from_secs(wait_s));
    }

    match status {
        StatusCode::REQUEST_TIMEOUT => Answer::Failed(error),
        _ if status.is_client_error() => Answer::Refused(error),
        _ => Answer::Failed(error),
    }
}

/// The receiver's name in errors. Its address is a secret, so no error contains it.
fn name_of(config: &NotifyConfig) -> &'static str {
    if config.is_for_program() { "the program at EVENTS_URL" } else { "the receiver of notices" }
}

fn first_cause(why: &(dyn std::error::Error + 'static)) -> String {
    why.source().map_or_else(|| why.to_string(), first_cause)
}

#[expect(clippy::disallowed_methods, reason = "the receiver and SQS compare this time with their own clocks; nothing of it is stored")]
pub fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}
