//! Stores the rules file of a partition, as it was read from the target branch.
//!
//! The caller reads the versions first, and the file after that. So an older read never replaces a newer one.

use std::collections::BTreeSet;

use api::ops::rules::RulesState;
use model::ids::{PartitionKey, Principal};
use model::rules::Rules;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::transactions::gates::lock_branch;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

/// Width of `rule_set.problem`, in characters.
const PROBLEM_MAX: usize = 1024;

/// A valid rules file, and where it was read.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub commit_sha: String,
    pub blob_id: String,
    pub rules: Rules,
}

impl Snapshot {
    /// Rules that allow nothing. They stay until the target branch has a valid file.
    pub fn awaited() -> Self {
        Self { commit_sha: String::new(), blob_id: String::new(), rules: Rules::default() }
    }
}

/// Turns the rules of all partitions of a branch on or off, or replaces them. It raises their versions, which guard admissions and decisions.
///
/// Guard: the partition and its rules are in the versions read. Refusal: `ReadIsOld`.
/// Locks, in house order: gates, rules, owners, audit.
#[derive(Debug, Clone)]
pub struct StoreRules {
    pub partition: PartitionKey,
    /// Of `merge_partition`: it names the branch that was read.
    pub partition_version: u64,
    /// Of `rule_set`; `None`: the partition had no rules.
    pub read_version: Option<u64>,
    /// `None` turns the rules off.
    pub snapshot: Option<Snapshot>,
    pub command: Command,
}

/// The partition or its rules have changed since the caller read them. The caller reads them and the file again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadIsOld;

pub type StoreRulesOutcome = CommandOutcome<ReadIsOld>;

const LOCK_RULES: &str = "/* store_rules.lock_rules */ SELECT commit_sha, blob_id, version FROM rule_set FORCE INDEX (PRIMARY) WHERE partition_key = ? FOR UPDATE";

const RAISE_READ_PARTITION: &str = "/* store_rules.raise_read_partition */ \
    UPDATE merge_partition SET updated_at = CURRENT_TIMESTAMP(6), version = version + 1 WHERE partition_key = ? AND version = ?";

const INSERT_ABSENT_RULES: &str = "/* store_rules.insert_absent_rules */ \
    INSERT INTO rule_set (commit_sha, blob_id, content, partition_key) VALUES (?, ?, ?, ?)";

const REPLACE_READ_RULES: &str = "/* store_rules.replace_read_rules */ \
    UPDATE rule_set SET commit_sha = ?, blob_id = ?, content = ?, \
        confirmed_at = CURRENT_TIMESTAMP(6), problem = NULL, version = version + 1 \
    WHERE partition_key = ? AND version = ?";

const DELETE_READ_RULES: &str = "/* store_rules.delete_read_rules */ DELETE FROM rule_set WHERE partition_key = ? AND version = ?";

pub(super) const DELETE_OWNERS: &str = "/* store_rules.delete_owners */ DELETE FROM owner WHERE partition_key = ?";

const INSERT_OWNERS: &str = sql!(
    "/* store_rules.insert_owners */ \
    INSERT INTO owner (partition_key, rule_name, person) \
    SELECT ?, listed.rule_name, listed.person FROM JSON_TABLE(?, '$[*]' COLUMNS ( \
        rule_name {KEY} PATH '$.rule', \
        person {FOLDED_NAME} PATH '$.person')) AS listed"
);

impl Guarded for StoreRules {
    const NAME: &'static str = "store_rules";
    type Outcome = StoreRulesOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<StoreRulesOutcome> {
        let branch = lock_branch(tx, &self.partition).await?;
        let gate = branch.iter().find(|one| one.key == self.partition).map(|own| (own.version,));
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        let stored = tx.first::<(String, String, u64)>(LOCK_RULES, (&self.partition,)).await?;
        let before = stored.as_ref().map_or(Value::Null, |(commit_sha, blob_id, _)| self.state(commit_sha, blob_id));
        if gate != Some((self.partition_version,)) || stored.as_ref().map(|(_, _, version)| *version) != self.read_version {
            return refuse(CommandOutcome::Refused(ReadIsOld));
        }
        let mut is_changed = false;
        for one in branch.iter().filter(|one| !one.is_removed) {
            let (blob_id, version) =
                tx.first::<(String, String, u64)>(LOCK_RULES, (&one.key,)).await?.map(|(_, blob, at)| (blob, at)).unzip();
            // Only an operator turns rules on. An older version may have left them off in a sibling.
            let stays_off = version.is_none() && self.command.actor == Principal::muster();
            if blob_id.as_ref() != self.snapshot.as_ref().map(|new| &new.blob_id) && !stays_off {
                // Both rows have been locked since they were read.
                tx.write_exactly(1, RAISE_READ_PARTITION, (&one.key, one.version)).await?;
                self.write_rules(tx, &one.key, version).await?;
                self.write_owners(tx, &one.key).await?;
                is_changed = true;
            }
        }
        if !is_changed {
            return refuse(CommandOutcome::Already { state: before });
        }
        let after = self.snapshot.as_ref().map_or(Value::Null, |new| self.state(&new.commit_sha, &new.blob_id));
        let concerns = Concerns { partition: Some(self.partition.clone()), ..Concerns::default() };
        self.command.conclude(tx, &concerns, Change { before, after }).await
    }
}

