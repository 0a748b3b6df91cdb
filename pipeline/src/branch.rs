//! The reader of each target branch. A push event, a round or the sweep moves its stored position to the head.
//!
//! The position moves together with rows for the work that is left. A row goes only when its step is done, and each step can be repeated.
//! So a reader can stop at any moment, and the next one goes on.

mod accesses;
mod changed;
mod commit_list;
mod failing_files;
mod file;
mod heads;
pub mod late_merges;
mod left;
mod line;
pub mod lost_batches;
mod lost_commits;
pub mod lost_gaps;
mod members;
mod moved;
pub mod moves;
mod next;
mod notes;
pub(crate) mod own;
mod read;
mod reader;
pub mod rewrites;
mod secrets;
mod series;
mod stored;
mod surroundings;
mod unlisted;
pub mod values;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use model::ids::PartitionKey;
use model::moment::Moment;
use shared::read::moves::{FileMove, onwards};
use shared::read::partitions::{Partition, partition};
use shared::read::sweep::branches;
use shared::read::sweep::unread;
use shared::store::Store;
use shared::{BoxFuture, StoreError};

use crate::forge::{ProjectRef, SpareCalls};
use crate::relay::{EffectError, Relay};
pub(crate) use failing_files::{await_failing_files, failing_paths};
pub use file::ChangedFile;
pub use heads::note_heads;
pub(crate) use members::{Followed, follow_members};
pub use moved::Moved;
use next::{Goal, OwnFiles};
pub use read::{Occasion, may_last};
pub use reader::{Reader, tell_unread};
pub use stored::{partitions_of, places_of, position};
pub use surroundings::follow_surroundings;
use values::first::Inventory;

/// Moves the position to the head, and returns it. It looks at no file.
///
/// # Errors
/// If the database or the forge does not answer. The position then stays.
pub fn head<'a>(relay: &'a Relay, project: &'a ProjectRef) -> BoxFuture<'a, Result<String, EffectError>> {
    Box::pin(async move { Ok(read::read(relay, project, Occasion::Other).await?.head) })
}

/// As [`head`], and does the work that is due. It waits for no other process.
///
/// # Errors
/// As [`head`], or if a row has failed.
pub fn catch_up<'a>(relay: &'a Relay, project: &'a ProjectRef) -> BoxFuture<'a, Result<(), EffectError>> {
    Box::pin(async move { Reader::at_head(relay, project, Occasion::Other).await?.catch_up().await })
}

/// As [`catch_up`], but it calls the forge only if a row is due.
///
/// # Errors
/// As [`catch_up`].
pub async fn catch_up_if_behind(relay: &Relay, project: &ProjectRef) -> Result<(), EffectError> {
    let rows = unread::of_branch(&relay.store, &project.path, &project.target_branch).await?;
    let run = next::Run::new(Goal::Due);
    let has_work = rows.iter().any(|row| row.is_due && run.may_take(row));
    if has_work && relay.forge.spare_calls() == SpareCalls::Available { catch_up(relay, project).await } else { Ok(()) }
}

/// As [`head`], and tries all work that is left. This is for an order about the whole branch.
///
/// # Errors
/// As [`head`], or if a file may have moved in a commit that is still unread.
pub fn follow<'a>(relay: &'a Relay, project: &'a ProjectRef) -> BoxFuture<'a, Result<String, EffectError>> {
    reach(relay, project, Goal::Everything)
}

/// As [`head`], and does the work of these files. Their secret patterns may change by that.
///
/// # Errors
/// As [`head`], or if a commit that is still unread may have moved one of them.
pub async fn follow_files(relay: &Relay, project: &ProjectRef, paths: &BTreeSet<String>) -> Result<String, EffectError> {
    reach(relay, project, Goal::Files(OwnFiles { paths, matches: None })).await
}

/// As [`follow_files`], and the history of the files is then up to date.
///
/// # Errors
/// As [`head`], or if one of them is still unread.
pub async fn follow_history(relay: &Relay, project: &ProjectRef, paths: &BTreeSet<String>) -> Result<String, EffectError> {
    reach(relay, project, Goal::History(OwnFiles { paths, matches: None })).await
}

