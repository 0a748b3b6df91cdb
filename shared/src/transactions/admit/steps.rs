//! Adds up to a thousand requests to the waiting set, each once, by one transaction, usually in two round trips.
//!
//! The first trip reads the stored state without a lock ([`read`]). [`decide`] decides about each request from these rows alone. The second
//! trip writes all rows of the admitted requests, and commits ([`rows`]). Its guards cover every row that the decision depends on. If one
//! of these rows has changed, nothing is written, and the transaction reads and decides again.
//!
//! Simultaneous requests for one target come as one group ([`super::admissions`]), which takes its seats by one statement.
//!
//! It locks no partition and writes no batch, so no batch blocks an admission (invariant I3). Two primary keys do the rest: a request that is
//! sent again is admitted once (I4), and an access has one row (I5).
//!
//! Guards: the idempotency keys and new names are new, the accesses are as read, the targets have seats, targets and partitions are as
//! read. Refusals: each member has an outcome of its own; [`refusals`] says which of them store their key.
//! Locks, in house order: proposals, marks, new rows, the members' accesses, targets (exclusive to take a seat, otherwise shared),
//! the lock-out gate (shared). An admission never locks the gate of its partition.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::order::Mark;
use model::ids::TargetKey;

use super::adopt::{self, TAKE_ADOPTED_SEATS};
use super::clearing::{Clearing, clear};
use super::decide::{Admitted, checked, enter, ordered, propose};
use super::spelled::{self, first_spellings};
use super::stored_state::{FirstAnswer, StoredState};
use super::write::{self, Beside};
use super::{
    Admission, Admit, AdmitOutcome, Member, Terms, bindings, due_return, kept, linked, lockouts, proposing, read, refusals, replace,
    revoke_keys,
};
use crate::error::StoreError;
use crate::hot_row::note_group;
use crate::outbox;
use crate::packet::{Statement, guarded, insert};
use crate::read::standing::HOLD_GATE;
use crate::sql::{require, sql};
use crate::tx::{Begin, Ended, Guarded, Tx, TxResult, commit, refuse, rerun};

/// 1. A duplicate key is an answer. If two calls race, this INSERT fails for one, whose next read finds the other's request.
const INSERT_NEW_KEYS: &str = "/* admit.insert_new_keys */ \
    INSERT INTO idempotency_record (principal, request_key, payload_hash, operation_id, expires_at) \
    VALUES (?, ?, ?, ?, CURRENT_TIMESTAMP(6) + INTERVAL 7 DAY)";

/// 2. One row for each access: subject and target are the primary key. [`bindings`] has the guarded updates of a stored one.
const INSERT_ABSENT_BINDINGS: &str = sql!(
    "/* admit.insert_absent_bindings */ \
    INSERT INTO binding (subject_id, target_key, status, operation_id, expires_at) VALUES (?, ?, {AccessStatus::Applying}, ?, ?)"
);

/// 3. The waiting row, which a round claims. A round takes the members of a group in their order.
const INSERT_WAITING_ROWS: &str = "/* admit.insert_waiting_rows */ \
    INSERT INTO merge_batch_request (operation_id, partition_key, created_at, rank_at, bytes, expires_at, requested_by, turn, admitted_at, \
        cleared, passes_fence) VALUES (?, ?, ?, CAST(? AS DATETIME(6)) - INTERVAL ? MINUTE, ?, ?, ?, ?, ?, 1, 1)";

/// 4. The seat, if the target counts them.
const TAKE_FREE_SEATS: &str = "/* admit.take_free_seats */ \
    UPDATE target SET used = used + ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE target_key = ? AND partition_key = ? AND capacity IS NOT NULL AND used + ? <= capacity AND closed_at IS NULL";

