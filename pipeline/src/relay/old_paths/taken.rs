//! Rejects the changes that were sent for a file whose path has another file now.

use model::decide::claim::render::Expelled;
use model::decide::values::order::{CHANGED_BY_OTHERS, Mark};
use shared::read::moves::{self, FileMove};

use super::stopped_by;
use crate::branch;
use crate::forge::{At, ForgeResult};
use crate::past::commits_from;
use crate::relay::{EffectError, Relay};

/// `own`: the marks of the members at paths that a file has left, and that the head has.
pub(super) async fn refused(relay: &Relay, head: At<'_>, own: &[&Mark], gives_up: bool) -> Result<Vec<Expelled>, EffectError> {
    let mut refused: Vec<Expelled> = Vec::new();
    if own.is_empty() {
        return Ok(refused);
    }

    let paths = own.iter().map(|mark| mark.path.as_str()).collect();
    let chains = moves::onwards(&relay.store, &head.project.path, &head.project.target_branch, &paths).await?;
    let arrivals = moves::backwards(&relay.store, &head.project.path, &head.project.target_branch, &paths).await?;
    let places = branch::places_of(&relay.store, head.project).await?;
    for mark in own {
        let chain = chains.get(&mark.path).map(Vec::as_slice).unwrap_or_default();
        let (Some(first), Some(last)) = (chain.first(), chain.last()) else { continue };
        if last.to == mark.path || refused.iter().any(|gone| gone.operation == mark.operation_id) {
            continue;
        }

        if has_moved_back(head, mark, arrivals.get(&mark.path).map(Vec::as_slice).unwrap_or_default(), gives_up).await? {
            continue;
        }
        // Muster has found the move after the admission. Without the commits, that order counts.
        let is_older = was_sent_before(head, mark, first, gives_up).await?.unwrap_or(true);
        if is_older && !branch::moves::has_returned(head, &places, first).await? {
            let moved = last.in_words(&mark.path);
            let reason = stopped_by(&moved, "another file has the old path now");
            refused.push(Expelled { operation: mark.operation_id.clone(), code: CHANGED_BY_OTHERS, reason });
        }
    }
    Ok(refused)
}

/// Whether the file that has the path now had it at the admission too, as after two swaps. `moves`: those of that file, the newest first.
async fn has_moved_back(head: At<'_>, mark: &Mark, moves: &[FileMove], gives_up: bool) -> ForgeResult<bool> {
    if moves.iter().all(|moved| moved.from != mark.path) {
        return Ok(false);
    }
    for moved in moves.iter().rev() {
        let Some(is_older) = was_sent_before(head, mark, moved, gives_up).await? else { break };
        if is_older {
            return Ok(moved.from == mark.path);
        }
    }
    Ok(false)
}

/// `None`: the search of the commits is given up.
async fn was_sent_before(head: At<'_>, mark: &Mark, moved: &FileMove, gives_up: bool) -> ForgeResult<Option<bool>> {
    let Some(noted) = &mark.head_sha else { return Ok(Some(false)) };
    if noted == head.commit || moved.found_at < mark.asked_at {
        return Ok(Some(false));
    }
    if *noted == moved.before_sha {
        return Ok(Some(true));
    }

    Ok(commits_from(head, noted, gives_up).await?.map(|commits| commits.contains(&moved.before_sha)))
}
