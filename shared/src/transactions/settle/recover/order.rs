//! Finds out whether a request that waits again would put its values over those of a newer request.
//!
//! A claim takes requests for the same place in the order of their admission, so a newer request that still waits is no obstacle. The gate
//! keeps it waiting until this transaction has ended.

use edits::Action as Edited;
use model::decide::claim::reserved::Reserved;
use model::decide::values::order::retention::is_obsolete;
use model::decide::values::order::{Mark, Stage, verdict};
use model::ids::OperationId;
use model::request::{LAYOUT_FILES, Touched};
use model::state::{Action, OperationStatus};
use serde_json::json;

use super::Known;
use crate::error::StoreError;
use crate::read::claim::waiting::{Rows, touched_of};
use crate::read::marks::{READ_MARKS_NEAR, READ_MARKS_OF_IDS, names_of_steps};
use crate::sql::sql;

const READ_OWN_PLACES: &str = "/* recover.read_own_places */ SELECT path, places FROM request_path WHERE operation_id = ?";

const LOCK_GATE: &str = "/* recover.lock_gate */ SELECT 1 FROM merge_partition FORCE INDEX (PRIMARY) WHERE partition_key = ? FOR UPDATE";

/// Newer requests for the same files that are merged or in a batch. The merged ones come first, and among them the newest. A grant has no
/// marks, so its paths decide. Between two changes, the rules of order do.
const READ_NEWER_PLACES: &str = sql!(
    "/* recover.read_newer_places */ SELECT newer.operation_id, newer.status, newer_path.path, newer_path.places \
    FROM operation own FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN request_path own_path FORCE INDEX (PRIMARY) ON own_path.operation_id = own.operation_id \
    STRAIGHT_JOIN request_path newer_path FORCE INDEX (idx_partition_path) \
        ON newer_path.partition_key = own_path.partition_key AND newer_path.path = own_path.path \
    STRAIGHT_JOIN operation newer FORCE INDEX (PRIMARY) ON newer.operation_id = newer_path.operation_id \
    WHERE own.operation_id = ? AND own_path.path <> ? AND (own.action <> {Action::Change} OR newer.action <> {Action::Change}) \
        AND newer.status IN ({OperationStatus::InBatch}, {OperationStatus::Merged}) \
      AND (newer.created_at, newer.operation_id) > (own.created_at, own.operation_id) \
    ORDER BY newer.status DESC, newer.created_at DESC"
);

/// A newer request for one of the same places.
pub(super) enum Obstacle {
    Merged(OperationId),
    InBatch(OperationId),
    /// The places of newer requests may have been purged, or are at another path.
    Unknown,
}

#[derive(PartialEq, Eq)]
pub(super) enum Gate {
    Locked,
    /// The answer is only advice.
    Unlocked,
}

pub(super) async fn obstacle<R: Rows + Send>(
    rows: &mut R,
    operation: &OperationId,
    known: &Known,
    gate: Gate,
) -> Result<Option<Obstacle>, StoreError> {
    if known.action == Action::Revoke {
        return Ok(None); // An access must stay revocable.
    }
    let mut own = Vec::new();
    for (path, places) in rows.read(READ_OWN_PLACES, (operation,).into()).await? {
        own.extend(values_of(known.action, touched_of(operation, path, places)?));
    }
    if own.is_empty() {
        return Ok(None);
    }
    if known.is_old {
        return Ok(Some(Obstacle::Unknown));
    }
    let mut reserved = Reserved::default();
    own.iter().for_each(|touched| reserved.insert(touched));
    if gate == Gate::Locked {
        rows.read::<(i64,)>(LOCK_GATE, (&known.partition,).into()).await?;
    }
    if known.action == Action::Change {
        let stored: Vec<Mark> = rows.read(READ_MARKS_OF_IDS, (json!([operation]).to_string(),).into()).await?;
        let all: Vec<Mark> = rows.read(READ_MARKS_NEAR, (operation, names_of_steps(&stored)).into()).await?;
        let marks: Vec<&Mark> = all.iter().filter(|mark| mark.operation_id == *operation).collect();
        if let Some(later) = verdict::obstacle(&marks, &all) {
            let by = later.operation_id.clone();
            return Ok(Some(if later.stage() == Stage::Landed { Obstacle::Merged(by) } else { Obstacle::InBatch(by) }));
        }
        // No round can judge a request without its marks. An admission has deleted one, or may do so at any moment.
        if marks.first().is_none_or(|first| marks.len() < first.terms.files) || marks.iter().any(|mark| is_obsolete(mark, &all)) {
            return Ok(Some(Obstacle::Unknown));
        }
        // The mark of a FAILED hold follows a moved file, but its request still names the old path.
        let has_moved = |mark: &&Mark| own.iter().all(|touched| touched.path != mark.path);
        if marks.iter().any(has_moved) {
            return Ok(Some(Obstacle::Unknown));
        }
    }
    for (newer, status, path, places) in
        rows.read::<(_, OperationStatus, _, _)>(READ_NEWER_PLACES, (operation, LAYOUT_FILES).into()).await?
    {
        if reserved.touches(&touched_of(&newer, path, places)?) {
            return Ok(Some(if status == OperationStatus::Merged { Obstacle::Merged(newer) } else { Obstacle::InBatch(newer) }));
        }
    }
    Ok(None)
}

/// The part of a file in which this request could replace a newer value. For a grant, these are the keys that it sets: it writes a whole
/// file only over the content that it expects, and other accesses may share its list entries.
fn values_of(action: Action, mut touched: Touched) -> Option<Touched> {
    if action == Action::Grant {
        touched.places.as_mut()?.retain(|edit| edit.action == Edited::Unset);
    }
    touched.places.as_ref().is_none_or(|places| !places.is_empty()).then_some(touched)
}
