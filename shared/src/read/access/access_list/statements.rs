//! The SQL of the lists: one statement for each index by which a list can be read, for now, for an earlier moment and for a period.
//!
//! In the macros, `$bindings` and `$where` choose the rows of `binding`, and `listed` is one page of them. The outer joins read one row
//! each by a unique key. A content of more than 16 KiB is not read, because it contains more than attributes.

use crate::access::in_force;
use crate::sql::sql;

/// One page. `$rows` has the columns `status`, `expires_at` and `ended_at`, the tables, and the first conditions.
macro_rules! listed {
    ($name:literal, $rows:expr) => {
        concat!(
            "/* ",
            $name,
            " */ SELECT JSON_OBJECT('subject_id', listed.subject_id, 'target_key', listed.target_key, 'partition', listed.partition_key, \
                'status', listed.status, 'requested_by', listed.requested_by, 'approval_ref', listed.approval_ref, \
                'since', DATE_FORMAT(listed.settled_at, {RFC_3339}), 'expires_at', DATE_FORMAT(listed.expires_at, {RFC_3339}), \
                'ended_at', DATE_FORMAT(listed.ended_at, {RFC_3339}), \
                'operation_id', listed.operation_id, 'changes_access', listed.changes, 'requester', listed.requester, \
                'reason', listed.reason, 'clearance', listed.clearance, 'proposal_id', proposal.proposal_id), \
                CASE WHEN batch.mr_iid IS NOT NULL THEN JSON_OBJECT('iid', CAST(batch.mr_iid AS CHAR), 'url', batch.mr_url) END, \
                CASE WHEN LENGTH(content.content) <= 16384 THEN content.content END, grant_role.role \
            FROM (SELECT binding.subject_id, binding.target_key, granted.operation_id, granted.partition_key, granted.requested_by, \
                    granted.approval_ref, granted.settled_at, granted.batch_id, granted.changes, granted.requester, granted.reason, \
                    granted.clearance, ",
            $rows,
            " AND (? IS NULL OR granted.partition_key = ?) \
                    AND (? IS NULL OR JSON_CONTAINS(?, JSON_QUOTE(binding.subject_id)) OR granted.requested_by = ? \
                        OR FIND_IN_SET(granted.partition_key, ?)) \
                ORDER BY binding.subject_id, binding.target_key LIMIT ?) listed \
            LEFT JOIN merge_batch batch ON batch.id = listed.batch_id \
            LEFT JOIN operation_content content ON content.operation_id = listed.operation_id \
            LEFT JOIN grant_role FORCE INDEX (PRIMARY) ON grant_role.operation_id = listed.operation_id \
            LEFT JOIN proposal FORCE INDEX (uk_proposal_operation) ON proposal.operation_id = listed.operation_id \
            ORDER BY listed.subject_id, listed.target_key"
        )
    };
}

/// The accesses in force now.
macro_rules! listed_now {
    ($name:literal, $bindings:literal, $where:literal) => {
        sql!(listed!(
            $name,
            concat!(
                "binding.status, binding.expires_at, NULL AS ended_at \
                FROM ",
                $bindings,
                " STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id WHERE ",
                $where,
                " AND ",
                in_force!("binding", "granted"),
                " AND (? IS NULL OR binding.status = ?) AND (? IS NULL OR binding.expires_at < ?)"
            )
        ))
    };
}

/// This row of the history ends the access that `granted` gave. After a restore, a row before that grant can have a later time.
macro_rules! ends_grant {
    ($row:literal) => {
        concat!(
            $row,
            ".at > granted.settled_at AND ",
            $row,
            ".to_status IN ({AccessStatus::Applying}, {AccessStatus::Closed}) AND ",
            $row,
            ".id > COALESCE((SELECT MIN(own.id) FROM binding_history own FORCE INDEX (idx_operation) \
                WHERE own.operation_id = granted.operation_id AND own.to_status = {AccessStatus::Active}), 0)"
        )
    };
}

