//! Creates or changes a partition. Only this transaction and [`SplitPartition`] create one.
//!
//! Guard: the row is in the version read under the gates of its branch, or absent. Its folders overlap no others there.
//! Refusals: `Invalid`, `UnfitSetting`, `Sibling`, `BatchActive`, `StillInUse`.
//! Locks, in house order: gates, rules, audit. Closing a partition also locks its targets, moving it to another project its batches, and
//! taking over a folder its requests. A move also locks marks, values and waiting rows.

mod branch;
mod closing;
mod folders;
mod left;
mod remove;
mod split;
mod unread;

use std::collections::BTreeSet;

use model::access_layout::Listing;
use model::ids::{BatchId, PartitionKey};
use model::input_error::InputError;
use model::paths::overlap;
use model::secrets::Patterns;
use model::settings::{PartitionWish, Settings, generated_with_accesses};
use mysql_async::Value as Column;
use serde_json::{Value, json};

use self::branch::{copy_rules, delete_rules, forget_numbers, is_another_project, is_same_branch, keep_former_projects, lock_siblings};
pub use self::branch::{is_renamed_project, moves};
pub use self::remove::{RemovalRefusal, RemovalStep, RemovePartition};
pub use self::split::SplitPartition;
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::partitions::{self, Partition, Position, partition_from, select_partition};
use crate::read::siblings::have_one_branch;
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::transactions::gates::{LOCK_PARTITION, lock_branch};
use crate::transactions::operate::store_rules::await_rules;
use crate::tx::{Guarded, Inserted, Tx, TxResult, refuse, rerun};

#[derive(Debug, Clone)]
pub struct SetPartition {
    pub partition: PartitionKey,
    pub wish: PartitionWish,
    pub command: Command,
}

pub type SetPartitionOutcome = CommandOutcome<PartitionRefusal>;

#[must_use]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PartitionRefusal {
    /// Everything that is wrong with the settings, one sentence each.
    #[error("{}", .0.join("; "))]
    Invalid(Vec<String>),
    /// A setting is valid, but does not fit the stored state.
    #[error("{}", .0.sentence)]
    UnfitSetting(InputError),
    /// Why the settings conflict with another partition on the branch.
    #[error("{0}")]
    Sibling(String),
    #[error(
        "batch {batch} is active on the present branch, so project and target_branch cannot change; pause the partition, \
         wait until the batch has ended or requeue it, repeat this order, and resume"
    )]
    BatchActive { batch: BatchId },
    /// Why the partition cannot be closed.
    #[error("it cannot be closed: {}; revoke or move its accesses, wait until its requests and batches have ended, then close it", .0.join(", "))]
    StillInUse(Vec<String>),
}

const READ_PARTITION: &str = select_partition!("set_partition.read_written", "WHERE partition_key = ?");

const READ_ACTIVE_BATCH: &str =
    "/* set_partition.read_active_batch */ SELECT id FROM merge_batch WHERE partition_key = ? AND active_slot = 1";

const INSERT_ABSENT_PARTITION: &str = sql!(
    "/* set_partition.insert_absent_partition */ \
    INSERT INTO merge_partition (branch_position, split_from, project, target_branch, project_id, path_template, entry_template, no_access, \
        allowed_prefixes, message_template, required_checks, labels, reviewers, generated_paths, apply_checks, freeze_windows, freeze_time_zone, \
        secret_patterns, {Limits::COLUMNS}, closed_at, partition_key) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, {Limits::MARKS}, IF(?, CURRENT_TIMESTAMP(6), NULL), ?)"
);

const UPDATE_READ_PARTITION: &str = sql!(
    "/* set_partition.update_read_partition */ \
    UPDATE merge_partition SET branch_position = ?, split_from = ?, project = ?, target_branch = ?, project_id = ?, path_template = ?, entry_template = ?, \
        no_access = ?, allowed_prefixes = ?, message_template = ?, required_checks = ?, labels = ?, reviewers = ?, generated_paths = ?, \
        apply_checks = ?, freeze_windows = ?, freeze_time_zone = ?, secret_patterns = ?, \
        {Limits::ASSIGNMENTS}, \
        closed_at = IF(?, COALESCE(closed_at, CURRENT_TIMESTAMP(6)), NULL), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE partition_key = ? AND version = ?"
);

