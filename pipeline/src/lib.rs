//! The outbox pipeline: the relay performs a batch's effects, and the settlement finds out how the batch ended.
//!
//! This crate knows the traits [`forge::Forge`] and [`outbound::Outbound`], but no forge, no HTTP and no AWS. It changes no state directly.
//! The answer of a forge becomes the input of the next guarded transaction in `shared`.

pub mod accesses;
pub mod apply;
pub mod branch;
pub mod charts;
pub mod ci;
pub mod contents;
pub mod deadline;
pub mod difference;
pub mod forge;
mod history;
pub mod inherited_values;
pub mod known_targets;
pub mod outbound;
pub mod overlays;
pub mod past;
pub mod promotions;
pub mod proposals;
pub mod relay;
pub mod rollback;
pub mod rounds;
pub mod rules_file;
pub mod search;
pub mod service_layouts;
pub mod settlement;
pub mod side_by_side;
mod sources;
mod surroundings;
pub mod survey;
