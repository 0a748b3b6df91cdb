//! Replaces a person's name by a pseudonym in all tables. [`Forget`] marks the name, [`rows`] replaces it in some rows at a time, and
//! [`EndForgetting`] removes the name itself.
//!
//! The row of the name in `spelling` is the gate. Each transaction that makes an access of the person active takes a shared lock on this
//! row, and does nothing if the row has a pseudonym. So a simultaneous grant is either admitted first, and the person is not forgotten, or
//! it is refused.
//!
//! Guards: the name is locked, and the person has no access, no open request, no revoke that waits for a check and no undelivered effect;
//! the name is removed only if it still has the same pseudonym. Refusals: `Held`, `Over`.

mod accesses;
mod accounts;
mod contents;
mod keys;
mod proposals;
mod revoke_keys;
pub mod rows;
mod tables;

use std::fmt;

use model::decide::operate::forgotten::Forgotten;
use model::ids::SubjectId;
use model::state::AccessStatus;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::read::spellings::READ_LONGER_NAMES;
use crate::sql::sql;
use crate::store::Store;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};

/// Most accesses, requests or effects that a refusal names.
const NAMED_MAX: u32 = 10;

/// Marks the person's name, so that no new access of the person can begin.
#[derive(Debug, Clone)]
pub struct Forget {
    pub subject: SubjectId,
    /// An earlier call has marked the name.
    pub goes_on: bool,
    /// Its token is the source of the pseudonym.
    pub command: Command,
}

pub type ForgetOutcome = CommandOutcome<Held>;

/// The rows that still need the name.
#[must_use]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Held {
    /// Targets and states.
    pub accesses: Vec<(String, AccessStatus)>,
    /// Requests under way that the person asked for.
    pub requests: Vec<String>,
    /// Merged revokes that wait for a check. Without the name, Muster cannot see whether a later commit has the entry.
    pub unapplied: Vec<String>,
    /// Effects and events that are not delivered, with the moment from which each is due.
    pub undelivered: Vec<(String, String)>,
}

impl Held {
    fn is_nothing(&self) -> bool {
        self.accesses.is_empty() && self.requests.is_empty() && self.unapplied.is_empty() && self.undelivered.is_empty()
    }
}

impl fmt::Display for Held {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut reasons = Vec::new();
        if !self.accesses.is_empty() {
            let all: Vec<String> = self.accesses.iter().map(|(target, status)| format!("{target} ({status})")).collect();
            reasons.push(format!(
                "the person has accesses to {}; revoke them, wait until they are CLOSED, and recover a FAILED request to closed",
                all.join(", ")
            ));
        }
        if !self.requests.is_empty() {
            reasons.push(format!(
                "requests of the person have not ended: {}; withdraw them, or wait until they have ended",
                self.requests.join(", ")
            ));
        }
        if !self.unapplied.is_empty() {
            reasons.push(format!(
                "revokes of the person are not applied: {}; wait until their checks have passed, or correct the setting apply_checks",
                self.unapplied.join(", ")
            ));
        }
        if !self.undelivered.is_empty() {
            let all: Vec<String> = self.undelivered.iter().map(|(kind, _)| kind.replace('_', " ")).collect();
            reasons.push(format!(
                "Muster has not finished its work for the person's requests ({}); try again in some minutes",
                all.join(", ")
            ));
        }
        write!(f, "{}", reasons.join("; "))
    }
}

/// The `MAY_…` statements change no row. They fail if the database user has no right to change these tables.
const MAY_CHANGE_RECORDS: &str = "/* forget.may_change_records */ \
    UPDATE audit_record SET actor = actor, person = person, reason = reason, before_state = before_state, after_state = after_state \
    WHERE dedup_key = ''";

const MAY_CHANGE_HISTORY: &str =
    "/* forget.may_change_history */ UPDATE binding_history SET subject_id = subject_id, actor = actor WHERE id = 0";

const MAY_DELETE_NAMES: &str =
    sql!("/* forget.may_delete_names */ DELETE FROM spelling WHERE kind = {Spelling::Subject} AND folded = '' AND twin = 0");

const LOCK_NAME: &str = sql!(
    "/* forget.lock_name */ \
    SELECT forgotten_as FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND folded = ? AND twin = 0 FOR UPDATE"
);

