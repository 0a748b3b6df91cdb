//! What a request that has not ended waits for.

use crate::decide::waits::{Met, Waits, waits};
use crate::error::StoreError;
use crate::ids::Principal;
use crate::read::freeze::frozen;
use crate::read::requests::RequestView;
use crate::read::view::from_json;
use crate::state::{Action, OperationStatus};
use crate::store::Store;

const READ_MET: &str = "/* waits.read_met */ \
    SELECT JSON_OBJECT( \
        'is_paused', IF(p.pause_reason IS NOT NULL AND (p.pause_until IS NULL OR p.pause_until > CURRENT_TIMESTAMP(6)), 1, 0), \
        'pause_s', TIMESTAMPDIFF(SECOND, CURRENT_TIMESTAMP(6), p.pause_until), 'spares_revokes', IF(p.pause_spares_revokes = 1, 1, 0), \
        'is_forge_away', IF(EXISTS (SELECT 1 FROM forge_circuit f WHERE f.state <> 1 AND f.until_at > CURRENT_TIMESTAMP(6)), 1, 0), \
        'is_suspect', IF(EXISTS (SELECT 1 FROM merge_batch_request r WHERE r.operation_id = ? AND r.suspect_of IS NOT NULL), 1, 0), \
        'batch_id', CAST(b.id AS CHAR), 'is_blocked', IF(b.status = 4, 1, 0), 'is_failing', IF(b.fail_code IS NOT NULL, 1, 0), 'step', b.step, \
        'code', b.code, 'cannot_open', IF(b.mr_iid IS NULL AND EXISTS (SELECT 1 FROM outbox x FORCE INDEX (idx_batch) WHERE x.batch_id = b.id \
            AND x.kind = 'open_merge_request' AND x.delivered_at IS NULL AND x.last_error IS NOT NULL), 1, 0), \
        'mr_url', b.mr_url, 'age_s', GREATEST(0, TIMESTAMPDIFF(SECOND, b.created_at, CURRENT_TIMESTAMP(6))), \
        'holds_it', IF(EXISTS (SELECT 1 FROM merge_batch_member m WHERE m.batch_id = b.id AND m.operation_id = ? AND m.outcome IS NULL), 1, 0)) \
    FROM merge_partition p LEFT JOIN merge_batch b FORCE INDEX (uk_active_slot) ON b.partition_key = p.partition_key AND b.active_slot = 1 \
    WHERE p.partition_key = ?";

/// Durations of the batches that succeeded, among the newest ones.
const LIST_DURATIONS: &str = "/* waits.list_durations */ \
    SELECT CAST(GREATEST(0, TIMESTAMPDIFF(SECOND, b.created_at, b.settled_at)) AS UNSIGNED) \
    FROM (SELECT created_at, settled_at, status FROM merge_batch FORCE INDEX (idx_partition_created) \
        WHERE partition_key = ? ORDER BY created_at DESC LIMIT 50) b WHERE b.status = 2";

/// `None`: the request has ended, or waits for its requester.
pub async fn waits_for(store: &Store, request: &RequestView) -> Result<Option<Waits>, StoreError> {
    let is_in_batch = match request.status {
        OperationStatus::Waiting => false,
        OperationStatus::InBatch => true,
        _ => return Ok(None),
    };
    let Some((met,)) = store.first::<(String,)>(READ_MET, (&request.operation_id, &request.operation_id, &request.partition)).await? else {
        return Ok(None);
    };
    let mut durations: Vec<u64> =
        store.rows::<(u64,)>(LIST_DURATIONS, (&request.partition,)).await?.into_iter().map(|(seconds,)| seconds).collect();
    durations.sort_unstable();
    let frozen = if is_in_batch { None } else { frozen(store, &request.partition).await? };
    let met = Met { usual_s: durations.get(durations.len() / 2).copied(), frozen, ..from_json("waits.read_met", &met)? };
    // A round may have claimed the request since it was read.
    let revokes = request.action == Action::Revoke || request.requested_by == Principal::expiry().as_str();
    Ok(Some(waits(&met, is_in_batch || met.holds_it == 1, revokes)))
}
