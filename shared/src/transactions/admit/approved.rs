//! The admission of requests after their last approvals. The caller's transaction writes the rows.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use model::ids::{OperationId, PartitionKey, ProposalId, SubjectId};
use model::moment::Moment;
use model::proposal::Ending;
use model::request::Request;
use model::rules::Clearance;
use model::state::Action;

use super::decide::Cleared;
use super::marks::Continued;
use super::steps::{self, Decided, completed, decide};
use super::stored_state::StoredState;
use super::{Admission, AdmitOutcome, Member, Terms, read, write};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::tx::Tx;

pub(crate) struct Approved<'p> {
    pub member: Member,
    pub proposal: &'p ProposalId,
    pub opened_at: Moment,
    /// The partition whose owners have approved.
    pub partition: &'p PartitionKey,
    /// The last request for the access when the proposal was opened.
    pub follows: Option<&'p OperationId>,
    pub requester: Option<SubjectId>,
    pub clearance: Clearance,
}

/// Why a proposal ends without an admission.
pub(crate) type NotAdmitted = (Ending, String);

pub(crate) struct AdmittedTogether {
    /// By the ids of the members.
    pub results: BTreeMap<OperationId, Result<Admission, NotAdmitted>>,
    pub rows: Vec<Statement>,
}

/// Admits the requests together, so that no round takes only some of them.
pub(crate) async fn admit_approved(tx: &mut Tx<'_>, mut all: Vec<Approved<'_>>, terms: Terms) -> Result<AdmittedTogether, StoreError> {
    let mut results = BTreeMap::new();
    while !all.is_empty() {
        let members: Vec<Member> = all.iter().map(|one| one.member.clone()).collect();
        let mut state = read::stored_state(tx, &members, &AtomicBool::new(true)).await?;
        // The only open proposals of these accesses are the approved ones.
        state.proposals.clear();
        for one in &all {
            let continued = Continued::Proposal { id: OperationId::parse(one.proposal.as_str())?, opened_at: one.opened_at };
            state.marks.continue_from(&one.member.operation, continued);
        }
        let members = completed(&members, &state)?;

        for (one, member) in all.iter().zip(members.iter()) {
            results.extend(one.obstacle(&member.request, &state).map(|why| (member.operation.clone(), Err(why))));
        }
        all.retain(|one| !results.contains_key(&one.member.operation));
        if all.len() < members.len() {
            // The state knows each member by its position.
            continue;
        }

        let Decided { answers, mut admitted } = decide(&members, &mut state, terms)?;
        let mut next = admitted.iter_mut();
        for (one, answer) in all.into_iter().zip(answers) {
            let result = match answer {
                AdmitOutcome::Admitted(admission) => {
                    let entered = next.next().ok_or_else(|| StoreError::corrupt("an approved request was admitted before"))?;
                    entered.cleared = Cleared { requester: one.requester, clearance: Some(one.clearance) };
                    Ok(admission)
                }
                AdmitOutcome::TargetClosed => Err((Ending::TargetClosed, "ask an operator".into())),
                refusal => Err((Ending::NotAdmitted, because(refusal))),
            };
            results.insert(one.member.operation, result);
        }
        let rows = if admitted.is_empty() { Vec::new() } else { steps::rows(&admitted, &state, write::Beside::default())? };
        return Ok(AdmittedTogether { results, rows });
    }
    Ok(AdmittedTogether { results, rows: Vec::new() })
}

impl Approved<'_> {
    /// What has changed since the proposal, so that its approvals do not cover the result any more.
    fn obstacle(&self, request: &Request, state: &StoredState) -> Option<NotAdmitted> {
        // All partitions of a branch have the same owners, so a change may follow its folder.
        let is_on_branch = state.siblings_of(&request.target).iter().any(|one| one.key == *self.partition);
        if !is_on_branch && state.targets.get(&request.target).is_some_and(|target| target.partition != *self.partition) {
            return Some((Ending::NotAdmitted, "the target is in another partition now".into()));
        }
        let last = state.accesses.get(&(request.subject.clone(), request.target.clone())).map(|access| &access.operation);
        if request.action == Action::Grant && last != self.follows {
            return Some((Ending::AccessChanged, "ask again if the access is still needed".into()));
        }
        None
    }
}

pub(super) fn because(refusal: AdmitOutcome) -> String {
    match refusal {
        AdmitOutcome::SeatsExhausted { capacity, used } => format!("the target has {capacity} seats, and {used} are used"),
        AdmitOutcome::PathRefused { problems } => problems.join("; "),
        AdmitOutcome::FieldRefused { sentence, .. } => sentence,
        AdmitOutcome::StaleSequence { operation, .. } => format!("the later change {operation} has set its places"),
        AdmitOutcome::PartlyLate { operation, .. } => {
            format!("the later change {operation} has landed, and the rest of this one cannot land alone")
        }
        AdmitOutcome::PlaceHeld { hold, .. } => hold,
        AdmitOutcome::TooManyWaiting { waiting_max } => format!("the requester has {waiting_max} waiting requests, which is the limit"),
        AdmitOutcome::PartitionClosed { .. } => "an operator has closed the partition".into(),
        AdmitOutcome::BindingHeld { .. } => "the state of the access does not allow this request".into(),
        other => format!("the admission answered {}", other.name()),
    }
}
