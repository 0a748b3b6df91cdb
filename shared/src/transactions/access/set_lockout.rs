//! Locks a person out under all their names, or lifts the lock-out. A new lock-out also deletes the person's approvals of open proposals.
//! A repeated one changes nothing.
//!
//! Each write for a caller shares the lock-out gate until its COMMIT. So it is committed before a lock-out, or it sees the lock-out.
//!
//! Guard: the actor is not locked out, before and after. So one operator always remains. Refusal: `ActorLockedOut`.
//! Locks: the lock-out gate, then only rows that no waiting transaction holds.

use std::collections::BTreeSet;

use api::ops::persons::LockoutState;
use model::ids::SubjectId;
use serde_json::json;

use crate::error::StoreError;
use crate::read::persons::names_in;
use crate::read::standing::{Party, is_any_locked};
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::tx::{Guarded, Inserted, Tx, TxResult, refuse};

const TAKE_GATE: &str =
    "/* set_lockout.take_gate */ INSERT INTO lockout_gate (id) VALUES (1) ON DUPLICATE KEY UPDATE version = version + 1";

pub(super) const INSERT_NEW_LOCKOUT: &str = "/* set_lockout.insert_new */ INSERT INTO lockout (person) VALUES (?)";

const DELETE_LOCKOUT: &str = "/* set_lockout.delete */ DELETE FROM lockout WHERE person = ?";

/// The person's account may have approved under an earlier name.
const FIND_OPEN_APPROVALS: &str = sql!(
    "/* set_lockout.find_open_approvals */ SELECT decision.proposal_id, decision.person FROM proposal FORCE INDEX (idx_proposal_deadline) \
    STRAIGHT_JOIN decision FORCE INDEX (PRIMARY) ON decision.proposal_id = proposal.proposal_id \
    WHERE proposal.status = {ProposalStatus::Open} AND (decision.person = ? \
        OR decision.principal IN (?, (SELECT account.principal FROM sign_in_account account WHERE account.person = ? AND account.is_current = 1)))"
);

pub(super) const DELETE_APPROVAL: &str = "/* set_lockout.delete_approval */ DELETE FROM decision WHERE proposal_id = ? AND person = ?";

#[derive(Debug, Clone)]
pub struct SetLockout {
    pub person: SubjectId,
    /// `false` lifts the lock-out.
    pub is_locked: bool,
    pub command: Command,
}

/// The actor is this person, or was locked out meanwhile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActorLockedOut;

impl Guarded for SetLockout {
    const NAME: &'static str = "set_lockout";
    type Outcome = CommandOutcome<ActorLockedOut>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Self::Outcome> {
        tx.write(TAKE_GATE, ()).await?;
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        let names = names_in(tx, &self.person).await?;
        let actor = Party::of_caller(&self.command.actor, None);
        let state = |locked_out: bool| json!(LockoutState { subject_id: self.person.to_string(), locked_out });
        let was_actor_locked = is_any_locked(tx, &actor).await?;
        let mut is_changed = false;
        for name in &names {
            is_changed |= match self.is_locked {
                true => matches!(tx.insert_new(INSERT_NEW_LOCKOUT, (name.folded(),)).await?, Inserted::New(_)),
                false => tx.write(DELETE_LOCKOUT, (name.folded(),)).await? == 1,
            };
        }
        if was_actor_locked || is_any_locked(tx, &actor).await? {
            return refuse(CommandOutcome::Refused(ActorLockedOut));
        }
        if !is_changed {
            return refuse(CommandOutcome::Already { state: state(self.is_locked) });
        }
        let mut change = Change { before: state(!self.is_locked), after: state(self.is_locked) };
        if self.is_locked {
            change.after["removed_approvals"] = delete_approvals(tx, &names).await?.into();
        }
        self.command.conclude_unguarded(tx, &Concerns::default(), change).await
    }
}

/// Deletes the approvals of open proposals under these names, and returns the proposals.
pub(super) async fn delete_approvals(tx: &mut Tx<'_>, names: &[SubjectId]) -> Result<Vec<String>, StoreError> {
    let mut approvals = BTreeSet::new();
    for name in names {
        approvals.extend(tx.rows::<(String, String)>(FIND_OPEN_APPROVALS, (name.folded(), name, name.folded())).await?);
    }
    for approval in &approvals {
        tx.write(DELETE_APPROVAL, approval.clone()).await?;
    }
    Ok(approvals.into_iter().map(|(proposal, _)| proposal).collect())
}
