//! The checks that every request must pass, and the change that it makes.

use super::decide::{Admitted, Cleared, holds_seat};
use super::stored_state::{Access, Partition, Seats, StoredState, Underway};
use super::{AdmitOutcome, Member};
use crate::decide::belongs::{access_paths, others_paths};
use crate::decide::wanted::{path_problems, removing, wanted};
use crate::ids::{OperationId, PartitionKey, Principal};
use crate::moment::Moment;
use crate::request::{Change, Earlier, Request, can_expire, is_same, replace, undo};
use crate::state::{AccessStatus, Action};

pub(super) fn judge<'m>(member: &'m Member, state: &StoredState, strict_targets: bool) -> Result<Admitted<'m>, AdmitOutcome> {
    let request = &member.request;
    let Some(target) = state.targets.get(&request.target) else { return Err(AdmitOutcome::UnknownTarget) };
    let key = state.route(request, &request.target).map_err(|why| AdmitOutcome::PathRefused { problems: vec![why] })?;
    let partition = state.partitions.get(&key);
    if target.is_new && strict_targets && partition.is_some() {
        return Err(AdmitOutcome::UnknownTarget);
    }
    let access = (request.subject.clone(), request.target.clone());
    if state.changed_while_read.contains(&access) {
        return Err(AdmitOutcome::Preempted);
    }
    let from = state.accesses.get(&access).cloned();
    // A closed target accepts only revokes, and only a grant takes a seat.
    if request.action != Action::Revoke && target.is_closed {
        return Err(AdmitOutcome::TargetClosed);
    }
    if request.action == Action::Grant
        && let Some(Seats { capacity, used }) = target.seats.filter(|seats| seats.used >= seats.capacity && !holds_seat(from.as_ref()))
    {
        return Err(AdmitOutcome::SeatsExhausted { capacity, used });
    }
    let partition = partition.ok_or(AdmitOutcome::PartitionNotConfigured)?;
    if partition.is_closed {
        return Err(AdmitOutcome::PartitionClosed { partition: key });
    }
    if !member.is_operator {
        within_limits(member, &key, partition, state)?;
    }
    if let Some(ended) = from.as_ref().filter(|access| request.action == Action::Grant && access.needs_sweep_before(request, &state.now)) {
        // The answer ACTIVE would tell the caller that the person has the access.
        return Err(AdmitOutcome::BindingHeld { status: Some(AccessStatus::Revoking), operation: Some(ended.operation.clone()) });
    }
    if request.expires_at.is_some_and(|at| at.to_sql() <= state.now) {
        return Err(AdmitOutcome::ExpiresInThePast);
    }
    // A change may have the subject and the target of an access, but has nothing to do with it.
    let from = from.filter(|_| request.action != Action::Change);
    let is_foreign = is_foreign(request, from.as_ref());
    let held = || AdmitOutcome::BindingHeld {
        status: from.as_ref().map(|one| one.status),
        operation: from.as_ref().map(|one| one.operation.clone()),
    };
    if !is_foreign && !allows(member, from.as_ref()) {
        return Err(held());
    }
    let refused = |problems| AdmitOutcome::PathRefused { problems };
    let changed = from.as_ref().filter(|access| request.action == Action::Grant && access.is_changeable());
    let earlier = from.as_ref().filter(|_| changed.is_none()).map(|access| &access.granted);
    let unmerged =
        |access: &Access| if access.has_unfinished_grant() { Some(access.operation.clone()) } else { access.unmerged_grant.clone() };
    let unfinished = from.as_ref().filter(|_| request.action == Action::Revoke).and_then(unmerged);
    let mut change = match &unfinished {
        // That grant has written nothing, unless it is merged later.
        Some(grant) if request.change.is_none() => removing(Change { behind: Some(grant.clone()), ..Change::default() }, &partition.layout),
        _ if changed.is_some() && request.change.is_none() && partition.layout.listing.is_some() => {
            partition.layout.places().check_change(&request.access(), &request.attributes).map_err(|why| refused(vec![why]))?;
            Change::listed(request.attributes.clone())
        }
        _ => wanted(request, &partition.layout, earlier).map_err(refused)?,
    };
    change.is_temporary |= request.is_temporary;
    if let Some(access) = changed {
        let as_listed = change.entries.as_ref().and_then(|_| partition.layout.as_listed(&access.granted, request));
        let granted = as_listed.as_ref().unwrap_or(&access.granted);
        let has_same_end = access.expires_at == request.expires_at.map(Moment::to_sql);
        if is_same(granted, &change) && has_same_end {
            return Err(held());
        }
        change = replace(&access.granted, change).map_err(refused)?;
        if request.expires_at.is_some() {
            can_expire(&change).map_err(refused)?;
        }
        if !is_restore(member) {
            // With rules, no state returns that the request does not ask for: no rule and no approver would have judged it.
            change.is_temporary |= has_same_end && access.granted.is_temporary && !partition.has_rules;
            change.earlier = Some(Box::new(Earlier::of(granted, access.expires_at.as_deref().and_then(Moment::from_sql))));
        }
    }
    if request.action == Action::Revoke && request.change.is_none() && unfinished.is_none() {
        change.behind =
            from.as_ref().filter(|one| one.underway.as_ref().is_some_and(Underway::is_in_batch)).map(|one| one.operation.clone());
    }
    let mut problems = path_problems(request, &change, &partition.allowed_prefixes);
    if request.change.is_some() && !member.is_operator {
        problems.extend(others_paths(request, &change, &partition.layout, &state.neighbours));
    }
    if request.action == Action::Change {
        // For one path, this reason is the more helpful one.
        let accesses = access_paths(&change, &partition.layout);
        problems = if accesses.is_empty() { problems } else { accesses };
    }
    if !problems.is_empty() {
        return Err(AdmitOutcome::PathRefused { problems });
    }
    // If that grant is merged, the revoke undoes it. So the claim must keep other changes of these places out of its batch.
    let undone = unfinished.and(earlier).filter(|_| request.change.is_none()).and_then(|granted| undo(granted).ok());
    let touching = undone.map(|undone| removing(undone, &partition.layout));
    Ok(Admitted {
        member,
        partition: key,
        paths: touching.as_ref().unwrap_or(&change).path_rows(|path| partition.layout.has_entries_in(path)),
        change,
        from,
        asks_round: false,
        turn: 0,
        adopted: is_foreign.then(OperationId::new),
        position: None,
        cleared: Cleared::default(),
    })
}

