//! The answer of `GET /status?view=queue`.

use serde::Serialize;

use crate::StatusView;
use crate::batches::BatchAnswer;
use crate::requests::RequestAnswer;

#[derive(Debug, Serialize)]
pub struct Queue {
    #[serde(flatten)]
    pub status: StatusView,
    /// One for each open partition.
    pub lanes: Vec<Lane>,
}

#[derive(Debug, Serialize)]
pub struct Lane {
    pub partition: String,
    pub waiting: RequestGroup,
    pub running: Option<RunningBatch>,
    pub search: Option<Search>,
    /// The newest first.
    pub merged: Vec<MergedBatch>,
}

#[derive(Debug, Serialize)]
pub struct RequestGroup {
    /// Also counts those that the caller may not see.
    pub count: u64,
    /// The first ones that the caller may see.
    pub requests: Vec<RequestAnswer>,
}

/// What the status does not say about the active batch.
#[derive(Debug, Serialize)]
pub struct RunningBatch {
    pub members: RequestGroup,
    /// The usual duration of a batch in this partition.
    pub usual_s: Option<u64>,
    /// The reviewers or checks that it waits for.
    pub note: Option<String>,
    /// The checks that the partition requires by name.
    pub checks: Vec<String>,
}

/// The members of a failed batch, while smaller batches find the cause.
#[derive(Debug, Serialize)]
pub struct Search {
    pub batch_id: String,
    pub suspects: RequestGroup,
    pub cleared: RequestGroup,
}

#[derive(Debug, Serialize)]
pub struct MergedBatch {
    pub batch: BatchAnswer,
    pub members: RequestGroup,
}
