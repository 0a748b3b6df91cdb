//! Sends the value of a replaced request again, because no later change replaces it any more. The replaced request stays CLOSED, and names
//! the new request as its successor. The new request has its requester, its clearance and its age.
//!
//! Guards: the replaced request has the version read; those of an admission. Refusals: `NotDue`, `Preempted`.
//! Locks: those of an admission.

use std::sync::atomic::AtomicBool;

use model::decide::values::order::Mark;
use model::decide::values::order::replacing::{Returns, returns};
use model::ids::{OperationId, RequestKey, SubjectId};
use model::request::{Change, OrderOptions, Request};
use model::rows::FromRow;
use model::state::{Action, OperationStatus};
use serde_json::{Value, json};

use super::decide::Cleared;
use super::marks::Continued;
use super::steps::{self, completed, decide};
use super::write::Beside;
use super::{AdmitOutcome, Member, Terms, read};
use crate::error::StoreError;
use crate::packet::{CHUNK, EXPECT_CHANGED, in_chunks};
use crate::read::marks::READ_MARKS_BESIDE;
use crate::sql::sql;
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse, rerun};

const READ_REPLACED_REQUEST: &str = "/* send_again.read_replaced_request */ \
    SELECT content.content, request.priority, request.approval_ref, request.reason, request.requester, request.clearance, \
        promotion_part.part AS promotion \
    FROM operation request FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = request.operation_id \
    LEFT JOIN promotion_part FORCE INDEX (PRIMARY) ON promotion_part.id = request.operation_id WHERE request.operation_id = ?";

const END_RETURNS: &str = sql!(
    "/* send_again.end_returns */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id \
    SET mark.may_return = 0, mark.version = mark.version + 1 WHERE mark.may_return = 1"
);

const LINK_READ_REQUESTS: &str = sql!(
    "/* send_again.link_read_requests */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', version BIGINT UNSIGNED PATH '$.version', \
        successor VARCHAR(36) PATH '$.successor', message VARCHAR(1024) PATH '$.message')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    SET request.superseded_by = asked.successor, request.message = asked.message, request.version = request.version + 1 \
    WHERE request.version = asked.version"
);

#[derive(Debug, Clone)]
pub struct SendAgain {
    /// The replaced requests of one partition whose values may return.
    pub replaced: Vec<OperationId>,
    /// The id of the new request, chosen before BEGIN.
    pub operation: OperationId,
}

outcomes! {
    pub enum SendAgainOutcome {
        /// The new request has the value of this one.
        Sent { replaced: OperationId } = "sent",
        /// Some values cannot return any more, and their requests say so.
        Ended = "ended",
        NotDue = "not_due",
        Preempted = "preempted",
    }
}

#[derive(FromRow)]
struct ReplacedRequest {
    content: String,
    priority: u8,
    approval_ref: Option<String>,
    reason: Option<String>,
    requester: Option<SubjectId>,
    clearance: Option<String>,
    promotion: Option<String>,
}

/// A replaced request whose value will not return again.
struct Retired<'m> {
    replaced: &'m Mark,
    /// `None`: it keeps the successor that it names.
    successor: Option<Successor<'m>>,
}

struct Successor<'m> {
    operation: &'m OperationId,
    /// For the sender of the replaced request.
    message: String,
}

impl Guarded for SendAgain {
    const NAME: &'static str = "send_again";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SendAgainOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SendAgainOutcome> {
        let all: Vec<Mark> = tx.look_one(READ_MARKS_BESIDE, (json!(self.replaced).to_string(),)).await?;
        let Returns { ended, next } = returns(&self.replaced, &all);

        if let Some(marks) = next {
            return self.send(tx, marks[0]).await;
        }
        if ended.is_empty() {
            return refuse(SendAgainOutcome::NotDue);
        }

        let retired = ended.into_iter().take(CHUNK).map(|(replaced, landed)| Retired::by_landed(replaced, landed));
        retire(tx, retired.collect()).await
    }
}

impl<'m> Retired<'m> {
    fn without_new_successor(replaced: &'m Mark) -> Self {
        Self { replaced, successor: None }
    }

    fn by_landed(replaced: &'m Mark, landed: Option<&'m Mark>) -> Self {
        match landed {
            // A request that is not CLOSED has become MERGED by a late merge of its own batch.
            Some(Mark { operation_id: operation, .. }) if replaced.status == Some(OperationStatus::Closed) => {
                let message = format!("the newer request {operation} sets the same keys");
                Self { replaced, successor: Some(Successor { operation, message }) }
            }
            _ => Self::without_new_successor(replaced),
        }
    }

