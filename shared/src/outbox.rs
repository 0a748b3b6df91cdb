//! Intended effects, recorded in the transaction that causes them.

use model::decide::values::apply::Verdict;
use model::ids::LeaseToken;
use model::ids::{BatchId, ClaimToken, OperationId, PartitionKey, ProposalId, SubjectId};
use model::request::Request;
use model::state::{Action, ApplyStatus, BatchStatus, OperationStatus};
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::packet;
use crate::tx::{Statement, Trip, Tx};

/// A branch is kept for five minutes longer than the longest time-out of a function. So a slow runner usually finds its commit, and does not
/// make the branch again.
pub const DELETE_BRANCH_DELAY_S: u32 = 60 + 5 * 60;

/// Longer than the longest function time-out (60 s), so that a lease never ends before its holder.
pub(crate) const LEASE_S: u32 = 90;

/// Kinds of effects, as the column `outbox.kind` names them.
pub mod kind {
    pub const OPEN_MERGE_REQUEST: &str = "open_merge_request";
    pub const ARM_MERGE: &str = "arm_merge";
    pub const DISARM_MERGE: &str = "disarm_merge";
    pub const WITHDRAW_MERGE_REQUEST: &str = "withdraw_merge_request";
    pub const DELETE_BRANCH: &str = "delete_branch";
    pub const START_ROUND: &str = "start_round";
    pub const PUBLISH: &str = "publish";
}

/// One row for the outbox.
#[derive(Debug, Clone, PartialEq)]
pub struct Effect {
    dedup_key: String,
    kind: &'static str,
    partition: PartitionKey,
    batch: Option<BatchId>,
    operation: Option<OperationId>,
    payload: Value,
    due_in_s: u32,
}

/// A batch that causes an effect by a change, in the state after this change.
#[derive(Debug, Clone)]
pub struct CausingBatch {
    pub id: BatchId,
    pub partition: PartitionKey,
    pub token: ClaimToken,
    /// `version` after the write. It is part of the row's key, so a second open, arm or withdraw of the batch is a new row.
    pub version: u64,
}

impl Effect {
    /// An effect on the forge, of one of the kinds in [`kind`].
    pub fn on_batch(kind: &'static str, batch: &CausingBatch) -> Self {
        Self {
            dedup_key: format!("{kind}:{}:{}", batch.token.hex(), batch.version),
            kind,
            partition: batch.partition.clone(),
            batch: Some(batch.id),
            operation: None,
            payload: json!({}),
            due_in_s: 0,
        }
    }

    /// Withdraws a merge request that does not belong to the batch, or no longer does.
    pub fn withdraw_merge_request(batch: &CausingBatch, iid: Option<u64>) -> Self {
        Self { payload: json!({ "mr_iid": iid }), ..Self::on_batch(kind::WITHDRAW_MERGE_REQUEST, batch) }
    }

    pub fn delete_branch(batch: &CausingBatch) -> Self {
        Self { due_in_s: DELETE_BRANCH_DELAY_S, ..Self::on_batch(kind::DELETE_BRANCH, batch) }
    }

    /// Domain event `batch.claimed|succeeded|failed|blocked`.
    pub fn publish_batch(event: &'static str, batch: &CausingBatch, status: BatchStatus) -> Self {
        Self {
            dedup_key: format!("{event}:{}:{}", batch.token.hex(), batch.version),
            payload: json!({ "type": event, "batch_id": batch.id, "status": status.name() }),
            ..Self::on_batch(kind::PUBLISH, batch)
        }
    }

    /// Domain event `batch.review_needed|blocked` of a batch that stays RUNNING. Its key has no version, because a batch has it once.
    pub fn publish_wait(name: &'static str, batch: &CausingBatch) -> Self {
        Self { dedup_key: format!("{name}:{}:1", batch.token.hex()), ..Self::publish_batch(name, batch, BatchStatus::Running) }
    }

    /// Domain event `request.admitted|merged|rejected|failed|withdrawn`.
    pub fn publish_request(event: &'static str, request: &PublishedRequest<'_>) -> Self {
        Self {
            dedup_key: format!("{event}:{}:{}", request.operation, request.version),
            kind: kind::PUBLISH,
            partition: request.partition.clone(),
            batch: request.batch,
            operation: Some(request.operation.clone()),
            payload: json!({
                "type": event,
                "operation_id": request.operation,
                "batch_id": request.batch,
                "subject_id": request.subject_id,
                "target_key": request.target_key,
                "action": request.action.name(),
                "status": request.status.name(),
            }),
            due_in_s: 0,
        }
    }

    /// The event of a request's new state, if that state has one.
    pub fn publish_status(request: &PublishedRequest<'_>) -> Option<Self> {
        let event = match request.status {
            OperationStatus::Merged => "request.merged",
            OperationStatus::Rejected => "request.rejected",
            OperationStatus::Failed => "request.failed",
            OperationStatus::Withdrawn | OperationStatus::Closed => "request.withdrawn",
            OperationStatus::Waiting | OperationStatus::InBatch => return None,
        };
        Some(Self::publish_request(event, request))
    }

    /// Domain event `request.superseded`.
    pub fn publish_superseded(request: &PublishedRequest<'_>, by: &OperationId) -> Self {
        let mut event = Self::publish_request("request.superseded", request);
        event.payload["superseded_by"] = json!(by);
        event
    }

