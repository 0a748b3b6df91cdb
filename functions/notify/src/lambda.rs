//! Takes Muster's events out of an event of SQS. No other module knows Lambda's types.

use std::time::{Duration, Instant};

use adapters::outbound::{LATE_AFTER_S, Undelivered};
use adapters::queue::Queue;
use aws_lambda_events::sqs::{SqsBatchResponse, SqsEvent, SqsMessage};
use serde_json::Value;

use crate::call::now_s;
use crate::{Clock, Notifier};

/// `VisibilityTimeout` of the queues in template.yaml: the time after which a refused event returns.
const VISIBILITY: Duration = Duration::from_secs(300);
/// SQS counts each receipt, also if the event was not sent, and makes a dead letter after 1,000. So after some quick returns, an event
/// waits long enough to stay in its queue for a day.
const QUICK_RETURNS_MAX: u64 = 30;
const SLOW_RETURN: Duration = Duration::from_secs(90);
/// Lambda ends the function 18 s after the start of its last call, which may take 15 s.
const RETURN_LIMIT: Duration = Duration::from_secs(2);

/// Posts the events of the queue `notices` or `program`, and returns those that must be delivered again.
///
/// `source` is that queue. It is asked to return the events that were not sent before those that were refused.
///
/// # Errors
/// If this is not an SQS event: nothing is posted.
pub async fn handle<C: Clock>(
    notifier: &Notifier<C>,
    source: Option<&Queue>,
    event: Value,
    stop_at: Instant,
) -> Result<SqsBatchResponse, lambda_runtime::Error> {
    let event: SqsEvent =
        serde_json::from_value(event).map_err(|why| format!("the event is not an SQS event ({why}); no message was sent"))?;
    let mut records = event.records;
    // SQS keeps no order. All times have one format, so their texts have the order of the times.
    records.sort_by_cached_key(|record| member(record, "at"));

    let events: Vec<(String, String)> =
        records.iter().map(|record| (member(record, "id"), record.body.clone().unwrap_or_default())).collect();
    let results = notifier.post(&events, stop_at).await;

    let mut response = SqsBatchResponse::default();
    let mut not_sent = Vec::new();
    let mut oldest_s = 0;
    for (record, result) in records.iter().zip(results) {
        let Err(undelivered) = result else { continue };
        tracing::warn!(event = "notice_postponed", message_id = record.message_id.as_deref(), why = undelivered.why());
        response.add_failure(record.message_id.clone().unwrap_or_default());
        oldest_s = oldest_s.max(age_s(record));

        if let (Undelivered::NotSent { wait, .. }, Some(receipt)) = (undelivered, &record.receipt_handle) {
            not_sent.push((receipt.as_str(), time_until_return(record, wait)));
        }
    }

    if oldest_s >= LATE_AFTER_S {
        tracing::warn!(event = "events_late", oldest_s);
    }
    if let Some(source) = source {
        return_early(source, &not_sent, notifier.pace.clock()).await;
    }
    Ok(response)
}

/// If this fails, the messages return after the queue's own time.
async fn return_early(source: &Queue, messages: &[(&str, Duration)], clock: &impl Clock) {
    let returned = tokio::select! {
        returned = source.return_after(messages) => returned.map_err(|error| error.to_string()),
        () = clock.time_out(RETURN_LIMIT) => Err(format!("the queue {} did not answer in time", source.url())),
    };
    if let Err(error) = returned {
        tracing::warn!(event = "notices_not_returned", error);
    }
}

fn time_until_return(record: &SqsMessage, wait: Duration) -> Duration {
    let receipts = attribute(record, "ApproximateReceiveCount").unwrap_or(1);
    let shortest = if receipts > QUICK_RETURNS_MAX { SLOW_RETURN } else { Duration::ZERO };
    wait.clamp(shortest, VISIBILITY)
}

/// Time since the message came into its queue.
fn age_s(record: &SqsMessage) -> u64 {
    attribute(record, "SentTimestamp").map_or(0, |sent_ms| now_s().saturating_sub(sent_ms / 1_000))
}

fn attribute(record: &SqsMessage, name: &str) -> Option<u64> {
    record.attributes.get(name)?.parse().ok()
}

/// A text of the event in this message; empty if there is none.
fn member(record: &SqsMessage, name: &str) -> String {
    let event: Value = serde_json::from_str(record.body.as_deref().unwrap_or_default()).unwrap_or_default();
    event[name].as_str().unwrap_or_default().to_owned()
}
