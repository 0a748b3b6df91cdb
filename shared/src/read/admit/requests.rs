//! Requests as their requesters see them.

use api::MergeRequestView;
use api::lists::Listed;
use model::columns::{by_code, truth};
use model::ids::{BatchId, OperationId, Principal, SubjectId, TargetKey};
use model::secrets::Audience;
use model::state::{AccessStatus, Action, OperationStatus};
use mysql_async::Value as Sql;
use serde::Deserialize;

use crate::access::{Facts, State, has_open_grant, in_force, state_of};
use crate::error::StoreError;
use crate::read::admit::rewritten;
use crate::read::marks;
use crate::read::origin::Origin;
use crate::read::scope::{self, Scope};
use crate::read::secrets::hide_in_messages;
use crate::read::spellings;
use crate::read::view::{Page, from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;

/// One request in its current state. Times are RFC 3339, in UTC, with microseconds.
#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct RequestView {
    pub operation_id: OperationId,
    #[serde(deserialize_with = "by_code")]
    pub status: OperationStatus,
    #[serde(deserialize_with = "by_code")]
    pub action: Action,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub partition: String,
    pub requested_by: String,
    #[serde(flatten, deserialize_with = "crate::read::origin::stored")]
    pub origin: Origin,
    pub approval_ref: Option<String>,
    pub priority: u8,
    pub expires_at: Option<String>,
    /// Its present batch, or its last one.
    pub batch_id: Option<BatchId>,
    /// Why it is in this state, if that needs a reason.
    pub code: Option<String>,
    pub message: Option<String>,
    #[serde(deserialize_with = "truth")]
    pub withdraw_requested: bool,
    pub withdraw_requested_at: Option<String>,
    pub created_at: String,
    pub updated_at: String,
    /// When it ended.
    pub settled_at: Option<String>,
    /// Whether this grant changes an existing access in place.
    #[serde(default, deserialize_with = "truth")]
    pub changes_access: bool,
    /// The build number that the caller gave to a change.
    pub sequence: Option<u64>,
    /// The newer request for the same places, if this request was closed for it.
    pub superseded_by: Option<OperationId>,
    /// It was replaced. If no later change of its places lands, Muster sends its value again, and `superseded_by` names that request.
    #[serde(default, deserialize_with = "truth")]
    pub may_return: bool,
    /// It belongs to a promotion.
    #[serde(default, deserialize_with = "truth")]
    pub is_promoted: bool,
    /// It is FAILED, and its hold is still in force.
    #[serde(skip)]
    pub keeps_hold: bool,
    /// The merge request of `batch_id`.
    #[serde(default)]
    pub merge_request: Option<MergeRequestView>,
    /// The current access of subject and target; its `operation_id` shows whether this request caused it.
    #[serde(default)]
    pub binding: Option<BindingView>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(from = "StoredBinding")]
pub struct BindingView {
    pub status: AccessStatus,
    /// Its grant is merged, and no revoke is.
    pub in_force: bool,
    /// The last request for it.
    pub operation_id: OperationId,
    pub expires_at: Option<String>,
}

#[derive(Deserialize)]
struct StoredBinding {
    status: Facts,
    operation_id: OperationId,
    expires_at: Option<String>,
}

impl From<StoredBinding> for BindingView {
    fn from(StoredBinding { status, operation_id, expires_at }: StoredBinding) -> Self {
        let state = State::from(status);
        Self { status: state.shown(), in_force: state.in_force, operation_id, expires_at }
    }
}

impl RequestView {
    /// Whether it passes a freeze, and a pause that spares revokes.
    pub fn revokes(&self) -> bool {
        self.action == Action::Revoke || self.requested_by == Principal::expiry().as_str()
    }

