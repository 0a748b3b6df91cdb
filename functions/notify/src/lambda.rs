//! Takes Muster's events out of an event of SQS. No other module knows Lambda's types.

use std::time::Instant;

use aws_lambda_events::sqs::{SqsBatchResponse, SqsEvent};
use serde_json::Value;

use crate::{Clock, Notifier};

/// Posts the events of the queue `notices` or `program`, and returns those that must be delivered again.
///
/// # Errors
/// If this is not an SQS event: nothing is posted.
pub async fn handle<C: Clock>(notifier: &Notifier<C>, event: Value, stop_at: Instant) -> Result<SqsBatchResponse, lambda_runtime::Error> {
    let event: SqsEvent =
        serde_json::from_value(event).map_err(|why| format!("the event is not an SQS event ({why}); no message was sent"))?;
    let id_of = |body: &str| serde_json::from_str::<Value>(body).ok().and_then(|event| event["id"].as_str().map(str::to_owned));
    let events: Vec<(String, String)> = event
        .records
        .iter()
        .map(|record| {
            let body = record.body.clone().unwrap_or_default();
            (id_of(&body).unwrap_or_default(), body)
        })
        .collect();
    let mut response = SqsBatchResponse::default();
    for (record, result) in event.records.iter().zip(notifier.post(&events, stop_at).await) {
        if let Err(why) = result {
            tracing::warn!(event = "notice_postponed", message_id = record.message_id.as_deref(), why);
            response.add_failure(record.message_id.clone().unwrap_or_default());
        }
    }
    Ok(response)
}
