//! The rules of a partition, as Muster has last read them.

use std::sync::OnceLock;

use mysql_common::prelude::FromValue;
use mysql_common::{FromValueError, Value};

use super::by_target::ByTarget;
use super::{Rule, Rules, UNCONFIRMED_MAX_S};
use crate::ids::{PartitionKey, TargetKey};
use crate::rows::FromRow;

#[derive(Debug, Clone, FromRow)]
pub struct RuleSet {
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    pub commit_sha: String,
    pub blob_id: String,
    #[mysql(json, rename = "content")]
    pub rules: Rules,
    /// RFC 3339.
    #[mysql(deserialize_with = "crate::columns::rfc3339")]
    pub confirmed_at: String,
    /// The rules were not confirmed for so long that Muster admits only revokes.
    #[mysql(rename = "unconfirmed_s", deserialize_with = "is_too_long")]
    pub is_stale: bool,
    /// Why the present file on the target branch is not used.
    pub problem: Option<String>,
    pub version: u64,
    /// As `NoteTargets` stores them.
    pub(super) targets: Option<String>,
    pub targets_source: Option<String>,
    #[mysql(skip)]
    by_target: OnceLock<ByTarget>,
}

impl RuleSet {
    /// The rules that have this target, in their order.
    pub fn rules_of(&self, target: &TargetKey) -> Vec<&Rule> {
        self.by_target.get_or_init(|| ByTarget::of(&self.rules.rules)).find(&self.rules.rules, target)
    }

    /// The branch has had no valid file yet, so the partition accepts no request.
    pub fn is_awaited(&self) -> bool {
        self.commit_sha.is_empty()
    }

    /// Whether a grant by the places would be rejected, because no file had this target at the last sweep.
    pub fn lacks(&self, target: &TargetKey) -> bool {
        self.targets.as_ref().is_some_and(|list| !list.contains(&format!("\n{}\n", target.folded())))
    }
}

fn is_too_long(unconfirmed_s: Value) -> Result<bool, FromValueError> {
    Ok(i64::from_value_opt(unconfirmed_s)? > i64::from(UNCONFIRMED_MAX_S))
}
