//! Actions that control rounds, batches and requests.

pub(crate) mod accept;
pub(crate) mod batches;
pub(crate) mod operations;
pub(crate) mod pause;
pub(crate) mod plan;
pub(crate) mod recover;
pub(crate) mod reopen;
pub(crate) mod retention;