    /// Its row for [`LINK_READ_REQUESTS`].
    fn link(&self) -> Option<Value> {
        let Successor { operation, message } = self.successor.as_ref()?;
        Some(json!({ "id": self.replaced.operation_id, "version": self.replaced.version, "successor": operation, "message": message }))
    }
}

async fn retire(tx: &mut Tx<'_>, retired: Vec<Retired<'_>>) -> TxResult<SendAgainOutcome> {
    tx.end(writes_of(retired).alone()).await?.commit_or_rerun(SendAgainOutcome::Ended, SendAgainOutcome::Preempted)
}

fn writes_of(mut retired: Vec<Retired<'_>>) -> Beside {
    retired.sort_by_key(|request| &request.replaced.operation_id);
    let ids = retired.iter().map(|request| &request.replaced.operation_id);
    let links = retired.iter().filter_map(Retired::link);
    Beside {
        marks: in_chunks(END_RETURNS, ids, |ids| (ids,), None),
        operations: in_chunks(LINK_READ_REQUESTS, links, |links| (links,), Some(EXPECT_CHANGED)),
        ..Beside::default()
    }
}

impl SendAgain {
    /// If the admission refuses the value, for example because its target is closed, the value does not return.
    async fn send(&self, tx: &mut Tx<'_>, replaced: &Mark) -> TxResult<SendAgainOutcome> {
        let id = &replaced.operation_id;
        let Some(stored) = tx.look_one::<ReplacedRequest>(READ_REPLACED_REQUEST, (id,)).await?.pop() else {
            return retire(tx, vec![Retired::without_new_successor(replaced)]).await;
        };

        let members = [self.member(replaced, &stored)?];
        let mut state = read::stored_state(tx, &members, &AtomicBool::new(true)).await?;
        state.marks.continue_from(&self.operation, Continued::Replaced { id: id.clone() });
        let members = completed(&members, &state)?;
        let mut decided = decide(&members, &mut state, Terms::STRICT_TARGETS)?;
        if decided.answers == [AdmitOutcome::Preempted] {
            return rerun(SendAgainOutcome::Preempted);
        }
        let Some(admitted) = decided.admitted.first_mut() else {
            tracing::warn!(event = "value_not_sent_again", operation = %id, outcome = decided.answers.first().map(AdmitOutcome::name));
            return retire(tx, vec![Retired::without_new_successor(replaced)]).await;
        };

        admitted.cleared =
            Cleared { requester: stored.requester, clearance: stored.clearance.as_deref().map(serde_json::from_str).transpose()? };

        let message = format!("the newer request did not land, so request {} sets this value again", self.operation);
        let retired = Retired { replaced, successor: Some(Successor { operation: &self.operation, message }) };
        let writes = steps::rows(&decided.admitted, &state, writes_of(vec![retired]))?;
        tx.end(writes).await?.commit_or_rerun(SendAgainOutcome::Sent { replaced: id.clone() }, SendAgainOutcome::Preempted)
    }

    /// The rules and the limits for callers have judged the replaced request, so they do not judge this one.
    fn member(&self, replaced: &Mark, stored: &ReplacedRequest) -> Result<Member, StoreError> {
        let id = &replaced.operation_id;
        let change = Change::from_stored(Action::Change, &stored.content)
            .map_err(|why| StoreError::corrupt(format!("content of request {id}: {why}")))?;
        let order = OrderOptions {
            sequence_of_place: replaced.is_of_place,
            hold: replaced.holds,
            overwrite: replaced.overwrites,
            ..OrderOptions::default()
        };
        let request = Request {
            action: Action::Change,
            bytes: change.bytes(),
            change: Some(change),
            priority: stored.priority,
            sequence: replaced.own_sequence(),
            order,
            promotion: stored.promotion.as_deref().map(serde_json::from_str).transpose()?,
            approval_ref: stored.approval_ref.clone(),
            reason: stored.reason.clone(),
            ..Request::found(replaced.subject_id.clone(), replaced.target_key.clone())
        };
        Ok(Member {
            principal: replaced.principal.clone(),
            key: RequestKey::parse(format!("muster-again-{id}"))?,
            operation: self.operation.clone(),
            request,
            is_operator: true,
            caller: None,
            read_version: None,
            forbidden_file: None,
        })
    }
}
