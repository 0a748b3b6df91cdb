//! Decides about each request, in their order: a pure function of the rows that were read.

use std::collections::{BTreeMap, BTreeSet};

use super::checks::judge;
use super::clearing::{Clearing, clear};
use super::marks::Position;
use super::stored_state::{Access, StoredState};
use super::{Admission, AdmitOutcome, Member, Terms, proposing};
use crate::access::Asked;
use crate::decide::order::Mark;
use crate::error::StoreError;
use crate::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use crate::moment::Moment;
use crate::outbox::PublishedRequest;
use crate::request::{Change, GrantChange, PathRow, Request};
use crate::rules::Clearance;
use crate::state::{AccessStatus, Action, OperationStatus};

/// A request that is admitted, with the data for its rows.
#[derive(Debug)]
pub(super) struct Admitted<'m> {
    pub member: &'m Member,
    pub partition: PartitionKey,
    pub change: Change,
    pub paths: Vec<PathRow>,
    /// The access before this request.
    pub from: Option<Access>,
    pub asks_round: bool,
    /// Its number among the waiting requests of its caller.
    pub turn: u64,
    /// Id of the grant that is stored for an access that was given without Muster and is now revoked.
    pub adopted: Option<OperationId>,
    /// Only for a request with the action `change`.
    pub position: Option<Position>,
    pub cleared: Cleared,
}

/// The person who asked, and the rule that allowed the request.
#[derive(Debug, Default)]
pub(super) struct Cleared {
    pub requester: Option<SubjectId>,
    pub clearance: Option<Clearance>,
}

impl Admitted<'_> {
    /// Whether its target needs one more seat.
    pub fn takes_seat(&self) -> bool {
        self.member.request.action == Action::Grant && !holds_seat(self.from.as_ref())
    }

    /// Whether it is a grant that changes an access in force.
    pub fn changes(&self) -> bool {
        self.member.request.action == Action::Grant && self.from.as_ref().is_some_and(Access::is_changeable)
    }

    /// The data of its event `request.admitted`. The events of the requests that it ends have the same subject and target.
    pub fn published(&self) -> PublishedRequest<'_> {
        let request = &self.member.request;
        PublishedRequest {
            operation: &self.member.operation,
            version: 1,
            partition: &self.partition,
            batch: None,
            subject_id: request.subject.as_str(),
            target_key: request.target.as_str(),
            action: request.action,
            status: OperationStatus::Waiting,
        }
    }

    /// Status of the access after this request. `None`: the request has no access.
    pub fn to(&self) -> Option<AccessStatus> {
        Asked::of(self.member.request.action, self.changes()).map(|asked| asked.status(OperationStatus::Waiting))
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
    let mut keys: BTreeMap<(&str, &str), (&Member, Moment)> = BTreeMap::new();
    let mut made: BTreeSet<&TargetKey> = BTreeSet::new();
    for (at, member) in members.iter().enumerate() {
        let now = state.now;
        let admission = |of: &Member, at: Moment| Admission::new(of.operation.clone(), OperationStatus::Waiting, at.to_rfc3339());
        let key = (member.principal.as_str(), member.key.as_str());
        let answer = match (state.known.get(&at), keys.get(&key)) {
            (Some(known), _) => repeated(member, &known.payload_hash, known.admission.clone()),
            (None, Some(&(twin, at))) => repeated(member, &twin.request.payload_hash(), admission(twin, at)),
            (None, None) => match cleared(member, state, terms.strict_targets, now) {
                Ok((admitted, Clearing::NeedsApproval(rule), marks)) => {
                    let mut outcome = proposing::open(&admitted, marks, &rule, state, now)?;
                    if let AdmitOutcome::Proposed(proposed) = &mut outcome
                        && terms.asks_rounds
                        && state.marks.is_first(&admitted)
                    {
                        proposed.asks_round = Some(admitted.partition);
                    }
                    outcome
                }
                Ok((mut admitted, Clearing::Enters(cleared), marks)) => {
                    admitted.cleared = cleared;
                    if member.request.action == Action::Change {
                        proposing::end_met(member, &marks, state);
                        admitted.position = state.marks.add_request(marks, member);
                    } else {
                        state.proposals.end_open(member);
                    }
                    let created_at = admitted.position.as_ref().map_or(now, |position| position.admitted_at);
                    keys.insert(key, (member, created_at));
                    admitted.turn = take(&admitted, state);
                    admitted.asks_round = terms.asks_rounds && finds_idle(&admitted.partition, state);
                    let needs_head = terms.asks_rounds && state.marks.is_first(&admitted);
                    let asks_round = (admitted.asks_round || needs_head).then(|| admitted.partition.clone());
                    decided.admitted.push(admitted);
                    let target = &member.request.target;
                    let target_is_new = state.targets.get(target).is_some_and(|target| target.is_new) && made.insert(target);
                    AdmitOutcome::Admitted(Admission { asks_round, target_is_new, ..admission(member, created_at) })
                }
                Err(refusal) => refusal,
            },
        };
        decided.answers.push(answer);
    }
    Ok(decided)
}

