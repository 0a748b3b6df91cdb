//! Refuses the requests of a person who is locked out. Only an operator can ask for such a person, but a revoke needs no operator.

use std::collections::BTreeSet;

use model::state::Action;

use super::stored_state::StoredState;
use super::{AdmitOutcome, Member};
use crate::packet::Statement;
use crate::read::standing::{LOCKED_OUT, Party, expect_none_locked};

fn caller(member: &Member) -> Vec<Party> {
    member.caller.iter().flat_map(|caller| Party::of_caller(&member.principal, caller.person.as_ref())).collect()
}

fn subject(member: &Member) -> Option<Party> {
    if super::due_return::is_return(member) {
        return Some(Party::named(member.request.subject.as_str()));
    }
    let is_exempt = member.caller.is_none() || member.is_operator || member.request.action == Action::Revoke;
    (!is_exempt).then(|| Party::named(member.request.subject.as_str()))
}

/// The parties whose lock-outs refuse a member. Of Muster's own requests, only a grant after a revoke has one.
fn parties(members: &[Member]) -> BTreeSet<Party> {
    members.iter().flat_map(|member| caller(member).into_iter().chain(subject(member))).collect()
}

/// The subject of an operator's grant. Its lock-out gives only a warning, so it needs no guard.
fn warned_subject(member: &Member) -> Option<Party> {
    let is_warned = member.caller.is_some() && member.is_operator && member.request.action == Action::Grant;
    is_warned.then(|| Party::named(member.request.subject.as_str()))
}

/// The parties whose lock-outs give a refusal or a warning.
pub(super) fn to_read(members: &[Member]) -> BTreeSet<Party> {
    let mut all = parties(members);
    all.extend(members.iter().filter_map(warned_subject));
    all
}

/// Tells operators which of their grants are for a person who is locked out.
pub(super) fn warn(members: &[Member], answers: &mut [AdmitOutcome], state: &StoredState) {
    for (member, answer) in members.iter().zip(answers) {
        if let AdmitOutcome::Admitted(admission) | AdmitOutcome::Replayed(admission) = answer {
            admission.subject_is_offboarded = warned_subject(member).is_some_and(|party| state.locked.contains(&party));
        }
    }
}

pub(super) fn check(member: &Member, state: &StoredState) -> Result<(), AdmitOutcome> {
    let reason = if caller(member).iter().any(|party| state.locked.contains(party)) {
        LOCKED_OUT.to_owned()
    } else if subject(member).is_some_and(|party| state.locked.contains(&party)) {
        format!("{} was offboarded; only an operator can ask for this person, or end that with `muster unlock`", member.request.subject)
    } else {
        return Ok(());
    };
    Err(AdmitOutcome::NotAllowed { reason })
}

/// Fails if a party was locked out after the read, or has lost a link.
pub(super) fn guards(members: &[Member], state: &StoredState) -> Vec<Statement> {
    let free = &parties(members) - &state.locked;
    if free.is_empty() {
        return Vec::new();
    }
    expect_none_locked(&free).into_iter().chain(super::linked::guard(state)).collect()
}