impl StoreRules {
    /// The audit names the commit and not the content, because the content names persons.
    fn state(&self, commit_sha: &str, blob_id: &str) -> Value {
        json!(RulesState { partition: self.partition.to_string(), commit_sha: commit_sha.to_owned(), blob_id: blob_id.to_owned() })
    }

    async fn write_rules(&self, tx: &mut Tx<'_>, partition: &PartitionKey, read_version: Option<u64>) -> Result<(), StoreError> {
        let Some(new) = &self.snapshot else {
            return tx.write_exactly(1, DELETE_READ_RULES, (partition, read_version)).await;
        };
        let Snapshot { commit_sha, blob_id, rules } = new;
        let content = serde_json::to_string(rules)?;
        match read_version {
            Some(version) => tx.write_exactly(1, REPLACE_READ_RULES, (commit_sha, blob_id, content, partition, version)).await,
            None => tx.write_exactly(1, INSERT_ABSENT_RULES, (commit_sha, blob_id, content, partition)).await,
        }
    }

    async fn write_owners(&self, tx: &mut Tx<'_>, partition: &PartitionKey) -> Result<(), StoreError> {
        tx.write(DELETE_OWNERS, (partition,)).await?;
        let mut owners = BTreeSet::new();
        for rule in self.snapshot.iter().flat_map(|new| &new.rules.rules) {
            owners.extend(rule.approvers.iter().map(|person| (rule.name.as_str(), person.folded())));
            owners.extend(rule.approver_groups.iter().map(|group| (rule.name.as_str(), group.key())));
        }
        if owners.is_empty() {
            return Ok(());
        }
        let listed: Value = owners.iter().map(|(rule, person)| json!({ "rule": rule, "person": person })).collect();
        tx.write_exactly(owners.len(), INSERT_OWNERS, (partition, listed.to_string())).await
    }
}

/// Gives a new partition the rules of [`Snapshot::awaited`].
pub(crate) async fn await_rules(tx: &mut Tx<'_>, partition: &PartitionKey, command: &Command) -> Result<(), StoreError> {
    let snapshot = Some(Snapshot::awaited());
    let first = StoreRules { partition: partition.clone(), partition_version: 1, read_version: None, snapshot, command: command.clone() };
    first.write_rules(tx, partition, None).await
}

/// Notes that the target branch still has the stored rules, or why its file is not used. The rules and the partition stay as they are.
///
/// Guard: the rules are in the version and of the commit read. Outcome: whether they were. Locks: rules.
#[derive(Debug, Clone)]
pub struct NoteRules {
    pub partition: PartitionKey,
    pub read_version: u64,
    /// The commit of the stored rules. The version is not enough: it begins again if the rules go off and on.
    pub stored_sha: String,
    /// The commit that was read.
    pub checked_sha: Option<String>,
    /// `None` confirms the rules.
    pub problem: Option<String>,
}

const CONFIRM_READ_RULES: &str = "/* note_rules.confirm_read_rules */ \
    UPDATE rule_set SET confirmed_at = CURRENT_TIMESTAMP(6), problem = NULL, checked_sha = ?, checked_version = version + 1, \
        version = version + 1 WHERE partition_key = ? AND version = ? AND commit_sha = ?";

const NOTE_PROBLEM_OF_READ_RULES: &str = "/* note_rules.note_problem_of_read_rules */ \
    UPDATE rule_set SET problem = ?, checked_sha = ?, checked_version = version + 1, \
        version = version + 1 WHERE partition_key = ? AND version = ? AND commit_sha = ?";

impl Guarded for NoteRules {
    const NAME: &'static str = "note_rules";
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let noted = match &self.problem {
            None => tx.write(CONFIRM_READ_RULES, (&self.checked_sha, &self.partition, self.read_version, &self.stored_sha)).await?,
            Some(problem) => {
                let problem: String = problem.chars().take(PROBLEM_MAX).collect();
                tx.write(NOTE_PROBLEM_OF_READ_RULES, (problem, &self.checked_sha, &self.partition, self.read_version, &self.stored_sha))
                    .await?
            }
        };
        if noted == 1 { commit(true) } else { refuse(false) }
    }

    fn outcome_name(is_noted: &bool) -> &'static str {
        if *is_noted { "noted" } else { "read_is_old" }
    }
}
