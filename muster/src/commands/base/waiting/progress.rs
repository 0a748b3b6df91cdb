//! Says how far a request has come.

use api::requests::RequestAnswer;
use api::waits::FORGE_AWAY;
use model::state::OperationStatus;

use crate::client::Client;
use crate::commands::base::{describe, look};

/// The status of a request that has not ended, and what it waits for.
pub(super) async fn state(client: &Client, request: &RequestAnswer) -> String {
    let status = &request.status;
    match &request.details.waits {
        Some(waits) if *status == OperationStatus::Waiting || waits.code == FORGE_AWAY => {
            format!("{status}: {}", describe::waiting_for(waits))
        }
        _ => format!("{status}{}", step(client, request).await),
    }
}

/// The step of the request's batch, which every caller may see.
async fn step(client: &Client, request: &RequestAnswer) -> String {
    let (Some(OperationStatus::InBatch), Some(id)) = (request.status.known(), &request.batch_id) else { return String::new() };
    let url = request.merge_request_url().map(|url| format!(", {url}")).unwrap_or_default();
    match look::batch(client, id).await {
        Ok(batch) if batch.needs_operator() => {
            let why = batch.why_in_words().map(|why| format!(": {why}")).unwrap_or_default();
            format!(" {id}, which is BLOCKED: an operator must check it{url}{why}")
        }
        Ok(batch) => format!(" {id}: {}{url}", batch.step.in_words(describe::forge(batch.merge_request_url()))),
        Err(_) => format!(" {id}{url}"),
    }
}
