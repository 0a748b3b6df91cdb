//! The admission of a request after its last approval. The caller's transaction writes the rows.

use std::sync::atomic::AtomicBool;

use model::ids::{OperationId, PartitionKey, ProposalId, SubjectId};
use model::moment::Moment;
use model::proposal::Ending;
use model::rules::Clearance;
use model::state::Action;

use super::decide::Cleared;
use super::marks::Continued;
use super::steps::{self, Decided, completed, decide};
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

impl Approved<'_> {
    /// The admission with its writes, or why the proposal ends without one.
    pub async fn rows(self, tx: &mut Tx<'_>, terms: Terms) -> Result<Result<(Admission, Vec<Statement>), (Ending, String)>, StoreError> {
        let members = [self.member];
        let mut state = read::stored_state(tx, &members, &AtomicBool::new(true)).await?;
        // The only open proposal of this access is the approved one.
        state.proposals.clear();
        state.marks.continue_from(Continued::Proposal { id: OperationId::parse(self.proposal.as_str())?, opened_at: self.opened_at });
        let members = completed(&members, &state)?;
        let request = &members[0].request;
        // All partitions of a branch have the same owners, so a change may follow its folder.
        let is_on_branch = state.siblings_of(&request.target).iter().any(|one| one.key == *self.partition);
        if !is_on_branch && state.targets.get(&request.target).is_some_and(|target| target.partition != *self.partition) {
            return Ok(Err((Ending::NotAdmitted, "the target is in another partition now".into())));
        }
        let last = state.accesses.get(&(request.subject.clone(), request.target.clone())).map(|access| &access.operation);
        if request.action == Action::Grant && last != self.follows {
            return Ok(Err((Ending::AccessChanged, "ask again if the access is still needed".into())));
        }
        let Decided { mut answers, mut admitted, .. } = decide(&members, &mut state, terms)?;
        Ok(match (answers.pop(), admitted.first_mut()) {
            (Some(AdmitOutcome::Admitted(admission)), Some(one)) => {
                one.cleared = Cleared { requester: self.requester, clearance: Some(self.clearance) };
                Ok((admission, steps::rows(&admitted, &state, write::Beside::default())?))
            }
            (Some(AdmitOutcome::TargetClosed), _) => Err((Ending::TargetClosed, "ask an operator".into())),
            (refusal, _) => Err((Ending::NotAdmitted, refusal.map(because).unwrap_or_default())),
        })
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
