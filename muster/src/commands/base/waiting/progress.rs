//! Says how far a request has come, and how long it may still take.

use api::requests::RequestAnswer;
use api::waits::FORGE_AWAY;
use model::state::OperationStatus;

use crate::client::Client;
use crate::commands::base::{lists, look, wording};
use crate::moment::{ago, between, seconds_since};

/// Number of earlier requests and batches for an estimate.
const EARLIER: usize = 20;

/// The status of a request that has not ended, and what it waits for.
pub(super) async fn state(client: &Client, request: &RequestAnswer) -> String {
    let status = &request.status;
    match &request.details.waits {
        Some(waits) if *status == OperationStatus::Waiting || waits.code == FORGE_AWAY => {
            format!("{status}: {}", wording::waiting_for(waits, &request.partition))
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
            let why = wording::reason_of_batch(&batch).map(|why| format!(": {why}")).unwrap_or_default();
            format!(" {id}, which is BLOCKED: an operator must check it{url}{why}")
        }
        Ok(batch) => format!(" {id}: {}{url}", wording::step(&batch.step, wording::forge(batch.merge_request_url()))),
        Err(_) => format!(" {id}{url}"),
    }
}

/// The usual duration, and the remaining time.
pub(super) async fn estimate(client: &Client, request: &RequestAnswer) -> String {
    let is_in_batch = request.status == OperationStatus::InBatch;
    let mut took: Vec<u64> = if is_in_batch {
        let filters = [("status", Some("SUCCEEDED".into())), ("partition", Some(request.partition.clone()))];
        let batches = lists::batches(client, &filters, EARLIER).await.unwrap_or_default();
        batches.iter().filter_map(|one| between(&one.created_at, one.settled_at.as_deref())).collect()
    } else {
        let merged = lists::requests(client, &[("status", Some("MERGED".into()))], EARLIER).await.unwrap_or_default();
        let of_partition = merged.iter().filter(|one| one.partition == request.partition);
        of_partition.filter_map(|one| between(&one.created_at, one.settled_at.as_deref())).collect()
    };
    took.sort_unstable();
    let Some(usual) = took.get(took.len() / 2) else { return String::new() };
    let waited_s = if is_in_batch { 0 } else { seconds_since(&request.created_at).unwrap_or(0) };
    let of = took.len();
    match usual.saturating_sub(waited_s) {
        0 => format!(" (longer than usual: the last {of} took about {})", ago(*usual)),
        left => format!(" (about {} left, estimated from the last {of})", ago(left)),
    }
}
