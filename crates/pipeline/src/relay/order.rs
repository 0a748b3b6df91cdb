//! Keeps a change from landing over a hold, a higher number, a rollback, or a commit that Muster did not make.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use shared::StoreError;
use shared::decide::marks::{CHANGED_BY_OTHERS, HELD, LANDED_BEFORE, LATE_SEQUENCE, Mark};
use shared::decide::render::{Expelled, Members};
use shared::ids::{BatchId, PartitionKey};
use shared::read::batch::{self, Batch};
use shared::read::marks;
use shared::request::{Base, Change};
use shared::state::{FailCause, OperationStatus};
use shared::transactions::note_head::NoteHead;

use super::{EffectError, Relay, begin_fail};
use crate::forge::ProjectRef;
use crate::history::{Changer, History};
use crate::settlement::settle;

impl Relay {
    /// Notes the head of the target branch for the changes that have none, by one call. A new hold also withdraws a batch that would
    /// change its places. If the forge does not answer, the next round notes the head.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn note_head(&self, partition: &PartitionKey, deadline: Instant) -> Result<(), StoreError> {
        let unnoted = marks::unnoted(&self.store, partition).await?;
        if unnoted.is_empty() {
            return Ok(());
        }
        let Some((path, id, branch)) = batch::project(&self.store, partition).await? else { return Ok(()) };
        let stopped = match unnoted.iter().find_map(|(_, active)| *active) {
            Some(active) if self.stops_for_hold(active).await? => Some(active),
            _ => None,
        };
        let operations = unnoted.into_iter().map(|(operation, _)| operation).collect();
        match self.forge.target_head(&ProjectRef::new(path, id, branch)).await {
            Ok(head_sha) => self.store.run(&NoteHead { operations, head_sha }).await?,
            Err(error) => tracing::warn!(event = "head_not_noted", %partition, %error),
        }
        if let Some(batch) = stopped {
            let _ = settle(self, batch, Duration::ZERO, deadline).await?;
        }
        Ok(())
    }

    /// Begins to fail the batch if a place of a member is held. The next round rejects that member, and lands the others.
    pub(super) async fn stops_for_hold(&self, batch: BatchId) -> Result<bool, StoreError> {
        let all = marks::of_batch(&self.store, batch).await?;
        let is_held = all.iter().any(|mark| mark.status == OperationStatus::InBatch && mark.held_by(&all).is_some());
        if !is_held || !batch::find(&self.store, batch).await?.is_some_and(|now| now.may_proceed()) {
            return Ok(false);
        }
        let message = "a place that the batch changes is now held".to_owned();
        let _ = self.store.run(&begin_fail(batch, FailCause::Infrastructure, HELD, message)).await?;
        Ok(true)
    }

    /// Returns the members that must not land on `head`, and the members that got a new `base`.
    pub(super) async fn check_order(
        &self,
        batch: &Batch,
        project: &ProjectRef,
        head: &str,
        members: &mut Members,
    ) -> Result<(Vec<Expelled>, Members), EffectError> {
        let (mut refused, mut rebased) = (Vec::new(), Members::new());
        if !members.iter().any(|(_, change)| change.sets_values()) {
            return Ok((refused, rebased));
        }
        let all = marks::of_batch(&self.store, batch.id).await?;
        let own: Vec<&Mark> = all.iter().filter(|mark| mark.status == OperationStatus::InBatch).collect();
        let unnoted: BTreeSet<_> = own.iter().filter(|mark| mark.head_sha.is_none()).map(|mark| mark.operation_id.clone()).collect();
        if !unnoted.is_empty() {
            self.store.run(&NoteHead { operations: unnoted, head_sha: head.to_owned() }).await?;
        }
        let has_moved = |run: &&Mark| run.head_sha.as_ref().is_some_and(|noted| noted != head);
        let oldest = own.iter().map(|mark| mark.first_run(&all)).filter(has_moved).min_by_key(|run| &run.created_at);
        let ours = match oldest {
            Some(oldest) => marks::own_commits(&self.store, &batch.project, oldest).await?,
            None => BTreeSet::new(),
        };
        let mut history = History::new(&*self.forge, project, head, own.iter().map(|mark| mark.path.clone()).collect(), ours);
        // The commits since the oldest admission also serve the later ones.
        let mut oldest_first = BTreeMap::new();
        for (operation, change) in members {
            let marks: Vec<&Mark> = own.iter().copied().filter(|mark| mark.operation_id == *operation).collect();
            if let Some(first) = marks.first() {
                oldest_first.insert((first.created_at.clone(), operation.clone()), (change, marks));
            }
        }
        for ((_, operation), (change, marks)) in oldest_first {
            if let Some((code, reason)) = refusal(&mut history, &marks, &all, change).await? {
                refused.push(Expelled { operation, code, reason });
            } else if follows_older_builds(&mut history, &marks, &all, change).await? {
                rebased.push((operation, change.clone()));
            }
        }
        Ok((refused, rebased))
    }
}

async fn refusal(
    history: &mut History<'_>,
    own: &[&Mark],
    all: &[Mark],
    change: &Change,
) -> Result<Option<(&'static str, String)>, EffectError> {
    if let Some(hold) = own.iter().find_map(|mark| mark.held_by(all)) {
        return Ok(Some((HELD, format!("{}; send the change again after `muster release`", hold.hold_in_words()))));
    }
    if let Some(newer) = own.iter().find_map(|mark| mark.late_for(all).filter(|newer| newer.is_merged())) {
        let sequence = newer.sequence.unwrap_or_default();
        return Ok(Some((LATE_SEQUENCE, format!("request {} has set {} with the sequence {sequence}", newer.operation_id, newer.place()))));
    }
    for mark in own.iter().filter(|mark| !mark.overwrites) {
        let advice = "to replace that value, send the change again with --overwrite";
        let landed = mark.repeats(all).filter(|run| run.is_merged()).max_by_key(|run| run.position);
        if let Some(commit) = landed.and_then(|run| run.landed_sha.as_ref())
            && history.has_changed(commit, &mark.path, change).await?
        {
            return Ok(Some((LANDED_BEFORE, format!("{} has changed since this job landed in {commit}; {advice}", mark.place()))));
        }
        let Some(noted) = &mark.first_run(all).head_sha else { continue };
        let by = match history.changer(noted, &mark.path, change).await? {
            None => continue,
            Some(Changer::Commit { id, author }) => format!("commit {id} by {author}"),
            Some(Changer::Unknown) => format!("a force-push, or a commit between {noted} and {}", history.head),
        };
        return Ok(Some((CHANGED_BY_OTHERS, format!("{by} changed {} after this change was first admitted; {advice}", mark.place()))));
    }
    Ok(None)
}

/// A whole file may replace what an older build wrote over the same base, if the file is still as that build left it.
async fn follows_older_builds(history: &mut History<'_>, own: &[&Mark], all: &[Mark], change: &mut Change) -> Result<bool, EffectError> {
    let mut follows = false;
    for file in &mut change.files {
        let Some(older) = own.iter().find(|mark| mark.path == file.path).and_then(|mark| mark.older_build(all)) else { continue };
        if history.blob(history.head, &file.path).await? == older.blob_id {
            (file.base, follows) = (Some(older.blob_id.clone().map_or(Base::Absent, Base::Written)), true);
        }
    }
    Ok(follows)
}
