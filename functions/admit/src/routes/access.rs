//! The routes for accesses, approvals and access reviews.

pub(crate) mod accesses;
pub(crate) mod decisions;
pub(crate) mod offers;
pub(crate) mod proposals;
pub(crate) mod reviews;
pub(crate) mod temporary_roles;
