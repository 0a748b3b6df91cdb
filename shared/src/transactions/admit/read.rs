//! The first trip of an admission: reads the stored state that the decision needs.

mod accesses;
mod names;
mod new_grant;
mod rules;
mod statements;
mod targets;

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use model::decide::access::belongs::named_ids;
use model::ids::{OperationId, PartitionKey, Principal, ProposalId, SubjectId, TargetKey};
use model::no_target::{NO_TARGET, partition_in};
use model::rows::FromRow;
use model::state::{Action, OperationStatus};
use serde_json::{Value, json};

use self::names::Names;
use self::rules::RuleReads;
use self::statements::{READ_BACKLOGS, READ_CREATORS, READ_KNOWN_KEYS, READ_NAMED, READ_TARGETS};
use super::marks::{self, Marks};
use super::numbers::{self, Numbers};
use super::proposals::Heading;
use super::spelled::Spellings;
use super::stored_state::{Backlog, FirstAnswer, KnownKey, StoredState};
use super::{Admission, AdmitOutcome, Member};
use crate::error::StoreError;
use crate::read::siblings::{self, READ_OF_TARGETS, READ_REACHES};
use crate::read::spellings::{self, READ_STORED};
use crate::read::{persons, standing};
use crate::tx::{Answers, RowsOf, Trip, Tx};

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
        if let Some(text) = self.refusal
            && !self.has_own_request
        {
            // A newer release may have stored a refusal that this one does not know. The request stays refused.
            let refusal = serde_json::from_str(&text).unwrap_or(AdmitOutcome::Preempted);
            return Ok(KnownKey { payload_hash, answer: FirstAnswer::Refusal(Box::new(refusal)) });
        }

        let answer = match (self.operation_id, self.status, self.created_at, self.proposal_id) {
            (Some(operation), Some(status), Some(created_at), _) => FirstAnswer::Request(Admission {
                withdraw_requested: self.withdraw_requested,
                ..Admission::new(operation, status, created_at)
            }),
            (.., Some(proposal)) => FirstAnswer::Proposal(proposal),
            _ => return Err(StoreError::corrupt("an idempotency key without an answer")),
        };
        Ok(KnownKey { payload_hash, answer })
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

    let mut state = StoredState::before_read(has_seen_rules);
    let mut trip = Trip::default();
    let open_proposals = rules::read_open_proposals(&mut trip, members, &state);
    // The numbers come before the marks, which then include those of each request that has one of these numbers.
    let numbers = numbers::read(&mut trip, &Vec::from_iter(pairs));
    let marks = marks::read(&mut trip, members);
    let spellings = trip.read(READ_STORED, (spellings::names(members.iter().map(|one| (&one.request.subject, &one.request.target))),));
    let target_rows = read_list(&mut trip, READ_TARGETS, &targets);
    let backlogs = read_list(&mut trip, READ_BACKLOGS, &callers(members, names));
    // After the targets: if a folder moves between the two statements, its changes find another partition, and the read is repeated.
    let mut siblings = None;
    if !of_changes.is_empty() {
        siblings = Some(read_list(&mut trip, READ_OF_TARGETS, &siblings::asked(of_changes.iter().copied())));
    }
    let mut reaches = None;
    if members.iter().any(|one| one.request.names_no_repository) {
        reaches = Some(trip.read(READ_REACHES, ()));
    }
    let access_reads = accesses.reads(&mut trip);
    let known_keys = read_list::<KeyRow>(&mut trip, READ_KNOWN_KEYS, &keys.collect());
    let mut creators = None;
    let mut named_ids = None;
    if !touched.is_empty() {
        creators = Some(read_list::<(Vec<u8>, SubjectId, TargetKey)>(&mut trip, READ_CREATORS, &json!(touched)));
        named_ids = Some(read_list::<(String, bool, bool)>(&mut trip, READ_NAMED, &json!(named)));
    }
    let mut answers = look_with_rights(tx, trip, open_proposals, members, &targets, &mut state).await?;

    let numbers = Numbers::of(answers.take_if_asked(numbers)?);
    state.marks = Marks::of(answers.take_if_asked(marks)?, numbers);
    state.spellings = Spellings::of(answers.take(spellings)?);
    targets::add(answers.take(target_rows)?, &mut state)?;
    for (principal, partition, last_turn, waiting) in answers.take(backlogs)? {
        state.backlogs.insert((principal, partition), Backlog { last_turn, waiting });
    }
    state.siblings = siblings::by_target(answers.take_if_asked(siblings)?)?;
    state.reaches = answers.take_if_asked(reaches)?.into_iter().map(siblings::reach).collect::<Result<_, _>>()?;
    accesses.add(access_reads, &mut answers, &mut state)?;
    for row in answers.take(known_keys)? {
        state.known.insert(row.position, row.known_key()?);
    }
    for (path, subject, target) in answers.take_if_asked(creators)? {
        let path = String::from_utf8(path).map_err(|_| StoreError::corrupt("a stored path is not UTF-8"))?;
        state.neighbours.creators.entry(path).or_default().push((subject, target));
    }
    for (id, is_target, is_subject) in answers.take_if_asked(named_ids)? {
        state.neighbours.targets.extend(is_target.then(|| id.clone()));
        state.neighbours.subjects.extend(is_subject.then_some(id));
    }
    Ok(state)
}

/// Sends the trip, and reads in it what decides about rights into `state`: the lock-outs and the linked names if a member has a caller, and
/// the rules if the trip has begun with the open proposals.
async fn look_with_rights(
    tx: &mut Tx<'_>,
    mut trip: Trip,
    open_proposals: Option<RowsOf<Heading>>,
    members: &[Member],
    targets: &Value,
    state: &mut StoredState,
) -> Result<Answers, StoreError> {
    let parties = super::lockouts::parties(members);
    let mut locked = None;
    let mut linked_names = None;
    if !parties.is_empty() {
        locked = Some(standing::read_locked(&mut trip, &parties));
        linked_names = Some(super::linked::parties(members).read(&mut trip));
    }
    let rule_reads = open_proposals.map(|open| RuleReads::new(&mut trip, open, members, targets));
    let mut answers = tx.look(trip).await?;

    if let Some(reads) = rule_reads {
        reads.add_to(state, &mut answers)?;
    }
    state.locked = answers.take_if_asked(locked)?.into_iter().collect();
    persons::add_rows(answers.take_if_asked(linked_names)?, &mut state.persons);
    Ok(answers)
}

/// A read whose only parameter is a list.
fn read_list<T>(trip: &mut Trip, sql: &'static str, list: &Value) -> RowsOf<T> {
    trip.read(sql, (list.to_string(),))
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
