//! Turns an event of SQS into hints. No other module knows Lambda's types.

use std::time::Instant;

use aws_lambda_events::sqs::{SqsBatchResponse, SqsEvent};
use pipeline::relay::Relay;
use serde_json::Value;
use shared::BoxFuture;

use crate::{Hint, settle_hints};

/// Returns the records that must be delivered again.
pub fn handle(relay: &Relay, event: Value, stop_at: Instant) -> BoxFuture<'_, Result<SqsBatchResponse, lambda_runtime::Error>> {
    Box::pin(async move {
        // Without an SQS event there is no record to report.
        let event: SqsEvent =
            serde_json::from_value(event).map_err(|why| format!("the event is not an SQS event ({why}); nothing was settled"))?;
        let hints =
            event.records.iter().map(|record| Hint { body: record.body.as_deref().unwrap_or_default(), id: record.message_id.as_deref() });
        let are_done = settle_hints(relay, hints.collect(), stop_at).await;
        let mut response = SqsBatchResponse::default();
        for (record, _) in event.records.iter().zip(are_done).filter(|(_, is_done)| !is_done) {
            match record.message_id.as_deref() {
                Some(id) if !id.is_empty() => response.add_failure(id),
                // An empty identifier in the response would make all records fail. So the record is left out, and the sweep settles its batch.
                _ => tracing::error!(event = "alarm", alarm = "record_without_id"),
            }
        }
        Ok(response)
    })
}
