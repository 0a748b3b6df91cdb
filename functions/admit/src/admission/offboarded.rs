//! Removes the approvers who are locked out from the answers that are proposals, because these persons cannot decide.

use api::admissions::Admitted;
use shared::read::standing::locked_out;

use crate::AdmitState;

/// The proposals are already stored, so after a failed read the answers stay as they are.
pub(crate) async fn remove_approvers(state: &AdmitState, answers: Vec<&mut Admitted>) {
    let mut lists = Vec::new();
    for answer in answers {
        if let Admitted::Proposal(proposal) = answer {
            lists.push(&mut proposal.approvers);
        }
    }

    let names: Vec<&str> = lists.iter().flat_map(|approvers| approvers.iter().map(String::as_str)).collect();
    let locked = locked_out(&state.store, &names).await.unwrap_or_default();
    for approvers in lists {
        approvers.retain(|approver| !locked.contains(approver));
    }
}
