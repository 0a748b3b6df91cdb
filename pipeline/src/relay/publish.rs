//! Publishes domain events to the queue `events`, to people and to a program.

use std::collections::BTreeSet;

use model::ids::{BatchId, OperationId, Principal};
use model::secrets::stored;
use model::state::OperationStatus;
use serde_json::{Map, Value, json};
use shared::StoreError;
use shared::read::access::access_list::expired_grants;
use shared::read::secrets::AllPatterns;
use shared::read::settle::events::{self, BatchNow, RequestNow};
use shared::store::Store;
use shared::transactions::deliveries::Delivery;

use super::approvals::Approvals;
use super::{Performed, mentions, receivers};
use crate::inherited_values::published_values;
use crate::outbound::{Outbound, Pass};

/// States for which an event gives the reason.
const WITH_REASON: [&str; 5] = ["REJECTED", "FAILED", "WITHDRAWN", "CLOSED", "BLOCKED"];
/// Events that name their repository even if Muster has only one.
const WITH_REPOSITORY: [&str; 4] = ["batch.review_needed", "review.due", "partition.paused", "partition.resumed"];

/// Publishes the events and returns the result of each.
pub(super) async fn publish(
    store: &Store,
    sink: &dyn Outbound,
    events: Vec<Delivery>,
    pass: Pass,
) -> Result<Vec<(Delivery, Performed)>, StoreError> {
    if events.is_empty() {
        return Ok(Vec::new());
    }
    let requests: BTreeSet<&OperationId> = events.iter().filter_map(|event| event.operation.as_ref()).collect();
    let batches: BTreeSet<BatchId> = events.iter().filter_map(|event| event.batch).collect();
    let requests = events::requests(store, &requests.into_iter().collect::<Vec<_>>()).await?;
    let batches = events::batches(store, &batches.into_iter().collect::<Vec<_>>()).await?;
    let of_expiry = requests.iter().filter(|(_, request)| request.requested_by == Principal::expiry().as_str());
    let of_expiry: Vec<OperationId> = of_expiry.map(|(id, _)| id.clone()).collect();
    let expired = expired_grants(store, of_expiry).await?;
    let approvals = Approvals::read(store, &events).await?;
    let values = Box::pin(published_values(store, &events.iter().filter_map(change_of).collect())).await?;
    let mentions = mentions::read(store, &events, &approvals).await?;
    let repositories = events::repositories(store).await?;
    let has_several = repositories.values().map(|name| name.to_lowercase()).collect::<BTreeSet<_>>().len() > 1;
    let with_items: Vec<&str> = events.iter().filter_map(subject_with_items).collect();
    let patterns = AllPatterns::for_rows(store, &with_items).await?;
    let body_of = |event: &Delivery| {
        let request = event.operation.as_ref().and_then(|id| requests.get(id));
        let mut members = approvals.members(event);
        if let Some(asked) = change_of(event).and_then(|id| values.get(id)) {
            members.push(("values", asked.values.iter().map(|value| json!(value.wide)).collect()));
        }
        if let Some(subject) = subject_with_items(event) {
            members.push(("subject_id", stored::subject(subject, patterns.of(event.partition.as_str())).into()));
        }
        members.push(("mention", json!(mentions.get(&event.key))));
        let kind = event.payload["type"].as_str().unwrap_or_default();
        if kind.starts_with("request.") {
            members.push(("expired_grant", json!(event.operation.as_ref().and_then(|id| expired.get(id)))));
            members.push(("code", json!(request.and_then(|request| code_of(event, request)))));
        }
        if has_several || WITH_REPOSITORY.contains(&kind) {
            members.push(("repository", json!(repositories.get(&event.partition))));
        }
        let batch = event.batch.and_then(|id| batches.get(&id));
        if matches!(kind, "batch.review_needed" | "batch.blocked") && event.payload["status"] == "RUNNING" {
            members.push(("reason", json!(batch.and_then(|batch| batch.wait_note.as_ref()))));
        }
        body(event, request, batch, members)
    };
    let bodies: Vec<String> = events.iter().map(body_of).collect();
    Ok(receivers::send(sink, events, &bodies, pass).await)
}

/// The code with which the request has ended, if the event has not stored it. After a change of state, the code belongs to the new state.
fn code_of<'r>(event: &Delivery, request: &'r RequestNow) -> Option<&'r String> {
    let is_same_end = event.payload["status"] == request.status.name() && request.status != OperationStatus::Waiting;
    if is_same_end && event.payload["code"].is_null() { request.code.as_ref() } else { None }
}

/// The id of the request or the proposal, if the event is about a change.
fn change_of(event: &Delivery) -> Option<&str> {
    if event.payload["action"] != "change" {
        return None;
    }
    event.payload["operation_id"].as_str().or_else(|| event.payload["proposal_id"].as_str())
}

/// The subject of a change, if it may have the item of a list.
fn subject_with_items(event: &Delivery) -> Option<&str> {
    change_of(event)?;
    event.payload["subject_id"].as_str().filter(|subject| subject.contains('['))
}

/// `{"v":1,"id","type","at","partition",…}`, as docs/events.schema.json describes it: members without a value are left out.
fn body(event: &Delivery, request: Option<&RequestNow>, batch: Option<&BatchNow>, members: Vec<(&str, Value)>) -> String {
    let mut body = Map::new();
    body.insert("v".into(), json!(1));
    body.insert("id".into(), json!(event.key));
    body.insert("at".into(), json!(event.created_at));
    body.insert("partition".into(), json!(event.partition));
    if let Value::Object(payload) = &event.payload {
        body.extend(payload.iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| (name.clone(), value.clone())));
    }
    body.extend(members.into_iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| (name.to_owned(), value)));
    let (now, requested_by, approval_ref, reason) = match (request, batch) {
        (Some(request), _) => (request.status.name(), Some(&request.requested_by), request.approval_ref.as_ref(), request.reason.as_ref()),
        (None, Some(batch)) => (batch.status.name(), Some(&batch.requested_by), None, batch.reason.as_ref()),
        (None, None) => ("", None, None, None),
    };
    // If the state has changed since, the stored reason belongs to the new state.
    let reason = if body.get("status") == Some(&json!(now)) && WITH_REASON.contains(&now) { reason } else { None };
    let merge_request = batch.and_then(|batch| batch.merge_request.as_ref());
    let merge_request = merge_request.map(|one| match &one.url {
        Some(url) => json!({ "iid": one.iid, "url": url }),
        None => json!({ "iid": one.iid }),
    });
    let requester = request.and_then(|request| request.requester.as_ref());
    let details = [("requested_by", requested_by), ("requester", requester), ("approval_ref", approval_ref), ("reason", reason)];
    body.extend(details.into_iter().filter_map(|(name, value)| Some((name.to_owned(), json!(value?)))));
    let explanation = reason.and(request.map_or_else(|| batch?.explanation, |request| request.explanation));
    body.extend(explanation.map(|sentence| ("explanation".to_owned(), json!(sentence))));
    body.extend(merge_request.map(|one| ("merge_request".to_owned(), one)));
    Value::Object(body).to_string()
}
