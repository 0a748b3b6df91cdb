//! Withdraws merge requests on our branches that belong to no active batch.
//!
//! This needs no outbox row: an orphan may have no batch, and the next sweep finds it again on the forge.

use std::time::Instant;

use pipeline::forge::{MrState, ProjectRef};
use pipeline::relay::Relay;
use pipeline::side_by_side::{FutureExt, side_by_side};
use shared::StoreError;
use shared::ids::{PartitionKey, branch_prefix, parse_branch};
use shared::read::installation::token_suffix;
use shared::read::{batch, waiting};

use super::SweepReport;

/// Withdraws each open merge request on a partition's prefix if its token belongs to no active batch. Works on the partitions side by side.
pub(super) async fn withdraw_orphans(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<u32, StoreError> {
    let partitions = waiting::open_partitions(&relay.store).await?;
    let looks = side_by_side(partitions, stop_at, |partition, until| {
        let working = async move {
            if Instant::now() >= stop_at { Ok(Found::default()) } else { withdraw_orphans_of(&relay.within(until), &partition).await }
        };
        working.boxed()
    });
    let mut withdrawn = 0;
    for found in looks.await {
        let found = found?;
        withdrawn += found.withdrawn;
        report.problems.extend(found.problems);
    }
    Ok(withdrawn)
}

#[derive(Default)]
struct Found {
    withdrawn: u32,
    problems: Vec<String>,
}

async fn withdraw_orphans_of(relay: &Relay, partition: &PartitionKey) -> Result<Found, StoreError> {
    let mut found = Found::default();
    let Some((path, id, target_branch)) = batch::project(&relay.store, partition).await? else { return Ok(found) };
    let project = ProjectRef::new(path, id, target_branch);
    let open = match relay.forge.open_with_prefix(&project, &branch_prefix(partition)).await {
        Ok(open) => open,
        Err(error) => {
            found.problems.push(format!("the open {}s of {partition} could not be listed: {error}", relay.forge.words().merge_request));
            return Ok(found);
        }
    };
    for merge_request in open {
        let mut batch = None;
        if let Some((_, token)) = parse_branch(&merge_request.branch) {
            batch = batch::find_by_token(&relay.store, token).await?;
            // It belongs to another installation.
            if batch.is_none() && !token_suffix(&relay.store).await?.ends(token) {
                continue;
            }
        }
        let owner = match batch {
            Some(batch) => batch::find(&relay.store, batch).await?,
            None => None,
        };
        // An active batch withdraws its own merge request by an effect.
        if owner.is_some_and(|batch| batch.status.is_active()) {
            continue;
        }
        tracing::error!(event = "alarm", alarm = "orphan_merge_request", branch = merge_request.branch, iid = merge_request.iid, batch = ?batch);
        match relay.forge.withdraw(&project, merge_request.iid).await {
            Ok(facts) if facts.state == MrState::Closed => found.withdrawn += 1,
            Ok(facts) => found.problems.push(format!("the orphan {} is {:?} after its withdrawal", merge_request.url, facts.state)),
            Err(error) => found.problems.push(format!("the orphan {} could not be withdrawn: {error}", merge_request.url)),
        }
    }
    Ok(found)
}