/// The accesses that were in force at a moment. The last history row at that moment, `moved`, gives the state. An access that was being
/// changed counts as ACTIVE. The last grant that was merged by then gives all other data. It counts only if the access has neither ended
/// nor started again since its merge.
macro_rules! listed_at {
    ($name:literal, $bindings:literal, $where:literal) => {
        sql!(listed!(
            $name,
            concat!(
                "IF(moved.to_status = {AccessStatus::Changing}, {AccessStatus::Active}, moved.to_status) AS status, \
                    granted.expires_at, NULL AS ended_at \
                FROM ",
                $bindings,
                " STRAIGHT_JOIN binding_history moved FORCE INDEX (PRIMARY) ON moved.id = (SELECT earlier.id \
                    FROM binding_history earlier FORCE INDEX (idx_relationship) \
                    WHERE earlier.subject_id = binding.subject_id AND earlier.target_key = binding.target_key AND earlier.at <= ? \
                    ORDER BY earlier.id DESC LIMIT 1) \
                STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = (SELECT merged.operation_id \
                    FROM operation merged FORCE INDEX (idx_subject_target) \
                    WHERE merged.subject_id = binding.subject_id AND merged.target_key = binding.target_key \
                        AND merged.action = {Action::Grant} AND merged.status = {OperationStatus::Merged} AND merged.settled_at <= ? \
                    ORDER BY merged.operation_id DESC LIMIT 1) \
                WHERE ",
                $where,
                " AND binding.created_at <= ? \
                    AND moved.to_status NOT IN ({AccessStatus::Applying}, {AccessStatus::Rejected}, {AccessStatus::Closed}) \
                    AND NOT EXISTS (SELECT 1 FROM binding_history ended FORCE INDEX (idx_relationship) \
                        WHERE ended.subject_id = binding.subject_id AND ended.target_key = binding.target_key AND ended.id < moved.id \
                        AND ",
                ends_grant!("ended"),
                ") AND (? IS NULL OR IF(moved.to_status = {AccessStatus::Changing}, {AccessStatus::Active}, moved.to_status) = ?) \
                    AND (? IS NULL OR granted.expires_at < ?)"
            )
        ))
    };
}

/// When `granted` stopped to be in force. NULL: it still is.
macro_rules! end_of_grant {
    () => {
        concat!("LEAST(COALESCE(successor.settled_at, ended.at), ", "COALESCE(ended.at, successor.settled_at))")
    };
}

/// The state at the end of the period. A grant that had ended by then counts as ACTIVE, so a search for that state finds it.
macro_rules! status_in_period {
    () => {
        concat!(
            "IF(moved.to_status IN ({AccessStatus::Revoking}, {AccessStatus::Failed}) AND COALESCE(",
            end_of_grant!(),
            " > moved.at, TRUE), moved.to_status, {AccessStatus::Active})"
        )
    };
}

/// One row for each grant that was in force at some moment of a period. A grant is in force from its merge until a later grant merges,
/// `successor`, or until the access ends, `ended`. `opening` is the last grant that was merged when the period began.
///
/// The rows of one access have no order.
macro_rules! listed_during {
    ($name:literal, $bindings:literal, $where:literal) => {
        sql!(listed!(
            $name,
            concat!(
                status_in_period!(),
                " AS status, granted.expires_at, ",
                end_of_grant!(),
                " AS ended_at FROM ",
                $bindings,
                " LEFT JOIN operation opening FORCE INDEX (PRIMARY) ON opening.operation_id = (SELECT merged.operation_id \
                    FROM operation merged FORCE INDEX (idx_subject_target) \
                    WHERE merged.subject_id = binding.subject_id AND merged.target_key = binding.target_key \
                        AND merged.action = {Action::Grant} AND merged.status = {OperationStatus::Merged} AND merged.settled_at <= ? \
                    ORDER BY merged.operation_id DESC LIMIT 1) \
                STRAIGHT_JOIN binding_history moved FORCE INDEX (PRIMARY) ON moved.id = (SELECT earlier.id \
                    FROM binding_history earlier FORCE INDEX (idx_relationship) \
                    WHERE earlier.subject_id = binding.subject_id AND earlier.target_key = binding.target_key AND earlier.at < ? \
                    ORDER BY earlier.id DESC LIMIT 1) \
                STRAIGHT_JOIN operation granted FORCE INDEX (idx_subject_target) \
                    ON granted.subject_id = binding.subject_id AND granted.target_key = binding.target_key \
                    AND granted.action = {Action::Grant} AND granted.status = {OperationStatus::Merged} \
                    AND granted.operation_id >= COALESCE(opening.operation_id, '') AND granted.settled_at < ? \
                LEFT JOIN operation successor FORCE INDEX (PRIMARY) ON successor.operation_id = (SELECT later.operation_id \
                    FROM operation later FORCE INDEX (idx_subject_target) \
                    WHERE later.subject_id = granted.subject_id AND later.target_key = granted.target_key \
                        AND later.operation_id > granted.operation_id \
                        AND later.action = {Action::Grant} AND later.status = {OperationStatus::Merged} \
                    ORDER BY later.settled_at LIMIT 1) \
                LEFT JOIN binding_history ended FORCE INDEX (PRIMARY) ON ended.id = (SELECT closing.id \
                    FROM binding_history closing FORCE INDEX (idx_relationship) \
                    WHERE closing.subject_id = granted.subject_id AND closing.target_key = granted.target_key AND ",
                ends_grant!("closing"),
                " ORDER BY closing.id LIMIT 1) WHERE ",
                $where,
                " AND (ended.at IS NULL OR ended.at > ?) \
                    AND (successor.settled_at IS NULL OR successor.settled_at > granted.settled_at) \
                    AND (ended.id IS NOT NULL OR binding.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed})) \
                    AND (? IS NULL OR ",
                status_in_period!(),
                " = ?) AND (? IS NULL OR granted.expires_at < ?)"
            )
        ))
    };
}

