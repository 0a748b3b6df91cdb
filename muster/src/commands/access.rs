//! The group "Access" of `muster --help`. Each command has a module of its name.

pub mod accesses;
pub mod adopt;
pub mod approve;
mod asking;
pub mod bind;
pub mod decide;
pub mod deny;
pub mod drift;
mod due;
mod encoding;
pub mod forget;
pub mod grant;
mod headings;
pub mod import;
pub mod inbox;
pub mod link;
mod names;
pub mod offboard;
pub mod review;
pub mod revoke;
mod sheet;
mod spelling;
pub mod unlink;
pub mod unlock;
pub mod which;
