//! Reads a branch after an admission, for the changes that have no head yet, and for the comparisons that are due.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use shared::StoreError;
use shared::read::access::comparisons;
use shared::read::sweep::branches;
use shared::transactions::sweep::note_branch::BranchNote;

use super::next::{Goal, OwnFiles};
use super::read::Occasion;
use super::reader::Reader;
use super::stored::{note, places_of, position};
use crate::forge::ProjectRef;
use crate::relay::{EffectError, Relay};

/// After this time, a process leaves further changes to the next admission or sweep, and does its own work.
const READING_FOR_OTHERS: Duration = Duration::from_secs(10);

/// Reads the head while a change has none, and then makes the comparisons that are due. If another process does that already, it returns at
/// once: that process looks for new changes after its read. If the forge does not answer, a later read notes the head.
///
/// # Errors
/// Only if the database did not answer.
pub async fn note_heads(relay: &Relay, project: &ProjectRef) -> Result<(), StoreError> {
    let store = &relay.store;
    let begun = Instant::now();
    let mut has_compared = false;
    while begun.elapsed() < READING_FOR_OTHERS {
        let ProjectRef { path, target_branch, .. } = project;
        let is_unnoted = !branches::unnoted(store, path, target_branch).await?.is_empty();
        let must_compare = !is_unnoted && !has_compared && !comparisons::due(store, path, target_branch, None).await?.is_empty();
        if !is_unnoted && !must_compare {
            break;
        }

        if position(store, project).await?.is_leased || !note(store, project, BranchNote::Leased).await? {
            break;
        }
        let followed = Box::pin(read(relay, project, must_compare)).await;
        has_compared |= must_compare;
        note(store, project, BranchNote::Released).await?;
        match followed {
            Ok(()) => {}
            Err(EffectError::Store(error)) => return Err(error),
            Err(EffectError::Forge(error)) => {
                tracing::warn!(event = "head_not_noted", project = project.path, branch = project.target_branch, %error);
                break;
            }
        }
    }
    Ok(())
}

async fn read(relay: &Relay, project: &ProjectRef, must_compare: bool) -> Result<(), EffectError> {
    let mut reader = Reader::at_head(relay, project, Occasion::Other).await?;
    if !must_compare {
        return Ok(());
    }

    let places = places_of(&relay.store, project).await?;
    let matches = |path: &str| places.iter().any(|places| places.is_source(path, None));
    reader.reach_with_new_paths(Goal::DueTargets(OwnFiles { paths: &BTreeSet::new(), matches: Some(&matches) })).await
}
