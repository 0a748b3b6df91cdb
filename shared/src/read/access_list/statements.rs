//! The SQL of the lists: one statement for each index by which a list can be read, for now and for an earlier moment.

use crate::access::in_force;
use crate::sql::sql;

/// For each chosen access, the joins read one row by a unique key. A content of more than 16 KiB is not read, because it contains more than
/// attributes.
macro_rules! shown {
    ($name:literal) => {
        concat!(
            "/* ",
            $name,
            " */ SELECT JSON_OBJECT('subject_id', a.subject_id, 'target_key', a.target_key, 'partition', a.partition_key, \
                'status', a.status, 'requested_by', a.requested_by, 'approval_ref', a.approval_ref, \
                'since', DATE_FORMAT(a.settled_at, {RFC_3339}), \
                'expires_at', DATE_FORMAT(a.expires_at, {RFC_3339}), 'operation_id', a.operation_id, \
                'changes_access', a.changes, 'requester', a.requester, 'reason', a.reason, 'clearance', a.clearance, \
                'proposal_id', proposal.proposal_id), \
            CASE WHEN m.mr_iid IS NOT NULL THEN JSON_OBJECT('iid', CAST(m.mr_iid AS CHAR), 'url', m.mr_url) END, \
            CASE WHEN LENGTH(c.content) <= 16384 THEN c.content END, grant_role.role \
            FROM (SELECT b.subject_id, b.target_key, g.operation_id, g.partition_key, g.requested_by, g.approval_ref, g.settled_at, \
                g.batch_id, g.changes, g.requester, g.reason, g.clearance, "
        )
    };
}

macro_rules! a_page {
    () => {
        concat!(
            " AND (? IS NULL OR g.partition_key = ?) AND (? IS NULL OR JSON_CONTAINS(?, JSON_QUOTE(b.subject_id)) OR g.requested_by = ? \
                OR FIND_IN_SET(g.partition_key, ?)) ORDER BY b.subject_id, b.target_key LIMIT ?) a ",
            "LEFT JOIN merge_batch m ON m.id = a.batch_id LEFT JOIN operation_content c ON c.operation_id = a.operation_id \
                LEFT JOIN grant_role FORCE INDEX (PRIMARY) ON grant_role.operation_id = a.operation_id \
                LEFT JOIN proposal FORCE INDEX (uk_proposal_operation) ON proposal.operation_id = a.operation_id \
                ORDER BY a.subject_id, a.target_key"
        )
    };
}

macro_rules! listed_now {
    ($name:literal, $bindings:literal, $where:literal) => {
        sql!(
            shown!($name),
            "b.status, b.expires_at FROM ",
            $bindings,
            " STRAIGHT_JOIN operation g FORCE INDEX (PRIMARY) ON g.operation_id = b.granted_by_operation_id WHERE ",
            $where,
            " AND ",
            in_force!("b", "g"),
            " AND (? IS NULL OR b.status = ?) AND (? IS NULL OR b.expires_at < ?)",
            a_page!()
        )
    };
}

/// The last history row at that moment gives the state. An access that was being changed counts as ACTIVE. The last grant that was merged
/// by then gives all other data. It counts only if the access has neither ended nor started again since its merge.
macro_rules! listed_at {
    ($name:literal, $bindings:literal, $where:literal) => {
        sql!(
            shown!($name),
            "IF(h.to_status = {AccessStatus::Changing}, {AccessStatus::Active}, h.to_status) AS status, g.expires_at FROM ",
            $bindings,
            " STRAIGHT_JOIN binding_history h FORCE INDEX (PRIMARY) ON h.id = (SELECT l.id FROM binding_history l FORCE INDEX (idx_relationship) \
                WHERE l.subject_id = b.subject_id AND l.target_key = b.target_key AND l.at <= ? ORDER BY l.id DESC LIMIT 1) \
            STRAIGHT_JOIN operation g FORCE INDEX (PRIMARY) ON g.operation_id = (SELECT o.operation_id FROM operation o \
                FORCE INDEX (idx_subject_target) \
                WHERE o.subject_id = b.subject_id AND o.target_key = b.target_key AND o.action = {Action::Grant} \
                AND o.status = {OperationStatus::Merged} AND o.settled_at <= ? ORDER BY o.operation_id DESC LIMIT 1) WHERE ",
            $where,
            " AND b.created_at <= ? AND h.to_status NOT IN ({AccessStatus::Applying}, {AccessStatus::Rejected}, {AccessStatus::Closed}) \
                AND NOT EXISTS (SELECT 1 FROM binding_history ended FORCE INDEX (idx_relationship) \
                    WHERE ended.subject_id = b.subject_id AND ended.target_key = b.target_key AND ended.id < h.id \
                    AND ended.at > g.settled_at AND ended.to_status IN ({AccessStatus::Applying}, {AccessStatus::Closed})) \
              AND (? IS NULL OR IF(h.to_status = {AccessStatus::Changing}, {AccessStatus::Active}, h.to_status) = ?) \
              AND (? IS NULL OR g.expires_at < ?)",
            a_page!()
        )
    };
}

pub const OF_SUBJECT: &str = listed_now!(
    "access_list.of_subject",
    "binding b FORCE INDEX (PRIMARY)",
    "b.subject_id = ? AND b.target_key > ? AND (? IS NULL OR b.target_key = ?)"
);
pub const OF_TARGET: &str =
    listed_now!("access_list.of_target", "binding b FORCE INDEX (idx_target_subject)", "b.target_key = ? AND b.subject_id > ?");
pub const OF_ALL: &str =
    listed_now!("access_list.of_all", "binding b FORCE INDEX (PRIMARY)", "(b.subject_id = ? AND b.target_key > ? OR b.subject_id > ?)");
pub const OF_KEYS: &str = listed_now!(
    "access_list.of_keys",
    "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target')) AS j \
     STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id AND b.target_key = j.target_key",
    "TRUE"
);

pub const AT_OF_SUBJECT: &str = listed_at!(
    "access_list.at_of_subject",
    "binding b FORCE INDEX (PRIMARY)",
    "b.subject_id = ? AND b.target_key > ? AND (? IS NULL OR b.target_key = ?)"
);
pub const AT_OF_TARGET: &str =
    listed_at!("access_list.at_of_target", "binding b FORCE INDEX (idx_target_subject)", "b.target_key = ? AND b.subject_id > ?");
pub const AT_OF_ALL: &str =
    listed_at!("access_list.at_of_all", "binding b FORCE INDEX (PRIMARY)", "(b.subject_id = ? AND b.target_key > ? OR b.subject_id > ?)");
pub const AT_OF_KEYS: &str = listed_at!(
    "access_list.at_of_keys",
    "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target')) AS j \
     STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id AND b.target_key = j.target_key",
    "TRUE"
);

/// The end of the present day is allowed.
pub const READ_IS_TO_COME: &str = "/* access_list.read_is_to_come */ SELECT CAST(? AS DATETIME(6)) > CURRENT_TIMESTAMP(6) + INTERVAL 1 DAY";
