//! A role that returns after its revoke. Muster sends such a revoke if the return has failed, and the pipeline may be the cause.
//!
//! The revoke is admitted together with its row of `due_return`. A person who also revokes the access is told that a revoke exists
//! already. That admission deletes the row, so the role does not return against the person's will.
//!
//! Guards: the grant needs the row, and the deletion needs an access without that grant. Both lock the row, so only one of them wins.

use std::collections::BTreeSet;

use model::ids::{OperationId, Principal};
use model::state::Action;

use super::decide::Admitted;
use super::{AdmitOutcome, Member};
use crate::error::StoreError;
use crate::packet::{Statement, guarded};
use crate::sql::{require, sql};
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

const INSERT_DUE_RETURN: &str = "/* admit.insert_due_return */ INSERT INTO due_return (operation_id) VALUES (?)";

const FIND_DUE_RETURN: &str = "/* admit.find_due_return */ SELECT 1 FROM due_return WHERE operation_id = ?";

const PIN_DUE_RETURN: &str = sql!(
    "/* admit.pin_due_return */ SELECT ",
    require!("COUNT(*) = 1"),
    " FROM due_return FORCE INDEX (PRIMARY) WHERE operation_id = ? LOCK IN SHARE MODE"
);

const DELETE_DUE_RETURN: &str = "/* due_return.delete */ DELETE FROM due_return WHERE operation_id = ?";

const EXPECT_NEWEST_REVOKE: &str = sql!(
    "/* admit.expect_newest_revoke */ SELECT ",
    require!("COUNT(*) = 1"),
    " FROM operation request FORCE INDEX (PRIMARY) STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) \
        ON binding.subject_id = request.subject_id AND binding.target_key = request.target_key \
    WHERE request.operation_id = ? AND binding.operation_id = request.operation_id"
);

/// Whether Muster grants a role again after its revoke.
pub(super) fn is_return(member: &Member) -> bool {
    member.principal == Principal::muster() && member.request.action == Action::Grant
}

/// The writes and guards for the admitted requests.
pub(super) fn rows(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let mut rows: Vec<Statement> = Vec::new();
    for Admitted { member, from, .. } in admitted {
        if member.request.owes_return {
            rows.push((INSERT_DUE_RETURN, (&member.operation,).into()));
        }
        if is_return(member) {
            rows.push((PIN_DUE_RETURN, (from.as_ref().map(|access| &access.operation),).into()));
        }
    }
    rows
}

/// The writes that prevent the returns of the accesses whose revokes were refused, or have met one of the revokes in `met`.
pub(super) async fn prevent(
    tx: &mut Tx<'_>,
    members: &[Member],
    answers: &[AdmitOutcome],
    met: &BTreeSet<OperationId>,
) -> Result<Vec<Statement>, StoreError> {
    let mut revokes: BTreeSet<&OperationId> = met.iter().collect();
    for (member, answer) in members.iter().zip(answers) {
        if let AdmitOutcome::BindingHeld { operation: Some(revoke), .. } = answer
            && member.request.action == Action::Revoke
            && member.principal != Principal::expiry()
        {
            revokes.insert(revoke);
        }
    }

    let mut writes = Vec::new();
    for revoke in revokes {
        if tx.exists(FIND_DUE_RETURN, (revoke,)).await? {
            writes.extend(guarded(DELETE_DUE_RETURN, (revoke,)));
            writes.push((EXPECT_NEWEST_REVOKE, (revoke,).into()));
        }
    }
    Ok(writes)
}

/// Deletes the row of a return that is no longer due. It can be repeated.
#[derive(Debug, Clone)]
pub struct EndDueReturn {
    pub revoke: OperationId,
}

impl Guarded for EndDueReturn {
    const NAME: &'static str = "end_due_return";
    /// Whether the row existed.
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        if tx.write(DELETE_DUE_RETURN, (&self.revoke,)).await? > 0 { commit(true) } else { refuse(false) }
    }

    fn outcome_name(has_ended: &bool) -> &'static str {
        if *has_ended { "ended" } else { "unchanged" }
    }
}
