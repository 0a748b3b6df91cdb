//! Reads messages from a queue, for a process that Lambda does not call with them, and returns messages to it.

use std::time::Duration;

use aws_config::timeout::TimeoutConfig;
use aws_sdk_sqs::config::Builder;
use aws_sdk_sqs::types::{ChangeMessageVisibilityBatchRequestEntry, DeleteMessageBatchRequestEntry};
use futures_util::stream::{self, StreamExt, TryStreamExt};

use super::{BATCH_ENTRIES_MAX, CALLS_AT_ONCE, Queue, QueueError};

/// Longest wait that SQS allows a reader.
const WAIT_S: i32 = 20;
/// SQS answers an empty wait only at its end, so the call needs more time.
const CALL_LIMIT: Duration = Duration::from_secs(30);

/// A received message. SQS delivers it again if it is not deleted in time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Received {
    pub body: String,
    receipt: String,
}

impl Queue {
    /// Up to ten messages, as soon as there is one; none after 20 s.
    ///
    /// # Errors
    /// If the queue did not answer, or may not be read.
    pub async fn receive(&self) -> Result<Vec<Received>, QueueError> {
        let limits = TimeoutConfig::builder().operation_attempt_timeout(CALL_LIMIT).operation_timeout(CALL_LIMIT).build();
        let call = self.client().await.receive_message().queue_url(self.url()).wait_time_seconds(WAIT_S);
        let call = call.max_number_of_messages(BATCH_ENTRIES_MAX as i32).customize();
        let answer = call.config_override(Builder::new().timeout_config(limits)).send().await.map_err(|error| self.explain(error))?;
        let received = answer.messages.unwrap_or_default().into_iter();
        Ok(received.filter_map(|one| Some(Received { body: one.body?, receipt: one.receipt_handle? })).collect())
    }

    /// Deletes the messages. If a message is not deleted, SQS delivers it again, which does no harm.
    ///
    /// # Errors
    /// If the queue did not answer.
    pub async fn delete(&self, messages: &[Received]) -> Result<(), QueueError> {
        if messages.is_empty() {
            return Ok(());
        }
        let entry = |(at, one): (usize, &Received)| {
            DeleteMessageBatchRequestEntry::builder().id(at.to_string()).receipt_handle(&one.receipt).build()
        };
        let entries: Result<Vec<_>, _> = messages.iter().enumerate().map(entry).collect();
        let entries = entries.map_err(|why| self.refused(why.to_string()))?;
        let call = self.client().await.delete_message_batch().queue_url(self.url()).set_entries(Some(entries));
        call.send().await.map(drop).map_err(|error| self.explain(error))
    }

    /// Lets SQS deliver received messages again after these times, and not after its visibility time-out. Each pair has the receipt
    /// handle of a message.
    ///
    /// # Errors
    /// If the time of a message is not known to be changed.
    pub async fn return_after(&self, messages: &[(&str, Duration)]) -> Result<(), QueueError> {
        let calls: Vec<_> = messages.chunks(BATCH_ENTRIES_MAX).map(|chunk| self.change_visibility(chunk)).collect();
        stream::iter(calls).buffer_unordered(CALLS_AT_ONCE).try_collect().await
    }

    async fn change_visibility(&self, messages: &[(&str, Duration)]) -> Result<(), QueueError> {
        let mut call = self.client().await.change_message_visibility_batch().queue_url(self.url());
        for (at, (receipt, wait)) in messages.iter().enumerate() {
            let entry = ChangeMessageVisibilityBatchRequestEntry::builder().id(at.to_string()).receipt_handle(*receipt);
            let entry = entry.visibility_timeout(wait.as_secs_f64().ceil() as i32).build();
            call = call.entries(entry.map_err(|why| self.refused(why.to_string()))?);
        }

        let answer = call.send().await.map_err(|error| self.explain(error))?;
        match answer.failed().first() {
            Some(failed) => Err(self.refused(format!("{} {}", failed.code(), failed.message().unwrap_or_default()))),
            None => Ok(()),
        }
    }
}
