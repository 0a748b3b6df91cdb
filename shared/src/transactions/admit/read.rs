//! The first trip of an admission: reads the stored state that the decision needs.

mod accesses;
mod names;
mod new_grant;
mod rules;
mod statements;
mod targets;

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use model::decide::belongs::named_ids;
use model::decide::order::complete_marks;
use model::decide::route::{NO_TARGET, partition_in};
use model::ids::{OperationId, PartitionKey, Principal, ProposalId, SubjectId, TargetKey};
use model::rows::FromRow;
use model::state::{Action, OperationStatus};
use mysql_async::Row;
use serde_json::{Value, json};

use self::names::Names;
use self::statements::{READ_BACKLOGS, READ_CREATORS, READ_KNOWN_KEYS, READ_NAMED, READ_TARGETS};
use super::marks::{self, Marks};
use super::numbers::{self, Numbers};
use super::spelled::Spellings;
use super::stored_state::{Backlog, FirstAnswer, KnownKey, StoredState};
use super::{Admission, AdmitOutcome, Member};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::read::siblings::{self, READ_OF_TARGETS};
use crate::read::spellings::{self, READ_STORED};
use crate::read::{persons, standing};
use crate::tx::{Tx, typed};

/// If an access still changes during this read, its request is preempted.
const READS_MAX: u32 = 4;

#[derive(FromRow)]
struct KeyRow {
    position: usize,
    payload_hash: Vec<u8>,
    operation_id: Option<OperationId>,
    status: Option<OperationStatus>,
    #[mysql(deserialize_with = "model::columns::optional_rfc3339")]
    created_at: Option<String>,
    withdraw_requested: bool,
    proposal_id: Option<ProposalId>,
    refusal: Option<String>,
    has_own_request: bool,
}

impl KeyRow {
    fn known_key(self) -> Result<KnownKey, StoreError> {
        let payload_hash = self.payload_hash.try_into().map_err(|_| StoreError::corrupt("a payload hash that is not 32 bytes long"))?;
        let answer = match (self.operation_id, self.status, self.created_at, self.proposal_id) {
            (Some(operation), Some(status), Some(created_at), _) => FirstAnswer::Request(Admission {
                withdraw_requested: self.withdraw_requested,
                ..Admission::new(operation, status, created_at)
            }),
            (.., Some(proposal)) => FirstAnswer::Proposal(proposal),
            _ => return Err(StoreError::corrupt("an idempotency key without an answer")),
        };

        // Another release may have stored a refusal that this one does not know. The item is overtaken all the same.
        let stored = if self.has_own_request { None } else { self.refusal };
        let refusal = stored.map(|text| serde_json::from_str(&text).unwrap_or(AdmitOutcome::Preempted));
        Ok(KnownKey { payload_hash, answer, refusal })
    }
}

/// Tries the short read first. The full read begins with the names as the members spell them. It is repeated if a name is stored in another
/// spelling, if a change belongs to a sibling of its target's partition, if this store meets its first partition with rules, or if an access
/// changed between two statements.
pub(super) async fn stored_state(tx: &mut Tx<'_>, members: &[Member], has_seen_rules: &AtomicBool) -> Result<StoredState, StoreError> {
    if let Some(state) = new_grant::read(tx, members, has_seen_rules).await? {
        return Ok(state);
    }
    let mut names: Vec<Names> = members.iter().map(|member| Names::given(&member.request)).collect();
    let mut reads = 0;
    loop {
        let state = read(tx, members, &names, has_seen_rules).await?;
        reads += 1;
        let stored = members.iter().map(|member| Names::stored(&member.request, &state)).collect::<Result<Vec<_>, _>>()?;
        if !rules::are_missing(has_seen_rules, &state) && stored == names && (state.changed_while_read.is_empty() || reads >= READS_MAX) {
            return Ok(state);
        }
        names = stored;
    }
}

