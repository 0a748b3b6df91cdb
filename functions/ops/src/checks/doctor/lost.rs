//! Lists what the batches did that the database has lost, and the merged requests that the branch has lost.

use std::time::Instant;

use api::ops::checks::Check;
use model::message::restrictions::Restrictions;
use model::state::Action;
use pipeline::branch::lost_batches::{self, Listed, LostBatch};
use pipeline::branch::lost_gaps;
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::admit::rewritten::{MergedRequest, cure, merged_requests, unaccepted};
use shared::read::partitions::Partition;

use crate::checks::audit::rewritten::is_restored;
use crate::checks::unrestored;

/// Batches of one partition, and lines of one commit, that an answer shows.
const BATCHES_MAX: usize = 100;
const LINES_MAX: usize = 20;
const REQUESTS_MAX: usize = 200;

/// One failed check for each lost batch, the oldest first.
pub(super) async fn examine(relay: &Relay, partition: &Partition, stop_at: Instant) -> Result<Vec<Check>, StoreError> {
    let name = format!("restore.{}", partition.key);
    let Listed { commits, batches: lost } = match lost_batches::list(&relay.until(stop_at), partition).await {
        Ok(found) => found,
        Err(EffectError::Forge(error)) if lost_batches::has_paused(partition) => {
            return Ok(vec![Check::failed(
                name,
                format!("the lost batches could not be listed: {error}"),
                "run `muster doctor` again before you resume",
            )]);
        }
        Err(EffectError::Forge(_)) => return Ok(Vec::new()),
        Err(EffectError::Store(error)) => return Err(error),
    };
    let mut checks = Vec::new();
    let todo = format!("follow docs/guides/INSTALL.md#restore, and then run `muster resume {} -m REASON`", partition.key);
    if lost.len() > BATCHES_MAX {
        let problem = format!("{} older batches are lost too; `git log` shows them", lost.len() - BATCHES_MAX);
        checks.push(Check::failed(&name, problem, &todo));
    }
    for batch in lost.iter().take(BATCHES_MAX).rev() {
        checks.push(Check::failed(&name, format!("the database has lost commit {}: {}", batch.commit.id, work_of(batch)), &todo));
    }
    if lost_batches::has_paused(partition) {
        let gaps = unrestored::in_words(&relay.store, partition, &lost_gaps::of_commits(&relay.store, commits).await?).await?;
        checks.extend(gaps.into_iter().map(|gap| Check::failed(&name, gap, &todo)));
    }
    Ok(checks)
}

/// The message in one line, without the ids of its requests.
fn work_of(batch: &LostBatch) -> String {
    let is_id =
        |line: &str| line.starts_with(pipeline::forge::trailer::REQUEST_LINE) || line.starts_with(pipeline::forge::trailer::TRAILER);
    let lines = Restrictions::other_lines(&batch.commit.message).map(|line| line.trim().trim_start_matches("- ").trim_end_matches(':'));
    lines.filter(|line| !line.is_empty() && !is_id(line)).take(LINES_MAX).collect::<Vec<_>>().join("; ")
}

/// One failed check for each request that a force-push has removed, the revokes first.
pub(super) async fn examine_merges(relay: &Relay, partition: &Partition, stop_at: Instant) -> Result<Vec<Check>, StoreError> {
    let key = &partition.key;
    let mut lost = Vec::new();
    for batch in unaccepted(&relay.store, key).await? {
        if !is_restored(&relay.until(stop_at), batch).await? {
            lost.extend(merged_requests(&relay.store, batch).await?);
        }
    }
    lost.sort_by_key(|request| request.action != Action::Revoke);
    let name = format!("rewrite.{key}");
    let todo = format!("follow docs/RUNBOOK.md#lost_merges, and then run `muster resume {key} -m REASON`");
    let mut checks = Vec::new();
    for MergedRequest { operation_id, action, subject_id, target_key } in lost.iter().take(REQUESTS_MAX) {
        let what = match action {
            Action::Revoke => format!("the revoke of {subject_id} for {target_key}, who may have this access again"),
            Action::Grant => format!("the grant of {target_key} to {subject_id}"),
            Action::Change => format!("the change of {subject_id}"),
        };
        checks.push(Check::failed(
            &name,
            format!("a force-push has removed request {operation_id}: {what}"),
            format!("{todo}; {}", cure(*action)),
        ));
    }
    if lost.len() > REQUESTS_MAX {
        let problem =
            format!("{} more requests are lost; `muster log --action rewrite_found` has their batches", lost.len() - REQUESTS_MAX);
        checks.push(Check::failed(&name, problem, &todo));
    }
    Ok(checks)
}