/// For a person who never had an access, but made requests for other persons.
const INSERT_MARKED_NAME: &str = sql!(
    "/* forget.insert_marked_name */ INSERT INTO spelling (kind, folded, spelled, forgotten_as) VALUES ({Spelling::Subject}, ?, ?, ?)"
);

const MARK_NAME: &str = sql!(
    "/* forget.mark_unmarked_name */ \
    UPDATE spelling SET forgotten_as = ? WHERE kind = {Spelling::Subject} AND folded = ? AND twin = 0 AND forgotten_as IS NULL"
);

const FIND_LIVE_ACCESSES: &str = sql!(
    "/* forget.find_live_accesses */ SELECT b.target_key, b.status FROM spelling z FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = z.spelled \
        AND b.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
    WHERE z.kind = {Spelling::Subject} AND z.folded = ? ORDER BY b.target_key LIMIT ?"
);

const FIND_OPEN_REQUESTS: &str = sql!(
    "/* forget.find_open_requests */ SELECT operation_id, requested_by, requester FROM operation FORCE INDEX (idx_status_operation) \
    WHERE status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}) \
        AND (CONVERT(requested_by USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ? OR requester COLLATE utf8mb4_unicode_ci LIKE ?) \
    ORDER BY operation_id"
);

/// A replaced request has not ended while its value may return.
const FIND_REPLACED_REQUESTS: &str = "/* forget.find_replaced_requests */ \
    SELECT o.operation_id, o.requested_by, o.requester FROM place_mark mark FORCE INDEX (idx_may_return) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = mark.operation_id WHERE mark.may_return = 1";

/// A change has no access that would show that it has not ended.
const FIND_OPEN_CHANGES: &str = sql!(
    "/* forget.find_open_changes */ SELECT o.operation_id FROM spelling z FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation o FORCE INDEX (idx_subject_target) ON o.subject_id = z.spelled AND o.action = {Action::Change} \
        AND (o.settled_at IS NULL OR EXISTS (SELECT 1 FROM place_mark mark WHERE mark.operation_id = o.operation_id AND mark.may_return = 1)) \
    WHERE z.kind = {Spelling::Subject} AND z.folded = ? LIMIT ?"
);

const FIND_UNAPPLIED_REVOKES: &str = sql!(
    "/* forget.find_unapplied_revokes */ SELECT request.operation_id FROM spelling FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation request FORCE INDEX (idx_subject_target) ON request.subject_id = spelling.spelled \
    STRAIGHT_JOIN apply_state state FORCE INDEX (PRIMARY) ON state.operation_id = request.operation_id \
    WHERE spelling.kind = {Spelling::Subject} AND spelling.folded = ? \
        AND request.action = {Action::Revoke} AND request.status = {OperationStatus::Merged} \
        AND state.status IN ({ApplyStatus::Pending}, {ApplyStatus::Failed}, {ApplyStatus::NotConfirmed}) LIMIT ?"
);

/// To perform the effects of a batch, the relay may ask the forge about the files of its members. The time has no fraction, so that
/// equal effects of one second are named once.
const FIND_UNDELIVERED: &str = sql!(
    "/* forget.find_undelivered */ \
    SELECT DISTINCT CONCAT_WS(' ', outbox.kind, 'of batch', outbox.batch_id), DATE_FORMAT(outbox.due_at, '%Y-%m-%dT%H:%i:%sZ') \
    FROM outbox FORCE INDEX (idx_undelivered) \
    LEFT JOIN merge_batch_member membership FORCE INDEX (PRIMARY) ON membership.batch_id = outbox.batch_id AND outbox.kind <> 'publish' \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = COALESCE(membership.operation_id, outbox.operation_id) \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = ? \
        AND spelling.spelled = request.subject_id \
    WHERE outbox.delivered_at IS NULL AND outbox.given_up_at IS NULL LIMIT ?"
);

const DELETE_NAME: &str = sql!("/* forget.delete_name */ DELETE FROM spelling WHERE kind = {Spelling::Subject} AND folded = ?");

const READ_NAMES: &str = sql!(
    "/* forget.read_names */ SELECT spelled FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND folded = ? \
    ORDER BY twin"
);