/// Checks the partition's limits for callers who are not operators. Revokes have no limit.
fn within_limits(member: &Member, key: &PartitionKey, partition: &Partition, state: &StoredState) -> Result<(), AdmitOutcome> {
    let (priority, most) = (u64::from(member.request.priority), partition.priority_max);
    if priority > most {
        let problem = format!("priority {priority} is for operators; in this partition a caller may give 0 to {most}");
        return Err(AdmitOutcome::PathRefused { problems: vec![problem] });
    }
    let waiting = state.backlogs.get(&(member.principal.clone(), key.clone())).map_or(0, |backlog| backlog.waiting);
    if member.request.action != Action::Revoke && waiting >= partition.waiting_max {
        return Err(AdmitOutcome::TooManyWaiting { waiting_max: partition.waiting_max });
    }
    Ok(())
}

fn allows(member: &Member, access: Option<&Access>) -> bool {
    match member.request.action {
        // An access that is gone gets no earlier state back.
        Action::Grant if is_restore(member) => access.is_some_and(Access::is_changeable),
        Action::Grant => access.is_none_or(Access::takes_grant),
        Action::Revoke => access.is_some_and(|access| access.takes_revoke(&member.principal)),
        Action::Change => true,
    }
}

/// Whether Muster itself asks for this grant, to restore the earlier state of an expired access.
fn is_restore(member: &Member) -> bool {
    member.principal == Principal::expiry()
}

/// Whether the request contains its own change, and revokes an access that Muster has not stored or that has ended.
fn is_foreign(request: &Request, access: Option<&Access>) -> bool {
    request.action == Action::Revoke && request.change.is_some() && access.is_none_or(|access| access.status.is_reappliable())
}
