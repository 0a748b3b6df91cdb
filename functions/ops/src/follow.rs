//! Actions that show and explain requests and batches.

pub(crate) mod log;
pub(crate) mod looks;
pub(crate) mod why;
