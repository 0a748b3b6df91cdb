//! The group "Access" of `muster --help`. Each command has a module of its name.

pub mod accesses;
pub mod adopt;
pub mod asking;
pub mod decide;
pub mod drift;
pub mod forget;
mod headings;
pub mod import;
pub mod link;
pub mod offboard;
pub mod review;
mod sheet;
mod spelling;
pub mod unlock;
