//! Adds `unknown_subject` to the refusal of a revoke, because a misspelt name finds no access either.
//!
//! The rules judge a request before its access is looked at. So only a caller who may revoke this subject's access gets this refusal.

use adapters::problem::Problem;
use model::ids::SubjectId;
use model::state::Action;
use shared::read::spellings::unknown_subjects;

use crate::AdmitState;
use crate::web::problems;

/// If the read fails, the refusals become its error. Without the member, a caller would take a misspelt name for a success.
pub(crate) async fn mark(state: &AdmitState, mut refusals: Vec<(Action, &SubjectId, &mut Problem)>) {
    refusals.retain(|(action, _, problem)| *action == Action::Revoke && problem.kind == problems::BINDING_HELD);
    let subjects: Vec<&SubjectId> = refusals.iter().map(|(_, subject, _)| *subject).collect();
    let unknown = unknown_subjects(&state.store, &subjects).await;

    for (_, subject, problem) in refusals {
        *problem = match &unknown {
            Ok(unknown) => problem.clone().with("unknown_subject", unknown.contains(subject)),
            Err(error) => problems::store(error),
        };
    }
}
