//! The routes that a client calls first: the page, the sign-in, and facts about the installation.

pub(crate) mod download;
pub(crate) mod me;
pub mod page;
pub(crate) mod public;
pub(crate) mod repositories;
pub(crate) mod sign_in;