impl Guarded for Admit<'_> {
    const NAME: &'static str = "admit";
    const BEGIN: Begin = Begin::WithFirst;
    /// One for each member, in their order.
    type Outcome = Vec<AdmitOutcome>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Vec<AdmitOutcome>> {
        let mut state = read::stored_state(tx, self.members, self.has_seen_rules).await?;
        let renamed = linked::with_used_names(tx, self.members, &state).await?;
        if let Cow::Owned(members) = &renamed.members {
            // The links of the first read have chosen the names, so the guard must cover these.
            state = StoredState { persons: state.persons, ..read::stored_state(tx, members, self.has_seen_rules).await? };
            state.changed_while_read.extend(renamed.ended_accesses(&state));
        }
        state.unclear_names = renamed.unclear;
        linked::read_approvers(tx, &renamed.members, &mut state).await?;
        let members = completed(&renamed.members, &state)?;
        state.revoke_keys = revoke_keys::read(tx, &members, &state).await?;
        let Decided { mut answers, admitted } = decide(&members, &mut state, self.terms)?;
        let prevented_returns = due_return::prevent(tx, &members, &answers, &state.revoke_keys.met).await?;
        refusals::keep(&members, &mut answers, &mut state, self.terms)?;
        if tx.is_resumed() {
            // The earlier COMMIT may still take effect, so only outcomes that are stored are certain.
            answers.iter_mut().filter(|answer| !answer.is_recorded()).for_each(|answer| *answer = AdmitOutcome::Unknown);
        }
        if admitted.is_empty() && !state.proposals.has_writes() && !state.revoke_keys.has_writes() && prevented_returns.is_empty() {
            return refuse(answers);
        }
        let mut writes = rows(&admitted, &state, Beside { records: prevented_returns, ..Beside::default() })?;
        writes.extend(lockouts::guards(&members, &state));
        match tx.end(writes).await? {
            Ended::Committed => commit(answers),
            Ended::Duplicate(_) | Ended::GuardLost => {
                let preempted = |(at, answer)| if state.known.contains_key(&at) { answer } else { AdmitOutcome::Preempted };
                rerun(answers.into_iter().enumerate().map(preempted).collect())
            }
        }
    }

    fn outcome_name(answers: &Vec<AdmitOutcome>) -> &'static str {
        match &answers[..] {
            [AdmitOutcome::Kept { refusal, .. }] => refusal.name(),
            [one] => one.name(),
            _ if answers.iter().any(|one| matches!(one, AdmitOutcome::Admitted(_))) => "admitted",
            _ => "none_admitted",
        }
    }
}

#[derive(Debug)]
pub(super) struct Decided<'m> {
    /// One answer for each member, in the order of the members. The answers are valid after the admitted requests are written.
    pub answers: Vec<AdmitOutcome>,
    pub admitted: Vec<Admitted<'m>>,
}

/// Decides about each member as if the members before it had been admitted one after another.
pub(super) fn decide<'m>(members: &'m [Member], state: &mut StoredState, terms: Terms) -> Result<Decided<'m>, StoreError> {
    let mut decided = Decided { answers: Vec::with_capacity(members.len()), admitted: Vec::new() };
    let mut keys: BTreeMap<(&str, &str), (&Member, FirstAnswer)> = BTreeMap::new();
    let mut made: BTreeSet<&TargetKey> = BTreeSet::new();
    for (at, member) in members.iter().enumerate() {
        let key = (member.principal.as_str(), member.key.as_str());
        let earlier = match (state.known.get(&at), keys.get(&key)) {
            (Some(known), _) => Some(repeated(member, &known.payload_hash, known.answer.clone())),
            (None, Some((twin, first))) => Some(repeated(member, &twin.request.payload_hash(), first.clone())),
            (None, None) => proposing::repeated(member, state),
        };
        if let Some(answer) = earlier {
            decided.answers.push(answer);
            continue;
        }
        let answer = match judge(member, state, terms) {
            Err(refusal) => {
                let outcome = state.revoke_keys.answer(member, refusal, terms);
                if let AdmitOutcome::Replayed(met) = &outcome {
                    keys.insert(key, (member, FirstAnswer::Request(met.clone())));
                }
                if let AdmitOutcome::RevokedProposal { proposal } = &outcome {
                    keys.insert(key, (member, FirstAnswer::Proposal(proposal.clone())));
                }
                outcome
            }
            Ok((one, Clearing::NeedsApproval(rule), marks)) => propose(one, marks, &rule, state, terms)?,
            Ok((mut one, Clearing::Enters(cleared), marks)) => {
                let admission = enter(&mut one, marks, state, terms);
                decided.admitted.push(Admitted { cleared, ..one });
                keys.insert(key, (member, FirstAnswer::Request(Admission { asks_round: None, ..admission.clone() })));
                state.revoke_keys.add_admitted(member, &admission);
                let target = &member.request.target;
                let target_is_new = state.targets.get(target).is_some_and(|target| target.is_new) && made.insert(target);
                AdmitOutcome::Admitted(Admission { target_is_new, ..admission })
            }
        };
        decided.answers.push(answer);
    }
    Ok(decided)
}

