//! Finds the changes that a round would compare with a file which their sender may not read.
//!
//! The file can belong to another partition, whose rules the transaction of the admission does not read.

use std::sync::Arc;

use adapters::problem::Problem;
use model::request::{Change, PromotionPart, ValueChange};
use shared::read::values::read_files::first_forbidden;
use shared::transactions::admit::Member;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::problems;

/// Sets the `forbidden_file` of each member. For requests without such files, it reads nothing.
pub(super) async fn mark(state: &AdmitState, caller: &Caller, members: &mut [Member]) -> Result<(), Problem> {
    // The result of a promotion tells about the values of its source, as that of a change tells about its conditions.
    let of_source =
        |part: &PromotionPart| Change::Value(ValueChange { expects: part.places().cloned().collect(), ..ValueChange::default() });
    let sources: Vec<Option<Change>> = members.iter().map(|member| member.request.promotion.as_deref().map(of_source)).collect();

    let mut positions = Vec::new();
    let mut changes = Vec::new();
    for (at, (Member { request, .. }, source)) in members.iter().zip(&sources).enumerate() {
        for change in request.change.iter().chain(source).filter(|change| !change.read_paths().is_empty()) {
            positions.push(at);
            changes.push((&request.target, change));
        }
    }
    if changes.is_empty() {
        return Ok(());
    }

    let sight = Sight::of(state, caller).await?;
    let paths = first_forbidden(&state.store, &sight, &changes).await.map_err(problems::store)?;
    for (at, path) in positions.into_iter().zip(paths) {
        if let Some(path) = path {
            members[at].forbidden_file = Some(Arc::from(path));
        }
    }
    Ok(())
}