    /// Result of the wish to withdraw it, if its batch decides or has decided about that.
    pub fn withdrawal(&self) -> Option<&'static str> {
        match (self.withdraw_requested, self.action, self.status) {
            (true, Action::Grant, OperationStatus::InBatch) if self.changes_access => {
                Some("withdrawn if its batch fails; if its batch is merged, Muster restores the earlier state")
            }
            (true, Action::Grant, OperationStatus::Merged) if self.changes_access => {
                Some("its batch was merged before the withdrawal, so Muster restores the earlier state of the access")
            }
            (true, Action::Change, OperationStatus::InBatch) => {
                Some("withdrawn if its batch fails; if its batch is merged, the change stays")
            }
            (true, Action::Change, OperationStatus::Closed) => Some("Muster does not send its value again"),
            (true, Action::Change, OperationStatus::Merged) => {
                Some("its batch was merged before the withdrawal; to undo the change, send another one")
            }
            (true, Action::Grant, OperationStatus::InBatch) => {
                Some("withdrawn if its batch fails; if its batch is merged, Muster revokes the access")
            }
            (true, Action::Grant, OperationStatus::Merged) => {
                Some("its batch was merged before the withdrawal, so Muster revokes the access")
            }
            _ => None,
        }
    }
}

/// Filter for requests; `None` means any.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RequestFilter {
    pub scope: Option<Scope>,
    pub subject: Option<SubjectId>,
    pub target: Option<TargetKey>,
    pub status: Option<OperationStatus>,
    /// Leaves out the grants that stand for adopted accesses, and the records of edits by hand.
    pub without_adopted: bool,
    /// Only the newest [`BREAK_GLASS_MAX`] break-glass requests. `subject` is then ignored.
    pub only_break_glass: bool,
}

/// `$rows` chooses rows of `operation`, in their order, by one index. The joins read one row each by a unique key.
/// A request that its round has expelled was never in the merge request of that batch.
macro_rules! select_requests {
    ($name:literal, $rows:expr) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT JSON_OBJECT('operation_id', request.operation_id, 'status', request.status, 'action', request.action, \
                'subject_id', request.subject_id, 'target_key', request.target_key, 'partition', request.partition_key, \
                'requested_by', request.requested_by, 'approval_ref', request.approval_ref, 'priority', request.priority, \
                'expires_at', DATE_FORMAT(request.expires_at, {RFC_3339}), 'batch_id', CAST(request.batch_id AS CHAR), \
                'code', request.code, 'message', request.message, 'withdraw_requested', request.withdraw_requested_at IS NOT NULL, \
                'withdraw_requested_at', DATE_FORMAT(request.withdraw_requested_at, {RFC_3339}), \
                'created_at', DATE_FORMAT(request.created_at, {RFC_3339}), \
                'updated_at', DATE_FORMAT(request.updated_at, {RFC_3339}), \
                'settled_at', DATE_FORMAT(request.settled_at, {RFC_3339}), 'changes_access', request.changes, \
                'sequence', request.sequence, 'superseded_by', request.superseded_by, 'requester', request.requester, \
                'reason', request.reason, 'clearance', request.clearance, 'proposal_id', proposal.proposal_id, \
                'is_promoted', IF(EXISTS (SELECT 1 FROM promotion_part FORCE INDEX (PRIMARY) \
                    WHERE promotion_part.id = request.operation_id), 1, 0), \
                'may_return', IF(request.status = {OperationStatus::Closed} AND request.withdraw_requested_at IS NULL \
                    AND EXISTS (SELECT 1 FROM place_mark mark FORCE INDEX (PRIMARY) \
                    WHERE mark.operation_id = request.operation_id AND mark.may_return = 1), 1, 0)), \
            CASE WHEN batch.mr_iid IS NOT NULL AND NOT (membership.outcome <=> {MemberOutcome::Expelled}) \
                THEN JSON_OBJECT('iid', CAST(batch.mr_iid AS CHAR), 'url', batch.mr_url) END, \
            CASE WHEN binding.operation_id IS NOT NULL \
                THEN JSON_OBJECT('status', ",
            state_of!("binding"),
            ", 'operation_id', binding.operation_id, \
                'expires_at', DATE_FORMAT(binding.expires_at, {RFC_3339})) END \
            FROM (SELECT * FROM operation ",
            $rows,
            ") request LEFT JOIN merge_batch batch ON batch.id = request.batch_id \
            LEFT JOIN merge_batch_member membership FORCE INDEX (PRIMARY) ON request.status = {OperationStatus::Rejected} \
                AND membership.batch_id = request.batch_id AND membership.operation_id = request.operation_id \
            LEFT JOIN proposal FORCE INDEX (uk_proposal_operation) ON proposal.operation_id = request.operation_id \
            LEFT JOIN binding ON request.action <> {Action::Change} AND binding.subject_id = request.subject_id \
                AND binding.target_key = request.target_key \
            ORDER BY request.operation_id DESC"
        )
    };
}