/// The outcome for an idempotency key that was used before.
fn repeated(member: &Member, payload_hash: &[u8; 32], first: FirstAnswer) -> AdmitOutcome {
    let is_reused = *payload_hash != member.request.payload_hash();
    match first {
        FirstAnswer::Request(admission) if is_reused => AdmitOutcome::KeyReused { operation: admission.operation },
        // The id is ours: the COMMIT without an answer took effect.
        FirstAnswer::Request(admission) if admission.operation == member.operation => AdmitOutcome::Admitted(admission),
        FirstAnswer::Request(admission) => AdmitOutcome::Replayed(admission),
        FirstAnswer::Proposal(proposal) if is_reused => AdmitOutcome::KeyOfProposal { proposal },
        FirstAnswer::Proposal(proposal) => AdmitOutcome::RevokedProposal { proposal },
        FirstAnswer::Refusal(_) if is_reused => AdmitOutcome::KeyOfRefusal,
        FirstAnswer::Refusal(refusal) => AdmitOutcome::Kept { refusal, is_duplicate: true },
    }
}

/// A new request passes the rules of its partition, then the state of its access and its target, then the rules of order.
fn judge<'m>(member: &'m Member, state: &mut StoredState, terms: Terms) -> Result<(Admitted<'m>, Clearing, Vec<Mark>), AdmitOutcome> {
    let clearing = clear(member, state, state.now)?;
    let is_proposal = matches!(clearing, Clearing::NeedsApproval(_));
    let admitted = checked(member, is_proposal, state, terms)?;
    let marks = ordered(&admitted, is_proposal, state)?;
    Ok((admitted, clearing, marks))
}

