//! Decides whether a commit brings one of Muster's batches to the branch. Only Git's ids, parents and trailers count, and no content.

use std::collections::BTreeSet;

use model::ids::{BatchId, ClaimToken};
use model::state::BatchStatus;
use shared::StoreError;
use shared::read::settle::batch;
use shared::read::sweep::branches::{self, RecentBatch};
use shared::store::Store;

use super::Moved;
use crate::forge::Commit;
use crate::forge::trailer::{carries, token_of};

enum Origin {
    /// The commit has only the work of this batch.
    Batch(BatchId),
    /// It has the work of this batch, and perhaps more: a person can amend a commit, or add one to the branch of a batch.
    BatchAndOthers(BatchId),
    Others,
}

/// The batches that the branch has, although the database does not say that they are merged.
#[derive(Debug, Default)]
pub(crate) struct Landed {
    pub unsettled: BTreeSet<BatchId>,
    /// Only those of the listed commits.
    pub failed: BTreeSet<BatchId>,
}

/// Fills `moved.batches` and `moved.own`.
pub(super) async fn identify(store: &Store, moved: &mut Moved<'_>, recent: &[RecentBatch]) -> Result<(), StoreError> {
    for commit in &moved.commits {
        match origin(store, commit, &moved.commits, recent).await? {
            Origin::Batch(batch) => {
                moved.batches.insert(commit.id.clone(), batch);
                moved.own.insert(commit.id.clone());
            }
            Origin::BatchAndOthers(batch) => {
                moved.batches.insert(commit.id.clone(), batch);
            }
            Origin::Others => {}
        }
    }
    Ok(())
}

async fn origin(store: &Store, commit: &Commit, listed: &[Commit], recent: &[RecentBatch]) -> Result<Origin, StoreError> {
    let id = Some(&commit.id);
    if let Some(batch) = recent.iter().find(|batch| batch.head_sha.as_ref() == id || batch.merge_sha.as_ref() == id) {
        let head = listed.iter().find(|listed| batch.head_sha.as_ref() == Some(&listed.id));
        let has_foreign_head = head.is_some_and(|head| !carries(&head.message, &batch.token.hex()));
        let is_pure = batch.head_sha.is_some() && !has_foreign_head;
        return Ok(if is_pure { Origin::Batch(batch.id) } else { Origin::BatchAndOthers(batch.id) });
    }

    let is_merged = |batch: &&RecentBatch| commit.parents.iter().skip(1).any(|parent| batch.head_sha.as_ref() == Some(parent));
    if let Some(batch) = recent.iter().find(is_merged) {
        return Ok(Origin::BatchAndOthers(batch.id));
    }

    // A squash or a rebase keeps only the trailer.
    let Some(token) = token_of(&commit.message).and_then(ClaimToken::from_hex) else { return Ok(Origin::Others) };
    Ok(batch::find_by_token(store, token).await?.map_or(Origin::Others, Origin::BatchAndOthers))
}

pub(crate) async fn landed(store: &Store, moved: &Moved<'_>) -> Result<Landed, StoreError> {
    let stored = branches::unsettled_batches(store, &moved.project.path, &moved.project.target_branch).await?;
    let mut landed = Landed { unsettled: stored.into_iter().collect(), ..Landed::default() };

    let listed: BTreeSet<BatchId> = moved.batches.values().copied().collect();
    for (id, status) in branches::statuses(store, &listed).await? {
        match status {
            BatchStatus::Running | BatchStatus::Blocked => landed.unsettled.insert(id),
            BatchStatus::Failed => landed.failed.insert(id),
            _ => continue,
        };
    }
    Ok(landed)
}
