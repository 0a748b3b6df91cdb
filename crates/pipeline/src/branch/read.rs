//! One read of a branch: the head, the new commits, the steps that use them, and the move of the position.

use std::time::Instant;

use model::ids::Principal;
use serde_json::json;
use shared::StoreError;
use shared::read::sweep::branches::{self, Position, RecentBatch, Unnoted};
use shared::transactions::command::{Change, Command, Concerns};
use shared::transactions::operate::record_command::RecordCommand;
use shared::transactions::sweep::advance_branch::AdvanceBranch;
use shared::transactions::sweep::note_branch::BranchNote;

use super::notes::Evidence;
use super::spans::{Scope, Spans};
use super::{Moved, changed, lost_batches, note, own, partitions_of, position, rewrites};
use crate::forge::{ForgeError, LISTED_COMMITS_MAX, ProjectRef};
use crate::relay::{EffectError, Relay};

/// A read begins again if another process has moved the position to another head.
const ATTEMPTS: usize = 3;
/// After so many failed reads, the next one skips each step that fails.
const FAILURES_MAX: u32 = 2;
/// A transaction stores its time before it commits, so a batch can become visible this much later.
const COMMIT_DELAY_US: i64 = 10_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Occasion {
    Sweep,
    Other,
}

/// Its fields are read before the forge is asked, so the head is newer than all of them.
struct Reading<'r> {
    relay: &'r Relay,
    project: &'r ProjectRef,
    position: Position,
    begun: Instant,
    recent: Vec<RecentBatch>,
    unnoted: Vec<Unnoted>,
}

pub(super) async fn read(relay: &Relay, project: &ProjectRef, occasion: Occasion) -> Result<String, EffectError> {
    let store = &relay.store;
    for _ in 0..ATTEMPTS {
        let reading = Reading::begin(relay, project).await?;
        let head = relay.forge.target_head(project).await?;
        match Box::pin(reading.advance(&head, occasion)).await {
            Ok(has_advanced) => {
                if has_advanced || position(store, project).await?.head_sha.as_ref() == Some(&head) {
                    return Ok(head);
                }
            }
            Err(EffectError::Forge(error)) if may_last(&error) => {
                note(store, project, BranchNote::Failed { read_failures: reading.position.failures }).await?;
                return Err(error.into());
            }
            Err(error) => return Err(error),
        }
    }
    Err(ForgeError::Busy { detail: format!("the branch {} has moved during each read", project.target_branch) }.into())
}

/// Whether the commits themselves may cause this error, so that it never ends.
fn may_last(error: &ForgeError) -> bool {
    !matches!(error, ForgeError::RateLimited { .. } | ForgeError::Unauthorized { .. } | ForgeError::Busy { .. })
}

/// What a read has left out, in words.
struct Skipped {
    is_allowed: bool,
    steps: Vec<String>,
}

impl Skipped {
    fn if_failed<T>(&mut self, step: &str, result: Result<T, EffectError>) -> Result<Option<T>, EffectError> {
        match result {
            Err(EffectError::Forge(error)) if self.is_allowed && may_last(&error) => {
                self.steps.push(format!("{step} ({error})"));
                Ok(None)
            }
            result => result.map(Some),
        }
    }
}

impl<'r> Reading<'r> {
    async fn begin(relay: &'r Relay, project: &'r ProjectRef) -> Result<Self, StoreError> {
        let store = &relay.store;
        let position = position(store, project).await?;
        let begun = Instant::now();
        let since = position.read_at.plus_us(-COMMIT_DELAY_US);
        let recent = branches::recent_batches(store, &project.path, &project.target_branch, since).await?;
        let unnoted = branches::unnoted(store, &project.path, &project.target_branch).await?;
        Ok(Self { relay, project, position, begun, recent, unnoted })
    }

