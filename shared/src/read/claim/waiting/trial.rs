//! Chooses the one request of a trial batch, while the pipeline fails for everybody.

use std::collections::BTreeMap;

use model::decide::claim::claim_set::{Candidate, Chosen, ClaimLimits, unblocked};
use model::decide::claim::outage::{ForTrial, Kind, Trials, choose_trial};
use model::decide::values::order::replacing::{by_change, may_expect_result, may_go_before};
use model::decide::values::order::{Mark, Stage};
use model::ids::{OperationId, PartitionKey};
use model::moment::Moment;
use model::request::Change;
use model::rows::FromRow;
use model::state::Action;
use serde_json::json;

use super::{Claimable, LOOKED_AT_MAX, READ_OLDEST_REVOKES, READ_OLDEST_WAITING, Rows, Seen, Waiting, add_paths, waiting_holds};
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::marks::READ_MARKS_BESIDE;
use crate::sql::sql;

const READ_LAST_TRIES: &str = sql!(
    "/* claim.read_last_tries */ SELECT request.operation_id, request.action = {Action::Change} AS is_change, \
        request.batch_id IS NOT NULL AS was_in_batch, request.updated_at AS waits_since, \
        {HAS_FAILED_ALONE} AS has_failed_alone \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = asked.operation_id"
);

const READ_CONTENT: &str = "/* claim.read_content */ SELECT content FROM operation_content WHERE operation_id = ?";

#[derive(FromRow)]
struct LastTry {
    operation_id: OperationId,
    is_change: bool,
    was_in_batch: bool,
    has_failed_alone: bool,
    waits_since: Moment,
}

type LastTries = BTreeMap<OperationId, LastTry>;

pub(super) async fn look<R: Rows + Send>(
    rows: &mut R,
    partition: &PartitionKey,
    limits: ClaimLimits,
    claimable: Claimable,
    trials: Trials,
    may_be_red: bool,
) -> Result<Seen, StoreError> {
    let holds = waiting_holds(rows, partition, claimable, may_be_red).await?;
    let revokes = oldest(rows, READ_OLDEST_REVOKES, partition, may_be_red).await?;
    let all = if claimable == Claimable::All { oldest(rows, READ_OLDEST_WAITING, partition, may_be_red).await? } else { Vec::new() };
    let tries = last_tries(rows, holds.iter().chain(&revokes).chain(&all).map(|request| &request.operation).collect()).await?;

    let is_change = |request: &Candidate| tries.get(&request.operation).is_some_and(|last| last.is_change);
    let has_failed_alone = |request: &Candidate| tries.get(&request.operation).is_some_and(|last| last.has_failed_alone);

    // As in other rounds, a revoke or a hold waits only for its own kind. No hold waits for one that has failed alone: it would
    // displace each trial, and never get one.
    let mut touched = BTreeMap::new();
    let mut free: BTreeMap<OperationId, (Candidate, Kind)> = BTreeMap::new();
    for (requests, kind) in [(&holds, Kind::Hold), (&revokes, Kind::Revoke), (&all, Kind::Other)] {
        add_paths(rows, requests, &mut touched).await?;
        for candidate in unblocked(requests, &touched, |other| kind == Kind::Hold && has_failed_alone(other)) {
            free.entry(candidate.operation.clone()).or_insert((candidate.clone(), kind));
        }
    }

    // A change may be the repair of an older one that has failed alone.
    let repairs = unblocked(&all, &touched, |older| is_change(older) && has_failed_alone(older));
    let blocked = repairs.into_iter().filter(|repair| is_change(repair) && !free.contains_key(&repair.operation)).cloned().collect();
    for candidate in going_first(rows, blocked).await? {
        free.insert(candidate.operation.clone(), (candidate, Kind::Other));
    }

    // Without the lock, a request can have ended since the first read.
    free.retain(|operation, _| tries.contains_key(operation));
    let for_trial = |(candidate, kind): &(Candidate, Kind)| {
        let LastTry { was_in_batch, has_failed_alone, waits_since, .. } = tries[&candidate.operation];
        ForTrial { kind: *kind, was_in_batch, has_failed_alone, waits_for_target: candidate.waits_for_target, waits_since }
    };
    let position = choose_trial(&free.values().map(for_trial).collect::<Vec<_>>(), trials);
    let may_have_trial = free.keys().cloned().collect();
    let member = position.and_then(|at| free.into_values().nth(at)).map(|(candidate, _)| candidate);

    let suspect_of = member.as_ref().and_then(|member| member.suspect).map(|suspect| suspect.of);
    let chosen = Chosen { is_full: member.is_some(), members: Vec::from_iter(member), suspect_of };
    let candidates = if claimable == Claimable::All { all } else { [revokes, holds].concat() };
    Ok(Seen {
        candidates,
        touched,
        chosen,
        limits: ClaimLimits { max_requests: 1, ..limits },
        has_only_holds: false,
        tests_pipeline: true,
        may_have_trial,
    })
}

