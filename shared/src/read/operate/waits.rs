//! What a request, a proposal or a batch that has not ended waits for.

use api::Waits;
use api::proposals::ProposalAnswer;
use api::waits::{Situation, Wait, tell_requester};
use model::decide::values::order::verdict::{Split, Verdict, held_by};
use model::decide::values::order::{Mark, Ruling, Stage};
use model::ids::OperationId;
use model::state::{Action, OperationStatus, ProposalStatus};

use crate::error::StoreError;
use crate::read::admit::requests::RequestView;
use crate::read::claim::waiting::oldest_revokes;
use crate::read::forge::BUDGET_AGE_MAX_S;
use crate::read::marks;
use crate::read::operate::status::{active_batch, active_batch_from};
use crate::read::partitions::also_if_removed;
use crate::read::view::{from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;

const READ_SITUATION: &str = sql!(
    "/* waits.read_situation */ SELECT JSON_OBJECT('pause_s', TIMESTAMPDIFF(SECOND, CURRENT_TIMESTAMP(6), settings.pause_until), \
        'is_forge_away', EXISTS (SELECT 1 FROM forge_circuit WHERE state <> {ForgeState::Closed} AND until_at > CURRENT_TIMESTAMP(6)), \
        'is_budget_low', EXISTS (SELECT 1 FROM forge_circuit \
            WHERE state = {ForgeState::Closed} AND detail IS NOT NULL AND noted_at >= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND), \
        'min_requests', settings.min_requests, 'max_wait_s', settings.max_wait_s, \
        'is_member', EXISTS (SELECT 1 FROM merge_batch_member claim \
            WHERE claim.batch_id = batch.id AND claim.operation_id = ? AND claim.outcome IS NULL), \
        'is_hold', EXISTS (SELECT 1 FROM place_mark mark WHERE mark.operation_id = waiting.operation_id AND mark.holds = 1), \
        'passes_freeze', EXISTS (SELECT 1 FROM place_mark mark \
            WHERE mark.operation_id = waiting.operation_id AND mark.holds = 1 AND mark.passes_freeze = 1), \
        'is_suspect', waiting.suspect_of IS NOT NULL, 'is_too_new', IF(waiting.created_at >= CURRENT_TIMESTAMP(6), 1, 0), \
        'has_failed_alone', {HAS_FAILED_ALONE} IS TRUE, 'now', DATE_FORMAT(CURRENT_TIMESTAMP(6), {RFC_3339}), \
        'unread_commit', (SELECT unread.after_sha FROM unread_work unread WHERE unread.id = waiting.unread_work_id), \
        'unread_file', (SELECT JSON_UNQUOTE(JSON_EXTRACT(unread.files, '$[0].path')) FROM unread_work unread \
            WHERE unread.id = waiting.unread_work_id AND unread.kind = 'file'), \
        'expired_at', DATE_FORMAT(IF(waiting.expires_at <= CURRENT_TIMESTAMP(6), waiting.expires_at, NULL), {RFC_3339})), \
    CASE WHEN batch.id IS NOT NULL THEN JSON_OBJECT('message', batch.message, 'wait_note', batch.wait_note, \
        'created_at', DATE_FORMAT(batch.created_at, {RFC_3339}), \
        'progress_at', DATE_FORMAT(batch.progress_at, {RFC_3339}), \
        'fail_at', DATE_FORMAT(batch.fail_at, {RFC_3339}), \
        'not_started_until', DATE_FORMAT(batch.runs_since + INTERVAL settings.not_started_s SECOND, {RFC_3339}), \
        'no_progress_until', DATE_FORMAT(batch.progress_at + INTERVAL settings.no_progress_s SECOND, {RFC_3339}), \
        'total_until', DATE_FORMAT(batch.runs_since + INTERVAL settings.total_s SECOND, {RFC_3339})) END, ",
    active_batch!(),
    ", settings.pause_reason IS NOT NULL OR settings.outage_since IS NOT NULL OR settings.freeze_windows IS NOT NULL \
        OR (settings.reduced_until > CURRENT_TIMESTAMP(6)) IS TRUE \
    FROM merge_partition settings \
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

/// In the order in which a round reads the waiting requests. The second column saves a statement if the partition has no hold.
const COUNT_WAITING_AHEAD: &str = "/* waits.count_waiting_ahead */ \
    SELECT COUNT(*), EXISTS (SELECT 1 FROM place_mark mark FORCE INDEX (idx_holds) WHERE mark.holds = 1 AND mark.partition_key = ?) \
    FROM (SELECT ahead.id FROM merge_batch_request own FORCE INDEX (uk_operation_id) \
        STRAIGHT_JOIN merge_batch_request ahead FORCE INDEX (idx_waiting_rank) \
            ON ahead.partition_key = own.partition_key AND ahead.batch_id IS NULL AND ahead.rank_at <= own.rank_at \
        WHERE own.operation_id = ? AND (ahead.rank_at < own.rank_at OR ahead.id < own.id) LIMIT ?) counted";

/// Newest first, as a round takes them. The last column: whether [`COUNT_WAITING_AHEAD`] counts the hold.
const LIST_WAITING_HOLDS: &str = "/* waits.list_waiting_holds */ \
    SELECT waiting.operation_id, hold.passes_freeze, (waiting.rank_at, waiting.id) < (own.rank_at, own.id) \
    FROM merge_batch_request own FORCE INDEX (uk_operation_id) \
    STRAIGHT_JOIN (SELECT DISTINCT operation_id, passes_freeze FROM place_mark FORCE INDEX (idx_holds) \
        WHERE holds = 1 AND partition_key = ?) AS hold \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = hold.operation_id \
    WHERE own.operation_id = ? AND waiting.batch_id IS NULL ORDER BY waiting.admitted_at DESC, waiting.id DESC";

/// The situation of a partition, and of one of its requests if `operation` names one.
pub async fn situation(store: &Store, partition: &str, operation: Option<&OperationId>) -> Result<Situation, StoreError> {
    const NAME: &str = "waits.read_situation";
    let params = (BUDGET_AGE_MAX_S, operation, operation, partition);
    let missing = || StoreError::corrupt(format!("the partition {partition} does not exist"));
    let row = store.first::<(String, _, String, _, bool)>(READ_SITUATION, params).await?;
    let (facts, details, batch, merge_request, may_be_stopped) = row.ok_or_else(missing)?;
    let batch = match from_optional_json(NAME, details)? {
        Some(details) => Some((active_batch_from(&batch, merge_request)?, details)),
        None => None,
    };
    let facts = Situation { partition: partition.to_owned(), batch, ..from_json(NAME, &facts)? };
    // Commands that wait ask each second, so the usual case needs no second statement.
    if !may_be_stopped {
        return Ok(facts);
    }

    let stored = also_if_removed(store, partition).await?.ok_or_else(missing)?;
    // A freeze concerns only a request that waits for a batch.
    let freeze = if operation.is_some() && !facts.is_member { stored.frozen() } else { Ok(None) };
    let is_in_freeze = matches!(freeze, Ok(Some(_)));
    let frozen = if facts.passes_freeze { None } else { freeze? };
    Ok(Situation { paused: stored.paused(), frozen, is_in_freeze, smaller_batches: stored.smaller_batches, ..facts })
}

/// `None`: the request has ended, or waits for its requester.
pub async fn waits_for(store: &Store, request: &RequestView) -> Result<Option<Waits>, StoreError> {
    if !matches!(request.status, OperationStatus::Waiting | OperationStatus::InBatch) {
        return Ok(None);
    }
    let situation = situation(store, &request.partition, Some(&request.operation_id)).await?;
    // A review has no estimate.
    let usual_s = match Wait::of_request(&situation, request.revokes()) {
        Wait::People => None,
        _ => usual_duration_s(store, &request.partition).await?,
    };
    let mut waits = tell_requester(&situation, request.revokes(), usual_s);
    // The batch of a request may already have merged, so a member gets no warning.
    if matches!(request.status, OperationStatus::Waiting) && !situation.is_member {
        waits.position = position(store, request, &situation).await?;
        waits.warning = if situation.expired_at.is_some() {
            Some("the request has expired, so Muster will reject it".to_owned())
        } else {
            order_warning(store, request, &situation).await?
        };
    } else if has_held_key(store, request).await? {
        // The next round withdraws its batch.
        waits.about_s = None;
    }
    if waits.warning.is_some() {
        waits.about_s = None;
    }
    Ok(Some(waits))
}

/// The median duration of the partition's last merged batches.
pub async fn usual_duration_s(store: &Store, partition: &str) -> Result<Option<u64>, StoreError> {
    let mut durations = store.rows::<u64>(LIST_DURATIONS, (partition,)).await?;
    durations.sort_unstable();
    Ok(durations.get(durations.len() / 2).copied())
}

async fn has_held_key(store: &Store, request: &RequestView) -> Result<bool, StoreError> {
    // Commands that wait ask each second, and holds are rare. So the marks of the files are read last.
    if request.action != Action::Change || !marks::holds(store).await?.iter().any(|hold| hold.partition_key.as_str() == request.partition) {
        return Ok(false);
    }
    let (own, others) = own_and_other_marks(store, request).await?;
    Ok(held_by(&Vec::from_iter(&own), &others).is_some())
}

/// The marks in the files of a change. A grant or a revoke has none.
async fn own_and_other_marks(store: &Store, request: &RequestView) -> Result<(Vec<Mark>, Vec<Mark>), StoreError> {
    let all = if request.action == Action::Change { marks::beside(store, &[&request.operation_id]).await? } else { Vec::new() };
    Ok(all.into_iter().partition(|mark| mark.operation_id == request.operation_id))
}

/// Why the rules of order will reject this waiting request. Only the round knows the commits that Muster did not make.
pub async fn order_warning(store: &Store, request: &RequestView, situation: &Situation) -> Result<Option<String>, StoreError> {
    let (own, mut others) = own_and_other_marks(store, request).await?;
    if own.is_empty() {
        return Ok(None);
    }
    let own: Vec<&Mark> = own.iter().collect();
    let is_held = held_by(&own, &others).is_some();
    let ahead: Vec<OperationId> =
        others.iter().filter(|other| goes_first(other, &own, situation)).map(|other| other.operation_id.clone()).collect();
    // A later value also stays after its hold has ended.
    for other in &mut others {
        other.holds = false;
    }
    let now = Split::by_rulings(&own, &others, &[Ruling::Late]);
    let at_its_turn = Split::of(&own, &others, |_, _, met| {
        met.ruling == Ruling::Late || met.ruling == Ruling::Behind && ahead.contains(&met.other.operation_id)
    });
    let warning = match (now.verdict(), at_its_turn.verdict(), is_held) {
        (Verdict::Late | Verdict::PartlyLate, _, _) => "a later change of the same key is merged, so Muster will reject this change",
        (_, Verdict::Lands, false) => return Ok(None),
        (_, Verdict::Lands, true) => "a key of this change is held, so Muster will reject the change unless the hold ends first",
        (_, _, true) => "a key of this change is held, so Muster will reject the change if the held value is merged",
        (_, _, false) => "a later change of the same key goes first, so Muster will reject this change if that one is merged",
    };
    Ok(Some(warning.to_owned()))
}

/// Whether the other change is merged before the waiting one, even if it was sent later.
fn goes_first(other: &Mark, own: &[&Mark], situation: &Situation) -> bool {
    let urgency = |hold: &Mark| (situation.is_in_freeze && hold.passes_freeze, hold.created_at);
    match other.stage() {
        Stage::InBatch => true,
        Stage::Waiting => other.holds && own.iter().all(|mark| !mark.holds || urgency(other) > urgency(mark)),
        Stage::Proposed | Stage::Replaced | Stage::Failed | Stage::Landed | Stage::Ended => false,
    }
}

/// A round takes holds first. In a freeze, it takes only those that pass, and then revokes. Only revokes can pass a pause.
async fn position(store: &Store, request: &RequestView, situation: &Situation) -> Result<Option<u64>, StoreError> {
    let operation = &request.operation_id;
    let partition = &request.partition;
    let (counted, has_holds) =
        store.first::<(u64, bool)>(COUNT_WAITING_AHEAD, (partition, operation, POSITION_MAX)).await?.unwrap_or_default();
    let mut holds: Vec<(OperationId, bool, bool)> =
        if has_holds { store.rows(LIST_WAITING_HOLDS, (partition, operation)).await? } else { Vec::new() };
    holds.sort_by_key(|(_, passes_freeze, _)| situation.is_in_freeze && !passes_freeze);
    let revokes_pass = situation.pause().map_or(situation.is_in_freeze, |pause| pause.except.is_some());
    let ahead = match holds.iter().position(|(hold, _, _)| hold == operation) {
        Some(holds_ahead) => holds_ahead as u64,
        None if revokes_pass && request.revokes() => {
            let passing_holds = holds.iter().filter(|(_, passes_freeze, _)| *passes_freeze && situation.pause().is_none()).count();
            let revokes = oldest_revokes(store, partition, counted).await?;
            (passing_holds + revokes.iter().take_while(|revoke| *revoke != operation).count()) as u64
        }
        None => counted + holds.iter().filter(|(_, _, is_counted)| !is_counted).count() as u64,
    };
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
        Some(pause) if !pause.is_outage() => {
            let warning = format!("after the approval it waits longer, because {}", pause.for_requester().in_words(&proposal.partition));
            Waits { warning: Some(warning), ..waits.with_pause(&pause) }
        }
        _ => waits,
    }))
}