const READ_REQUEST: &str = select_requests!("requests.read", "WHERE operation_id = ?");

const FIND_OWN_CHANGE_OF_PAIR: &str = sql!(
    "/* requests.find_own_change_of_pair */ SELECT 1 FROM operation asked FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation own FORCE INDEX (idx_subject_target) ON own.subject_id = asked.subject_id AND own.target_key = asked.target_key \
    WHERE asked.operation_id = ? AND asked.action = {Action::Change} AND own.action = {Action::Change} AND own.requested_by = ? LIMIT 1"
);

/// The end of each list: the conditions of the filter and of its scope, then the page.
macro_rules! a_page_of_requests {
    () => {
        concat!(
            " AND (? IS NULL OR target_key = ?) AND (? IS NULL OR status = ?)",
            " AND NOT (? AND (code <=> 'adopted' OR requested_by = 'muster:branch'))",
            " AND (? IS NULL OR JSON_CONTAINS(?, JSON_QUOTE(subject_id)) OR requested_by = ? OR FIND_IN_SET(partition_key, ?))",
            " AND operation_id < ? ORDER BY operation_id DESC LIMIT ?"
        )
    };
}

// One statement for each index by which a list can be read.
const LIST_OF_SUBJECT: &str =
    select_requests!("requests.list_of_subject", concat!("FORCE INDEX (idx_subject_target) WHERE subject_id = ?", a_page_of_requests!()));
const LIST_OF_REQUESTER: &str =
    select_requests!("requests.list_of_requester", concat!("FORCE INDEX (idx_requester) WHERE requested_by = ?", a_page_of_requests!()));
const LIST_OF_TARGET: &str =
    select_requests!("requests.list_of_target", concat!("FORCE INDEX (idx_target) WHERE target_key = ?", a_page_of_requests!()));
const LIST_OF_STATUS: &str =
    select_requests!("requests.list_of_status", concat!("FORCE INDEX (idx_status_operation) WHERE status = ?", a_page_of_requests!()));
const LIST_OF_BREAK_GLASS: &str = select_requests!(
    "requests.list_of_break_glass",
    concat!(
        "FORCE INDEX (PRIMARY) JOIN (SELECT operation_id FROM audit_record FORCE INDEX (PRIMARY) WHERE dedup_key LIKE 'break|_glass:%' \
            ESCAPE '|' ORDER BY dedup_key DESC LIMIT 1000) marked USING (operation_id) WHERE TRUE",
        a_page_of_requests!()
    )
);
const LIST_OF_ALL: &str = select_requests!("requests.list_of_all", concat!("FORCE INDEX (PRIMARY) WHERE TRUE", a_page_of_requests!()));
const LIST_OF_IDS: &str = select_requests!(
    "requests.list_of_ids",
    "FORCE INDEX (PRIMARY) JOIN JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked USING (operation_id)"
);

/// Most break-glass requests that a list has, as its statement says.
pub const BREAK_GLASS_MAX: u32 = 1_000;
/// Greater than every id: the first page contains the newest ids below it.
const ABOVE_ALL: &str = "~";

type Columns = (String, Option<String>, Option<String>);

pub async fn request(store: &Store, operation: &OperationId) -> Result<Option<RequestView>, StoreError> {
    let Some(columns) = store.first::<Columns>(READ_REQUEST, (operation,)).await? else { return Ok(None) };
    let Some(request) = views_from(store, vec![columns]).await?.pop() else { return Ok(None) };
    rewritten::with_loss(store, request).await.map(Some)
}