async fn last_tries<R: Rows + Send>(rows: &mut R, operations: Vec<&OperationId>) -> Result<LastTries, StoreError> {
    let mut tries = LastTries::new();
    for chunk in operations.chunks(CHUNK) {
        let read: Vec<LastTry> = rows.read(READ_LAST_TRIES, (json!(chunk).to_string(),).into()).await?;
        tries.extend(read.into_iter().map(|last| (last.operation_id.clone(), last)));
    }
    Ok(tries)
}

/// Those of these changes that do not need the result of an older change of their places. The round then judges the older one by the
/// rules of order, so it does not replace the newer value.
async fn going_first<R: Rows + Send>(rows: &mut R, mut changes: Vec<Candidate>) -> Result<Vec<Candidate>, StoreError> {
    if changes.is_empty() {
        return Ok(changes);
    }
    changes.truncate(CHUNK);
    let ids = json!(changes.iter().map(|change| &change.operation).collect::<Vec<_>>()).to_string();
    let marks: Vec<Mark> = rows.read(READ_MARKS_BESIDE, (ids,).into()).await?;
    let oldest_first = by_change(marks.iter().filter(|mark| mark.stage() == Stage::Waiting));

    let mut going = Vec::new();
    'changes: for change in changes {
        let Some(position) = oldest_first.iter().position(|marked| marked[0].operation_id == change.operation) else { continue };
        let own = &oldest_first[position];
        let has_condition = own.iter().flat_map(|mark| &mark.terms.places).any(|place| place.expects.is_some());

        for older in &oldest_first[..position] {
            if !older.iter().any(|old| own.iter().any(|new| new.touches(old))) {
                continue;
            }
            if !may_go_before(own, older) {
                continue 'changes;
            }
            if has_condition && may_need_result(rows, &change.operation, &older[0].operation_id).await? {
                continue 'changes;
            }
        }
        going.push(change);
    }
    Ok(going)
}

async fn may_need_result<R: Rows + Send>(rows: &mut R, later: &OperationId, older: &OperationId) -> Result<bool, StoreError> {
    let (Some(later), Some(older)) = (content(rows, later).await?, content(rows, older).await?) else { return Ok(true) };
    Ok(may_expect_result(&later, &older))
}

async fn content<R: Rows + Send>(rows: &mut R, change: &OperationId) -> Result<Option<Change>, StoreError> {
    let Some((content,)) = rows.read::<(String,)>(READ_CONTENT, (change,).into()).await?.pop() else { return Ok(None) };
    let corrupt = |why| StoreError::corrupt(format!("the content of request {change}: {why}"));
    Change::from_stored(Action::Change, &content).map(Some).map_err(corrupt)
}

async fn oldest<R: Rows + Send>(
    rows: &mut R,
    sql: &'static str,
    partition: &PartitionKey,
    may_be_red: bool,
) -> Result<Vec<Candidate>, StoreError> {
    let read: Vec<Waiting> = rows.read(sql, (partition, LOOKED_AT_MAX as u64).into()).await?;
    Ok(read.into_iter().map(|row| Candidate::from(Waiting { failed_on_red: row.failed_on_red && may_be_red, ..row })).collect())
}
