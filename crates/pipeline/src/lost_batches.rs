//! Finds the batches of this installation that are on a target branch, but not in the database. A restore of an old copy causes that.
//!
//! The partition is paused once for them. When an operator resumes it, the next check moves past them.

use sha2::{Digest, Sha256};
use shared::StoreError;
use shared::ids::{ClaimToken, PartitionKey, Principal};
use shared::read::installation::{checked_head, last_merge, token_suffix};
use shared::read::{batch, partitions};
use shared::transactions::command::Command;
use shared::transactions::note_checked_head::NoteCheckedHead;
use shared::transactions::pause::{Pause, Rounds};

use crate::forge::trailer::token_of;
use crate::forge::{Commit, ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};

/// Code of a batch that was claimed before the pause.
pub const LOST_BATCHES: &str = "lost_batches";
/// How the reason of the pause begins.
pub const PAUSE_REASON: &str = "the target branch has batches that the database has lost, as after a restore; `muster doctor` lists them";

pub struct LostBatch {
    pub token: ClaimToken,
    /// Muster's own commit, or else the merge. Its message says what the batch did.
    pub commit: Commit,
}

/// The lost batches of a partition that is paused for them, or that was not checked since; the newest first. Writes nothing.
///
/// # Errors
/// If the database or the forge does not answer.
pub async fn list(relay: &Relay, partition: &PartitionKey, project: &ProjectRef) -> Result<Vec<LostBatch>, EffectError> {
    let lost = find(relay, partition, project, checked_head(&relay.store, partition).await?).await?;
    if let Some(newest) = lost.first()
        && let PauseState::Lifted = pause_state(relay, partition, &pause_command(partition, newest)).await?
    {
        return Ok(Vec::new());
    }
    Ok(lost)
}

/// Pauses the partition if its branch has lost batches up to `head`. Returns whether the partition must wait for an operator.
///
/// # Errors
/// If the database or the forge does not answer. The branch is then not checked.
pub async fn check(relay: &Relay, partition: &PartitionKey, project: &ProjectRef, head: &str) -> Result<bool, EffectError> {
    let read_head = checked_head(&relay.store, partition).await?;
    if read_head.as_deref() == Some(head) {
        return Ok(false);
    }
    let lost = find(relay, partition, project, read_head.clone()).await?;
    if let Some(newest) = lost.first() {
        let command = pause_command(partition, newest);
        match pause_state(relay, partition, &command).await? {
            PauseState::Missing => {
                // The log does not contain the messages, because they contain names of people.
                tracing::error!(event = "alarm", alarm = "lost_batches", %partition, batches = lost.len(), newest = newest.commit.id);
                let rounds = Rounds::Paused { until: None, spares_revokes: false };
                let _ = relay.store.run(&Pause { partition: partition.clone(), rounds, command }).await?;
                return Ok(true);
            }
            PauseState::InForce => return Ok(true),
            PauseState::Lifted => {}
        }
    }
    relay.store.run(&NoteCheckedHead { partition: partition.clone(), read_head, head_sha: head.to_owned() }).await?;
    Ok(false)
}

/// Checks one partition outside a round. An error is only logged, because each round checks again.
pub async fn check_now(relay: &Relay, partition: &PartitionKey) {
    let checked = async {
        let Some((path, id, branch)) = batch::project(&relay.store, partition).await? else { return Ok(false) };
        let project = ProjectRef::new(path, id, branch);
        let head = relay.forge.target_head(&project).await?;
        check(relay, partition, &project, &head).await
    };
    if let Err(error) = Box::pin(checked).await {
        tracing::warn!(event = "branch_not_checked", %partition, %error);
    }
}

/// As [`check_now`], for all open partitions.
pub async fn check_all(relay: &Relay) {
    match shared::read::waiting::open_partitions(&relay.store).await {
        Ok(all) => {
            for partition in &all {
                check_now(relay, partition).await;
            }
        }
        Err(error) => tracing::warn!(event = "branch_not_checked", %error),
    }
}

async fn find(
    relay: &Relay,
    partition: &PartitionKey,
    project: &ProjectRef,
    checked: Option<String>,
) -> Result<Vec<LostBatch>, EffectError> {
    // The database of an older release has no checked head.
    let start = if checked.is_some() { checked } else { last_merge(&relay.store, partition).await? };
    let Some(start) = start else { return Ok(Vec::new()) };
    let commits = match relay.forge.commits_since(project, &start).await {
        Ok(commits) => commits,
        // The partition has moved, or a force-push has removed the start. Some forges answer that with a server error.
        Err(error) if matches!(error, ForgeError::NotFound { .. }) || !relay.forge.is_on_target(project, &start).await? => {
            tracing::warn!(event = "branch_not_checked", %partition, %error);
            Vec::new()
        }
        Err(error) => return Err(error.into()),
    };
    let suffix = token_suffix(&relay.store).await?;
    let mut lost: Vec<LostBatch> = Vec::new();
    for commit in commits {
        let Some(token) = token_of(&commit.message).and_then(ClaimToken::from_hex).filter(|token| suffix.ends(*token)) else { continue };
        if let Some(listed) = lost.iter_mut().find(|one| one.token == token) {
            if commit.parents.len() == 1 {
                listed.commit = commit;
            }
        } else if batch::find_by_token(&relay.store, token).await?.is_none() {
            lost.push(LostBatch { token, commit });
        }
    }
    Ok(lost)
}

/// The state of the pause for some lost batches.
enum PauseState {
    Missing,
    InForce,
    /// An operator has resumed the partition.
    Lifted,
}

async fn pause_state(relay: &Relay, partition: &PartitionKey, pause: &Command) -> Result<PauseState, StoreError> {
    if !pause.is_recorded(&relay.store).await? {
        return Ok(PauseState::Missing);
    }
    let is_paused = partitions::partition(&relay.store, partition).await?.and_then(|now| now.pause).is_some_and(|pause| pause.holds);
    Ok(if is_paused { PauseState::InForce } else { PauseState::Lifted })
}

/// All processes derive the same token, so the audit has one record for the pause.
fn pause_command(partition: &PartitionKey, newest: &LostBatch) -> Command {
    let hash = Sha256::digest(format!("{partition} {}", newest.token.hex()));
    let mut command = Command::new("pause", Principal::muster(), format!("{PAUSE_REASON} (newest: {})", newest.commit.id));
    let length = command.token.len();
    command.token.copy_from_slice(&hash[..length]);
    command
}