const FIND_RULES: &str = "/* set_partition.find_rules */ SELECT 1 FROM rule_set WHERE partition_key = ?";

const FIND_RULES_OF_OTHERS: &str = "/* set_partition.find_rules_of_others */ \
    SELECT 1 FROM rule_set JOIN merge_partition USING (partition_key) WHERE is_removed = 0 LIMIT 1";

/// The new branch has never confirmed the stored rules. So grants stop until Muster has read its file.
const UNCONFIRM_RULES: &str = "/* set_partition.unconfirm_rules */ \
    UPDATE rule_set SET confirmed_at = '1970-01-01', problem = 'the partition has moved, and the file of its new branch is not read yet', \
        version = version + 1 \
    WHERE partition_key = ?";

const READ_TARGETS: &str = "/* set_partition.read_targets */ SELECT target_key FROM target WHERE partition_key = ? ORDER BY target_key";

/// Locks these targets: it waits for running admissions, and later admissions wait until they can read the new partition.
/// A locking read cannot be joined to JSON_TABLE (error 3569), so it is a write that changes nothing but versions.
const HOLD_READ_TARGETS: &str = sql!(
    "/* set_partition.hold_read_targets */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        target_key {NAME} PATH '$')) AS j \
    STRAIGHT_JOIN target t FORCE INDEX (PRIMARY) ON t.target_key = j.target_key \
    SET t.version = t.version + 1"
);

