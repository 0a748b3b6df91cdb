//! SQS queues, through which Muster sends messages without waiting for their readers.

mod examine;
mod reading;

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

pub use aws_config::SdkConfig;
use aws_config::timeout::TimeoutConfig;
use aws_sdk_sqs::Client;
use aws_sdk_sqs::error::SdkError;
use aws_sdk_sqs::types::{QueueAttributeName, SendMessageBatchRequestEntry};
use futures_util::stream::{self, StreamExt};
use pipeline::outbound::QueueState;
use tokio::sync::{OnceCell, mpsc};

use crate::aws;
pub use reading::Received;

/// Without a route to SQS (a VPC without an endpoint) a call would otherwise hang until the function is killed.
const CONNECT_LIMIT: Duration = Duration::from_secs(2);
const ATTEMPT_LIMIT: Duration = Duration::from_secs(3);
/// All attempts together; below the shortest function time-out (10 s), so that a caller still gets an answer.
const OPERATION_LIMIT: Duration = Duration::from_secs(8);
/// SQS's limits on one SendMessageBatch.
const BATCH_ENTRIES_MAX: usize = 10;
const BATCH_BYTES_MAX: usize = 1024 * 1024;
/// Calls of one [`Queue::send_batch`] that are under way together.
const CALLS_AT_ONCE: usize = 10;

/// The message may not be on its queue. It can be sent again, because the readers ignore duplicates.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QueueError {
    #[error("the queue {queue} could not be reached ({detail}); the message may be missing there, send it again")]
    Unreachable { queue: String, detail: String },
    #[error("the queue {queue} refused the message ({detail}); check its policy and limits, then send it again")]
    Refused { queue: String, detail: String },
    #[error(
        "the message for {queue} has {bytes} bytes, but a queue accepts at most {BATCH_BYTES_MAX}; it was not sent and must be smaller"
    )]
    TooLarge { queue: String, bytes: usize },
}

/// One SQS queue. Credentials, region and endpoint are read at the first use, so that a cold start does not wait.
#[derive(Debug)]
pub struct Queue {
    url: String,
    client: OnceCell<Client>,
    /// The reader's end of the queue, if the reader runs in this process: SQS is then not used.
    reader: Option<mpsc::Sender<String>>,
}

impl Queue {
    pub fn connect(url: impl Into<String>) -> Self {
        Self { url: url.into(), client: OnceCell::new(), reader: None }
    }

    /// A queue with a reader in this process. If the reader does not take a message, the message is lost.
    pub fn within(reader: mpsc::Sender<String>) -> Self {
        Self { url: "within this process".into(), client: OnceCell::new(), reader: Some(reader) }
    }

