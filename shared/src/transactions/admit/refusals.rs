//! Decides which refusals keep their idempotency key (invariant I10).
//!
//! A key keeps its answer. Only an answer that invites a retry may change, and never over a later item of its call.
//!
//! - A revoke finds no access, and the person is granted it later. The repeated revoke must not remove that access.
//! - An item finds its place held, and the next item of the call sets that place. The repeated call must not undo the later item. So the
//!   later item *overtakes* the earlier one, whose refusal is stored in the same transaction.
//!
//! Guard: the key is new.

use std::collections::{BTreeMap, BTreeSet};

use api::problems::Conflict;
use model::request::{ChangedPlace, Request, Writes};
use model::state::{AccessStatus, Action};

use super::stored_state::{FirstAnswer, StoredState};
use super::{AdmitOutcome, Member, Terms};
use crate::error::StoreError;

impl AdmitOutcome {
    /// What the refusal means for its caller. `None`: it is no conflict with the stored state, so the caller may correct or repeat its call.
    pub fn conflict(&self, action: Action) -> Option<Conflict> {
        match self {
            Self::BindingHeld { status, .. } => {
                let is_so = match action {
                    Action::Revoke => status.is_none_or(AccessStatus::is_reappliable),
                    Action::Grant | Action::Change => *status == Some(AccessStatus::Active),
                };
                Some(if is_so { Conflict::AlreadySo } else { Conflict::TryLater })
            }
            Self::StaleSequence { is_merged, .. } | Self::PartlyLate { is_merged, .. } => {
                Some(if *is_merged { Conflict::Refused } else { Conflict::TryLater })
            }
            Self::ProposalOpen { .. } | Self::SeatsExhausted { .. } | Self::PlaceHeld { .. } => Some(Conflict::TryLater),
            Self::TargetClosed | Self::PartitionClosed { .. } | Self::ProposalEnded { .. } => Some(Conflict::Refused),
            _ => None,
        }
    }
}

/// What a request is about. Only items with a common topic can undo each other.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// Both names are folded.
    Access {
        subject: String,
        target: String,
    },
    File(String),
}

pub fn topics_of(request: &Request) -> Vec<Topic> {
    match changed_by(request) {
        Some(writes) => writes.paths().into_iter().map(|path| Topic::File(path.to_owned())).collect(),
        None => vec![Topic::Access { subject: request.subject.folded(), target: request.target.folded() }],
    }
}

/// `None`: the request is for an access.
fn changed_by(request: &Request) -> Option<&Writes> {
    match &request.change {
        Some(change) if request.action == Action::Change => Some(change.writes()),
        _ => None,
    }
}

/// The positions of a part of a call, with those of the earlier refused items of the same topics, in ascending order. If a call is
/// admitted in parts, each part must take these items along, so that it can store their keys.
pub fn with_earlier_refusals(part: &[usize], topics_at: impl Fn(usize) -> Vec<Topic>, is_refused: impl Fn(usize) -> bool) -> Vec<usize> {
    let mut positions: BTreeSet<usize> = part.iter().copied().collect();
    let end = positions.last().copied().unwrap_or(0);
    let refused: Vec<usize> = (0..end).filter(|at| !positions.contains(at) && is_refused(*at)).collect();
    if refused.is_empty() {
        return part.to_vec();
    }

    let mut last_items: BTreeMap<Topic, usize> = BTreeMap::new();
    for &at in part {
        last_items.extend(topics_at(at).into_iter().map(|topic| (topic, at)));
    }
    let has_later_item = |at: &usize| topics_at(*at).iter().any(|topic| last_items.get(topic).is_some_and(|last| last > at));
    positions.extend(refused.into_iter().filter(has_later_item));
    positions.into_iter().collect()
}

/// An item that has succeeded in this transaction.
struct Success<'m> {
    request: &'m Request,
    /// `None`: it was already so.
    answer: Option<FirstAnswer>,
}

/// Turns each refusal that must not change into [`AdmitOutcome::Kept`], and adds its key to the writes.
pub(super) fn keep(members: &[Member], answers: &mut [AdmitOutcome], state: &mut StoredState, terms: Terms) -> Result<(), StoreError> {
    if answers.iter().all(AdmitOutcome::is_recorded) {
        return Ok(());
    }
    let recorded = members.iter().zip(&*answers).filter(|(_, answer)| answer.is_recorded());
    let mut used_keys: BTreeSet<_> = recorded.map(|(member, _)| (&member.principal, &member.key)).collect();

    let mut later_items: BTreeMap<Topic, Vec<Success<'_>>> = BTreeMap::new();
    // Muster decides its own requests from the present state each time.
    for (member, answer) in members.iter().zip(answers).rev().filter(|(member, _)| member.caller.is_some()) {
        let request = &member.request;
        let topics = linked_topics(request, state);
        let conflict = answer.conflict(request.action);
        // The stored access may differ from the branch. The member comes again after the branch was read.
        let is_already_so = conflict == Some(Conflict::AlreadySo) && !terms.doubts_stored_names;
        let accepted = accepted_now(member, answer, state);

        if !answer.is_recorded() {
            let is_final = is_already_so || conflict == Some(Conflict::Refused);
            let mut successes = topics.iter().filter_map(|topic| later_items.get(topic)).flatten();
            let overtaking = successes.find(|later| could_undo(request, later.request, state));
            if (is_final || overtaking.is_some()) && used_keys.insert((&member.principal, &member.key)) {
                state.revoke_keys.add_refusal(member, overtaking.and_then(|later| later.answer.as_ref()), serde_json::to_string(answer)?);
                *answer = AdmitOutcome::Kept { refusal: Box::new(answer.clone()), is_duplicate: false };
            }
        }

        if terms.is_one_call && (accepted.is_some() || is_already_so) {
            for topic in topics {
                later_items.entry(topic).or_default().push(Success { request, answer: accepted.clone() });
            }
        }
    }
    Ok(())
}

/// As [`topics_of`], but the linked names of a person give the same topic.
fn linked_topics(request: &Request, state: &StoredState) -> Vec<Topic> {
    let linked = |topic| match topic {
        Topic::Access { subject, target } => Topic::Access { subject: state.persons.main_name(&subject), target },
        file @ Topic::File(_) => file,
    };
    topics_of(request).into_iter().map(linked).collect()
}

/// For two requests with a common topic. Changes must also share their partition and a place.
fn could_undo(earlier: &Request, later: &Request, state: &StoredState) -> bool {
    let Some((own, other)) = changed_by(earlier).zip(changed_by(later)) else { return true };
    let shares_place = places(own).any(|(path, place)| places(other).any(|(other_path, later)| path == other_path && place.touches(later)));
    shares_place && state.route(earlier, &earlier.target).ok() == state.route(later, &later.target).ok()
}

fn places(writes: &Writes) -> impl Iterator<Item = (&String, ChangedPlace<'_>)> {
    let whole = writes.files.iter().map(|file| (&file.path, ChangedPlace(None)));
    whole.chain(writes.edits.iter().map(|file| (&file.path, ChangedPlace(Some(&file.edit)))))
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
