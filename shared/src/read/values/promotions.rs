//! The requests and proposals that belong to promotions.

use std::collections::BTreeMap;

use api::sent_promotions::PartOf;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::request::PromotionPart;
use model::rows::FromRow;
use model::state::OperationStatus;
use serde_json::json;

use crate::error::StoreError;
use crate::read::admit::id_parts::SHORT_ID;
use crate::sql::sql;
use crate::store::Store;

/// A row of `promotion_part` whose request or proposal exists.
#[derive(Debug, Clone, FromRow)]
pub struct StoredPart {
    /// Of the request, or of the proposal.
    pub id: OperationId,
    pub promotion_id: String,
    #[mysql(json)]
    pub part: PromotionPart,
    pub partition_key: PartitionKey,
    /// `None`: it is a proposal.
    pub status: Option<OperationStatus>,
    /// It waits for an approval or for its merge.
    pub is_underway: bool,
}

/// `$rows` chooses rows of `promotion_part stored_part`.
macro_rules! select_parts {
    ($name:literal, $rows:literal, $filter:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT stored_part.id, stored_part.promotion_id, stored_part.part, \
                COALESCE(request.partition_key, proposal.partition_key) AS partition_key, request.status, \
                COALESCE(request.status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}), \
                    proposal.status = {ProposalStatus::Open}) AS is_underway FROM ",
            $rows,
            " LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = stored_part.id \
            LEFT JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = stored_part.id \
            WHERE (request.operation_id IS NOT NULL OR proposal.proposal_id IS NOT NULL)",
            $filter
        )
    };
}

const READ_OF_IDS: &str = select_parts!(
    "promotions.read_of_ids",
    "JSON_TABLE(?, '$[*]' COLUMNS (id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN promotion_part stored_part FORCE INDEX (PRIMARY) ON stored_part.id = asked.id",
    ""
);

const READ_OF_BATCH: &str = select_parts!(
    "promotions.read_of_batch",
    "merge_batch_request claimed FORCE INDEX (idx_batch) \
    STRAIGHT_JOIN promotion_part stored_part FORCE INDEX (PRIMARY) ON stored_part.id = claimed.operation_id",
    " AND claimed.batch_id = ?"
);

const READ_OF_PROMOTION: &str = select_parts!(
    "promotions.read_of_promotion",
    "promotion_part stored_part FORCE INDEX (idx_promotion)",
    " AND stored_part.short_id = ?"
);

const LIST_WAITING: &str = sql!(
    "/* promotions.list_waiting */ SELECT stored_part.id FROM proposal FORCE INDEX (idx_proposal_deadline) \
    STRAIGHT_JOIN promotion_part stored_part FORCE INDEX (PRIMARY) ON stored_part.id = proposal.proposal_id \
    WHERE proposal.status = {ProposalStatus::Open} \
    UNION ALL SELECT stored_part.id FROM operation request FORCE INDEX (idx_status_operation) \
    STRAIGHT_JOIN promotion_part stored_part FORCE INDEX (PRIMARY) ON stored_part.id = request.operation_id \
    WHERE request.status = {OperationStatus::Waiting}"
);

/// Those of these requests and proposals that belong to a promotion.
pub async fn of_ids(store: &Store, ids: &[&str]) -> Result<Vec<StoredPart>, StoreError> {
    if ids.is_empty() { Ok(Vec::new()) } else { store.rows(READ_OF_IDS, (json!(ids).to_string(),)).await }
}

/// As [`of_ids`], for the members of an active batch.
pub async fn of_batch(store: &Store, batch: BatchId) -> Result<Vec<StoredPart>, StoreError> {
    store.rows(READ_OF_BATCH, (batch,)).await
}

/// As [`of_ids`], for an answer.
pub async fn by_ids(store: &Store, ids: &[&str]) -> Result<BTreeMap<String, PartOf>, StoreError> {
    let named = |StoredPart { id, promotion_id, part, .. }: StoredPart| {
        (id.to_string(), PartOf { id: promotion_id, service: part.service, from: part.from, to: part.to })
    };
    Ok(of_ids(store, ids).await?.into_iter().map(named).collect())
}

/// The parts of each promotion that has this whole or short id.
pub async fn of_promotion(store: &Store, id: &str) -> Result<Vec<StoredPart>, StoreError> {
    if id.len() < SHORT_ID || !id.is_ascii() {
        return Ok(Vec::new());
    }
    let mut parts: Vec<StoredPart> = store.rows(READ_OF_PROMOTION, (&id[id.len() - SHORT_ID..],)).await?;
    parts.retain(|stored| stored.promotion_id.ends_with(id));
    Ok(parts)
}

/// The parts that wait for an approval or for a round.
pub async fn waiting(store: &Store) -> Result<Vec<StoredPart>, StoreError> {
    let ids: Vec<String> = store.rows(LIST_WAITING, ()).await?;
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    of_ids(store, &ids).await
}
