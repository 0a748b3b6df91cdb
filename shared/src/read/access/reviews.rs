//! Reviews of accesses: which are due, who may decide them, and what was decided.
//!
//! No row stands for an open review. An access is due if it began, and was last kept, longer ago than its rule allows.

pub mod announced;
pub mod decisions;
pub(crate) mod due;
pub mod persons;

use model::ids::{PartitionKey, SubjectId, TargetKey};
use model::moment::Span;
use model::rules::stored::RuleSet;
use model::rules::{Group, distinct};

use crate::error::StoreError;
use crate::read::spellings;
use crate::store::Store;
pub use due::{Due, DueRow, Position, Subjects, due};

/// A closed partition admits no revoke, so none of its accesses is due.
const LIST_TARGETS: &str = "/* reviews.list_targets */ SELECT target.target_key, target.partition_key FROM target FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition gate FORCE INDEX (PRIMARY) ON gate.partition_key = target.partition_key \
    WHERE gate.closed_at IS NULL AND target.target_key >= ? ORDER BY target.target_key";

const READ_TARGET: &str = "/* reviews.read_target */ SELECT target.target_key, target.partition_key FROM target FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition gate FORCE INDEX (PRIMARY) ON gate.partition_key = target.partition_key \
    WHERE gate.closed_at IS NULL AND target.target_key = ?";

/// A target whose accesses must be confirmed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reviewed {
    pub target: TargetKey,
    pub partition: PartitionKey,
    pub every: Span,
    /// A review is overdue this long after it became due.
    pub within: Span,
    /// The named persons.
    pub owners: Vec<SubjectId>,
    /// Their members are owners, too.
    pub groups: Vec<Group>,
}

impl Reviewed {
    /// `None`: no rule asks for reviews of this target. Of several rules, the one with the shortest time counts.
    pub fn of(set: &RuleSet, target: &TargetKey) -> Option<Self> {
        let rules = set.rules_of(target);
        let (every, rule) = rules.iter().filter_map(|rule| Some((rule.review_every?, rule))).min_by_key(|(every, _)| *every)?;
        let of_owners = Vec::from_iter(rules.iter().filter(|rule| rule.is_for_accesses()));
        let owners = distinct(of_owners.iter().flat_map(|rule| &rule.approvers)).into_iter().cloned().collect();
        let groups = of_owners.iter().flat_map(|rule| &rule.approver_groups).cloned().collect();
        Some(Self { target: target.clone(), partition: set.partition.clone(), every, within: rule.decide_within(), owners, groups })
    }

    /// The persons and the groups, as an event lists them.
    pub fn owner_names(&self) -> Vec<String> {
        distinct(self.owners.iter().chain(self.groups.iter().map(Group::listed))).into_iter().map(ToString::to_string).collect()
    }
}

/// The reviewed targets of the open partitions in the order of their names: all from this position on, or only one.
pub async fn reviewed_targets(
    store: &Store,
    sets: &[RuleSet],
    only: Option<&TargetKey>,
    from: Option<&Position>,
) -> Result<Vec<Reviewed>, StoreError> {
    if !sets.iter().any(|set| set.rules.has_reviews()) {
        return Ok(Vec::new());
    }
    let targets: Vec<(TargetKey, PartitionKey)> = match only {
        Some(target) => store.rows(READ_TARGET, (spellings::target(store, target).await?,)).await?,
        None => store.rows(LIST_TARGETS, (from.map_or("", |from| from.target.as_str()),)).await?,
    };
    let reviewed =
        |(target, partition): &(TargetKey, PartitionKey)| Reviewed::of(sets.iter().find(|set| set.partition == *partition)?, target);
    Ok(targets.iter().filter_map(reviewed).collect())
}
