//! Chooses the one request of a trial batch, while the pipeline fails for everybody.

use std::collections::BTreeMap;

use model::decide::claim_set::{Candidate, Chosen, ClaimLimits, unblocked};
use model::decide::outage::{ForTrial, choose_trial};
use model::ids::{BatchId, OperationId, PartitionKey};
use model::moment::Moment;
use serde_json::json;

use super::{Claimable, LOOKED_AT_MAX, READ_OLDEST_REVOKES, READ_OLDEST_WAITING, Rows, Seen, Waiting, add_paths, waiting_holds};
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::sql::sql;

const READ_LAST_TRIES: &str = sql!(
    "/* claim.read_last_tries */ SELECT request.operation_id, request.batch_id, request.updated_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id"
);

pub(super) async fn look<R: Rows + Send>(
    rows: &mut R,
    partition: &PartitionKey,
    limits: ClaimLimits,
    claimable: Claimable,
    may_be_red: bool,
) -> Result<Seen, StoreError> {
    let revokes = oldest(rows, READ_OLDEST_REVOKES, partition, may_be_red).await?;
    let holds = waiting_holds(rows, partition, claimable, may_be_red).await?;
    let all = if claimable == Claimable::All { oldest(rows, READ_OLDEST_WAITING, partition, may_be_red).await? } else { Vec::new() };

    // As in other rounds, a revoke or a hold waits only for its own kind.
    let mut touched = BTreeMap::new();
    let mut free: BTreeMap<OperationId, (&Candidate, bool)> = BTreeMap::new();
    for (kind, is_pressing) in [(&revokes, true), (&holds, true), (&all, false)] {
        add_paths(rows, kind, &mut touched).await?;
        for candidate in unblocked(kind, &touched) {
            free.entry(candidate.operation.clone()).or_insert((candidate, is_pressing));
        }
    }
    // Any other request may repair a red target branch.
    if free.values().any(|(candidate, _)| !candidate.waits_for_target) {
        free.retain(|_, (candidate, _)| !candidate.waits_for_target);
    }

    let mut offered = Vec::new();
    let mut tries = Vec::new();
    for chunk in Vec::from_iter(free.keys()).chunks(CHUNK) {
        let read: Vec<(OperationId, Option<BatchId>, Moment)> = rows.read(READ_LAST_TRIES, (json!(chunk).to_string(),).into()).await?;
        for (operation, last_batch, waits_since) in read {
            let (candidate, is_pressing) = free[&operation];
            offered.push(candidate);
            tries.push(ForTrial { is_pressing, last_batch, waits_since });
        }
    }

    let member = choose_trial(&tries).map(|at| offered[at].clone());
    let suspect_of = member.as_ref().and_then(|member| member.suspect).map(|suspect| suspect.of);
    let chosen = Chosen { is_full: member.is_some(), members: Vec::from_iter(member), suspect_of };
    let candidates = if claimable == Claimable::All { all } else { [revokes, holds].concat() };
    Ok(Seen { candidates, touched, chosen, limits: ClaimLimits { max_requests: 1, ..limits }, has_only_holds: false, tests_pipeline: true })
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
