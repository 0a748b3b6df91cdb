//! Refuses the requests of a person who is locked out. Such a person also gets no grant, not even from an operator.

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
    let is_of_caller = member.caller.is_some() && counts_subject(member.request.action, member.is_operator);
    (is_of_caller || super::due_return::is_return(member)).then(|| Party::named(member.request.subject.as_str()))
}

/// Whether the lock-out of its subject refuses a caller's request, or the approval of that request.
pub(super) fn counts_subject(action: Action, is_operator: bool) -> bool {
    match action {
        Action::Grant => true,
        Action::Change => !is_operator,
        Action::Revoke => false,
    }
}

/// The parties whose lock-outs refuse a member. Of Muster's own requests, only a grant after a revoke has one.
pub(super) fn parties(members: &[Member]) -> BTreeSet<Party> {
    members.iter().flat_map(|member| caller(member).into_iter().chain(subject(member))).collect()
}

pub(super) fn check(member: &Member, state: &StoredState) -> Result<(), AdmitOutcome> {
    let reason = if caller(member).iter().any(|party| state.locked.contains(party)) {
        LOCKED_OUT.to_owned()
    } else if subject(member).is_some_and(|party| state.locked.contains(&party)) {
        format!("{} was offboarded; if the person is back, an operator must run `muster unlock` first", member.request.subject)
    } else {
        return Ok(());
    };
    Err(AdmitOutcome::not_allowed(reason))
}

/// Fails if a party was locked out after the read, or has lost a link.
pub(super) fn guards(members: &[Member], state: &StoredState) -> Vec<Statement> {
    let free = &parties(members) - &state.locked;
    if free.is_empty() {
        return Vec::new();
    }
    expect_none_locked(&free).into_iter().chain(super::linked::guard(state)).collect()
}
