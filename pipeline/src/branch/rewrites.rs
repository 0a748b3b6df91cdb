//! Finds the merged batches that a force-push has removed or changed. Their partition pauses until an operator resumes it.

use api::LOST_MERGES_REASON;
use api::PauseCause;
use model::ids::{BatchId, PartitionKey, Principal};
use model::moment::Moment;
use model::state::Action;
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::admit::rewritten::{ACCEPTED, FOUND, MergedRequest, is_recorded, merged_requests};
use shared::read::partitions::{Partition, partition};
use shared::read::settle::batch;
use shared::read::sweep::branches::{self, RecentBatch};
use shared::store::Store;
use shared::transactions::command::{Change, Command, Concerns, about};
use shared::transactions::operate::pause::{Pause, Rounds, with_earlier};
use shared::transactions::operate::record_command::RecordCommand;

use super::{Moved, lost_batches, partitions_of};
use crate::forge::trailer::carries;
use crate::forge::{Containment, ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};
use crate::settlement::carried;

/// Code of a batch that was claimed before the pause.
pub(super) const LOST_MERGES: &str = "lost_merges";
/// Merges of one partition that a read looks for.
pub(super) const MERGES_MAX: usize = 1_000;
/// A rebase can give new ids to all merges. The contents of this many are compared; for older ones the trailer is enough.
const COMPARED_MAX: usize = 20;

enum Fate {
    /// The branch has its commit, or it was merged into another branch. The same holds for the older batches of its partition.
    Untouched,
    /// Another commit has its work.
    Rebased,
    Lost,
}

/// Whether the partition is paused because of a force-push.
pub fn has_paused(partition: &Partition) -> bool {
    partition.pause_in_force().is_some_and(|pause| pause.cause == PauseCause::LostMerges)
}

pub(super) async fn check(relay: &Relay, moved: &Moved<'_>, recent: &[RecentBatch], skipped: &mut Vec<String>) -> Result<(), EffectError> {
    let is_continued = moved.from.is_some_and(|from| moved.contains(from));
    if !is_continued {
        for partition in partitions_of(&relay.store, moved.project).await? {
            if !check_newest(relay, moved, &partition.key, &[]).await? {
                skipped.push(format!("the older merges of {}", partition.key));
            }
        }
        return Ok(());
    }
    // A merge and the force-push that removes it can both lie between two reads.
    for batch in recent {
        if let Some(merge) = &batch.merge_sha
            && !batch.is_followed
        {
            check_batch(relay, moved, batch.id, merge).await?;
        }
    }
    Ok(())
}

/// Makes the search that a read at this time has left. A later merge says nothing about the earlier ones, and later reads check it.
pub(super) async fn check_until(relay: &Relay, moved: &Moved<'_>, read_at: Moment) -> Result<(), EffectError> {
    let ProjectRef { path, target_branch, .. } = moved.project;
    let recent = branches::recent_batches(&relay.store, path, target_branch, read_at).await?;
    let later: Vec<BatchId> = recent.iter().filter(|batch| batch.ended_at > Some(read_at)).map(|batch| batch.id).collect();

    for partition in partitions_of(&relay.store, moved.project).await? {
        if !check_newest(relay, moved, &partition.key, &later).await? {
            let skipped = format!("the older merges of {}", partition.key);
            tracing::warn!(
                event = "commits_skipped",
                project = path,
                branch = target_branch,
                from = moved.from,
                head = moved.head,
                skipped
            );
        }
    }
    Ok(())
}

/// Goes back to the first merge that is untouched, and leaves out the batches `later`. Returns whether it came that far.
async fn check_newest(relay: &Relay, moved: &Moved<'_>, key: &PartitionKey, later: &[BatchId]) -> Result<bool, EffectError> {
    let merges = branches::merges(&relay.store, key, MERGES_MAX).await?;
    let mut rebased = 0;
    for (id, merge) in &merges {
        if later.contains(id) {
            continue;
        }
        if rebased >= COMPARED_MAX && batch::find(&relay.store, *id).await?.is_some_and(|batch| is_listed(moved, &batch.token.hex())) {
            continue;
        }
        match check_batch(relay, moved, *id, merge).await? {
            Fate::Untouched => return Ok(true),
            Fate::Rebased if rebased >= COMPARED_MAX => return Ok(false),
            Fate::Rebased => rebased += 1,
            Fate::Lost => {}
        }
    }
    Ok(merges.len() < MERGES_MAX)
}

fn is_listed(moved: &Moved<'_>, token_hex: &str) -> bool {
    moved.commits.iter().any(|commit| carries(&commit.message, token_hex))
}

