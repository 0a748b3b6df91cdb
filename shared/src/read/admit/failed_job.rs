//! What the pipeline has said about a request that it has failed, for its requester.

use api::FailedJob;
use api::requests::Details;
use model::decide::settle::settlement::PIPELINE_FAILED;
use model::state::OperationStatus;

use crate::error::StoreError;
use crate::read::admit::requests::RequestView;
use crate::read::claim::failures::other_pipelines;
use crate::read::view::from_json;
use crate::store::Store;

const READ_FAILED_JOB: &str = "/* failed_job.read */ \
    SELECT batch.failed_job, settings.log_lines FROM merge_batch batch FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = ? \
    WHERE batch.id = ? AND batch.failed_job IS NOT NULL";

/// `None`: the pipeline has not convicted the request, or the forge named no job. A lower `log_lines` also hides stored lines.
pub async fn failed_job(store: &Store, request: &RequestView) -> Result<Option<FailedJob>, StoreError> {
    if !is_convicted(request) {
        return Ok(None);
    }
    let Some((job, lines_max)) = store.first::<(String, usize)>(READ_FAILED_JOB, (&request.partition, request.batch_id)).await? else {
        return Ok(None);
    };
    let mut job: FailedJob = from_json("failed_job.read", &job)?;
    job.lines.truncate(lines_max);
    Ok(Some(job))
}

/// Adds what the other pipelines say about a convicted request.
pub async fn add_other_pipelines(store: &Store, request: &RequestView, details: &mut Details) -> Result<(), StoreError> {
    if is_convicted(request) {
        let others = other_pipelines(store, &request.operation_id).await?;
        details.failed_in_a_row = others.failed_in_a_row;
        details.has_later_pass = Some(others.has_later_pass);
    }
    Ok(())
}

fn is_convicted(request: &RequestView) -> bool {
    // A grant that changes an access is REJECTED instead of FAILED.
    matches!(request.status, OperationStatus::Failed | OperationStatus::Rejected) && request.code.as_deref() == Some(PIPELINE_FAILED)
}