impl Guarded for SetPartition {
    const NAME: &'static str = "set_partition";
    type Outcome = SetPartitionOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SetPartitionOutcome> {
        let old_branch = lock_branch(tx, &self.partition).await?;
        let stored = tx.first::<partitions::Row>(LOCK_PARTITION, (&self.partition,)).await?.map(partition_from).transpose()?;
        // A new partition takes the row of a removed one with its name.
        let current = stored.clone().filter(|now| !now.is_removed);
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        if !self.wish.moved_files.is_empty() {
            return self.extend_patterns(tx, old_branch).await;
        }
        let mut settings = match self.wish.over(current.as_ref().map(|now| &now.settings)) {
            Ok(settings) => settings,
            Err(problems) => return refuse(CommandOutcome::Refused(PartitionRefusal::Invalid(problems))),
        };
        if let Some(now) = current.as_ref().filter(|now| now.settings == settings)
            && (!self.wish.require_rules || tx.exists(FIND_RULES, (&self.partition,)).await?)
        {
            return refuse(CommandOutcome::Already { state: now.to_json() });
        }
        if self.wish.read_location.is_some() && self.wish.read_location != current.as_ref().map(|now| now.settings.location()) {
            return refuse(CommandOutcome::Preempted);
        }
        let mut siblings = lock_siblings(tx, &self.partition, &settings).await?;
        let position = position(stored.as_ref(), &settings, &siblings);
        siblings.retain(|one| !one.is_removed);
        if let Some(removed) = stored.as_ref().filter(|now| now.is_removed) {
            if let Some(refusal) = against_reuse(removed, &settings, &old_branch) {
                return refuse(CommandOutcome::Refused(refusal));
            }
            reuse(tx, removed, &settings, &siblings).await?;
            // Its old requests keep their secrets.
            settings.secrets = settings.secrets.joined(&Patterns { plain: Vec::new(), ..removed.settings.secrets.clone() });
        }
        let needs_rules = self.wish.require_rules || current.is_none() && tx.exists(FIND_RULES_OF_OTHERS, ()).await?;
        let awaits_rules = needs_rules && current.is_none() && siblings.is_empty();
        if needs_rules
            && !awaits_rules
            && let Some(refusal) = self.on_branch_without_rules(tx, &siblings).await?
        {
            return refuse(CommandOutcome::Refused(refusal));
        }
        if let Some(refusal) = self.in_the_way(tx, current.as_ref(), &settings, &siblings, awaits_rules).await? {
            return refuse(CommandOutcome::Refused(refusal));
        }
        if current.as_ref().is_some_and(|now| is_another_project(&now.settings, &settings)) {
            forget_numbers(tx, &self.partition).await?;
        }
        if current.as_ref().is_some_and(|now| moves(&now.settings, &settings)) {
            tx.write(UNCONFIRM_RULES, (&self.partition,)).await?;
        }
        let staying = current.as_ref().filter(|now| !moves(&now.settings, &settings));
        if let (None, Some(sibling)) = (staying, siblings.first()) {
            settings.secrets = settings.secrets.joined(&sibling.settings.secrets);
        }
        let has_new_patterns = staying.is_none_or(|now| now.settings.secrets != settings.secrets);
        if has_new_patterns && !share_patterns(tx, &settings.secrets, &siblings).await? {
            return rerun(CommandOutcome::Preempted);
        }
        if !write(tx, &self.partition, &settings, &position, stored.as_ref().map(|now| now.version)).await? {
            return rerun(CommandOutcome::Preempted);
        }
        if let Some(now) = &stored {
            keep_former_projects(tx, now, &settings).await?;
        }
        if let Some(sibling) = siblings.first()
            && !tx.exists(FIND_RULES, (&self.partition,)).await?
        {
            copy_rules(tx, &sibling.key, &self.partition).await?;
        }
        if awaits_rules && !tx.exists(FIND_RULES, (&self.partition,)).await? {
            await_rules(tx, &self.partition, &self.command).await?;
        }
        if let Some(now) = current.as_ref().filter(|now| moves(&now.settings, &settings)) {
            if is_same_branch(&now.settings, &settings, self.wish.renamed_from.as_ref()) {
                left::rename_moves(tx, now, &old_branch, &settings).await?;
                left::rename(tx, &now.settings, &settings).await?;
                unread::rename(tx, now, &old_branch, &settings).await?;
            } else {
                left::leave(tx, now, &old_branch).await?;
                unread::leave(tx, now, &old_branch).await?;
            }
            unread::end_waits(tx, &self.partition).await?;
        }
        // A sibling may have had one of the folders, and still have requests for it.
        let has_same_folders =
            staying.is_some_and(|now| !now.settings.closed && now.settings.allowed_prefixes == settings.allowed_prefixes);
        if !has_same_folders && !settings.closed {
            left::take(tx, &self.partition, &settings).await?;
            unread::ask_for_declared_files(tx, &settings).await?;
            for sibling in &siblings {
                if let Err(why) = folders::take(tx, &sibling.key, &self.partition, &settings.allowed_prefixes).await? {
                    return refuse(CommandOutcome::Refused(PartitionRefusal::Sibling(why)));
                }
            }
        }
        let written = written(tx, &self.partition, &settings).await?;
        let change = Change { before: current.as_ref().map_or(Value::Null, Partition::to_json), after: written.to_json() };
        let concerns = Concerns { partition: Some(self.partition.clone()), ..Concerns::default() };
        self.command.conclude(tx, &concerns, change).await
    }
}

impl SetPartition {
    /// Checks no other setting, because a refusal would stop each read of the branch.
    async fn extend_patterns(&self, tx: &mut Tx<'_>, mut branch: Vec<Partition>) -> TxResult<SetPartitionOutcome> {
        branch.retain(|one| !one.is_removed);
        let found = branch.iter().find(|one| one.key == self.partition && self.wish.read_location == Some(one.settings.location()));
        let Some(now) = found else { return refuse(CommandOutcome::Preempted) };
        let settings = Settings { secrets: now.settings.secrets.clone().after_moves(&self.wish.moved_files), ..now.settings.clone() };
        if settings == now.settings {
            return refuse(CommandOutcome::Already { state: now.to_json() });
        }
        if !share_patterns(tx, &settings.secrets, &branch).await? {
            return rerun(CommandOutcome::Preempted);
        }
        let after = written(tx, &self.partition, &settings).await?.to_json();
        let concerns = Concerns { partition: Some(self.partition.clone()), ..Concerns::default() };
        self.command.conclude(tx, &concerns, Change { before: now.to_json(), after }).await
    }

