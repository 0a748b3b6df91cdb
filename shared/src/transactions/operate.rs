//! What operators set: partitions, targets, rules and pauses.

pub mod commanded;
pub mod note_outage;
pub mod pause;
pub mod record_command;
pub mod set_partition;
pub mod set_target;
pub mod store_rules;
