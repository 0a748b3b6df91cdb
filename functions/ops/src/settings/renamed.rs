//! Follows a project or a target branch that was renamed on the forge. All its partitions move, and their active batches go on.
//!
//! Muster cannot tell a rename from a deleted branch and another one. That is safe: the settlement makes a batch again if its merge
//! request has another target, or if its start commit is not on the new branch.

use std::time::{Duration, Instant};

use model::ids::PartitionKey;
use model::settings::{PartitionWish, Settings};
use model::state::BatchStatus;
use pipeline::forge::{Forge, ForgeError, ProjectRef};
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::partitions::partitions;
use shared::read::settle::batch;
use shared::read::siblings;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::{SetPartition, is_renamed_project};
use shared::transactions::settle::unblock::Unblock;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::operate::batches::{drive, has_code, run, snapshot};

const FORGE_LIMIT: Duration = Duration::from_secs(10);

/// Whether the project is the same and no longer has the present branch. `new` has the project's number if its preflight has passed.
pub async fn is_renamed(forge: &dyn Forge, now: &Settings, new: &Settings) -> bool {
    if now.target_branch == new.target_branch || new.project_id.is_none() || now.project_id != new.project_id {
        return false;
    }
    let old = ProjectRef { target_branch: now.target_branch.clone(), ..ProjectRef::of(new) };
    matches!(tokio::time::timeout(FORGE_LIMIT, forge.target_head(&old)).await, Ok(Err(ForgeError::NotFound { .. })))
}

/// Moves the other partitions of the branch, and returns them. They move before `key`, so the same order completes an interrupted one.
pub async fn move_others(relay: &Relay, key: &PartitionKey, wish: &PartitionWish, order: &Command) -> Answered<Vec<PartitionKey>> {
    let PartitionWish { project, project_id, target_branch, renamed_from, .. } = wish.clone();
    let wish = PartitionWish { project, project_id, target_branch, renamed_from, ..PartitionWish::default() };
    let mut moved = Vec::new();
    for other in siblings::others(&relay.store, key).await? {
        let command = order.causing(order.action, &order.reason);
        let wish = PartitionWish { read_location: Some(other.settings.location()), ..wish.clone() };
        match relay.store.run(&SetPartition { partition: other.key.clone(), wish, command }).await? {
            CommandOutcome::Done { .. } | CommandOutcome::WouldDo { .. } | CommandOutcome::Already { .. } => moved.push(other.key),
            outcome @ (CommandOutcome::Refused(_) | CommandOutcome::Preempted) => {
                let refused =
                    |why| OpsAnswer::refused(format!("the partition {} of the same branch cannot move: {why}", other.key), Value::Null);
                return Err(Halt::Refused(OpsAnswer::from_outcome(outcome, refused)));
            }
        }
    }
    Ok(moved)
}

/// Gives the new path of a project to its other partitions. Otherwise its old name would select only their branches. Returns warnings.
pub async fn share_name(relay: &Relay, new: &Settings, order: &Command) -> Answered<Vec<String>> {
    let wish = PartitionWish { project: Some(new.project.clone()), project_id: new.project_id, ..PartitionWish::default() };
    let mut others = partitions(&relay.store).await?;
    others.retain(|other| is_renamed_project(&other.settings, new) && !other.settings.project.eq_ignore_ascii_case(&new.project));
    let mut warnings = Vec::new();
    for other in others {
        let key = other.key;
        let command = order.causing(order.action, &order.reason);
        let wish = PartitionWish { read_location: Some(other.settings.location()), ..wish.clone() };
        match relay.store.run(&SetPartition { partition: key.clone(), wish, command }).await? {
            CommandOutcome::Done { .. } => warnings.extend(crate::settings::rules::read_on_new_branch(relay, &key).await?),
            CommandOutcome::WouldDo { .. } | CommandOutcome::Already { .. } => {}
            CommandOutcome::Preempted => warnings.push(format!("the partition {key} has changed meanwhile; run this command again")),
            CommandOutcome::Refused(_) => {
                warnings.push(format!(
                    "the partition {key} still has the old name; run `muster partition set {key} --project {}`",
                    new.project
                ));
            }
        }
    }
    Ok(warnings)
}

/// Continues the batches that the forge has refused while Muster used the old name. If one had another cause, it is blocked again.
pub async fn unblock_refused(relay: &Relay, partitions: &[PartitionKey], order: &Command, stop_at: Instant) -> Answered<()> {
    for id in batch::active_batches(&relay.store).await? {
        let found = batch::find(&relay.store, id).await?;
        let is_blocked = found.is_some_and(|batch| batch.status == BatchStatus::Blocked && partitions.contains(&batch.partition));
        if is_blocked && has_code(&snapshot(relay, id).await?, "forge_refused") {
            let answer = run(relay, Unblock { batch: id }, id, order.causing("unblock", &order.reason), |_| false).await?;
            drive(relay, id, answer, stop_at).await;
        }
    }
    Ok(())
}
