//! The targets that a caller might ask for: the stored ones, and those that only a rule names.

use std::collections::BTreeMap;

use api::lists::Listed;
use model::ids::{PartitionKey, TargetKey};
use model::rows::FromRow;
use serde_json::json;

use crate::access::in_force;
use crate::error::StoreError;
use crate::read::view::{Page, SCAN_MAX};
use crate::read::{spellings, targets};
use crate::sql::sql;
use crate::store::Store;

/// `is_unused`: a request has created the target, no operator has changed it, and no grant for it waits or was merged.
const SCAN_OPEN_TARGETS: &str = sql!(
    "/* offers.scan_open_targets */ SELECT target_key, partition_key, FALSE AS is_closed, \
        version = 1 AND NOT EXISTS (SELECT 1 FROM binding FORCE INDEX (idx_target_status) WHERE binding.target_key = target.target_key \
            AND (binding.status = {AccessStatus::Applying} OR binding.granted_by_operation_id IS NOT NULL)) \
        AND COALESCE((SELECT oldest.created_at <= target.created_at FROM operation oldest FORCE INDEX (idx_target) \
            WHERE oldest.target_key = target.target_key ORDER BY oldest.target_key, oldest.operation_id LIMIT 1), FALSE) AS is_unused \
    FROM target FORCE INDEX (PRIMARY) \
    WHERE target_key > ? AND closed_at IS NULL AND INSTR(LOWER(target_key), LOWER(?)) > 0 ORDER BY target_key LIMIT ?"
);

/// The names for which no target is stored, in any spelling.
const FIND_UNSTORED: &str = sql!(
    "/* offers.find_unstored */ \
    SELECT j.name FROM JSON_TABLE(?, '$[*]' COLUMNS (name {NAME} PATH '$.name', \
        folded {FOLDED_NAME} PATH '$.folded')) AS j \
    LEFT JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = ? AND spelling.folded = j.folded AND spelling.twin = 0 \
    LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = COALESCE(spelling.spelled, j.name) WHERE target.target_key IS NULL"
);

/// The index counts the ACTIVE rows. Only one that has expired can lack a merged grant, so only these and the other states read their grants.
const COUNT_ACCESSES: &str = sql!(
    "/* offers.count_accesses */ SELECT asked.name, \
        (SELECT COUNT(*) FROM binding FORCE INDEX (idx_target_status) \
            WHERE binding.target_key = asked.name AND binding.status = {AccessStatus::Active}) \
        + (SELECT COUNT(*) FROM binding ending FORCE INDEX (idx_target_status) \
            STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = ending.granted_by_operation_id \
            WHERE ending.target_key = asked.name AND ending.status IN ({AccessStatus::Revoking}, {AccessStatus::Failed}) AND ",
    in_force!("ending", "granted"),
    ") - (SELECT COUNT(*) FROM binding expired FORCE INDEX (idx_status_expires) \
            STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = expired.granted_by_operation_id \
            WHERE expired.status = {AccessStatus::Active} AND expired.expires_at <= CURRENT_TIMESTAMP(6) \
                AND expired.target_key = asked.name \
                AND NOT (",
    in_force!("expired", "granted"),
    ")) FROM JSON_TABLE(?, '$[*]' COLUMNS (name {NAME} PATH '$')) AS asked"
);

#[derive(Debug, Clone, FromRow)]
pub struct Candidate {
    pub target_key: TargetKey,
    pub partition_key: PartitionKey,
    pub is_closed: bool,
    /// It may be a typing error, or the target of changes only.
    is_unused: bool,
}

impl Candidate {
    /// A target that its first request will create.
    pub fn unstored(target_key: TargetKey) -> Self {
        Self { target_key, partition_key: PartitionKey::default_partition(), is_closed: false, is_unused: false }
    }
}

/// Reads `next_cursor` back.
pub fn parse_cursor(text: &str) -> Result<TargetKey, String> {
    let name = hex::decode(text).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    name.and_then(|name| TargetKey::parse(name).ok()).ok_or_else(|| "it is no next_cursor of this list".to_owned())
}

/// The stored target with this name, in any spelling.
pub async fn stored(store: &Store, name: &TargetKey) -> Result<Option<Candidate>, StoreError> {
    let target = targets::target(store, &spellings::target(store, name).await?).await?;
    Ok(target.map(|target| Candidate {
        target_key: target.key,
        partition_key: target.partition,
        is_closed: target.closed_at.is_some(),
        is_unused: false,
    }))
}

/// The number of accesses in force to each of these targets.
pub async fn access_counts(store: &Store, targets: &[&TargetKey]) -> Result<BTreeMap<TargetKey, u64>, StoreError> {
    let rows = store.rows::<(TargetKey, u64)>(COUNT_ACCESSES, (json!(targets).to_string(),)).await?;
    Ok(rows.into_iter().collect())
}

/// The offers for the next [`SCAN_MAX`] open targets whose names contain `search`, by name. `named`: the targets that rules name.
pub async fn scan<Offer>(
    store: &Store,
    search: &str,
    mut named: Vec<TargetKey>,
    page: &Page<TargetKey>,
    offer: impl Fn(&Candidate) -> Option<Offer>,
) -> Result<Listed<Offer>, StoreError> {
    let after = page.after.as_ref().map_or("", TargetKey::as_str);
    let mut candidates: Vec<Candidate> = store.rows(SCAN_OPEN_TARGETS, (after, search, SCAN_MAX)).await?;
    let scanned_to = candidates.get(SCAN_MAX - 1).map(|last| last.target_key.clone());
    named.sort_by_cached_key(TargetKey::folded);
    named.dedup_by_key(|name| name.folded());
    candidates.retain(|one| !one.is_unused || named.binary_search_by_key(&one.target_key.folded(), TargetKey::folded).is_ok());
    named.retain(|name| name.as_str() > after && scanned_to.as_ref().is_none_or(|last| name <= last));
    named.retain(|name| name.as_str().to_lowercase().contains(&search.to_lowercase()));
    let names: Vec<_> = named.iter().map(|name| json!({ "name": name, "folded": name.folded() })).collect();
    let unstored = store.rows::<(TargetKey,)>(FIND_UNSTORED, (json!(names).to_string(), spellings::TARGET)).await?;
    candidates.extend(unstored.into_iter().map(|(name,)| Candidate::unstored(name)));
    candidates.sort_by(|a, b| a.target_key.cmp(&b.target_key));
    let cursor = |name: &TargetKey| hex::encode(name.as_str());
    let offers = candidates.iter().filter_map(|candidate| Some((&candidate.target_key, offer(candidate)?)));
    let Listed { items, next_cursor } = Listed::of_scan(offers, page.limit, scanned_to.as_ref().map(cursor), |(name, _)| cursor(name));
    Ok(Listed { items: items.into_iter().map(|(_, offer)| offer).collect(), next_cursor })
}
