//! Finds the requests and the proposals whose ids begin or end with some characters.

use model::ids::{IdPart, OperationId, SubjectId, TargetKey};
use model::rows::FromRow;
use model::rules::rights::About;

use crate::error::StoreError;
use crate::read::admit::proposal_list::Parties;
use crate::store::Store;

/// No index finds the end of an id, so only this number of the newest ids is compared.
const ENDS_COMPARED: u32 = 50_000;
/// Characters of a short id. It is the end of the id, because ids of the same time begin alike.
pub const SHORT_ID: usize = 8;
/// Most matches that one statement reads.
const MATCHES_MAX: usize = 1_000;

const REQUESTS_BY_BEGINNING: &str = "/* id_parts.requests_by_beginning */ \
    SELECT operation_id, partition_key, requested_by, subject_id, target_key FROM operation FORCE INDEX (PRIMARY) \
    WHERE operation_id LIKE ? LIMIT ?";

const REQUESTS_BY_END: &str = "/* id_parts.requests_by_end */ \
    SELECT request.operation_id, partition_key, requested_by, subject_id, target_key \
    FROM (SELECT operation_id FROM operation FORCE INDEX (PRIMARY) WHERE operation_id < '~' ORDER BY operation_id DESC LIMIT ?) newest \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = newest.operation_id \
    WHERE newest.operation_id LIKE ? LIMIT ?";

const PROPOSALS_BY_BEGINNING: &str = "/* id_parts.proposals_by_beginning */ \
    SELECT proposal_id, partition_key, rule_name, principal, subject_id, target_key FROM proposal FORCE INDEX (PRIMARY) \
    WHERE proposal_id LIKE ? LIMIT ?";

const PROPOSALS_BY_END: &str = "/* id_parts.proposals_by_end */ \
    SELECT proposal.proposal_id, partition_key, rule_name, principal, subject_id, target_key \
    FROM (SELECT proposal_id FROM proposal FORCE INDEX (PRIMARY) WHERE proposal_id < '~' ORDER BY proposal_id DESC LIMIT ?) newest \
    STRAIGHT_JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = newest.proposal_id \
    WHERE newest.proposal_id LIKE ? LIMIT ?";

/// The columns that decide who may see a request.
#[derive(Debug, Clone, FromRow)]
pub struct RequestParties {
    pub operation_id: OperationId,
    pub partition_key: String,
    pub requested_by: String,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
}

impl RequestParties {
    pub fn about(&self) -> About<'_> {
        About::sent(&self.partition_key, &self.target_key, &self.subject_id, &self.requested_by)
    }
}

/// Newest first. `None`: too many ids match.
pub async fn requests(store: &Store, part: &IdPart) -> Result<Option<Vec<RequestParties>>, StoreError> {
    matching(store, [REQUESTS_BY_BEGINNING, REQUESTS_BY_END], part, |one: &RequestParties| one.operation_id.as_str()).await
}

/// As [`requests`].
pub async fn proposals(store: &Store, part: &IdPart) -> Result<Option<Vec<Parties>>, StoreError> {
    matching(store, [PROPOSALS_BY_BEGINNING, PROPOSALS_BY_END], part, |one: &Parties| one.proposal_id.as_str()).await
}

async fn matching<Row: FromRow + Send + 'static>(
    store: &Store,
    [by_beginning, by_end]: [&'static str; 2],
    part: &IdPart,
    id: fn(&Row) -> &str,
) -> Result<Option<Vec<Row>>, StoreError> {
    let mut rows: Vec<Row> = store.rows(by_beginning, (format!("{part}%"), MATCHES_MAX)).await?;
    rows.extend(store.rows::<Row>(by_end, (ENDS_COMPARED, format!("%{part}"), MATCHES_MAX)).await?);
    // The beginning of the short form, which is what a terminal shows.
    if let Some(missing @ 1..) = SHORT_ID.checked_sub(part.as_str().len()) {
        rows.extend(store.rows::<Row>(by_end, (ENDS_COMPARED, format!("%{part}{}", "_".repeat(missing)), MATCHES_MAX)).await?);
    }
    if rows.len() >= MATCHES_MAX {
        return Ok(None);
    }
    rows.sort_unstable_by(|a, b| id(b).cmp(id(a)));
    rows.dedup_by(|a, b| id(a) == id(b));
    Ok(Some(rows))
}