    /// A queue with a given AWS configuration, such as a test's.
    pub fn with_config(url: impl Into<String>, config: &SdkConfig) -> Self {
        Self { url: url.into(), client: OnceCell::new_with(Some(client(config))), reader: None }
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    async fn client(&self) -> &Client {
        let building = async || client(&aws::config().await);
        self.client.get_or_init(building).await
    }

    /// # Errors
    /// If the message is not known to be on the queue.
    pub async fn send(&self, body: impl Into<String>) -> Result<(), QueueError> {
        let body = body.into();
        if body.len() > BATCH_BYTES_MAX {
            return Err(self.too_large(&body));
        }
        if let Some(reader) = &self.reader {
            let full = |_| QueueError::Refused { queue: self.url.clone(), detail: "its reader is too slow, or has ended".into() };
            return reader.try_send(body).map_err(full);
        }
        let sent = self.client().await.send_message().queue_url(&self.url).message_body(body).send().await;
        sent.map(drop).map_err(|error| self.explain(error))
    }

    /// Sends one message several times, with these delays in seconds: up to 900 each, ten of them at most.
    ///
    /// # Errors
    /// If one of them is not known to be on the queue.
    pub async fn send_later(&self, body: &str, delays_s: &[u32]) -> Result<(), QueueError> {
        let mut call = self.client().await.send_message_batch().queue_url(&self.url);
        for (at, delay_s) in delays_s.iter().enumerate() {
            let entry =
                SendMessageBatchRequestEntry::builder().id(at.to_string()).message_body(body).delay_seconds(*delay_s as i32).build();
            call = call.entries(entry.map_err(|why| self.refused(why.to_string()))?);
        }
        let answer = call.send().await.map_err(|error| self.explain(error))?;
        match answer.failed().first() {
            Some(failed) => Err(self.refused(format!("{} {}", failed.code(), failed.message().unwrap_or_default()))),
            None => Ok(()),
        }
    }

    /// Sends `(id, body)` pairs in as few calls as SQS allows, several at once, and returns one result for each in
    /// their order. After a call that SQS did not answer, no further one begins: the rest gets the same error.
    pub async fn send_batch(&self, messages: &[(String, String)]) -> Vec<Result<(), QueueError>> {
        let unreachable = OnceCell::new();
        let sent = calls(messages).into_iter().map(|range| self.send_call(&messages[range], &unreachable));
        let answers: Vec<Vec<_>> = stream::iter(sent).buffered(CALLS_AT_ONCE).collect().await;
        answers.into_iter().flatten().collect()
    }

    async fn send_call(&self, chunk: &[(String, String)], unreachable: &OnceCell<QueueError>) -> Vec<Result<(), QueueError>> {
        let refused = |error: &QueueError| chunk.iter().map(|_| Err(error.clone())).collect();
        if let [(_, body)] = chunk
            && body.len() > BATCH_BYTES_MAX
        {
            return refused(&self.too_large(body));
        }
        if let Some(error) = unreachable.get() {
            return refused(error);
        }
        self.send_one_call(chunk).await.unwrap_or_else(|error| {
            let _ = unreachable.set(error.clone()); // Another call may have stored its error first.
            refused(&error)
        })
    }

    /// The state of the queue, whose readers may take `visibility_min_s` seconds for a message. Nothing is sent.
    pub async fn state(&self, visibility_min_s: u64) -> QueueState {
        match self.attributes_of(&self.url).await {
            Ok(attributes) => QueueState {
                problems: examine::problems_of(&self.url, visibility_min_s, &attributes),
                dead_letters: self.dead_letters(&attributes).await,
            },
            Err(detail) => QueueState {
                problems: vec![format!("the queue {} could not be checked ({detail}), so it is unknown whether messages arrive", self.url)],
                dead_letters: None,
            },
        }
    }

    async fn dead_letters(&self, attributes: &HashMap<QueueAttributeName, String>) -> Option<u64> {
        let url = examine::dead_letter_url(&self.url, attributes)?;
        self.attributes_of(&url).await.ok()?.get(&QueueAttributeName::ApproximateNumberOfMessages)?.parse().ok()
    }

    async fn attributes_of(&self, url: &str) -> Result<HashMap<QueueAttributeName, String>, String> {
        let call = self.client().await.get_queue_attributes().queue_url(url).attribute_names(QueueAttributeName::All);
        Ok(call.send().await.map_err(|error| causes(&error))?.attributes.unwrap_or_default())
    }

    async fn send_one_call(&self, chunk: &[(String, String)]) -> Result<Vec<Result<(), QueueError>>, QueueError> {
        let mut call = self.client().await.send_message_batch().queue_url(&self.url);
        for (at, (_, body)) in chunk.iter().enumerate() {
            // Our ids are too long for SQS, so the entry's position identifies it.
            let entry = SendMessageBatchRequestEntry::builder().id(at.to_string()).message_body(body).build();
            call = call.entries(entry.map_err(|why| self.refused(why.to_string()))?);
        }
        let answer = call.send().await.map_err(|error| self.explain(error))?;
        // An entry that the answer does not name may not have been sent.
        let mut results: Vec<_> = chunk.iter().map(|_| Err(self.refused("the answer does not contain it".into()))).collect();
        for sent in answer.successful() {
            if let Some(result) = place(sent.id(), &mut results) {
                *result = Ok(());
            }
        }
        for failed in answer.failed() {
            let detail = format!("{} {}", failed.code(), failed.message().unwrap_or_default());
            tracing::warn!(queue = self.url, code = failed.code(), "an entry of a batch was refused");
            if let Some(result) = place(failed.id(), &mut results) {
                *result = Err(self.refused(detail));
            }
        }
        Ok(results)
    }

    fn too_large(&self, body: &str) -> QueueError {
        QueueError::TooLarge { queue: self.url.clone(), bytes: body.len() }
    }

    fn refused(&self, detail: String) -> QueueError {
        QueueError::Refused { queue: self.url.clone(), detail }
    }

    fn explain<E: std::error::Error + Send + Sync + 'static>(&self, error: SdkError<E>) -> QueueError {
        let detail = causes(&error);
        match error {
            SdkError::ServiceError(_) => self.refused(detail),
            _ => QueueError::Unreachable { queue: self.url.clone(), detail },
        }
    }
}