/// As [`follow_history`], also for each unread file that `matches` accepts.
///
/// # Errors
/// As [`follow_history`].
pub async fn follow_history_with(
    relay: &Relay,
    project: &ProjectRef,
    paths: &BTreeSet<String>,
    matches: &(dyn Fn(&str) -> bool + Sync),
) -> Result<String, EffectError> {
    reach(relay, project, Goal::History(OwnFiles { paths, matches: Some(matches) })).await
}

/// Reads the commits that concern these files, also at each later path. Returns the moves of each file that has left its path.
pub(crate) async fn follow_onwards(
    relay: &Relay,
    project: &ProjectRef,
    paths: &BTreeSet<&str>,
) -> Result<BTreeMap<String, Vec<FileMove>>, EffectError> {
    let mut followed: BTreeSet<String> = paths.iter().map(ToString::to_string).collect();
    loop {
        follow_files(relay, project, &followed).await?;
        let chains = onwards(&relay.store, &project.path, &project.target_branch, paths).await?;

        let known = followed.len();
        followed.extend(chains.values().flatten().map(|moved| moved.to.clone()));
        if followed.len() == known {
            return Ok(chains);
        }
    }
}

/// Records the values that the deploy files of a partition have at the head: one part, and more until `stop_at` or until the branch moves.
///
/// # Errors
/// If the database or the forge does not answer. The parts before stay done.
pub async fn take_inventory(relay: &Relay, partition: &Partition, inventory: &mut Inventory, stop_at: Instant) -> Result<(), EffectError> {
    let project = &ProjectRef::of(&partition.settings);
    let (begun_at, head) = if inventory.is_dry_run {
        (Moment::default(), relay.forge.target_head(project).await?)
    } else {
        (position(&relay.store, project).await?.now, follow(relay, project).await?)
    };
    inventory.go_on(relay, partition, head, begun_at, stop_at).await
}

fn reach<'a>(relay: &'a Relay, project: &'a ProjectRef, goal: Goal<'a>) -> BoxFuture<'a, Result<String, EffectError>> {
    Box::pin(async move {
        let mut reader = Reader::at_head(relay, project, Occasion::Other).await?;
        reader.reach_with_new_paths(goal).await?;
        Ok(reader.head)
    })
}

/// [Catches up](catch_up) with each branch. An error is only logged, because each sweep reads again.
pub async fn follow_all(relay: &Relay) {
    match followed(&relay.store).await {
        Ok(all) => {
            for project in &all {
                if let Err(error) = catch_up(relay, project).await {
                    tell_unread(project, &error);
                }
            }
        }
        Err(error) => tracing::warn!(event = "branch_not_checked", %error),
    }
}

/// The branches that have an open partition.
///
/// # Errors
/// The database did not answer.
pub async fn followed(store: &Store) -> Result<Vec<ProjectRef>, StoreError> {
    Ok(branches::followed(store).await?.into_iter().map(|(path, id, branch)| ProjectRef::new(path, id, branch)).collect())
}

/// The stored head. The forge is asked only if there is none, or if a batch was merged after it.
///
/// # Errors
/// As [`head`].
pub async fn stored_head(relay: &Relay, project: &ProjectRef) -> Result<String, EffectError> {
    let position = position(&relay.store, project).await?;
    let recent = branches::recent_batches(&relay.store, &project.path, &project.target_branch, position.read_at).await?;
    match position.head_sha {
        Some(stored) if recent.iter().all(|batch| batch.merge_sha.is_none() || batch.is_followed) => Ok(stored),
        _ => head(relay, project).await,
    }
}

/// The commits after `oldest` up to the [`stored_head`], with their parents, the head first. All stored ones if `oldest` is unknown.
///
/// # Errors
/// As [`head`].
pub async fn commits_after(relay: &Relay, project: &ProjectRef, oldest: &str) -> Result<Vec<(String, Vec<String>)>, EffectError> {
    stored_head(relay, project).await?;
    Ok(branches::commits_after(&relay.store, &project.path, &project.target_branch, oldest).await?)
}

/// The code with which a claimed batch fails, if a read has paused its partition.
pub(crate) async fn stopping_code(store: &Store, key: &PartitionKey) -> Result<Option<&'static str>, StoreError> {
    let Some(found) = partition(store, key).await? else { return Ok(None) };
    if lost_batches::has_paused(&found) {
        return Ok(Some(lost_batches::LOST_BATCHES));
    }
    Ok(rewrites::has_paused(&found).then_some(rewrites::LOST_MERGES))
}