/// The writes for the admitted requests, in the house order of locks. Rows that may exist already are written in ascending order.
pub(super) fn rows(admitted: &[Admitted<'_>], state: &StoredState, mut beside: Beside) -> Result<Vec<Statement>, StoreError> {
    let now = state.now.to_sql();
    adopt::foreign_accesses(admitted, &now, &mut beside);
    let replaced = replace::earlier_requests(admitted, &mut beside);
    let mut rows = state.proposals.rows();
    rows.extend(state.marks.writes());
    rows.extend(beside.marks);
    rows.extend(beside.waiting_rows);
    let waiting = admitted.iter().filter(|one| !replaced.contains_key(&one.member.operation));
    rows.extend(insert(INSERT_WAITING_ROWS, waiting.map(|one| write::waiting_row(one, &now))));
    rows.extend(write::requests(admitted, state.now)?);
    rows.extend(beside.operations);
    rows.extend(first_spellings(admitted, state));
    rows.extend(state.revoke_keys.guards());
    let (absent, updates) = bindings::rows(admitted);
    rows.extend(insert(INSERT_ABSENT_BINDINGS, absent));
    rows.extend(updates);
    rows.extend(beside.bindings);
    rows.extend(write::records(admitted, state));
    rows.extend(beside.records);
    rows.extend(due_return::rows(admitted));
    rows.extend(state.revoke_keys.rows());
    rows.extend(state.proposals.records());
    rows.extend(outbox::insert(&[write::effects(admitted, state), beside.effects].concat()));
    rows.extend(admitted.iter().filter(|one| one.asks_round).map(|one| outbox::asked_round(&one.partition, &one.member.operation)));
    rows.extend(insert(INSERT_NEW_KEYS, write::keys(admitted)));
    rows.extend(seats(admitted, state));
    Ok(rows)
}

const INSERT_UNKNOWN_TARGET: &str = "/* admit.insert_unknown_target */ INSERT INTO target (target_key, partition_key) VALUES (?, ?)";

/// A lock that prevents a change of capacity and partition until this admission ends. Without SUM, a missing target would pass.
const PIN_READ_TARGET: &str = sql!(
    "/* admit.pin_read_target */ SELECT ",
    require!("SUM(partition_key = ? AND (capacity IS NOT NULL) = ? AND (closed_at IS NOT NULL) = ?) = 1"),
    " FROM target FORCE INDEX (PRIMARY) WHERE target_key = ? LOCK IN SHARE MODE"
);

/// The transaction that closes a partition locks its targets first. They are locked here, so a plain read is enough.
pub(crate) const EXPECT_READ_PARTITION: &str = sql!(
    "/* admit.expect_read_partition */ SELECT ",
    require!("COUNT(*) = 1"),
    " FROM merge_partition WHERE partition_key = ? AND version = ?"
);

/// Guards for the rest of the state that the decision depends on: partitions, and targets with their seats, which are locked last.
fn seats(admitted: &[Admitted<'_>], state: &StoredState) -> Vec<Statement> {
    // New seats of each target, and the seats of adopted accesses.
    let mut wanted: BTreeMap<&TargetKey, (u64, u64)> = BTreeMap::new();
    let mut partitions = state.proposals.partitions();
    for one @ Admitted { member, partition, .. } in admitted {
        let (seats, adopted) = wanted.entry(&member.request.target).or_default();
        *seats += u64::from(one.takes_seat());
        *adopted += u64::from(one.adopted.is_some());
        partitions.insert(partition);
    }
    let has_new_target = wanted.keys().any(|key| state.targets.get(key).is_some_and(|target| target.is_new));
    let mut merged = Vec::new();
    let mut guards = Vec::new();
    for (key, (seats, adopted)) in wanted {
        let Some(target) = state.targets.get(key) else { continue };
        let partition = &target.partition;
        match target.seats {
            _ if target.is_new => {
                // If no partition is called `default`, the target joins the partition that its first change has found.
                let found = admitted.iter().find(|one| one.member.request.target == *key).map_or(partition, |one| &one.partition);
                let has_default = state.siblings_of(key).iter().any(|one| one.key == *partition);
                guards.push((INSERT_UNKNOWN_TARGET, (key, if has_default { partition } else { found }).into()));
            }
            Some(_) if seats + adopted > 0 => {
                merged.extend((seats > 1).then(|| note_group(&format!("target:{key}"), seats)));
                if seats > 0 {
                    guards.extend(guarded(TAKE_FREE_SEATS, (seats, key, partition, seats)));
                }
                if adopted > 0 {
                    guards.extend(guarded(TAKE_ADOPTED_SEATS, (adopted, key, partition)));
                }
            }
            counted => guards.push((PIN_READ_TARGET, (partition, counted.is_some(), target.is_closed, key).into())),
        }
    }
    // A split cannot lock a target that does not exist yet, so it takes this gate.
    if has_new_target {
        guards.push((HOLD_GATE, ().into()));
    }
    let version = |key| Some((EXPECT_READ_PARTITION, (key, state.partitions.get(key)?.version).into()));
    guards.extend(partitions.into_iter().filter_map(version));
    merged.into_iter().chain(guards).collect()
}

/// The members with the stored spellings of their names, and with the values that their accesses keep.
pub(super) fn completed<'m>(members: &'m [Member], state: &StoredState) -> Result<Cow<'m, [Member]>, StoreError> {
    Ok(kept::with_kept(spelled::as_stored(members, state)?, state))
}