fn client(config: &SdkConfig) -> Client {
    let limits = TimeoutConfig::builder()
        .connect_timeout(CONNECT_LIMIT)
        .operation_attempt_timeout(ATTEMPT_LIMIT)
        .operation_timeout(OPERATION_LIMIT)
        .build();
    Client::from_conf(aws_sdk_sqs::config::Builder::from(config).timeout_config(limits).build())
}

/// The error and its causes, each text once.
pub fn causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let words = error.to_string();
        if !text.contains(&words) {
            text = format!("{text}: {words}");
        }
        cause = error.source();
    }
    text
}

fn place<'r, T>(id: &str, results: &'r mut [T]) -> Option<&'r mut T> {
    id.parse::<usize>().ok().and_then(|at| results.get_mut(at))
}

/// Cuts messages into calls of at most ten entries and 1 MiB. A message that exceeds this size alone gets a call of its own.
fn calls(messages: &[(String, String)]) -> Vec<Range<usize>> {
    let mut calls: Vec<Range<usize>> = Vec::new();
    let mut bytes = 0;
    for (at, (_, body)) in messages.iter().enumerate() {
        match calls.last_mut() {
            Some(call) if call.len() < BATCH_ENTRIES_MAX && bytes + body.len() <= BATCH_BYTES_MAX => {
                call.end = at + 1;
                bytes += body.len();
            }
            _ => {
                calls.push(at..at + 1);
                bytes = body.len();
            }
        }
    }
    calls
}

#[cfg(test)]
mod tests {
    use aws_config::BehaviorVersion;

    use super::*;

    fn messages(sizes: &[usize]) -> Vec<(String, String)> {
        sizes.iter().map(|size| ("id".to_owned(), "x".repeat(*size))).collect()
    }

    #[test]
    fn messages_are_split_by_the_limits_of_sqs() {
        assert!(calls(&[]).is_empty());
        assert_eq!(calls(&messages(&[1; 25])), [0..10, 10..20, 20..25]);
        let half = BATCH_BYTES_MAX / 2;
        assert_eq!(calls(&messages(&[half, half, 1])), [0..2, 2..3]);
        assert_eq!(calls(&messages(&[1, BATCH_BYTES_MAX + 1, 1])), [0..1, 1..2, 2..3]);
    }

    #[tokio::test]
    async fn a_message_that_is_too_large_for_sqs_is_not_sent() {
        let config = SdkConfig::builder().behavior_version(BehaviorVersion::v2026_01_12()).build();
        let queue = Queue::with_config("http://127.0.0.1:9/q", &config);
        let error = queue.send("x".repeat(BATCH_BYTES_MAX + 1)).await.expect_err("too large");
        assert!(matches!(error, QueueError::TooLarge { .. }), "{error}");
        let results = queue.send_batch(&messages(&[BATCH_BYTES_MAX + 1])).await;
        assert!(matches!(results[..], [Err(QueueError::TooLarge { .. })]), "{results:?}");
    }
}
