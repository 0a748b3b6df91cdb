//! Adds the lock-outs to the answers that are proposals. An approver who is locked out cannot decide. And an operator learns that a grant is
//! for such a person. For an admitted request, the admission has read that already, once for its whole group.

use api::admissions::Admitted;
use model::ids::SubjectId;
use model::state::Action;
use shared::read::standing::locked_out;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Rights;

/// The proposals are already stored, so after a failed read the answers stay as they are.
pub(crate) async fn mark(state: &AdmitState, caller: &Caller, answers: Vec<(Action, &SubjectId, &mut Admitted)>) {
    let is_told = |action: Action| Rights::without_rules(&caller.identity).operates() && action == Action::Grant;
    let mut names = Vec::new();
    for (action, subject, answer) in &answers {
        if let Admitted::Proposal(proposal) = &**answer {
            names.extend(proposal.approvers.iter().map(String::as_str));
            if is_told(*action) {
                names.push(subject.as_str());
            }
        }
    }
    let locked = locked_out(&state.store, &names).await.unwrap_or_default();
    for (action, subject, answer) in answers {
        if let Admitted::Proposal(proposal) = answer {
            proposal.subject_is_offboarded = is_told(action) && locked.contains(subject.as_str());
            proposal.approvers.retain(|approver| !locked.contains(approver));
        }
    }
}
