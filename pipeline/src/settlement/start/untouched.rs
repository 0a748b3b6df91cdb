//! Finds, in one comparison for all open batches of a branch, those whose files no new commit has changed.
//!
//! The reader of the branch has stored the commits. The forge gives the ids of the files of all batches, once for each commit.
//! This never ends a batch: in any doubt, the batch gets its own comparison.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::BatchId;
use shared::StoreError;
use shared::read::claim::changes::add_names_to_grants;
use shared::read::settle::batch::{self, Batch};
use shared::read::sweep::branches;
use shared::store::Store;
use shared::transactions::settle::note_look::{Found, NoteLook};

use super::compared_head;
use super::paths::BasePaths;
use crate::contents::exist;
use crate::forge::{PathQuery, ProjectRef};
use crate::relay::{EffectError, Relay};
use crate::surroundings::{Surroundings, checked_files};

/// Each commit costs a call or more. A batch that is further behind gets its own comparison.
const COMMITS_MAX: usize = 10;
/// A small batch must not wait for the many files of a large one.
const PATHS_MAX: usize = 500;
/// The commit of an older batch is compared like any other commit.
const RECENT_US: i64 = 3_600_000_000;

/// A batch fits the head if its paths have the same files in all of these commits.
struct Question {
    batch: BatchId,
    start: String,
    commits: Vec<String>,
    paths: BasePaths,
}

/// Stores which of the batches fit the head, and returns them. The stored commits must end at this head.
pub(super) async fn note(relay: &Relay, project: &ProjectRef, head: &str, batches: &[&Batch]) -> Result<BTreeSet<BatchId>, EffectError> {
    let questions = questions(&relay.store, project, head, batches).await?;

    let paths: BTreeSet<&String> = questions.iter().flat_map(|question| question.paths.all()).collect();
    let queries: Vec<PathQuery> = paths.into_iter().map(|path| PathQuery { path: path.clone(), hash: false }).collect();
    let commits: BTreeSet<&String> = questions.iter().flat_map(|question| &question.commits).collect();
    let mut files = BTreeMap::new();
    for commit in commits {
        match exist(project.at(&*relay.forge, commit), &queries).await {
            Ok(found) => files.insert(commit, found),
            // The cause may be a file of only one batch.
            Err(error) => {
                tracing::warn!(event = "batches_compared_singly", project = project.path, branch = project.target_branch, %error);
                return Ok(BTreeSet::new());
            }
        };
    }

    let mut fitting = BTreeSet::new();
    for question in &questions {
        if question.commits.windows(2).all(|pair| question.paths.are_same(&files[&pair[0]], &files[&pair[1]])) {
            let found = Found::Fit { start_sha: question.start.clone(), target_sha: head.to_owned() };
            let _ = relay.store.run(&NoteLook { batch: question.batch, found }).await?;
            fitting.insert(question.batch);
        }
    }
    Ok(fitting)
}

async fn questions(store: &Store, project: &ProjectRef, head: &str, batches: &[&Batch]) -> Result<Vec<Question>, StoreError> {
    let ProjectRef { path, target_branch, .. } = project;
    let Some(position) = branches::position(store, path, target_branch).await? else { return Ok(Vec::new()) };
    let recent = branches::recent_batches(store, path, target_branch, position.now.plus_us(-RECENT_US)).await?;
    let batch_heads: BTreeSet<String> = recent.into_iter().filter_map(|batch| batch.head_sha).collect();
    let landed = branches::unsettled_batches(store, path, target_branch).await?;

    let mut comparable = Vec::new();
    for batch in batches {
        let (Some(start), Some(compared)) = (&batch.start_sha, compared_head(batch)) else { continue };
        // After a force-push, the stored commits begin again.
        if landed.contains(&batch.id) || !branches::has_commit(store, path, target_branch, start).await? {
            continue;
        }
        let stored = branches::commits_after(store, path, target_branch, compared).await?;
        let Some(commits) = commits_to_compare(&stored, compared, head, &batch_heads) else { continue };

        // A batch that has ended meanwhile may have lost its contents. It cannot be noted as fitting.
        let mut members = batch::kept_contents(store, batch.id).await?;
        add_names_to_grants(store, &mut members).await?;
        comparable.push((batch, start, compared, commits, members));
    }
    let edited = checked_files(comparable.iter().flat_map(|(.., members)| members).map(|(_, change)| change));
    let surroundings = Surroundings::read(store, project, &edited).await?;

    let mut questions = Vec::new();
    let mut path_count = 0;
    for (batch, start, compared, mut commits, members) in comparable {
        let others = surroundings.of(&checked_files(members.iter().map(|(_, change)| change)));
        let Some(paths) = BasePaths::of(&batch.layout.places(), &members, others) else { continue };
        // Only for a value it matters that it has gone away and come back.
        if !members.iter().any(|(_, change)| change.sets_values()) {
            commits.truncate(1);
        }
        if commits.len() > COMMITS_MAX || path_count + paths.all().count() > PATHS_MAX {
            continue;
        }

        path_count += paths.all().count();
        commits.push(compared.to_owned());
        questions.push(Question { batch: batch.id, start: start.clone(), commits, paths });
    }
    Ok(questions)
}

/// The stored commits, the head first. `None`: they do not lead from `compared` to `head`.
///
/// It leaves out the commit of a batch that a merge has brought. That commit was never the head, and has the files of an older start.
fn commits_to_compare(stored: &[(String, Vec<String>)], compared: &str, head: &str, batch_heads: &BTreeSet<String>) -> Option<Vec<String>> {
    let follows_compared = stored.iter().any(|(_, parents)| parents.iter().any(|parent| parent == compared));
    if stored.first()?.0 != head || !follows_compared {
        return None;
    }

    let merged: BTreeSet<&String> = stored.iter().flat_map(|(_, parents)| parents.iter().skip(1)).collect();
    let ids = stored.iter().map(|(id, _)| id);
    Some(ids.filter(|id| !(merged.contains(*id) && batch_heads.contains(*id))).cloned().collect())
}