    /// The partitions of a branch share their rules, so one of them cannot wait for rules alone.
    async fn on_branch_without_rules(&self, tx: &mut Tx<'_>, siblings: &[Partition]) -> Result<Option<PartitionRefusal>, StoreError> {
        let first = siblings.first().map_or(&self.partition, |sibling| &sibling.key);
        if tx.exists(FIND_RULES, (&self.partition,)).await? || tx.exists(FIND_RULES, (first,)).await? {
            return Ok(None);
        }
        let cause = format!("this branch already works without rules; `muster rules on --partition {first} -m REASON` turns them on");
        Ok(Some(if self.wish.require_rules {
            PartitionRefusal::UnfitSetting(InputError::invalid("require_rules", format!("require_rules: {cause}")))
        } else {
            PartitionRefusal::Sibling(format!("a new partition needs rules, because others have them, but {cause}"))
        }))
    }

    async fn in_the_way(
        &self,
        tx: &mut Tx<'_>,
        current: Option<&Partition>,
        settings: &Settings,
        siblings: &[Partition],
        awaits_rules: bool,
    ) -> Result<Option<PartitionRefusal>, StoreError> {
        for Partition { key, settings: other, .. } in siblings.iter().filter(|one| !one.settings.closed && !settings.closed) {
            if let Some(part) = overlap(&settings.allowed_prefixes, &other.allowed_prefixes) {
                return Ok(Some(PartitionRefusal::Sibling(format!(
                    "the partition {key} on the same branch already has {part:?}, by its allowed_prefixes {:?}; move a folder with \
                     `muster partition split`, or leave it out with a prefix such as \"!apps/production/\"",
                    other.allowed_prefixes
                ))));
            }
            let own = generated_with_accesses(&settings.generated_paths, &other.access_layout());
            if let Some(part) = own.or_else(|| generated_with_accesses(&other.generated_paths, &settings.access_layout())) {
                return Ok(Some(PartitionRefusal::Sibling(format!(
                    "this partition shares its branch with {key}, and {part:?} in the generated_paths of one can contain accesses of the other"
                ))));
            }
        }
        let own_rules = tx.exists(FIND_RULES, (&self.partition,)).await?;
        let branch_rules = if let Some(sibling) = siblings.first() { tx.exists(FIND_RULES, (&sibling.key,)).await? } else { own_rules };
        let has_rules = own_rules || branch_rules || awaits_rules;
        if has_rules && let Some(conflict) = settings.access_layout().conflict_with_rules() {
            return Ok(Some(PartitionRefusal::UnfitSetting(InputError::invalid(settings.access_layout().setting(), conflict))));
        }
        let Some(now) = current.map(|now| &now.settings) else { return Ok(None) };
        if own_rules && !branch_rules && moves(now, settings) {
            let why = "the partitions of the new branch have no rules, and this one has; turn their rules on first";
            return Ok(Some(PartitionRefusal::Sibling(why.into())));
        }
        let is_renamed = self.wish.renamed_from.as_ref() == Some(&now.target_branch) && !is_another_project(now, settings)
            || is_renamed_project(now, settings) && now.target_branch == settings.target_branch;
        if moves(now, settings)
            && !is_renamed
            && let Some((batch,)) = tx.first::<(u64,)>(READ_ACTIVE_BATCH, (&self.partition,)).await?
        {
            return Ok(Some(PartitionRefusal::BatchActive { batch: BatchId(batch) }));
        }
        if settings.closed && !now.closed {
            return Ok(closing::still_in_use(tx, &self.partition).await?.map(PartitionRefusal::StillInUse));
        }
        Ok(None)
    }
}

