//! What the end of a batch of suspects means for the suspects that wait. `succeed` and `fail` make these writes.

use model::decide::settle::bisect::limit_of_rest;
use model::ids::PartitionKey;

use crate::error::StoreError;
use crate::packet::{Statement, in_chunks};
use crate::transactions::settle::batch_row::BatchRow;
use crate::tx::Tx;

const READ_WAITING_SUSPECTS: &str = "/* suspects.read_waiting */ \
    SELECT id FROM merge_batch_request FORCE INDEX (idx_suspects_rank) WHERE partition_key = ? AND batch_id IS NULL AND suspect_of = ?";

const HALVE_WAITING_SUSPECTS: &str = "/* suspects.halve_waiting */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id \
    SET r.peer_limit = ?, r.version = r.version + 1 WHERE r.batch_id IS NULL";

const READ_FAILED_BATCH: &str = "/* suspects.read_failed_batch */ \
    SELECT suspect_of, named_requests IS NOT NULL FROM merge_batch WHERE id = ?";

/// Their failures no longer count, so a search for a second bad request can halve them again.
const CLEAR_WAITING_SUSPECTS: &str = "/* suspects.clear_waiting */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = asked.id \
    SET waiting.suspect_of = NULL, waiting.peer_limit = NULL, waiting.content_attempts = 0, waiting.version = waiting.version + 1 \
    WHERE waiting.batch_id IS NULL";

/// Some suspects have merged, so the bad one is among the others. A batch of all the others would fail, so they are halved.
pub(super) async fn halve_rest(tx: &mut Tx<'_>, partition: &PartitionKey, suspect_of: u64) -> Result<Vec<Statement>, StoreError> {
    let mut rest = tx.rows::<u64>(READ_WAITING_SUSPECTS, (partition, suspect_of)).await?;
    rest.sort_unstable();
    // A suspect that was withdrawn meanwhile has no row, which is no error.
    Ok(in_chunks(HALVE_WAITING_SUSPECTS, &rest, |rows| (rows, limit_of_rest(rest.len())), None))
}

/// The only member of the batch `lone` has failed, or has not finished. That explains each failed batch of its search, so the other
/// suspects wait as new requests.
pub(super) async fn end_search(tx: &mut Tx<'_>, lone: &BatchRow) -> Result<Vec<Statement>, StoreError> {
    let mut cleared = Vec::new();
    let mut next = lone.suspect_of;
    while let Some(failed) = next {
        let Some((earlier, has_names)) = tx.rows::<(Option<u64>, bool)>(READ_FAILED_BATCH, (failed,)).await?.pop() else { break };
        // Each request that the errors name is probably bad, too.
        if !has_names {
            cleared.extend(tx.rows::<u64>(READ_WAITING_SUSPECTS, (&lone.partition, failed)).await?);
        }
        next = earlier;
    }

    cleared.sort_unstable();
    Ok(in_chunks(CLEAR_WAITING_SUSPECTS, &cleared, |rows| (rows,), None))
}