impl Guarded for Forget {
    const NAME: &'static str = "forget";
    type Outcome = ForgetOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<ForgetOutcome> {
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        for sql in [MAY_DELETE_NAMES, MAY_CHANGE_HISTORY, MAY_CHANGE_RECORDS] {
            tx.write(sql, ()).await?;
        }
        let name = self.subject.folded();
        let marked = tx.first::<(Option<String>,)>(LOCK_NAME, (&name,)).await?;
        if let Some((Some(pseudonym),)) = marked {
            return self.command.conclude(tx, &Concerns::default(), begun(&pseudonym)).await;
        }
        if self.goes_on {
            return refuse(CommandOutcome::Already { state: Value::Null });
        }
        let held = self.held(tx, &name).await?;
        if !held.is_nothing() {
            return refuse(CommandOutcome::Refused(held));
        }
        let pseudonym = self.pseudonym();
        if marked.is_some() {
            tx.write_exactly(1, MARK_NAME, (&pseudonym, &name)).await?; // The row has been locked since it was read.
        } else if let Inserted::Duplicate(_) = tx.insert_new(INSERT_MARKED_NAME, (&name, &self.subject, &pseudonym)).await? {
            return rerun(CommandOutcome::Preempted);
        }
        self.command.conclude(tx, &Concerns::default(), begun(&pseudonym)).await
    }
}

fn begun(pseudonym: &str) -> Change {
    Change { before: Value::Null, after: json!({ "pseudonym": pseudonym }) }
}

impl Forget {
    /// The text is random, so that the name cannot be computed from it.
    pub fn pseudonym(&self) -> String {
        format!("forgotten-{}", hex::encode(&self.command.token[..6]))
    }

    async fn held(&self, tx: &mut Tx<'_>, name: &str) -> Result<Held, StoreError> {
        let accesses = tx.rows(FIND_LIVE_ACCESSES, (name, NAMED_MAX)).await?;
        let person = Forgotten::new(&self.subject, "-", &[], &[]);
        let [pattern, ..] = person.patterns();
        let mut open = tx.rows::<(String, String, Option<String>)>(FIND_OPEN_REQUESTS, (&pattern, &pattern)).await?;
        open.extend(tx.rows(FIND_REPLACED_REQUESTS, ()).await?);
        let is_own = |principal: &String, requester: &Option<String>| requester.iter().chain([principal]).any(|id| person.id(id).is_some());
        let open = open.into_iter().filter(|(_, principal, requester)| is_own(principal, requester)).map(|(operation, ..)| operation);
        let changes = tx.rows::<String>(FIND_OPEN_CHANGES, (name, NAMED_MAX)).await?;
        let open: std::collections::BTreeSet<String> = open.chain(changes).collect();
        Ok(Held {
            accesses,
            requests: open.into_iter().take(NAMED_MAX as usize).collect(),
            unapplied: tx.rows(FIND_UNAPPLIED_REVOKES, (name, NAMED_MAX)).await?,
            undelivered: tx.rows(FIND_UNDELIVERED, (name, NAMED_MAX)).await?,
        })
    }
}

/// The person with all stored spellings of the name and this pseudonym, and whether any spelling is stored.
pub async fn forgotten(store: &Store, subject: &SubjectId, pseudonym: &str) -> Result<(Forgotten, bool), StoreError> {
    let name = subject.folded();
    let stored = store.rows::<String>(READ_NAMES, (&name,)).await?;
    let longer = store.rows::<String>(READ_LONGER_NAMES, (&name, &name)).await?;
    Ok((Forgotten::new(subject, pseudonym, &stored, &longer), !stored.is_empty()))
}

/// Removes the name itself, after all other rows have the pseudonym. A later request with this name is for a new person.
#[derive(Debug, Clone)]
pub struct EndForgetting {
    pub subject: SubjectId,
    pub pseudonym: String,
}

outcomes! {
    #[derive(Copy)]
    pub enum EndForgettingOutcome {
        Ended = "ended",
        /// Another call has removed the name.
        Over = "over",
    }
}

impl Guarded for EndForgetting {
    const NAME: &'static str = "end_forgetting";
    type Outcome = EndForgettingOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<EndForgettingOutcome> {
        let name = self.subject.folded();
        match tx.first::<(Option<String>,)>(LOCK_NAME, (&name,)).await? {
            Some((Some(pseudonym),)) if pseudonym == self.pseudonym => {}
            _ => return refuse(EndForgettingOutcome::Over),
        }
        tx.write(DELETE_NAME, (&name,)).await?;
        accounts::forget(tx, &self.subject, &self.pseudonym).await?;
        commit(EndForgettingOutcome::Ended)
    }
}
