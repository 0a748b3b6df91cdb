//! The group "Follow" of `muster --help`. Each command has a module of its name.

pub mod batches;
pub mod list;
pub mod log;
pub mod show;
pub mod status;
pub mod watch;
pub mod why;
pub mod withdraw;
