//! Finds the batches of this installation that are on a target branch, but not in the database. A restore of an old copy causes that.
//!
//! Each partition of the branch is paused once for them, until an operator resumes it.

use std::collections::BTreeMap;

use api::LOST_BATCHES_REASON;
use api::PauseCause;
use model::ids::{ClaimToken, PartitionKey, Principal, parse_branch};
use model::moment::Moment;
use sha2::{Digest, Sha256};
use shared::StoreError;
use shared::read::installation::token_suffix;
use shared::read::partitions::Partition;
use shared::read::settle::batch;
use shared::read::sweep::branches;
use shared::store::Store;
use shared::transactions::command::Command;
use shared::transactions::operate::pause::{Pause, Rounds};

use super::commit_list::CommitList;
use super::{Moved, partitions_of};
use crate::forge::trailer::token_of;
use crate::forge::{Commit, ProjectRef};
use crate::relay::{EffectError, Relay};

/// Code of a batch that was claimed before the pause.
pub(super) const LOST_BATCHES: &str = "lost_batches";

/// The clocks of the forge and of the database may differ so much.
const CLOCK_MARGIN_US: i64 = 300_000_000;

/// The tokens of lost batches, by the commits that have merged them.
pub(super) type LostTokens = BTreeMap<String, ClaimToken>;

pub struct LostBatch {
    pub token: ClaimToken,
    /// Muster's own commit, or else the merge. Its message says what the batch did.
    pub commit: Commit,
}

/// Whether the partition is paused because of lost batches.
pub fn has_paused(partition: &Partition) -> bool {
    partition.pause_in_force().is_some_and(|pause| pause.cause == PauseCause::LostBatches)
}

/// Some commits of the branch, and the lost batches among them; the newest first.
pub struct Listed {
    pub commits: Vec<Commit>,
    pub batches: Vec<LostBatch>,
}

/// The lost batches that no read has passed yet, or else those for which the partition is paused. Writes nothing.
///
/// # Errors
/// If the database or the forge does not answer.
pub async fn list(relay: &Relay, partition: &Partition) -> Result<Listed, EffectError> {
    let project = ProjectRef::of(&partition.settings);
    let position = branches::position(&relay.store, &project.path, &project.target_branch).await?;
    let (start, seen_at) = match position.and_then(|position| Some((position.head_sha?, position.read_at))) {
        Some((head, read_at)) => (Some(head), read_at),
        None => (first_start(&relay.store, &project).await?, Moment::EPOCH),
    };

    let unread = with_batches(relay, &project, commits_after(relay, &project, start, seen_at).await?, seen_at).await?;
    if !unread.batches.is_empty() || !has_paused(partition) {
        return Ok(unread);
    }
    with_batches(relay, &project, commits_after_backup(relay, &project).await?, Moment::EPOCH).await
}

/// The newest first. The position must have passed the lost batches. The database keeps only the newest commits, so the forge lists them.
///
/// # Errors
/// If the database or the forge does not answer.
pub async fn commits_after_backup(relay: &Relay, project: &ProjectRef) -> Result<Vec<Commit>, EffectError> {
    let position = branches::position(&relay.store, &project.path, &project.target_branch).await?;
    commits_after(relay, project, position.and_then(|position| position.lost_after), Moment::EPOCH).await
}

async fn commits_after(relay: &Relay, project: &ProjectRef, start: Option<String>, seen_at: Moment) -> Result<Vec<Commit>, EffectError> {
    let Some(start) = start else { return Ok(Vec::new()) };
    let head = relay.forge.target_head(project).await?;
    Ok(if head == start { Vec::new() } else { CommitList::with_lost(relay, project, &start, seen_at, &head).await?.commits })
}

async fn with_batches(relay: &Relay, project: &ProjectRef, commits: Vec<Commit>, seen_at: Moment) -> Result<Listed, EffectError> {
    let squashed = without_trailer(relay, project, commits.iter().collect(), seen_at).await?;
    Ok(Listed { batches: among(&relay.store, &commits, &squashed).await?, commits })
}