/// The keys are read last. Each statement sees what was committed before it. So if the same request was sent twice and its first copy has
/// just taken the access or the seat, its key is found here.
async fn read(tx: &mut Tx<'_>, members: &[Member], names: &[Names], has_seen_rules: &AtomicBool) -> Result<StoredState, StoreError> {
    let mut targets: BTreeSet<_> = names.iter().map(|names| (names.target.as_str(), names.sibling.as_ref())).collect();
    if names.iter().any(|names| partition_in(names.target.as_str()).is_some()) {
        targets.insert((NO_TARGET, None));
    }
    let targets: Value = targets.into_iter().map(|(target, sibling)| json!({ "target": target, "partition": sibling })).collect();
    let of_changes = members.iter().zip(names).filter(|(one, _)| one.request.action == Action::Change).map(|(_, names)| &names.target);
    let of_changes: BTreeSet<&TargetKey> = of_changes.collect();
    let accesses = accesses::AccessesToRead::by(members, names);
    let keys = members.iter().enumerate().map(|(at, one)| json!({ "position": at, "principal": one.principal, "key": one.key }));
    let (touched, named) = named_paths(members, names);

    let numbered = members.iter().zip(names).filter(|(one, _)| one.request.sequence.is_some());
    let pairs: BTreeSet<_> = numbered.flat_map(|(_, names)| names.subjects.iter().map(|subject| (subject, &names.target))).collect();
    // The numbers come first: the marks then include those of each request that has one of these numbers.
    let mut reads = Vec::from_iter(numbers::read(&Vec::from_iter(pairs)));
    let of_numbers = reads.len();
    reads.extend(marks::read(members));
    let of_marks = reads.len() - of_numbers;
    reads.push((READ_STORED, (spellings::names(members.iter().map(|one| (&one.request.subject, &one.request.target))),).into()));
    reads.extend([of_list(READ_TARGETS, targets.clone()), of_list(READ_BACKLOGS, callers(members, names))]);
    // After the targets: if a folder moves between the two statements, its changes find another partition, and the read is repeated.
    reads.extend((!of_changes.is_empty()).then(|| of_list(READ_OF_TARGETS, siblings::asked(of_changes.iter().copied()))));
    reads.extend(accesses.reads());
    reads.push(of_list(READ_KNOWN_KEYS, keys.collect()));
    if !touched.is_empty() {
        reads.extend([of_list(READ_CREATORS, json!(touched)), of_list(READ_NAMED, json!(named))]);
    }
    let mut state = StoredState::before_read(has_seen_rules);
    let mut answers = look_around(tx, members, &targets, reads, &mut state).await?.into_iter();

    let numbers = Numbers::of(answers.by_ref().take(of_numbers).flatten().collect())?;
    let marks = typed(READ_MARKS_OF_PATHS, answers.by_ref().take(of_marks).flatten().collect())?;
    state.marks = Marks::of(complete_marks(marks)?, numbers);
    let mut next = || answers.next().unwrap_or_default();
    state.spellings = Spellings::of(typed(READ_STORED, next())?);
    targets::add(typed(READ_TARGETS, next())?, &mut state)?;
    for (principal, partition, last_turn, waiting) in typed(READ_BACKLOGS, next())? {
        state.backlogs.insert((principal, partition), Backlog { last_turn, waiting });
    }
    if !of_changes.is_empty() {
        state.siblings = siblings::by_target(typed(READ_OF_TARGETS, next())?)?;
    }
    accesses.add(&mut next, &mut state)?;
    for row in typed::<KeyRow>(READ_KNOWN_KEYS, next())? {
        state.known.insert(row.position, row.known_key()?);
    }
    for (path, subject, target) in typed::<(Vec<u8>, SubjectId, TargetKey)>(READ_CREATORS, next())? {
        let path = String::from_utf8(path).map_err(|_| StoreError::corrupt("a stored path is not UTF-8"))?;
        state.neighbours.creators.entry(path).or_default().push((subject, target));
    }
    for (id, is_target, is_subject) in typed::<(String, bool, bool)>(READ_NAMED, next())? {
        state.neighbours.targets.extend(is_target.then(|| id.clone()));
        state.neighbours.subjects.extend(is_subject.then_some(id));
    }
    Ok(state)
}

/// As [`rules::look_around`]. If a member has a caller, the same packet also reads the lock-outs and the linked names into `state`.
async fn look_around(
    tx: &mut Tx<'_>,
    members: &[Member],
    targets: &Value,
    mut reads: Vec<Statement>,
    state: &mut StoredState,
) -> Result<Vec<Vec<Row>>, StoreError> {
    let parties = super::lockouts::to_read(members);
    let count = reads.len();
    reads.extend((!parties.is_empty()).then(|| standing::read_locked(&parties)));
    reads.extend((!parties.is_empty()).then(|| super::linked::parties(members).statement()));
    let mut answers = rules::look_around(tx, members, targets, reads, state).await?;
    let mut of_parties = answers.split_off(count).into_iter();
    state.locked = standing::locked_of(of_parties.next())?;
    persons::add_rows(of_parties.next().unwrap_or_default(), &mut state.persons)?;
    Ok(answers)
}

/// A statement whose only parameter is a list.
fn of_list(sql: &'static str, list: Value) -> Statement {
    (sql, (list.to_string(),).into())
}

/// The callers with their targets. `waiting_max` applies only to a caller who is not an operator and asks for a grant or a change.
fn callers(members: &[Member], names: &[Names]) -> Value {
    let limited: BTreeSet<&Principal> =
        members.iter().filter(|one| !one.is_operator && one.request.action != Action::Revoke).map(|one| &one.principal).collect();
    let callers: BTreeSet<(&Principal, &TargetKey, &Option<PartitionKey>)> =
        members.iter().zip(names).map(|(one, names)| (&one.principal, &names.target, &names.sibling)).collect();
    let is_limited = |caller: &Principal| i64::from(limited.contains(caller));
    let row = |(caller, target, sibling)| json!({ "principal": caller, "is_limited": is_limited(caller), "target": target, "partition": sibling });
    callers.into_iter().map(row).collect()
}

/// The paths of the members' own changes with their targets, and the ids that these paths may contain. Operators are left out: they may
/// change any file.
fn named_paths(members: &[Member], names: &[Names]) -> (Vec<Value>, BTreeSet<String>) {
    let mut touched = Vec::new();
    let mut named = BTreeSet::new();
    for (member, names) in members.iter().zip(names).filter(|(member, _)| !member.is_operator) {
        let Some(change) = &member.request.change else { continue };
        let paths = change.writes().paths();
        touched.extend(paths.iter().map(|path| json!({ "target": names.target, "partition": names.sibling, "path": path })));
        named.extend(named_ids(paths));
    }
    (touched, named)
}
