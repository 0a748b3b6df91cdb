//! Additional data of an event: the requester, the reference of the approval, the reason, and the merge request.

mod proposals;

use std::collections::BTreeMap;

use api::MergeRequestView;
use model::codes;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::secrets::Audience;
use model::state::{BatchStatus, OperationStatus};
use serde_json::json;

use crate::error::StoreError;
use crate::read::secrets::hide_in_messages;
use crate::sql::sql;
use crate::store::Store;
pub use proposals::{ProposalNow, proposals};

/// Data of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestNow {
    pub status: OperationStatus,
    pub requested_by: String,
    /// The person behind `requested_by`.
    pub requester: Option<String>,
    pub approval_ref: Option<String>,
    /// Why it is in this state, as a text for people; else the code.
    pub reason: Option<String>,
    pub code: Option<String>,
    /// What its code means.
    pub explanation: Option<&'static str>,
}

/// Data of a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchNow {
    pub status: BatchStatus,
    pub requested_by: String,
    /// Why it ended or is BLOCKED, as a text for people; else the code.
    pub reason: Option<String>,
    /// What its code means.
    pub explanation: Option<&'static str>,
    pub merge_request: Option<MergeRequestView>,
    /// The reviewers or checks that it waits for.
    pub wait_note: Option<String>,
}

const READ_REQUESTS_OF_EVENTS: &str = sql!(
    "/* events.read_requests */ \
    SELECT o.operation_id, o.status, o.requested_by, o.requester, o.approval_ref, COALESCE(o.message, o.code), o.code, o.partition_key \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = j.operation_id"
);

type RequestRow = (OperationId, OperationStatus, String, Option<String>, Option<String>, Option<String>, Option<String>, String);

const READ_BATCHES_OF_EVENTS: &str = "/* events.read_batches */ \
    SELECT b.id, b.status, b.requested_by, COALESCE(b.message, b.code), b.code, b.mr_iid, b.mr_url, b.wait_note \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch b FORCE INDEX (PRIMARY) ON b.id = j.id";

const READ_REPOSITORIES: &str = "/* events.read_repositories */ SELECT partition_key, project FROM merge_partition";

const READ_MEMBERS: &str = "/* events.read_members */ SELECT operation_id FROM merge_batch_member FORCE INDEX (PRIMARY) \
    WHERE batch_id = ? AND outcome IS NULL";

/// The second lease of a row makes its version 4. `attempts` stays 0 while the receiver cannot be reached.
const FIND_REFUSED_EVENT: &str = "/* events.find_refused */ SELECT last_error FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of IS NULL AND last_error IS NOT NULL AND version > 3 LIMIT 1";

/// Why one of the waiting events is not published, after more than one pass of the relay.
pub async fn refusal(store: &Store) -> Result<Option<String>, StoreError> {
    store.first(FIND_REFUSED_EVENT, ()).await
}

/// The repository of each partition.
pub async fn repositories(store: &Store) -> Result<BTreeMap<PartitionKey, String>, StoreError> {
    Ok(store.rows::<(PartitionKey, String)>(READ_REPOSITORIES, ()).await?.into_iter().collect())
}

/// The requests that are still in the batch.
pub async fn members(store: &Store, batch: BatchId) -> Result<Vec<OperationId>, StoreError> {
    store.rows(READ_MEMBERS, (batch,)).await
}

/// Data of those requests that exist. `ids` contains each id once.
pub async fn requests(store: &Store, ids: &[&OperationId]) -> Result<BTreeMap<OperationId, RequestNow>, StoreError> {
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    let mut rows: Vec<RequestRow> = store.rows(READ_REQUESTS_OF_EVENTS, (json!(ids).to_string(),)).await?;
    let messages = rows.iter_mut().filter_map(|(.., reason, _, partition)| Some((partition.as_str(), reason.as_mut()?))).collect();
    hide_in_messages(store, messages, Audience::Wide).await?;
    let request = |(id, status, requested_by, requester, approval_ref, reason, code, _): RequestRow| {
        let explanation = codes::sentence(code.as_deref());
        (id, RequestNow { status, requested_by, requester, approval_ref, reason, code, explanation })
    };
    Ok(rows.into_iter().map(request).collect())
}

/// Data of those batches that exist. `ids` contains each id once.
pub async fn batches(store: &Store, ids: &[BatchId]) -> Result<BTreeMap<BatchId, BatchNow>, StoreError> {
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    let ids: Vec<u64> = ids.iter().map(|id| id.0).collect();
    let rows = store.rows(READ_BATCHES_OF_EVENTS, (json!(ids).to_string(),)).await?;
    let batch = |(id, status, requested_by, reason, code, mr_iid, url, wait_note): (_, _, _, _, Option<String>, Option<u64>, _, _)| {
        let merge_request = mr_iid.map(|iid| MergeRequestView { iid: iid.to_string(), url });
        (id, BatchNow { status, requested_by, reason, explanation: codes::sentence(code.as_deref()), merge_request, wait_note })
    };
    Ok(rows.into_iter().map(batch).collect())
}
