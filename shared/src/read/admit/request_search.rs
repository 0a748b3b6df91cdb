//! Finds requests by a condition that no index can answer, such as a part of a name.

use api::lists::Listed;
use model::ids::{OperationId, SubjectId, TargetKey};
use model::rows::FromRow;
use model::rules::rights::About;
use model::state::{Action, OperationStatus};

use crate::error::StoreError;
use crate::read::admit::requests::{self, RequestView};
use crate::read::view::{SCAN_MAX, end_scan};
use crate::store::Store;

/// Greater than every id.
const ABOVE_ALL: &str = "~";

const SCAN_NEWEST: &str = "/* request_search.scan_newest */ \
    SELECT operation_id, partition_key, requested_by, requester, subject_id, target_key, action, status, \
        (code <=> 'adopted' OR requested_by = 'muster:branch') AS is_adopted \
    FROM operation FORCE INDEX (PRIMARY) WHERE operation_id < ? ORDER BY operation_id DESC LIMIT ?";

/// The columns that decide whether a search finds a request, and who may see it.
#[derive(Debug, Clone, FromRow)]
pub struct Scanned {
    pub operation_id: OperationId,
    pub partition_key: String,
    pub requested_by: String,
    pub requester: Option<String>,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub action: Action,
    pub status: OperationStatus,
    pub is_adopted: bool,
}

impl Scanned {
    pub fn about(&self) -> About<'_> {
        About::sent(&self.partition_key, &self.target_key, &self.subject_id, &self.requested_by)
    }
}

/// The next [`SCAN_MAX`] requests, newest first. The caller removes the rows that it does not want.
pub struct Scan {
    pub rows: Vec<Scanned>,
    scanned_to: Option<String>,
}

impl Scan {
    pub async fn after(store: &Store, cursor: Option<&OperationId>) -> Result<Self, StoreError> {
        let mut rows: Vec<Scanned> = store.rows(SCAN_NEWEST, (cursor.map_or(ABOVE_ALL, OperationId::as_str), SCAN_MAX)).await?;
        let scanned_to = end_scan(&mut rows, |row| row.operation_id.as_str());
        Ok(Self { rows, scanned_to })
    }

    /// Leaves the requests that are older than this one to the next page.
    pub fn end_at(&mut self, last: &OperationId) {
        self.rows.retain(|row| row.operation_id.as_str() >= last.as_str());
        self.scanned_to = Some(last.to_string());
    }

    pub async fn page(self, store: &Store, limit: u32) -> Result<Listed<RequestView>, StoreError> {
        let wanted = self.rows.into_iter().map(|one| one.operation_id);
        let Listed { items: ids, next_cursor } = Listed::of_scan(wanted, limit, self.scanned_to, ToString::to_string);
        Ok(Listed { items: requests::with_ids(store, &ids).await?, next_cursor })
    }
}