    /// Returns whether this read has moved or confirmed the position.
    async fn advance(&self, head: &str, occasion: Occasion) -> Result<bool, EffectError> {
        let Self { relay, project, position, .. } = self;
        let answered_at = position.now.plus_us(i64::try_from(self.begun.elapsed().as_micros()).unwrap_or(i64::MAX));
        let from = position.head_sha.as_deref();
        let mut moved = Moved::new(project, from, head);
        let mut skipped = Skipped { is_allowed: position.failures >= FAILURES_MAX, steps: Vec::new() };
        let start = match from {
            Some(from) => Some(from.to_owned()),
            None => lost_batches::first_start(&relay.store, project).await?,
        };
        if let Some(start) = start.as_deref().filter(|start| *start != head) {
            skipped.if_failed("the list of commits", self.list(&mut moved, start).await)?;
        }
        if from.is_some() && moved.commits.len() >= LISTED_COMMITS_MAX {
            skipped.steps.push(format!("all but the newest {} commits", moved.commits.len()));
        }
        Evidence { moved: &moved, recent: &self.recent, answered_at }.note(relay, &self.unnoted).await?;
        let has_lost = lost_batches::pause_for(relay, &moved).await?;
        let searched = rewrites::check(relay, &moved, &self.recent, &mut skipped.steps).await;
        let has_search_failed = searched.is_err();
        skipped.if_failed("the search for lost merges", searched)?;
        if has_search_failed {
            tracing::error!(event = "alarm", alarm = "merges_not_checked", project = project.path, branch = project.target_branch, head);
        }
        Box::pin(self.follow_files(&moved, &mut skipped)).await?;
        skipped.if_failed("the postponed entries", super::accesses::record_due(relay, &moved, position.now).await)?;
        self.tell_of(&skipped.steps, head).await?;
        let has_new_merge = self.recent.iter().any(|batch| batch.merge_sha.is_some() && batch.ended_at >= Some(position.read_at));
        if from == Some(head) && occasion == Occasion::Other && position.failures == 0 && !has_new_merge && position.begun_heads.is_empty()
        {
            return Ok(true);
        }
        let transaction = AdvanceBranch {
            project: project.path.clone(),
            branch: project.target_branch.clone(),
            read_number: position.last_number,
            read_begun: position.begun_heads.clone(),
            head_sha: head.to_owned(),
            read_at: position.now,
            commits: moved.to_store(),
            batches: moved.batches.clone(),
            is_complete: moved.is_complete,
            has_skipped: !skipped.steps.is_empty(),
            is_sweep: occasion == Occasion::Sweep,
            lost_after: if has_lost { start } else { None },
        };
        Ok(relay.store.run(&transaction).await?)
    }

    async fn follow_files(&self, moved: &Moved<'_>, skipped: &mut Skipped) -> Result<(), EffectError> {
        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let scope = Scope { relay: self.relay, moved, position: &self.position, recent: &self.recent, partitions: &partitions };
        let spans = skipped.if_failed("the list of changed files", scope.spans().await)?;
        let spans = spans.unwrap_or(Spans { has_gap: true, ..Spans::default() });
        if skipped.if_failed("the changed files", changed::follow(scope, &spans).await)?.is_some() {
            return Ok(());
        }
        skipped.if_failed("the new targets", super::accesses::record_all(self.relay, moved, &partitions).await)?;
        Ok(())
    }

    async fn list(&self, moved: &mut Moved<'_>, start: &str) -> Result<(), EffectError> {
        let forge = &self.relay.forge;
        match forge.commits_between(self.project, start, moved.head).await {
            Ok(commits) => moved.commits = commits,
            // A force-push has removed the start. Some forges answer that with a server error.
            Err(_) if !forge.is_on_target(self.project, start).await? => return Ok(()),
            Err(error) => return Err(error.into()),
        }
        // A replica of the forge can answer with an old head. That is no force-push.
        if moved.commits.is_empty() && forge.is_on_target(self.project, start).await? {
            return Err(ForgeError::Busy { detail: format!("it gave the old head {}", moved.head) }.into());
        }
        moved.is_complete = moved.from.is_some() && moved.contains(start) && moved.commits.len() < LISTED_COMMITS_MAX;
        own::identify(&self.relay.store, moved, &self.recent).await?;
        Ok(())
    }

    async fn tell_of(&self, skipped: &[String], head: &str) -> Result<(), StoreError> {
        if skipped.is_empty() {
            return Ok(());
        }
        let ProjectRef { path, target_branch, .. } = self.project;
        let from = self.position.head_sha.as_deref();
        let skipped = skipped.join("; ");
        tracing::warn!(event = "commits_skipped", project = path, branch = target_branch, from, head, skipped);
        let command = Command::new("commits_skipped", Principal::muster(), format!("Muster could not read all that happened up to {head}"));
        let after = json!({ "project": path, "target_branch": target_branch, "head": head, "skipped": skipped });
        let change = Change { before: json!({ "head": from }), after };
        self.relay.store.run(&RecordCommand { command, concerns: Concerns::default(), change }).await.map(drop)
    }
}
