//! Refuses a change that a round would compare with a file which its sender may not read.
//!
//! The file can belong to another partition, whose rules the transaction of the admission does not read.

use adapters::problem::Problem;
use model::request::Request;
use shared::read::values::read_files::first_forbidden;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::problems;

/// The problem of each request, in their order. For requests without such files, it reads nothing.
pub(super) async fn refusals(state: &AdmitState, caller: &Caller, requests: &[&Request]) -> Vec<Option<Problem>> {
    let mut refusals = vec![None; requests.len()];
    let mut positions = Vec::new();
    let mut changes = Vec::new();
    for (at, request) in requests.iter().enumerate() {
        if let Some(change) = &request.change
            && !change.read_paths().is_empty()
        {
            positions.push(at);
            changes.push((&request.target, change));
        }
    }
    if changes.is_empty() {
        return refusals;
    }

    let forbidden = match Sight::of(state, caller).await {
        Ok(sight) => first_forbidden(&state.store, &sight, &changes).await.map_err(problems::store),
        Err(problem) => Err(problem),
    };

    let refusal = |path: &str| problems::refused(&format!("the change depends on a value of {path}, which you may not read"));
    for (number, at) in positions.into_iter().enumerate() {
        refusals[at] = match &forbidden {
            Ok(paths) => paths[number].as_deref().map(refusal),
            Err(problem) => Some(problem.clone()),
        };
    }
    refusals
}
