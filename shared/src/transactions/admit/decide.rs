//! The parts of the decision about a new request: pure functions of the rows that were read.

use api::accesses::ReturningAccess;
use model::decide::values::order::Mark;
use model::ids::{OperationId, PartitionKey, SubjectId};
use model::moment::Moment;
use model::request::{Change, GrantChange, PathRow, Request};
use model::rules::rights::Rights;
use model::rules::{Clearance, Rule};
use model::state::{AccessStatus, Action, OperationStatus};

use super::checks::judge;
use super::marks::Position;
use super::revoke_keys::is_callers_revoke;
use super::stored_state::{Access, StoredState};
use super::{Admission, AdmitOutcome, Member, Terms, proposing};
use crate::access::Asked;
use crate::error::StoreError;
use crate::outbox::PublishedRequest;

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
    pub fn created_at(&self, now: Moment) -> Moment {
        self.position.as_ref().map_or(now, |position| position.admitted_at)
    }

    /// Whether its target needs one more seat.
    pub fn takes_seat(&self) -> bool {
        self.member.request.action == Action::Grant && !holds_seat(self.from.as_ref())
    }

    /// Whether it is a grant that changes an access in force.
    pub fn changes(&self) -> bool {
        self.member.request.action == Action::Grant && self.from.as_ref().is_some_and(Access::is_changeable)
    }

    /// What returns after this grant, if it starts now.
    fn afterwards(&self, now: Moment) -> Box<[ReturningAccess]> {
        let Some(grant) = self.change.as_grant().filter(|grant| grant.is_temporary) else { return Box::default() };
        let request = &self.member.request;
        let end = request.expires_at.or(request.end(now)).map(Moment::to_rfc3339);
        ReturningAccess::all_after(grant, end.as_deref(), request.subject.as_str(), request.target.as_str()).into()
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

/// Checks a request against its access, its target and its partition.
pub(super) fn checked<'m>(
    member: &'m Member,
    is_proposal: bool,
    state: &mut StoredState,
    terms: Terms,
) -> Result<Admitted<'m>, AdmitOutcome> {
    if state.has_changed_for(member) {
        return Err(AdmitOutcome::AccessChanged);
    }
    if let Some(reason) = state.unclear_names.get(&member.operation) {
        return Err(AdmitOutcome::PathRefused { problems: vec![reason.clone()] });
    }
    if member.request.action != Action::Change {
        state.proposals.check_slot(member)?;
    }
    match judge(member, state, terms) {
        Ok(admitted) if is_proposal && is_in_no_file(&admitted, state) => Err(AdmitOutcome::TargetInNoFile),
        // There is no access to revoke, but an approval must not give it later.
        Err(held @ AdmitOutcome::BindingHeld { status, .. })
            if is_callers_revoke(member) && status.is_none_or(AccessStatus::is_reappliable) =>
        {
            Err(state.proposals.end_open(member).map_or(held, |proposal| AdmitOutcome::RevokedProposal { proposal }))
        }
        judged => judged,
    }
}

/// The marks of a change, if the rules of order let it in. A grant or a revoke has none.
pub(super) fn ordered(admitted: &Admitted<'_>, is_proposal: bool, state: &mut StoredState) -> Result<Vec<Mark>, AdmitOutcome> {
    if admitted.member.request.action != Action::Change {
        return Ok(Vec::new());
    }
    let siblings = state.siblings.get(&admitted.member.request.target).map_or(&[][..], Vec::as_slice);
    state.marks.follow_folders(admitted, siblings);
    let has_rules = state.partitions.get(&admitted.partition).is_some_and(|partition| partition.has_rules);
    let marks = state.marks.draft(admitted, is_proposal, has_rules, state.now, state.secrets(&admitted.partition));
    if !has_rules && let Some(caller) = &admitted.member.caller {
        state.marks.check_holds_of_others(&marks, &Rights::without_rules(caller))?;
    }
    state.marks.check(&marks, admitted.member)?;
    if is_proposal {
        state.proposals.check_number(admitted.member)?;
    }
    Ok(marks)
}

/// Opens a proposal for the request.
pub(super) fn propose(
    one: Admitted<'_>,
    marks: Vec<Mark>,
    rule: &Rule,
    state: &mut StoredState,
    terms: Terms,
) -> Result<AdmitOutcome, StoreError> {
    let now = state.now;
    let mut outcome = proposing::open(&one, marks, rule, state, now)?;
    if let AdmitOutcome::Proposed(proposed) = &mut outcome {
        proposed.afterwards = one.afterwards(now);
        if terms.asks_rounds && state.marks.is_first(&one) {
            proposed.asks_round = Some(one.partition);
        }
    }
    Ok(outcome)
}

/// Lets the request in. The members after it meet its marks, its access and its seat.
pub(super) fn enter(one: &mut Admitted<'_>, marks: Vec<Mark>, state: &mut StoredState, terms: Terms) -> Admission {
    let member = one.member;
    if member.request.action == Action::Change {
        proposing::end_met(member, &marks, state);
        one.position = state.marks.add_request(marks, member);
    } else {
        state.proposals.end_open(member);
    }
    one.turn = take(one, state);
    one.asks_round = terms.asks_rounds && finds_idle(&one.partition, state);
    let needs_head = terms.asks_rounds && state.marks.is_first(one);
    // The round closes the merge request that has the overtaken grant.
    let stops_batch =
        terms.asks_rounds && one.from.as_ref().and_then(|from| from.underway.as_ref()).is_some_and(|grant| grant.is_in_batch());
    let asks_round = (one.asks_round || needs_head || stops_batch).then(|| one.partition.clone());
    let created_at = one.created_at(state.now).to_rfc3339();
    Admission {
        asks_round,
        afterwards: one.afterwards(state.now),
        ..Admission::new(member.operation.clone(), OperationStatus::Waiting, created_at)
    }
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
