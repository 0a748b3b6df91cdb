//! Accesses and their reviews.

pub mod access_list;
pub mod accesses;
pub mod comparisons;
pub mod leavers;
pub mod logins;
pub mod recorded;
pub mod renames;
pub mod reviews;
pub mod temporary_role;
