//! The handlers of all routes except the admission. `route` lists their paths.

pub(crate) mod access;
pub(crate) mod follow;
pub(crate) mod promotions;
pub(crate) mod start;
pub(crate) mod values;
