//! Decides what a promotion copies from one environment to another.
//!
//! [`select`] runs twice. With the history of values, it names the files to read. With the table of those files, it gives the keys.

mod aliases;
mod copied;
mod copy;
mod declared;
mod doubts;
mod files;
pub mod given;
mod guessed;
mod hidden;
mod layers;
mod left;
mod locks;
mod names;
mod notes;
mod objects;
mod overrides;
mod pairs;
mod settings;
mod source;
mod trials;
mod uncompared;
mod underway;

use api::promotions::State;

pub use copied::Copied;
pub use copy::{Plan, Planner};
pub use doubts::{History, hotfix, received, rolled_back, unapplied};
pub(crate) use names::image_at;
pub use pairs::{Pair, Selection, Service, select};
pub use source::{in_source, rolled_back_in_source};

/// The two environments of a promotion. A name without a region means all its regions.
#[derive(Debug, Clone, Copy)]
pub struct Direction<'d> {
    pub from: &'d str,
    pub to: &'d str,
}

#[cfg(test)]
mod tests;
