//! The group "Start" of `muster --help`. Each command has a module of its name. That of `serve` is [`crate::serve`].

pub mod init;
pub mod login;
pub mod logout;
pub mod page;
pub mod setup;
pub mod whoami;
