//! Checks a grant, and finds its change.

use model::access_layout::AccessLayout;
use model::decide::admit::wanted::base_on_own_files;
use model::ids::Principal;
use model::input_error::InputError;
use model::request::{Change, Earlier, GrantChange, Request, can_expire, is_same, replace};
use model::state::AccessStatus;

use super::{Routed, refused, refused_input};
use crate::transactions::admit::decide::{Admitted, holds_seat};
use crate::transactions::admit::kept::has_same_role;
use crate::transactions::admit::stored_state::{Access, Partition, Seats};
use crate::transactions::admit::{AdmitOutcome, Member};

const CONTENT_UNKNOWN: &str = "the access exists, but the changes of its grant are not stored, so Muster cannot compare or change it; \
    revoke it with the changes that remove it in \"change\", and then grant it again";

const EARLIER_END: &str = "this role is temporary, and an earlier state returns after it. An earlier end may mean the role or the whole \
    access. To end only the role, grant the earlier role again with its own end, or with \"never\". To end the whole access, grant the \
    earlier role with the new end";

pub(super) fn judge<'m>(routed: Routed<'m, '_>, own: Option<&GrantChange>) -> Result<Admitted<'m>, AdmitOutcome> {
    let Routed { member, state, target, access, .. } = routed;
    let request = &member.request;
    // A return gives no new access. Without it, the expiry would also take the permanent role.
    if !is_restore(member) {
        routed.check_open_target()?;
    }
    if let Some(Seats { capacity, used }) = target.seats.filter(|seats| seats.used >= seats.capacity && !holds_seat(access)) {
        return Err(AdmitOutcome::SeatsExhausted { capacity, used });
    }
    let partition = routed.accepting_partition()?;
    if let Some(ended) = access.filter(|access| access.needs_sweep_before(request, state.now)) {
        // The answer ACTIVE would tell the caller that the person has the access.
        return Err(AdmitOutcome::BindingHeld { status: Some(AccessStatus::Revoking), operation: Some(ended.operation.clone()) });
    }
    if request.expires_at.is_some_and(|at| at <= state.now) {
        return Err(AdmitOutcome::ExpiresInThePast);
    }
    if !is_restore(member) && access.is_some_and(Access::has_unknown_content) {
        // The answer ACTIVE would tell the caller that the access is as the request wants it.
        return Err(refused(vec![CONTENT_UNKNOWN.into()]));
    }
    // An access that is gone gets no earlier state back.
    let is_allowed = if is_restore(member) { access.is_some_and(Access::is_changeable) } else { access.is_none_or(Access::takes_grant) };
    if !is_allowed {
        return Err(routed.held());
    }
    let mut grant = match own {
        Some(own) => own.clone(),
        None => by_layout(&routed, partition).map_err(refused_input)?,
    };
    grant.is_temporary |= request.is_temporary;
    match access {
        Some(access) if access.is_changeable() => grant = replacing(&routed, access, grant, partition)?,
        // A grant that failed or is gone may have left its files.
        Some(access) => base_on_own_files(&mut grant.writes, &access.granted),
        None => {}
    }
    routed.check_paths(&grant.writes, partition)?;
    Ok(routed.admitted(Change::Grant(grant), partition))
}

/// The change of a grant without its own change. The error says what the request lacks.
fn by_layout(routed: &Routed<'_, '_>, Partition { layout, .. }: &Partition) -> Result<GrantChange, InputError> {
    let request = &routed.member.request;
    if layout.listing.is_some() && routed.access.is_some_and(Access::is_changeable) {
        layout.places().check_change(&request.access(), &request.attributes)?;
        return Ok(GrantChange::listed(request.attributes.clone()));
    }
    layout.grant(request)
}

/// Turns the wanted grant into one that replaces the access in force.
fn replacing(routed: &Routed<'_, '_>, access: &Access, wanted: GrantChange, partition: &Partition) -> Result<GrantChange, AdmitOutcome> {
    let request = &routed.member.request;
    let as_listed = if wanted.listed.is_some() { partition.layout.as_listed(&access.granted, request) } else { None };
    let granted = as_listed.as_ref().unwrap_or(&access.granted);
    let has_same_end = access.expires_at == request.expires_at;
    let is_repeated = is_same(granted, &wanted) && has_same_end;
    // Of any other repetition, only a round can tell whether Git still has this grant.
    if is_repeated && (routed.member.caller.is_none() || is_seen_by_reader(&access.granted, request, &partition.layout)) {
        return Err(routed.held());
    }
    if routed.member.caller.is_some() && loses_return(request, access) && has_same_role(request, access, partition) {
        return Err(refused(vec![EARLIER_END.into()]));
    }
    let mut grant = replace(&access.granted, wanted).map_err(refused)?;
    if request.expires_at.is_some() {
        can_expire(&grant.writes).map_err(refused)?;
    }
    if !is_restore(routed.member) {
        // With rules, a state returns only if the completed request says so. Otherwise no approver would have seen that.
        grant.is_temporary |= has_same_end && access.granted.is_temporary && !partition.has_rules;
        grant.earlier = Some(Box::new(Earlier::of(granted, access.expires_at)));
    }
    Ok(grant)
}

/// Whether the reader of the branch notices that a person has taken this grant back. It follows only the entries of the layout.
fn is_seen_by_reader(granted: &GrantChange, request: &Request, layout: &AccessLayout) -> bool {
    let is_entry = match layout.listing {
        Some(_) => granted.listed.is_some() || layout.as_listed(granted, request).is_some(),
        None => granted.writes.files.len() == 1 && granted.writes.edits.is_empty(),
    };
    let places = layout.places();
    is_entry && granted.paths().iter().all(|path| places.is_source(path, None))
}

/// Whether the request ends the access before the state that returns after its temporary role.
fn loses_return(request: &Request, access: &Access) -> bool {
    let Some((end, present_end)) = request.expires_at.zip(access.expires_at) else { return false };
    !request.is_temporary && end < present_end && access.granted.last_after(present_end).is_some()
}

/// Whether Muster itself asks for this grant, to restore the earlier state of an expired access.
fn is_restore(member: &Member) -> bool {
    member.principal == Principal::expiry()
}
