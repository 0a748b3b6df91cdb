//! Adds `unknown_subject` and `unknown_target` to the refusal of a revoke, because a misspelt name finds no access either.
//!
//! The rules judge a request before its access is looked at. So only a caller who may revoke this subject's access gets this refusal.

use adapters::problem::Problem;
use model::ids::{SubjectId, TargetKey};
use model::state::Action;
use shared::read::spellings::{unknown_subjects, unknown_targets};

use crate::AdmitState;
use crate::web::problems;

/// If the read fails, the refusals become its error. Without the member, a caller would take a misspelt name for a success.
pub(crate) async fn mark(state: &AdmitState, mut refusals: Vec<(Action, &SubjectId, &TargetKey, &mut Problem)>) {
    refusals.retain(|(action, _, _, problem)| *action == Action::Revoke && problem.kind == problems::BINDING_HELD);
    let subjects: Vec<&SubjectId> = refusals.iter().map(|(_, subject, _, _)| *subject).collect();
    let targets: Vec<&TargetKey> = refusals.iter().map(|(_, _, target, _)| *target).collect();
    let subjects = unknown_subjects(&state.store, &subjects).await;
    let targets = unknown_targets(&state.store, &targets).await;

    for (_, subject, target, problem) in refusals {
        *problem = match (&subjects, &targets) {
            (Ok(subjects), Ok(targets)) => {
                problem.clone().with("unknown_subject", subjects.contains(subject)).with("unknown_target", targets.contains(target))
            }
            (Err(error), _) | (_, Err(error)) => problems::store(error),
        };
    }
}
