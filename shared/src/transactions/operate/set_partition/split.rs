//! Moves folders of a partition into a new partition on the same branch, which gets the same settings, pause and rules.
//!
//! Guard: the new partition is absent, and the folders have no access and no request in a batch.
//! Locks, in house order: gates, rules, waiting rows, operations, targets, `lockout_gate`. After these it locks the targets and the
//! changes that were admitted meanwhile. That can deadlock with an admission which uses them, and the loser runs again.

use model::ids::PartitionKey;
use model::paths;
use model::settings::{PartitionWish, Settings};
use serde_json::json;

use super::{Position, READ_PARTITION, copy_rules, folders, hold_targets, lock_branch, write, written};
use crate::error::StoreError;
use crate::read::partitions::{Row, partition_from, unknown_partition};
use crate::transactions::access::names::TAKE_GATE;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::tx::{Guarded, Tx, TxResult, refuse, rerun};

#[derive(Debug, Clone)]
pub struct SplitPartition {
    /// The new partition.
    pub partition: PartitionKey,
    pub from: PartitionKey,
    /// Each has the form of an allowed prefix.
    pub folders: Vec<String>,
    pub command: Command,
}

const COPY_PAUSE: &str = "/* split_partition.copy_pause */ UPDATE merge_partition own, merge_partition parent \
    SET own.pause_reason = parent.pause_reason, own.pause_by = parent.pause_by, own.pause_until = parent.pause_until, \
        own.pause_cause = parent.pause_cause, own.pause_checksum = parent.pause_checksum, \
        own.pause_spares_revokes = parent.pause_spares_revokes, own.version = own.version + 1 \
    WHERE own.partition_key = ? AND parent.partition_key = ?";

impl Guarded for SplitPartition {
    const NAME: &'static str = "split_partition";
    /// A refusal says what prevents the split, and what to do.
    type Outcome = CommandOutcome<String>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Self::Outcome> {
        let key = &self.partition;
        let from = &self.from;
        let refused = |why: String| refuse(CommandOutcome::Refused(why));
        let branch = lock_branch(tx, from).await?;
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        let Some(parent) = branch.iter().find(|one| one.key == *from) else { return refused(unknown_partition(from)) };
        if let Some(known) = tx.first::<Row>(READ_PARTITION, (key,)).await?.map(partition_from).transpose()? {
            if known.is_removed {
                return refused(format!("a removed partition had the name {key}; choose another name for a split"));
            }
            let has_folders = self.folders.iter().all(|folder| paths::is_allowed(folder, &known.settings.allowed_prefixes));
            if has_folders && !known.settings.closed && known.position.split_from.as_ref() == Some(from) {
                return refuse(CommandOutcome::Already { state: known.to_json() });
            }
            return refused(format!("the partition {key} exists already; choose another name"));
        }
        let (rest, own) = match self.settings(&parent.settings) {
            Ok(both) => both,
            Err(problems) => return refused(format!("the partition {from} cannot give these folders away: {}", problems.join("; "))),
        };
        let position = Position::after(&branch, Some(from.clone()));
        if !write(tx, from, &rest, &parent.position, Some(parent.version)).await? || !write(tx, key, &own, &position, None).await? {
            return rerun(CommandOutcome::Preempted);
        }
        tx.write_exactly(1, COPY_PAUSE, (key, from)).await?;
        copy_rules(tx, from, key).await?;
        let mut moved = folders::take(tx, from, key, &own.allowed_prefixes).await?;
        if let Ok(before) = moved {
            stop_admissions(tx, &branch.iter().map(|one| &one.key).collect::<Vec<_>>()).await?;
            moved = folders::take(tx, from, key, &own.allowed_prefixes).await?.map(|meanwhile| before + meanwhile);
        }
        let mut after = written(tx, key, &own).await?.to_json();
        after["moved_requests"] = match moved {
            Ok(moved) => moved.into(),
            Err(why) => return refused(why),
        };
        after["prefixes_of_source"] = json!(rest.allowed_prefixes);
        let change = Change { before: json!({ "prefixes_of_source": parent.settings.allowed_prefixes }), after };
        self.command.conclude(tx, &Concerns { partition: Some(key.clone()), ..Concerns::default() }, change).await
    }
}

/// Waits for running admissions. Later ones find a new version of their partition, and read again.
async fn stop_admissions(tx: &mut Tx<'_>, partitions: &[&PartitionKey]) -> Result<(), StoreError> {
    hold_targets(tx, partitions.to_vec()).await?;

    // An admission that creates its target shares this gate. It may have created one since the targets were read.
    tx.write_exactly(1, TAKE_GATE, ()).await?;
    hold_targets(tx, partitions.to_vec()).await
}

impl SplitPartition {
    /// The settings that are left to the present partition, and those of the new one, which has no layout of accesses.
    fn settings(&self, now: &Settings) -> Result<(Settings, Settings), Vec<String>> {
        if now.closed {
            return Err(vec!["it is closed".into()]);
        }
        let (rest, own) = paths::divide(&now.allowed_prefixes, &self.folders).map_err(|why| vec![why])?;
        let rest = PartitionWish { allowed_prefixes: Some(rest), ..PartitionWish::default() }.over(Some(now))?;
        let project = Some(now.project.clone());
        let target_branch = Some(now.target_branch.clone());
        let Settings { path_template, listing, allowed_prefixes, .. } =
            PartitionWish { project, target_branch, allowed_prefixes: Some(own), ..PartitionWish::default() }.over(None)?;
        Ok((rest, Settings { path_template, listing, allowed_prefixes, ..now.clone() }))
    }
}
