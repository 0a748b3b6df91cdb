//! The routes with which a caller follows requests and batches.

pub(crate) mod batches;
pub(crate) mod history;
pub(crate) mod queue;
pub(crate) mod request_list;
pub(crate) mod requests;
