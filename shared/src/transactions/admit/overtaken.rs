//! A refused item of a batch call, if Muster accepts a later item of that call for the same access.
//!
//! A refusal usually stores no key. But the later item changes the access, so a repeated call could admit the refused item, and undo the
//! later one. So the transaction that accepts the later item also stores the earlier key with its refusal.
//!
//! Guard: that key is new.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::RequestKey;
use model::request::Request;
use model::state::Action;

use super::stored_state::{FirstAnswer, StoredState};
use super::{AdmitOutcome, Member};
use crate::error::StoreError;

/// The folded subject and the folded target.
pub type FoldedAccess = (String, String);

/// `None`: a change has no access. The rules of order decide about it.
pub fn access_of(request: &Request) -> Option<FoldedAccess> {
    (request.action != Action::Change).then(|| (request.subject.folded(), request.target.folded()))
}

/// The positions of a part of a call, with those of the earlier refused items for the same accesses, in ascending order. If a call is
/// admitted in parts, each part must take these items along, so that it can store their keys.
pub fn with_earlier_refusals(
    part: &[usize],
    access_at: impl Fn(usize) -> Option<FoldedAccess>,
    is_refused: impl Fn(usize) -> bool,
) -> Vec<usize> {
    let mut positions: BTreeSet<usize> = part.iter().copied().collect();
    let end = positions.last().copied().unwrap_or(0);
    let refused: Vec<usize> = (0..end).filter(|at| !positions.contains(at) && is_refused(*at)).collect();
    if refused.is_empty() {
        return part.to_vec();
    }

    let last_items: BTreeMap<FoldedAccess, usize> = part.iter().filter_map(|at| Some((access_at(*at)?, *at))).collect();
    let has_later_item = |at: &usize| access_at(*at).and_then(|access| last_items.get(&access)).is_some_and(|last| last > at);
    positions.extend(refused.into_iter().filter(has_later_item));
    positions.into_iter().collect()
}

/// Turns the refusal of each overtaken member into [`AdmitOutcome::Overtaken`], and adds its key to the writes.
pub(super) fn keep_refusals(members: &[Member], answers: &mut [AdmitOutcome], state: &mut StoredState) -> Result<(), StoreError> {
    let recorded = members.iter().zip(&*answers).filter(|(_, answer)| answer.is_recorded());
    let used_keys: BTreeSet<&RequestKey> = recorded.map(|(member, _)| &member.key).collect();

    let mut later_items: BTreeMap<FoldedAccess, FirstAnswer> = BTreeMap::new();
    for (member, answer) in members.iter().zip(answers).rev() {
        let Some((subject, target)) = access_of(&member.request) else { continue };
        let access = (state.persons.main_name(&subject), target);

        if let Some(accepted) = accepted_now(member, answer, state) {
            later_items.insert(access, accepted);
        } else if let Some(later) = later_items.get(&access)
            && !used_keys.contains(&member.key)
        {
            state.revoke_keys.add_overtaken(member, later, serde_json::to_string(answer)?);
            *answer = AdmitOutcome::Overtaken { refusal: Box::new(answer.clone()), is_duplicate: false };
        }
    }
    Ok(())
}

/// The request or the proposal that this transaction gives the member. A key of an earlier call overtakes nothing.
fn accepted_now(member: &Member, answer: &AdmitOutcome, state: &StoredState) -> Option<FirstAnswer> {
    let has_new_key = state.revoke_keys.is_new(member);
    match answer {
        AdmitOutcome::Admitted(own) => Some(FirstAnswer::Request(own.clone())),
        AdmitOutcome::Replayed(met) if has_new_key => Some(FirstAnswer::Request(met.clone())),
        AdmitOutcome::Proposed(own) if !own.is_duplicate => Some(FirstAnswer::Proposal(own.proposal.clone())),
        AdmitOutcome::RevokedProposal { proposal } if has_new_key => Some(FirstAnswer::Proposal(proposal.clone())),
        _ => None,
    }
}
