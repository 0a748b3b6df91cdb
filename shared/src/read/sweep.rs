//! Work that is due.

pub mod branches;
pub mod expiry;
pub mod heads;
pub mod obsolete_proposals;
pub mod returns;
pub mod rules_files;
pub mod unread;
