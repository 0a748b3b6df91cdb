//! What each environment runs, and the plans of promotions and rollbacks, as pure functions.
//!
//! No transaction needs this crate. Read these files first:
//!
//! 1. `layout.rs`: the team declares its environments, and the files of each service.
//! 2. `table/cell.rs`: what one environment gets for one key.
//! 3. `promotion.rs` and `rollback.rs`: the two plans that use this value.
//! 4. `inheritance.rs`: a round compares what the environments get before and after a change.

mod app_version;
pub mod charts;
pub mod deployed;
pub mod differences;
pub mod differing;
pub mod doubts;
pub mod file;
pub mod file_names;
pub mod inheritance;
mod items;
pub mod layout;
mod leaves;
mod markers;
pub mod outline;
pub mod preferred;
pub mod promotion;
pub mod recording;
pub mod rollback;
pub mod services;
pub mod summary;
pub mod table;
pub mod templates;
pub mod versions;