/// A person's squash can drop the trailer, so only the forge knows which branch such a commit has merged. The commits came after `read_at`.
pub(super) async fn without_trailer(
    relay: &Relay,
    project: &ProjectRef,
    mut commits: Vec<&Commit>,
    read_at: Moment,
) -> Result<LostTokens, EffectError> {
    commits.retain(|commit| token_of(&commit.message).is_none());
    let Some(oldest) = commits.iter().map(|commit| commit.committed_at.unwrap_or(Moment::EPOCH)).min() else {
        return Ok(LostTokens::new());
    };

    merged_after(relay, project, oldest.max(read_at), |merge| commits.iter().any(|commit| commit.id == merge)).await
}

/// The lost batches in the forge's list of merge requests, among the merges that `counts` accepts. They can be older than `time`.
pub(super) async fn merged_after(
    relay: &Relay,
    project: &ProjectRef,
    time: Moment,
    counts: impl Fn(&str) -> bool,
) -> Result<LostTokens, EffectError> {
    let mut lost = LostTokens::new();
    for merged in relay.forge.merged_since(project, time.plus_us(-CLOCK_MARGIN_US).max(Moment::EPOCH)).await? {
        if let Some((_, token)) = parse_branch(&merged.name)
            && counts(&merged.commit)
            && token_suffix(&relay.store).await?.ends(token)
            && batch::find_by_token(&relay.store, token).await?.is_none()
        {
            lost.insert(merged.commit, token);
        }
    }
    Ok(lost)
}

/// Pauses the partitions of the branch if the new commits have lost batches, and returns whether they have.
pub(super) async fn pause_for(relay: &Relay, moved: &Moved<'_>, squashed: &LostTokens) -> Result<bool, StoreError> {
    let lost = among(&relay.store, &moved.commits, squashed).await?;
    let Some(newest) = lost.first() else { return Ok(false) };
    for Partition { key: partition, .. } in partitions_of(&relay.store, moved.project).await? {
        let command = pause_command(&partition, newest);
        if !command.is_recorded(&relay.store).await? {
            // The log does not contain the messages, because they contain names of people.
            tracing::error!(event = "alarm", alarm = "lost_batches", %partition, batches = lost.len(), newest = newest.commit.id);
            let _ = relay.store.run(&Pause { partition, rounds: Rounds::PausedFor(PauseCause::LostBatches), command }).await?;
        }
    }
    Ok(true)
}

/// Where the first read of a branch begins: at the last merge that the database knows.
pub(super) async fn first_start(store: &Store, project: &ProjectRef) -> Result<Option<String>, StoreError> {
    for partition in partitions_of(store, project).await? {
        if let Some((_, start)) = branches::merges(store, &partition.key, 1).await?.pop() {
            return Ok(Some(start));
        }
    }
    Ok(None)
}

async fn among(store: &Store, commits: &[Commit], squashed: &LostTokens) -> Result<Vec<LostBatch>, StoreError> {
    if commits.is_empty() {
        return Ok(Vec::new());
    }
    let suffix = token_suffix(store).await?;
    let mut lost: Vec<LostBatch> = Vec::new();
    for commit in commits {
        let named = token_of(&commit.message).and_then(ClaimToken::from_hex).filter(|token| suffix.ends(*token));
        let Some(token) = named.or(squashed.get(&commit.id).copied()) else { continue };
        if let Some(listed) = lost.iter_mut().find(|one| one.token == token) {
            if commit.parents.len() == 1 {
                listed.commit = commit.clone();
            }
        } else if batch::find_by_token(store, token).await?.is_none() {
            lost.push(LostBatch { token, commit: commit.clone() });
        }
    }
    Ok(lost)
}

/// All processes derive the same token, so the audit has one record for the pause.
fn pause_command(partition: &PartitionKey, newest: &LostBatch) -> Command {
    let hash = Sha256::digest(format!("{partition} {}", newest.token.hex()));
    let mut command = Command::new("pause", Principal::muster(), format!("{LOST_BATCHES_REASON} (newest: {})", newest.commit.id));
    let length = command.token.len();
    command.token.copy_from_slice(&hash[..length]);
    command
}