async fn check_batch(relay: &Relay, moved: &Moved<'_>, id: BatchId, merge: &str) -> Result<Fate, EffectError> {
    let store = &relay.store;
    if moved.contains(merge) {
        return Ok(Fate::Untouched);
    }
    let Some(batch) = batch::find(store, id).await? else { return Ok(Fate::Untouched) };
    let Some(now) = partition(store, &batch.partition).await? else { return Ok(Fate::Untouched) };
    if is_recorded(store, ACCEPTED, id).await? || has_paused(&now) && is_recorded(store, FOUND, id).await? {
        return Ok(Fate::Lost);
    }
    let fate = fate_of(relay, moved, &batch, merge).await?;
    if matches!(fate, Fate::Lost) {
        report(store, &now, id, moved.head).await?;
    }
    Ok(fate)
}

async fn fate_of(relay: &Relay, moved: &Moved<'_>, batch: &batch::Batch, merge: &str) -> Result<Fate, EffectError> {
    let project = moved.project;
    if batch.mr_iid.is_none() || relay.forge.is_on_target(project, merge).await? {
        return Ok(Fate::Untouched);
    }
    // Only the merge request knows which branch the partition had at that time.
    let facts = match relay.forge.observe(project, &batch.branch(), batch.mr_iid).await {
        Err(ForgeError::NotFound { .. }) => None,
        facts => facts?,
    };
    let was_here =
        facts.as_ref().is_some_and(|facts| facts.source_branch == batch.branch() && facts.target_branch == project.target_branch);
    if !was_here && !branches::has_commit(&relay.store, &project.path, &project.target_branch, merge).await? {
        return Ok(Fate::Untouched);
    }
    let Some(carried) = carried(&relay.store, batch, facts.as_ref()).await? else { return Ok(Fate::Untouched) };
    let is_there = match relay.forge.target_contains(project, &carried).await {
        Ok(found) => matches!(found, Containment::Yes { .. }),
        // The forge has lost the commit at which the search begins.
        Err(ForgeError::NotFound { .. } | ForgeError::Unexpected { .. }) => is_listed(moved, &carried.token_hex),
        Err(error) => return Err(error.into()),
    };
    Ok(if is_there { Fate::Rebased } else { Fate::Lost })
}

/// The record comes last, so a read that stops here reports the batch again.
async fn report(store: &Store, partition: &Partition, batch: BatchId, head: &str) -> Result<(), StoreError> {
    let key = &partition.key;
    let requests = merged_requests(store, batch).await?;
    tracing::error!(event = "alarm", alarm = "lost_merges", partition = %key, %batch, requests = requests.len(), head);
    tell_of_revokes(key, &requests);
    if !has_paused(partition) && !lost_batches::has_paused(partition) {
        let earlier = partition.pause_in_force().map(|pause| pause.reason.as_str());
        let command = Command::new("pause", Principal::muster(), with_earlier(LOST_MERGES_REASON, earlier));
        let _ = store.run(&Pause { partition: key.clone(), rounds: Rounds::PausedFor(PauseCause::LostMerges), command }).await?;
    }
    let found = Command::new(FOUND, Principal::muster(), format!("the target branch lacks this batch at {head}"));
    record(store, FOUND, &found, key, batch).await
}

/// Raises one alarm for the revokes of a lost batch. The log gets an id, and no name.
pub fn tell_of_revokes(partition: &PartitionKey, requests: &[MergedRequest]) {
    let revokes: Vec<&MergedRequest> = requests.iter().filter(|request| request.action == Action::Revoke).collect();
    if let Some(first) = revokes.first() {
        tracing::error!(event = "alarm", alarm = "revoke_lost", %partition, operation = %first.operation_id, revokes = revokes.len());
    }
}

/// Records that a batch was [`FOUND`] to be lost, or that an operator has [`ACCEPTED`] that.
///
/// # Errors
/// The database did not answer.
pub async fn record(
    store: &Store,
    action: &'static str,
    order: &Command,
    partition: &PartitionKey,
    batch: BatchId,
) -> Result<(), StoreError> {
    let concerns = Concerns { partition: Some(partition.clone()), batch: Some(batch), ..Concerns::default() };
    let requests: Vec<_> = merged_requests(store, batch).await?.into_iter().map(|request| request.operation_id).collect();
    let change = Change { before: Value::Null, after: json!({ "on_target": false, "requests": requests }) };
    store.run(&RecordCommand { command: about(batch, action, order), concerns, change }).await.map(drop)
}
