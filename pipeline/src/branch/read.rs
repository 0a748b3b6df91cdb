//! Moves the position of a branch to its head. It lists the new commits, but looks at no file: that work becomes rows.

use std::time::Instant;

use model::ids::Principal;
use model::moment::Moment;
use serde_json::json;
use shared::StoreError;
use shared::read::sweep::branches::{self, Position, RecentBatch, Unnoted};
use shared::store::Store;
use shared::transactions::command::{Change, Command, Concerns};
use shared::transactions::operate::record_command::RecordCommand;
use shared::transactions::sweep::advance_branch::AdvanceBranch;
use shared::transactions::sweep::note_branch::BranchNote;
use shared::transactions::values::record_lost;

use super::commit_list::CommitList;
use super::left::Found;
use super::lost_batches::LostTokens;
use super::notes::Evidence;
use super::stored::{note, position};
use super::{Moved, late_merges, lost_batches, lost_commits, own, rewrites, values};
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};

/// A read begins again if another process has moved the position to another head.
const ATTEMPTS: usize = 3;
/// After so many failed reads, the position moves without the list of commits, and the search for lost merges becomes a row.
const FAILURES_MAX: u32 = 2;
/// A transaction stores its time before it commits, so a batch can become visible this much later.
const COMMIT_DELAY_US: i64 = 10_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    /// Stores the time, from which the sweeps of all servers count their pause.
    Sweep,
    Other,
}

pub(super) struct Read {
    pub head: String,
    /// Just before the forge was asked for it.
    pub asked_at: Moment,
    /// The new commits.
    pub list: Option<CommitList>,
}

/// Its fields are read before the forge is asked, so the head is newer than all of them.
struct Reading<'r> {
    relay: &'r Relay,
    project: &'r ProjectRef,
    position: Position,
    begun: Instant,
    recent: Vec<RecentBatch>,
    unnoted: Vec<Unnoted>,
    list: Option<CommitList>,
    /// What the position moves without, in words.
    omitted: Vec<String>,
}

/// An error of the forge is stored until a read works, so that Muster can say since when it is behind.
pub(super) async fn read(relay: &Relay, project: &ProjectRef, occasion: Occasion) -> Result<Read, EffectError> {
    let result = Box::pin(move_position(relay, project, occasion)).await;
    if let Err(EffectError::Forge(error)) = &result {
        note(&relay.store, project, BranchNote::Behind { error: error.to_string() }).await?;
    }
    result
}

async fn move_position(relay: &Relay, project: &ProjectRef, occasion: Occasion) -> Result<Read, EffectError> {
    let store = &relay.store;
    for _ in 0..ATTEMPTS {
        let mut reading = Reading::begin(relay, project).await?;
        let head = relay.forge.target_head(project).await?;

        let has_advanced = match Box::pin(reading.advance(&head, occasion)).await {
            Err(EffectError::Forge(error)) if may_last(&error) => {
                note(store, project, BranchNote::Failed { read_failures: reading.position.failures }).await?;
                return Err(error.into());
            }
            result => result?,
        };
        if has_advanced || position(store, project).await?.head_sha.as_ref() == Some(&head) {
            return Ok(Read { head, asked_at: reading.position.now, list: reading.list });
        }
    }
    Err(ForgeError::Busy { detail: format!("the branch {} has moved during each read", project.target_branch) }.into())
}

/// The batches whose commits can follow a position that was read at this time.
pub(super) async fn recent_batches(store: &Store, project: &ProjectRef, read_at: Moment) -> Result<Vec<RecentBatch>, StoreError> {
    branches::recent_batches(store, &project.path, &project.target_branch, read_at.plus_us(-COMMIT_DELAY_US)).await
}

/// Whether the commits themselves may cause this error, so that it never ends.
pub fn may_last(error: &ForgeError) -> bool {
    !matches!(error, ForgeError::RateLimited { .. } | ForgeError::Unauthorized { .. } | ForgeError::Busy { .. })
}

impl<'r> Reading<'r> {
    async fn begin(relay: &'r Relay, project: &'r ProjectRef) -> Result<Self, StoreError> {
        let store = &relay.store;
        let position = position(store, project).await?;
        let begun = Instant::now();
        let recent = recent_batches(store, project, position.read_at).await?;
        let unnoted = branches::unnoted(store, &project.path, &project.target_branch).await?;
        Ok(Self { relay, project, position, begun, recent, unnoted, list: None, omitted: Vec::new() })
    }

