//! The group "Follow" of `muster --help`. Each command has a module of its name.

pub mod log;
pub mod status;
pub mod why;
pub mod withdraw;
