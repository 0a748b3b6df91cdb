//! What a request, a proposal or a batch that has not ended waits for.

use api::Waits;
use api::proposals::ProposalAnswer;
use api::waits::{KEY_IS_HELD, Situation, Wait, tell_requester};
use model::decide::order::Mark;
use model::decide::order::verdict::held_by;
use model::freeze::Freeze;
use model::ids::OperationId;
use model::state::{Action, OperationStatus, ProposalStatus};

use crate::error::StoreError;
use crate::read::admit::requests::RequestView;
use crate::read::marks;
use crate::read::operate::status::{active_batch, active_batch_from, pause_and_freeze};
use crate::read::view::{from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;

const READ_SITUATION: &str = sql!(
    "/* waits.read_situation */ SELECT JSON_OBJECT('pause_s', TIMESTAMPDIFF(SECOND, CURRENT_TIMESTAMP(6), settings.pause_until), \
        'is_forge_away', EXISTS (SELECT 1 FROM forge_circuit WHERE state <> {ForgeState::Closed} AND until_at > CURRENT_TIMESTAMP(6)), \
        'is_member', EXISTS (SELECT 1 FROM merge_batch_member claim \
            WHERE claim.batch_id = batch.id AND claim.operation_id = ? AND claim.outcome IS NULL), \
        'is_hold', EXISTS (SELECT 1 FROM place_mark mark WHERE mark.operation_id = waiting.operation_id AND mark.holds = 1), \
        'passes_freeze', EXISTS (SELECT 1 FROM place_mark mark \
            WHERE mark.operation_id = waiting.operation_id AND mark.holds = 1 AND mark.passes_freeze = 1), \
        'is_suspect', waiting.suspect_of IS NOT NULL, 'is_too_new', IF(waiting.created_at >= CURRENT_TIMESTAMP(6), 1, 0), \
        'expired_at', DATE_FORMAT(IF(waiting.expires_at <= CURRENT_TIMESTAMP(6), waiting.expires_at, NULL), {RFC_3339})), \
    CASE WHEN batch.id IS NOT NULL THEN JSON_OBJECT('message', batch.message, 'wait_note', batch.wait_note, \
        'created_at', DATE_FORMAT(batch.created_at, {RFC_3339}), \
        'progress_at', DATE_FORMAT(batch.progress_at, {RFC_3339}), \
        'fail_at', DATE_FORMAT(batch.fail_at, {RFC_3339}), \
        'not_started_until', DATE_FORMAT(batch.runs_since + INTERVAL settings.not_started_s SECOND, {RFC_3339}), \
        'no_progress_until', DATE_FORMAT(batch.progress_at + INTERVAL settings.no_progress_s SECOND, {RFC_3339}), \
        'total_until', DATE_FORMAT(batch.runs_since + INTERVAL settings.total_s SECOND, {RFC_3339})) END, ",
    active_batch!(),
    ", ",
    pause_and_freeze!(),
    " FROM merge_partition settings \
    LEFT JOIN merge_batch batch FORCE INDEX (uk_active_slot) ON batch.partition_key = settings.partition_key AND batch.active_slot = 1 \
    LEFT JOIN merge_batch_request waiting ON waiting.operation_id = ? WHERE settings.partition_key = ?"
);

/// Durations of the batches that succeeded, among the newest ones.
const LIST_DURATIONS: &str = sql!(
    "/* waits.list_durations */ SELECT CAST(GREATEST(0, TIMESTAMPDIFF(SECOND, b.created_at, b.settled_at)) AS UNSIGNED) \
    FROM (SELECT created_at, settled_at, status FROM merge_batch FORCE INDEX (idx_partition_created) \
        WHERE partition_key = ? ORDER BY created_at DESC LIMIT 20) b WHERE b.status = {BatchStatus::Succeeded}"
);

/// The highest position that an answer has. Commands that wait read their request each second, so the count has a limit.
const POSITION_MAX: u64 = 1_000;

/// In the order in which a round reads the waiting requests.
const COUNT_WAITING_AHEAD: &str = "/* waits.count_waiting_ahead */ \
    SELECT COUNT(*) FROM (SELECT ahead.id FROM merge_batch_request own FORCE INDEX (uk_operation_id) \
        STRAIGHT_JOIN merge_batch_request ahead FORCE INDEX (idx_waiting_rank) \
            ON ahead.partition_key = own.partition_key AND ahead.batch_id IS NULL AND ahead.rank_at <= own.rank_at \
        WHERE own.operation_id = ? AND (ahead.rank_at < own.rank_at OR ahead.id < own.id) LIMIT ?) counted";

/// The situation of a partition, and of one of its requests if `operation` names one.
pub async fn situation(store: &Store, partition: &str, operation: Option<&OperationId>) -> Result<Situation, StoreError> {
    const NAME: &str = "waits.read_situation";
    let row = store.first::<(String, _, String, _, _, _, _, _)>(READ_SITUATION, (operation, operation, partition)).await?;
    let Some((facts, details, batch, merge_request, paused, windows, time_zone, now_s)) = row else {
        return Err(StoreError::corrupt(format!("the partition {partition} does not exist")));
    };
    let batch = match from_optional_json(NAME, details)? {
        Some(details) => Some((active_batch_from(&batch, merge_request)?, details)),
        None => None,
    };
    let facts: Situation = from_json(NAME, &facts)?;
    // A freeze concerns only a request that waits for a batch.
    let frozen =
        if operation.is_some() && !facts.is_member && !facts.passes_freeze { Freeze { windows, time_zone }.at(now_s)? } else { None };
    Ok(Situation { paused: from_optional_json(NAME, paused)?, frozen, batch, ..facts })
}

/// `None`: the request has ended, or waits for its requester.
pub async fn waits_for(store: &Store, request: &RequestView) -> Result<Option<Waits>, StoreError> {
    if !matches!(request.status, OperationStatus::Waiting | OperationStatus::InBatch) {
        return Ok(None);
    }
    let situation = situation(store, &request.partition, Some(&request.operation_id)).await?;
    // A review has no estimate.
    let mut durations = match Wait::of_request(&situation, request.revokes()) {
        Wait::People => Vec::new(),
        _ => store.rows::<(u64,)>(LIST_DURATIONS, (&request.partition,)).await?,
    };
    durations.sort_unstable();
    let usual_s = durations.get(durations.len() / 2).map(|(seconds,)| *seconds);
    let mut waits = tell_requester(&situation, request.revokes(), usual_s);
    if request.status == OperationStatus::Waiting && !situation.is_member {
        // A round takes holds first.
        waits.position = if situation.is_hold { Some(1) } else { position(store, &request.operation_id).await? };
    }
    if has_held_key(store, request).await? {
        waits.about_s = None;
        // The batch of a request may already have merged.
        if matches!(request.status, OperationStatus::Waiting) {
            waits.reason = format!("{}; {KEY_IS_HELD}", waits.reason);
        }
    }
    Ok(Some(waits))
}

/// Whether a round would now reject this request because of a hold.
pub async fn has_held_key(store: &Store, request: &RequestView) -> Result<bool, StoreError> {
    if request.action != Action::Change {
        return Ok(false);
    }
    // Commands that wait ask each second, and holds are rare. So the marks of the files are read last.
    if !marks::holds(store).await?.iter().any(|hold| hold.partition_key.as_str() == request.partition) {
        return Ok(false);
    }
    let all = marks::beside(store, &[&request.operation_id]).await?;
    let own: Vec<&Mark> = all.iter().filter(|mark| mark.operation_id == request.operation_id).collect();
    Ok(held_by(&own, &all).is_some())
}

async fn position(store: &Store, operation: &OperationId) -> Result<Option<u64>, StoreError> {
    let (ahead,) = store.first::<(u64,)>(COUNT_WAITING_AHEAD, (operation, POSITION_MAX)).await?.unwrap_or_default();
    Ok((ahead < POSITION_MAX).then_some(ahead + 1))
}

/// `None`: the proposal has ended. The answer also names a pause, which would stop the request after its approval.
///
/// A pause that lets revokes pass stops it, too, because a revoke never becomes a proposal.
pub async fn proposal_waits_for(store: &Store, proposal: &ProposalAnswer) -> Result<Option<Waits>, StoreError> {
    if proposal.status != ProposalStatus::Open {
        return Ok(None);
    }
    let outlook = match proposal.approvers.len() {
        0 => "no owner can approve it",
        _ if !model::rules::are_enough(&proposal.approvers, proposal.needed) => "too few owners can approve it",
        _ => "owners must approve it",
    };
    let reason = format!("{outlook}; approvals so far: {} of {}", proposal.given, proposal.needed);
    let waits = Waits::new("approval", reason, None);
    Ok(Some(match situation(store, &proposal.partition, None).await?.paused {
        Some(pause) => waits.with_pause(&pause),
        None => waits,
    }))
}
