//! Gives a target the name of its renamed file. No access ends, and none begins: the rows of its accesses get the new name.
//!
//! Guards: the rename is not recorded, the new name is free, no person is being forgotten, and the accesses, proposals and targets are as read.
//! Refusals: `NothingToRename`, `NameTaken`, `Preempted`.
//! Locks, in house order: gates, proposals, reviews, waiting rows, operations, accesses, histories and members, comparisons, targets.

mod plan;
mod read;
mod rows;
mod targets;

use std::collections::BTreeSet;

use model::ids::{PartitionKey, Principal};
use model::request::Rename;
use serde_json::json;

use self::plan::Plan;
use super::by_hand::Committed;
use crate::packet::Statement;
use crate::read::access::renames;
use crate::read::recorded::{self, READ_RECORDED_COMMAND};
use crate::transactions::gates::lock_branch;
use crate::tx::{Guarded, Tx, TxResult, outcomes, refuse};

/// The action of its audit record.
pub const RENAME: &str = "rename";

#[derive(Debug, Clone)]
pub struct RenameTarget {
    /// With the stored spellings of both targets.
    pub rename: Rename,
    /// The partition that has the new path.
    pub partition: PartitionKey,
    pub share: Share,
    pub by: Committed,
    /// The same for each attempt of one rename. It is the key of the audit record.
    pub token: [u8; 16],
}

/// What the file has of its old target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Share {
    /// The old target has no file any more.
    Whole,
    /// The accesses of these folded names. `is_last`: the old target has no file any more, but its other files may have gone elsewhere.
    /// `is_own_file`: each access has a file of its own.
    Persons { names: BTreeSet<String>, is_last: bool, is_own_file: bool },
}

outcomes! {
    #[derive(Copy)]
    pub enum RenameOutcome {
        /// Also if an earlier attempt has done it.
        Renamed = "renamed",
        NothingToRename = "nothing_to_rename",
        /// The new target has accesses of its own, or belongs to another branch.
        NameTaken = "name_taken",
        /// Other transactions changed the state at each attempt.
        Preempted = "preempted",
    }
}

const INSERT_RECORD: &str = "/* rename_target.insert_record */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, before_state, after_state) VALUES (?, ?, ?, ?, ?, ?, ?)";

impl Guarded for RenameTarget {
    const NAME: &'static str = "rename_target";
    type Outcome = RenameOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RenameOutcome> {
        // Under the gates, no batch begins or ends.
        let branch = lock_branch(tx, &self.partition).await?;
        let is_recorded = tx.exists(READ_RECORDED_COMMAND, (self.audit_id(),)).await?;
        let Some(stored) = read::both_targets(tx, self, &branch).await? else {
            return refuse(RenameOutcome::NothingToRename);
        };

        // A further file of a renamed target only gives its path to the grants.
        let plan = if is_recorded { Some(Plan::of_paths(self, &stored)) } else { Plan::of(self, &stored) };
        let Some(plan) = plan else {
            return refuse(RenameOutcome::NameTaken);
        };
        if plan.steps.is_empty() && !plan.renames {
            return refuse(if is_recorded { RenameOutcome::Renamed } else { RenameOutcome::NothingToRename });
        }

        let dependents = read::dependents(tx, &self.rename.to.target, &plan).await?;
        let mut writes = rows::writes(self, &plan, &dependents)?;
        if plan.renames {
            writes.extend(targets::writes(self, &stored, &plan));
        }
        tx.end(writes).await?.commit_or_rerun(RenameOutcome::Renamed, RenameOutcome::Preempted)
    }
}

impl RenameTarget {
    fn audit_id(&self) -> String {
        recorded::key(&renames::key_start(&self.rename.from.target), self.token)
    }

    fn record(&self, plan: &Plan<'_>) -> Statement {
        let Rename { from, to } = &self.rename;
        let Committed { commit, author } = &self.by;

        let what = if from.target == to.target {
            format!("{} moved to the partition {}", from.target, self.partition)
        } else if plan.takes_target {
            format!("{} renamed to {}", from.target, to.target)
        } else {
            format!("a file of {} moved to {}", from.target, to.target)
        };
        let author = super::by_hand::stored_author(author.as_deref());
        let by = author.as_ref().map(|author| format!(" by {author}")).unwrap_or_default();
        let reason = format!("{what}{by} in commit {commit:.8}");

        let before = json!({ "target_key": from.target, "path": from.path });
        let after = json!({ "target_key": to.target, "path": to.path, "commit": commit, "author": author, "accesses": plan.moved() });
        let row = (self.audit_id(), RENAME, Principal::branch(), reason, &self.partition, before.to_string(), after.to_string());
        (INSERT_RECORD, row.into())
    }
}
