//! An operator's command, with its actor, its reason and its audit record.
//!
//! The record's key is chosen before BEGIN, so that the record is found again after a COMMIT without an answer.

use model::ids::{BatchId, OperationId, PartitionKey, Principal, SubjectId};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::error::StoreError;
use crate::read::recorded;
use crate::read::recorded::READ_RECORDED_COMMAND;
use crate::read::standing::{Party, is_any_locked_at_commit};
use crate::store::Store;
use crate::tx::{Tx, TxResult, commit, outcomes, refuse};

/// Longest reason an operator may give, in characters.
pub const REASON_MAX: usize = 255;

/// Ends the reason in the audit record if the operator has chosen the name of the actor.
const NOT_VERIFIED: &str = " (name not verified)";

/// What an operator ordered.
#[derive(Debug, Clone)]
pub struct Command {
    /// Such as `set_partition`.
    pub action: &'static str,
    pub actor: Principal,
    /// The person behind `actor`, if a sign-in names one.
    pub person: Option<SubjectId>,
    /// No sign-in has confirmed `actor` and `person`.
    pub is_unverified: bool,
    /// At most [`REASON_MAX`] characters.
    pub reason: String,
    /// A rehearsal: everything is decided and written, and then rolled back.
    pub dry_run: bool,
    /// Chosen before BEGIN: finds the record again after an unanswered COMMIT.
    pub token: [u8; 16],
}

/// The state before and after a command; `null` where there was none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub before: Value,
    pub after: Value,
}

/// The rows that the audit record refers to.
#[derive(Debug, Clone, Default)]
pub struct Concerns {
    pub partition: Option<PartitionKey>,
    pub operation: Option<OperationId>,
    pub batch: Option<BatchId>,
}

outcomes! {
    /// Outcome of a command; `R` says why it was refused.
    pub enum CommandOutcome<R> {
        Done { change: Change, audit_id: String } = "done",
        /// What the command would have done; nothing was written.
        WouldDo { change: Change } = "dry_run",
        /// The state was already as ordered; nothing was written.
        Already { state: Value } = "already",
        Refused(R) = "refused",
        /// Other transactions changed the state at each attempt.
        Preempted = "preempted",
    }
}

const RECORD_COMMAND: &str = "/* command.record_new_command */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id, batch_id, before_state, after_state, person) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";

impl Command {
    pub fn new(action: &'static str, actor: Principal, reason: impl Into<String>) -> Self {
        Self { action, actor, person: None, is_unverified: false, reason: reason.into(), dry_run: false, token: rand::random() }
    }

    /// The action has at most one record for this subject.
    #[must_use]
    pub fn once_for(mut self, subject: &str) -> Self {
        self.token.copy_from_slice(&Sha256::digest(subject)[..16]);
        self
    }

    /// Another command of the same operator, which this one causes.
    #[must_use]
    pub fn causing(&self, action: &'static str, reason: &str) -> Self {
        Self {
            person: self.person.clone(),
            is_unverified: self.is_unverified,
            dry_run: self.dry_run,
            ..Self::new(action, self.actor.clone(), reason)
        }
    }

    /// The operator's name for people: the person, or else the actor. The column `pause_by` takes only ASCII.
    pub fn name(&self) -> &str {
        self.person.as_ref().map(SubjectId::as_str).filter(|person| person.is_ascii()).unwrap_or(self.actor.as_str())
    }

    /// Key of the command's audit record: `<action>:<32 hex digits>`.
    pub fn audit_id(&self) -> String {
        recorded::key(self.action, self.token)
    }

    /// Whether any process has performed this command. For commands with a token that is derived from their subject.
    pub async fn is_recorded(&self, store: &Store) -> Result<bool, StoreError> {
        recorded::exists(store, self.audit_id()).await
    }

    /// After an unanswered COMMIT: the outcome that this command has stored, if its first attempt took effect.
    pub async fn done_before<R>(&self, tx: &mut Tx<'_>) -> Result<Option<CommandOutcome<R>>, StoreError> {
        if !tx.is_resumed() {
            return Ok(None);
        }
        let recorded = tx.first::<(Option<String>, Option<String>)>(READ_RECORDED_COMMAND, (self.audit_id(),)).await?;
        let Some((before, after)) = recorded else { return Ok(None) };
        let change = Change { before: json_from(before)?, after: json_from(after)? };
        Ok(Some(CommandOutcome::Done { change, audit_id: self.audit_id() }))
    }

    /// Ends a transaction after its writes: a rehearsal is rolled back, any other command is recorded in the audit and committed. Guard:
    /// the actor was not locked out meanwhile.
    pub async fn conclude<R>(&self, tx: &mut Tx<'_>, concerns: &Concerns, change: Change) -> TxResult<CommandOutcome<R>> {
        if self.actor != Principal::muster() && is_any_locked_at_commit(tx, &Party::of_caller(&self.actor, None)).await? {
            return refuse(CommandOutcome::Preempted);
        }
        self.conclude_unguarded(tx, concerns, change).await
    }

    pub(crate) async fn conclude_unguarded<R>(&self, tx: &mut Tx<'_>, concerns: &Concerns, change: Change) -> TxResult<CommandOutcome<R>> {
        if self.dry_run {
            return refuse(CommandOutcome::WouldDo { change });
        }
        let Concerns { partition, operation, batch } = concerns;
        let [before, after] = [&change.before, &change.after].map(|state| (!state.is_null()).then(|| state.to_string()));
        let reason = if self.is_unverified { format!("{}{NOT_VERIFIED}", self.reason) } else { self.reason.clone() };
        let row = (self.audit_id(), self.action, &self.actor, reason, partition, operation, *batch, before, after, &self.person);
        tx.record_once(RECORD_COMMAND, row).await?;
        commit(CommandOutcome::Done { change, audit_id: self.audit_id() })
    }
}

fn json_from(text: Option<String>) -> Result<Value, StoreError> {
    match text {
        Some(text) => serde_json::from_str(&text).map_err(|why| StoreError::corrupt(format!("a state in the audit: {why}"))),
        None => Ok(Value::Null),
    }
}

/// The token is the batch's id, so each action has at most one record for a batch.
pub fn about(batch: BatchId, action: &'static str, order: &Command) -> Command {
    Command { action, token: u128::from(batch.0).to_be_bytes(), ..order.clone() }
}