    /// The event of a merged request whose checks have a new result. The version of `request` is that of its row in `apply_state`.
    pub fn publish_apply(request: &PublishedRequest<'_>, verdict: &Verdict) -> Option<Self> {
        let mut event = match verdict.status {
            ApplyStatus::Pending => return None,
            ApplyStatus::Applied => Self::publish_request("request.applied", request),
            ApplyStatus::Failed => Self::publish_request("request.apply_failed", request),
            ApplyStatus::NotConfirmed => Self::publish_request("request.apply_not_confirmed", request),
            ApplyStatus::Replaced => Self::publish_request("request.apply_replaced", request),
        };
        event.payload["check"] = json!(verdict.check);
        event.payload["check_url"] = json!(verdict.url);
        event.payload["check_commit"] = json!(verdict.commit);
        Some(event)
    }

    /// Domain event `request.break_glass`.
    pub fn publish_break_glass(request: &PublishedRequest<'_>, asked: &Request, owners: &[&SubjectId]) -> Self {
        let mut event = Self::publish_request("request.break_glass", request);
        event.payload["owners"] = json!(owners);
        event.payload["role"] = json!(asked.attributes.get("role"));
        event.payload["expires_at"] = json!(asked.expires_at);
        event.payload["duration_s"] = json!(asked.duration_s);
        event.payload["request_reason"] = json!(asked.reason);
        event
    }

    /// Domain event `proposal.*`. A proposal has each state at most once.
    pub fn publish_proposal(event: &'static str, proposal: &ProposalId, partition: &PartitionKey, mut payload: Value) -> Self {
        payload["type"] = event.into();
        let dedup_key = format!("{event}:{proposal}:1");
        Self { dedup_key, kind: kind::PUBLISH, partition: partition.clone(), batch: None, operation: None, payload, due_in_s: 0 }
    }

    /// Domain event `access.*`, about the access of this grant.
    pub fn publish_access(dedup_key: String, partition: PartitionKey, grant: OperationId, payload: Value) -> Self {
        Self { dedup_key, kind: kind::PUBLISH, partition, batch: None, operation: Some(grant), payload, due_in_s: 0 }
    }

    /// Domain event `review.*` or `partition.*`, which is about no request or batch.
    pub fn publish_in_partition(dedup_key: String, partition: PartitionKey, payload: Value) -> Self {
        Self { dedup_key, kind: kind::PUBLISH, partition, batch: None, operation: None, payload, due_in_s: 0 }
    }

    /// Adds the code to an event of a request, whose row gets another one if the request is tried again.
    pub fn with_code(mut self, code: Option<&str>) -> Self {
        if let Some(code) = code {
            self.payload["code"] = json!(code);
        }
        self
    }

    /// Adds the reason to an event.
    pub fn because(mut self, reason: Option<&str>) -> Self {
        if let Some(reason) = reason {
            self.payload["reason"] = json!(reason);
        }
        self
    }
}

const INSERT_ASKED_ROUND: &str = "/* outbox.insert_asked_round */ \
    INSERT INTO outbox (dedup_key, kind, partition_key, operation_id, payload, attempts, lease_token, leased_until) \
    VALUES (?, 'start_round', ?, ?, '{}', 1, ?, CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND)";

/// A round that an admission asks for. Its row is leased from the start, because the process that admits also starts
/// the round. If that start is lost, the relay starts the round after the lease.
pub fn asked_round(partition: &PartitionKey, operation: &OperationId) -> Statement {
    let row = (format!("start_round:{operation}:1"), partition, operation, LeaseToken::random(), LEASE_S);
    (INSERT_ASKED_ROUND, row.into())
}

/// Data of a `request.*` event.
pub struct PublishedRequest<'a> {
    pub operation: &'a OperationId,
    /// `operation.version` after the write.
    pub version: u64,
    pub partition: &'a PartitionKey,
    pub batch: Option<BatchId>,
    pub subject_id: &'a str,
    pub target_key: &'a str,
    pub action: Action,
    pub status: OperationStatus,
}

const INSERT_NEW_EFFECTS: &str = "/* outbox.insert_new_effects */ \
    INSERT INTO outbox (dedup_key, kind, partition_key, batch_id, operation_id, payload, due_at) \
    VALUES (?, ?, ?, ?, ?, ?, CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND)";

/// The statements that record these effects.
pub(crate) fn insert(effects: &[Effect]) -> Vec<Statement> {
    let row = |Effect { dedup_key, kind, partition, batch, operation, payload, due_in_s }: &Effect| {
        (dedup_key, kind, partition, *batch, operation.as_ref(), payload.to_string(), due_in_s).into()
    };
    packet::insert(INSERT_NEW_EFFECTS, effects.iter().map(row))
}

const FIND_KEY: &str = "/* outbox.find_key */ SELECT 1 FROM outbox FORCE INDEX (PRIMARY) WHERE dedup_key = ?";

impl Tx<'_> {
    /// Whether the outbox has this effect. It keeps a delivered one for seven days.
    pub(crate) async fn has_emitted(&mut self, effect: &Effect) -> Result<bool, StoreError> {
        self.exists(FIND_KEY, (&effect.dedup_key,)).await
    }

    /// Records intended effects, last in the order of locks. A key that already exists means that the causing row's
    /// version was not raised, and rolls the transaction back.
    pub async fn emit(&mut self, effects: &[Effect]) -> Result<(), StoreError> {
        let mut trip = Trip::default();
        for statement in insert(effects) {
            trip.write(statement);
        }
        self.together(trip).await.map(drop)
    }
}