pub const OF_SUBJECT: &str = listed_now!(
    "access_list.of_subject",
    "binding FORCE INDEX (PRIMARY)",
    "binding.subject_id = ? AND binding.target_key > ? AND (? IS NULL OR binding.target_key = ?)"
);
pub const OF_TARGET: &str =
    listed_now!("access_list.of_target", "binding FORCE INDEX (idx_target_subject)", "binding.target_key = ? AND binding.subject_id > ?");
pub const OF_ALL: &str = listed_now!(
    "access_list.of_all",
    "binding FORCE INDEX (PRIMARY)",
    "(binding.subject_id = ? AND binding.target_key > ? OR binding.subject_id > ?)"
);
pub const OF_KEYS: &str = listed_now!(
    "access_list.of_keys",
    "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key",
    "TRUE"
);

pub const AT_OF_SUBJECT: &str = listed_at!(
    "access_list.at_of_subject",
    "binding FORCE INDEX (PRIMARY)",
    "binding.subject_id = ? AND binding.target_key > ? AND (? IS NULL OR binding.target_key = ?)"
);
pub const AT_OF_TARGET: &str =
    listed_at!("access_list.at_of_target", "binding FORCE INDEX (idx_target_subject)", "binding.target_key = ? AND binding.subject_id > ?");
pub const AT_OF_ALL: &str = listed_at!(
    "access_list.at_of_all",
    "binding FORCE INDEX (PRIMARY)",
    "(binding.subject_id = ? AND binding.target_key > ? OR binding.subject_id > ?)"
);
pub const AT_OF_KEYS: &str = listed_at!(
    "access_list.at_of_keys",
    "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key",
    "TRUE"
);

pub const DURING_OF_SUBJECT: &str = listed_during!(
    "access_list.during_of_subject",
    "binding FORCE INDEX (PRIMARY)",
    "binding.subject_id = ? AND binding.target_key > ? AND (? IS NULL OR binding.target_key = ?)"
);
pub const DURING_OF_TARGET: &str = listed_during!(
    "access_list.during_of_target",
    "binding FORCE INDEX (idx_target_subject)",
    "binding.target_key = ? AND binding.subject_id > ?"
);
pub const DURING_OF_ALL: &str = listed_during!(
    "access_list.during_of_all",
    "binding FORCE INDEX (PRIMARY)",
    "(binding.subject_id = ? AND binding.target_key > ? OR binding.subject_id > ?)"
);
pub const DURING_OF_KEYS: &str = listed_during!(
    "access_list.during_of_keys",
    "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key",
    "TRUE"
);

/// The statements that read by one index.
#[derive(Clone, Copy)]
pub struct ByIndex {
    pub now: &'static str,
    pub at: &'static str,
    pub during: &'static str,
}

pub const BY_SUBJECT: ByIndex = ByIndex { now: OF_SUBJECT, at: AT_OF_SUBJECT, during: DURING_OF_SUBJECT };
pub const BY_TARGET: ByIndex = ByIndex { now: OF_TARGET, at: AT_OF_TARGET, during: DURING_OF_TARGET };
pub const BY_ALL: ByIndex = ByIndex { now: OF_ALL, at: AT_OF_ALL, during: DURING_OF_ALL };
pub const BY_KEYS: ByIndex = ByIndex { now: OF_KEYS, at: AT_OF_KEYS, during: DURING_OF_KEYS };

/// The end of the present day is allowed.
pub const READ_IS_TO_COME: &str = "/* access_list.read_is_to_come */ SELECT CAST(? AS DATETIME(6)) > CURRENT_TIMESTAMP(6) + INTERVAL 1 DAY";
