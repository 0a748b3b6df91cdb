//! Actions on partitions, and on their targets and rules.

pub(crate) mod partitions;
pub(crate) mod removal;
pub(crate) mod renamed;
pub(crate) mod rules;
pub(crate) mod split;
pub(crate) mod targets;
