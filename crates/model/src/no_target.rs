//! The target that a change gets if it names none.

use crate::ids::PartitionKey;

/// The target of a change that names none.
pub const NO_TARGET: &str = "default";
/// A target has one branch. So on each other branch, such a change gets this target, with the key of a partition at its end.
const NO_TARGET_IN: &str = "default-in:";

/// The target of a change that names only this partition's branch.
pub fn no_target_in(partition: &PartitionKey) -> String {
    format!("{NO_TARGET_IN}{partition}")
}

/// The partition in a name of [`no_target_in`].
pub fn partition_in(target: &str) -> Option<PartitionKey> {
    let (start, key) = target.split_at_checked(NO_TARGET_IN.len())?;
    if start.eq_ignore_ascii_case(NO_TARGET_IN) { PartitionKey::parse(key).ok() } else { None }
}

pub fn is_no_target(target: &str) -> bool {
    target == NO_TARGET || partition_in(target).is_some()
}