/// Whether this request is a change, and the caller has sent a change of the same subject and target. The caller may then read it, because
/// it may be the successor of the caller's own change.
pub async fn shares_pair(store: &Store, operation: &OperationId, caller: &Principal) -> Result<bool, StoreError> {
    Ok(store.first::<(i64,)>(FIND_OWN_CHANGE_OF_PAIR, (operation, caller)).await?.is_some())
}

/// A page of requests, newest first.
pub async fn requests(store: &Store, filter: &RequestFilter, page: &Page<OperationId>) -> Result<Listed<RequestView>, StoreError> {
    let before = page.after.as_ref().map_or(ABOVE_ALL, OperationId::as_str);
    let limit = page.limit + 1;
    let RequestFilter { scope, subject, target, status, without_adopted, only_break_glass } = filter;
    let target = match target {
        Some(target) => Some(spellings::target(store, target).await?),
        None => None,
    };
    let own = scope::spelled_subjects(store, scope.as_ref()).await?;
    let of_subject = |subject: &SubjectId| (LIST_OF_SUBJECT, Some(Sql::from(subject)));
    let lists = match (subject, scope, &target, status) {
        _ if *only_break_glass => vec![(LIST_OF_BREAK_GLASS, None)],
        (Some(subject), ..) => spellings::subjects(store, subject).await?.iter().map(of_subject).collect(),
        (None, Some(scope), ..) if scope.partitions.is_empty() => {
            own.iter().map(of_subject).chain([(LIST_OF_REQUESTER, Some(Sql::from(&scope.requested_by)))]).collect()
        }
        (None, _, Some(target), _) => vec![(LIST_OF_TARGET, Some(target.into()))],
        (None, _, None, Some(status)) => vec![(LIST_OF_STATUS, Some(status.into()))],
        (None, _, None, None) => vec![(LIST_OF_ALL, None)],
    };
    let mut rest: Vec<Sql> = vec![(&target).into(), (&target).into(), status.into(), status.into(), without_adopted.into()];
    rest.extend(scope::parameters(scope.as_ref(), &own).into_iter().chain([before.into(), limit.into()]));
    let mut rows: Vec<Columns> = Vec::new();
    for (list, key) in lists {
        rows.extend(store.rows::<Columns>(list, key.into_iter().chain(rest.iter().cloned()).collect::<Vec<_>>()).await?);
    }
    let mut items = views_from(store, rows).await?;
    items.sort_by(|a, b| b.operation_id.cmp(&a.operation_id));
    items.dedup_by(|a, b| a.operation_id == b.operation_id);
    Ok(Listed::cut(items, page.limit, |one| one.operation_id.to_string()))
}

/// These requests, newest first.
pub async fn with_ids(store: &Store, ids: &[OperationId]) -> Result<Vec<RequestView>, StoreError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let rows = store.rows::<Columns>(LIST_OF_IDS, (serde_json::json!(ids).to_string(),)).await?;
    views_from(store, rows).await
}

async fn views_from(store: &Store, rows: Vec<Columns>) -> Result<Vec<RequestView>, StoreError> {
    let mut views = rows.into_iter().map(view_from).collect::<Result<Vec<_>, _>>()?;
    let messages = views.iter_mut().filter_map(|view| Some((view.partition.as_str(), view.message.as_mut()?))).collect();
    hide_in_messages(store, messages, Audience::Trusted).await?;

    let is_failed_change = |view: &RequestView| view.status == OperationStatus::Failed && view.action == Action::Change;
    if views.iter().any(is_failed_change) {
        let holds = marks::holds(store).await?;
        for view in views.iter_mut().filter(|view| is_failed_change(view)) {
            view.keeps_hold = holds.iter().any(|hold| hold.operation_id == view.operation_id);
        }
    }
    Ok(views)
}

fn view_from((request, merge_request, binding): Columns) -> Result<RequestView, StoreError> {
    let mut request: RequestView = from_json("requests.read", &request)?;
    request.merge_request = from_optional_json("requests.read", merge_request)?;
    request.binding = from_optional_json("requests.read", binding)?;
    if request.status == OperationStatus::InBatch {
        // The stored code and message belong to an earlier batch.
        request.code = None;
        request.message = None;
    }
    Ok(request)
}