/// Gives the locked siblings the same patterns. `false`: as in [`write()`].
async fn share_patterns(tx: &mut Tx<'_>, patterns: &Patterns, siblings: &[Partition]) -> Result<bool, StoreError> {
    for sibling in siblings.iter().filter(|one| one.settings.secrets != *patterns) {
        let settings = Settings { secrets: patterns.clone(), ..sibling.settings.clone() };
        if !write(tx, &sibling.key, &settings, &sibling.position, Some(sibling.version)).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A partition keeps its position while it stays on its branch, because the target of changes without a target depends on it.
fn position(stored: Option<&Partition>, settings: &Settings, siblings: &[Partition]) -> Position {
    let is_free = |now: &Partition| siblings.iter().all(|one| one.position.number != now.position.number);
    match stored {
        Some(now) if !moves(&now.settings, settings) || is_same_branch(&now.settings, settings, None) && is_free(now) => {
            now.position.clone()
        }
        _ => Position::after(siblings, stored.and_then(|now| now.position.split_from.clone())),
    }
}

/// The targets of a removed partition still lead changes to the other partitions of its branch. They must not lead to another branch.
fn against_reuse(removed: &Partition, settings: &Settings, old_branch: &[Partition]) -> Option<PartitionRefusal> {
    if settings.closed {
        return Some(PartitionRefusal::UnfitSetting(InputError::invalid("closed", "closed: this partition is removed")));
    }
    let other = &old_branch.iter().find(|one| !one.is_removed && !have_one_branch(&one.settings, settings))?.key;
    Some(PartitionRefusal::Sibling(format!(
        "the removed partition {} shared its branch with {other}, whose jobs may use its targets; choose another name",
        removed.key
    )))
}

/// Prepares the row of a removed partition for a new one. Rules stay on, because they protect the old records, unless the branch decides.
async fn reuse(tx: &mut Tx<'_>, removed: &Partition, settings: &Settings, siblings: &[Partition]) -> Result<(), StoreError> {
    if siblings.is_empty() {
        tx.write(UNCONFIRM_RULES, (&removed.key,)).await?;
    } else {
        delete_rules(tx, &removed.key).await?;
    }
    if !is_same_branch(&removed.settings, settings, None) {
        forget_numbers(tx, &removed.key).await?;
    }
    Ok(())
}

/// Creates the partition, or changes it in the version read. `false`: another command has created it or taken its position meanwhile.
async fn write(
    tx: &mut Tx<'_>,
    key: &PartitionKey,
    settings: &Settings,
    position: &Position,
    read_version: Option<u64>,
) -> Result<bool, StoreError> {
    let mut columns: Vec<Column> = vec![
        position.number.into(),
        position.split_from.clone().into(),
        (&settings.project).into(),
        (&settings.target_branch).into(),
        settings.project_id.into(),
        settings.access_layout().path_template.into(),
        settings.listing.as_ref().map(Listing::column).into(),
        json!(settings.no_access).to_string().into(),
        json!(settings.allowed_prefixes).to_string().into(),
        settings.message_template.as_deref().into(),
        settings.required_checks.as_ref().map(|names| json!(names).to_string()).into(),
        json!(settings.labels).to_string().into(),
        json!(settings.reviewers).to_string().into(),
        json!(settings.generated_paths).to_string().into(),
        json!(settings.apply_checks).to_string().into(),
        settings.freeze.windows.as_deref().into(),
        settings.freeze.time_zone.as_deref().into(),
        (settings.secrets != *Patterns::NONE).then(|| json!(settings.secrets).to_string()).into(),
    ];
    columns.extend(settings.limits.values().into_iter().map(Column::from));
    columns.push(settings.closed.into());
    columns.push(key.into());
    columns.extend(read_version.map(Column::from));
    let sql = if read_version.is_some() { UPDATE_READ_PARTITION } else { INSERT_ABSENT_PARTITION };
    Ok(matches!(tx.insert_new(sql, columns).await?, Inserted::New(_)))
}

async fn written(tx: &mut Tx<'_>, key: &PartitionKey, settings: &Settings) -> Result<Partition, StoreError> {
    let written = tx.first::<partitions::Row>(READ_PARTITION, (key,)).await?.map(partition_from).transpose()?;
    written
        .filter(|written| written.settings == *settings)
        .ok_or_else(|| StoreError::corrupt(format!("the partition {key} is not as it was just written")))
}

async fn hold_targets(tx: &mut Tx<'_>, partitions: Vec<&PartitionKey>) -> Result<(), StoreError> {
    let mut targets = BTreeSet::new();
    for key in partitions {
        targets.extend(tx.rows::<String>(READ_TARGETS, (key,)).await?);
    }
    for chunk in Vec::from_iter(targets).chunks(CHUNK) {
        tx.write_list(HOLD_READ_TARGETS, chunk).await?;
    }
    Ok(())
}