    /// Returns whether this read has moved or confirmed the position.
    async fn advance(&mut self, head: &str, occasion: Occasion) -> Result<bool, EffectError> {
        let Self { relay, project, .. } = *self;
        let position = self.position.clone();
        let answered_at = position.now.plus_us(i64::try_from(self.begun.elapsed().as_micros()).unwrap_or(i64::MAX));
        let from = position.head_sha.as_deref();

        let mut moved = Moved::new(project, from, head);
        let start = match from {
            Some(from) => Some(from.to_owned()),
            None => lost_batches::first_start(&relay.store, project).await?,
        };
        if let Some(start) = start.as_deref().filter(|start| *start != head) {
            self.list_commits(&mut moved, start).await?;
        }

        let unlisted_since = if self.omitted.is_empty() { None } else { Some(position.read_at) };
        Evidence { moved: &moved, recent: &self.recent, answered_at, unlisted_since }.note(relay, &self.unnoted).await?;
        let squashed = Box::pin(self.search_squashes(&moved)).await?;
        let has_lost = lost_batches::pause_for(relay, &moved, &squashed).await?;
        Box::pin(late_merges::correct(relay, &moved)).await?;
        if has_lost {
            Box::pin(lost_commits::record(relay, &moved, &squashed, position.read_at, answered_at)).await?;
        }
        let has_searched = self.search_lost_merges(&moved).await?;
        if !self.omitted.is_empty() {
            tell_of_skipped(&relay.store, project, from, head, &self.omitted.join("; ")).await?;
        }
        Box::pin(values::first::drop_renamed(&relay.store, project, from, &self.recent)).await?;

        let has_failed = position.failures > 0 || position.failing_since.is_some();
        let is_at_rest = from == Some(head) && !has_failed && !self.has_batch_to_follow().await?;
        if is_at_rest && occasion == Occasion::Other {
            return Ok(true);
        }

        let commits = moved.to_store();
        let number = position.last_number + commits.len() as u64;
        let work = Found { moved: &moved, position: &position, recent: &self.recent, number, has_searched }.work(&relay.store).await?;
        let transaction = AdvanceBranch {
            project: project.path.clone(),
            branch: project.target_branch.clone(),
            read_number: position.last_number,
            head_sha: head.to_owned(),
            read_at: position.now,
            commits,
            batches: moved.batches.clone(),
            is_complete: moved.is_complete,
            has_skipped: !self.omitted.is_empty(),
            is_sweep: occasion == Occasion::Sweep,
            lost_after: if has_lost { start } else { None },
            work,
        };
        Ok(relay.store.run(&transaction).await?)
    }

    /// Whether a batch that has ended since the last read leaves work, although the branch has not moved.
    async fn has_batch_to_follow(&self) -> Result<bool, StoreError> {
        for batch in self.recent.iter().filter(|batch| batch.ended_at >= Some(self.position.read_at)) {
            if batch.merge_sha.is_some() || !values::underway::files_of_failed(&self.relay.store, batch.id).await?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn may_go_past(&self, error: &ForgeError) -> bool {
        self.position.failures >= FAILURES_MAX && may_last(error)
    }

    async fn list_commits(&mut self, moved: &mut Moved<'_>, start: &str) -> Result<(), EffectError> {
        let list = match CommitList::with_lost(self.relay, self.project, start, self.new_since(moved), moved.head).await {
            Err(EffectError::Forge(error)) if self.may_go_past(&error) && !self.may_hide_lost_batches(moved).await? => {
                self.omitted.push(format!("the list of commits ({error})"));
                CommitList::empty(start, moved.head)
            }
            list => list?,
        };
        if moved.from.is_some() && list.is_cut {
            self.omitted.push(format!("all but the newest {} commits", list.commits.len()));
        }

        list.fill(moved);
        self.list = Some(list);
        Ok(own::identify(&self.relay.store, moved, &self.recent).await?)
    }

    /// Their holds and expiries can be recorded only with the list of commits.
    async fn may_hide_lost_batches(&self, moved: &Moved<'_>) -> Result<bool, EffectError> {
        for merge in lost_batches::merged_after(self.relay, self.project, self.new_since(moved), |_| true).await?.into_keys() {
            if !record_lost::command(&merge).is_recorded(&self.relay.store).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The position never moves without this search, because a lost squash would then go unnoticed.
    async fn search_squashes(&self, moved: &Moved<'_>) -> Result<LostTokens, EffectError> {
        let unknown = moved.commits.iter().filter(|commit| moved.batch_of(&commit.id).is_none()).collect();
        lost_batches::without_trailer(self.relay, self.project, unknown, self.new_since(moved)).await
    }

    /// The new commits came after this time.
    fn new_since(&self, moved: &Moved<'_>) -> Moment {
        if moved.from.is_some() { self.position.read_at } else { Moment::EPOCH }
    }

    /// Returns `false` if a row must do that later.
    async fn search_lost_merges(&mut self, moved: &Moved<'_>) -> Result<bool, EffectError> {
        let searched = rewrites::check(self.relay, moved, &self.recent, &mut self.omitted).await;
        match searched {
            Err(EffectError::Forge(error)) if self.may_go_past(&error) => Ok(false),
            searched => searched.map(|()| true),
        }
    }
}

/// `skipped`: what Muster could not read, in words.
pub(super) async fn tell_of_skipped(
    store: &Store,
    project: &ProjectRef,
    from: Option<&str>,
    head: &str,
    skipped: &str,
) -> Result<(), StoreError> {
    let ProjectRef { path, target_branch, .. } = project;
    tracing::warn!(event = "commits_skipped", project = path, branch = target_branch, from, head, skipped);

    let command = Command::new("commits_skipped", Principal::muster(), format!("Muster could not read all that happened up to {head}"));
    let after = json!({ "project": path, "target_branch": target_branch, "head": head, "skipped": skipped });
    let change = Change { before: json!({ "head": from }), after };
    store.run(&RecordCommand { command, concerns: Concerns::default(), change }).await.map(drop)
}