/// The outcome for an idempotency key that was used before.
fn repeated(member: &Member, payload_hash: &[u8; 32], admission: Admission) -> AdmitOutcome {
    if *payload_hash != member.request.payload_hash() {
        AdmitOutcome::KeyReused { operation: admission.operation }
    } else if admission.operation == member.operation {
        // The id is ours: the COMMIT without an answer took effect.
        AdmitOutcome::Admitted(admission)
    } else {
        AdmitOutcome::Replayed(admission)
    }
}

/// Applies the rules, and then the checks that every request must pass. A change comes with its new marks.
fn cleared<'m>(
    member: &'m Member,
    state: &mut StoredState,
    strict_targets: bool,
    now: Moment,
) -> Result<(Admitted<'m>, Clearing, Vec<Mark>), AdmitOutcome> {
    if let Some(outcome) = proposing::repeated(member, state) {
        return Err(outcome);
    }
    let clearing = clear(member, state, now)?;
    if let Some(reason) = state.unclear_names.get(&member.operation) {
        return Err(AdmitOutcome::PathRefused { problems: vec![reason.clone()] });
    }
    if member.request.action != Action::Change {
        state.proposals.check_slot(member)?;
    }
    match judge(member, state, strict_targets) {
        Ok(admitted) if matches!(clearing, Clearing::NeedsApproval(_)) && is_in_no_file(&admitted, state) => {
            Err(AdmitOutcome::TargetInNoFile)
        }
        Ok(admitted) if member.request.action == Action::Change => {
            let marks = ordered(&admitted, matches!(clearing, Clearing::NeedsApproval(_)), state, now)?;
            Ok((admitted, clearing, marks))
        }
        Ok(admitted) => Ok((admitted, clearing, Vec::new())),
        // There is no access to revoke, but an approval must not give it later.
        Err(held @ AdmitOutcome::BindingHeld { .. }) if member.request.action == Action::Revoke && member.caller.is_some() => {
            Err(state.proposals.end_open(member).map_or(held, |proposal| AdmitOutcome::RevokedProposal { proposal }))
        }
        Err(refusal) => Err(refusal),
    }
}

/// The marks of a change, if the rules of order let it in.
fn ordered(admitted: &Admitted<'_>, is_proposal: bool, state: &mut StoredState, now: Moment) -> Result<Vec<Mark>, AdmitOutcome> {
    let siblings = state.siblings.get(&admitted.member.request.target).map_or(&[][..], Vec::as_slice);
    state.marks.follow_folders(admitted, siblings);
    let has_rules = state.partitions.get(&admitted.partition).is_some_and(|partition| partition.has_rules);
    let marks = state.marks.draft(admitted, is_proposal, has_rules, now);
    state.marks.check(&marks, admitted.member)?;
    if is_proposal {
        state.proposals.check_number(admitted.member)?;
    }
    Ok(marks)
}

/// A request without approval passes: its round reads the newest files.
fn is_in_no_file(one: &Admitted<'_>, state: &StoredState) -> bool {
    one.change.has_entries() && state.rules.get(&one.partition).is_some_and(|set| set.lacks(&one.member.request.target))
}

pub(super) fn holds_seat(access: Option<&Access>) -> bool {
    access.is_some_and(|access| access.status.holds_seat())
}

/// True only for the first request in the partition, because one round takes all requests.
fn finds_idle(partition: &PartitionKey, state: &mut StoredState) -> bool {
    state.partitions.get_mut(partition).is_some_and(|partition| std::mem::take(&mut partition.is_idle))
}

/// Updates the state for the members after this one. Returns the turn of this request.
fn take(admitted: &Admitted<'_>, state: &mut StoredState) -> u64 {
    let Admitted { member, partition, .. } = admitted;
    let Request { subject, target, .. } = &member.request;
    if (admitted.takes_seat() || admitted.adopted.is_some())
        && let Some(seats) = state.targets.get_mut(target).and_then(|target| target.seats.as_mut())
    {
        seats.used += 1;
    }
    let access = |status| Access {
        status,
        operation: member.operation.clone(),
        version: 0,
        granted: GrantChange::default(),
        expires_at: None,
        underway: None,
        is_gone: false,
        unmerged_grant: None,
        failed_grant: None,
    };
    state.accesses.extend(admitted.to().map(|status| ((subject.clone(), target.clone()), access(status))));
    let backlog = state.backlogs.entry((member.principal.clone(), partition.clone())).or_default();
    backlog.waiting += 1;
    backlog.last_turn += 1;
    backlog.last_turn
}
