//! Lists what the batches did that the database has lost.

use std::time::Instant;

use pipeline::forge::ProjectRef;
use pipeline::lost_batches::{self, LostBatch};
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::doctor::Check;
use shared::read::partitions::Partition;

/// Batches of one partition, and lines of one commit, that an answer shows.
const BATCHES_MAX: usize = 100;
const LINES_MAX: usize = 20;

/// One failed check for each lost batch, the oldest first.
pub(super) async fn examine(relay: &Relay, partition: &Partition, stop_at: Instant) -> Result<Vec<Check>, StoreError> {
    let name = format!("restore.{}", partition.key);
    let is_paused_for_them = partition.pause.as_ref().is_some_and(|pause| pause.reason.starts_with(lost_batches::PAUSE_REASON));
    let lost = match lost_batches::list(&relay.until(stop_at), &partition.key, &ProjectRef::of(&partition.settings)).await {
        Ok(lost) => lost,
        Err(EffectError::Forge(error)) if is_paused_for_them => {
            return Ok(vec![Check::failed(
                name,
                format!("the lost batches could not be listed: {error}"),
                "run `muster doctor` again before you resume",
            )]);
        }
        Err(EffectError::Forge(_)) => Vec::new(),
        Err(EffectError::Store(error)) => return Err(error),
    };
    let mut checks = Vec::new();
    let todo = format!("follow docs/guides/INSTALL.md#restore, and then run `muster resume {}`", partition.key);
    if lost.len() > BATCHES_MAX {
        let problem = format!("{} older batches are lost too; `git log` shows them", lost.len() - BATCHES_MAX);
        checks.push(Check::failed(&name, problem, &todo));
    }
    for batch in lost.iter().take(BATCHES_MAX).rev() {
        checks.push(Check::failed(&name, format!("the database has lost commit {}: {}", batch.commit.id, work_of(batch)), &todo));
    }
    Ok(checks)
}

/// The message in one line, without the ids of its requests.
fn work_of(batch: &LostBatch) -> String {
    let is_id = |line: &str| line.starts_with("Request ") || line.starts_with(pipeline::forge::trailer::TRAILER);
    let lines = batch.commit.message.lines().map(|line| line.trim().trim_start_matches("- ").trim_end_matches(':'));
    lines.filter(|line| !line.is_empty() && !is_id(line)).take(LINES_MAX).collect::<Vec<_>>().join("; ")
}
