//! The SQL that reads recorded accesses. The statements with the same columns differ only in how they choose the rows.

use crate::access::in_force;
use crate::sql::sql;

/// `$bindings` and `$where` choose the rows of `binding`. The table `$ids` names the last request and the grant of each.
macro_rules! recorded {
    ($name:literal, $ids:literal, $bindings:literal, $where:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT STRAIGHT_JOIN binding.subject_id, binding.target_key, \
                binding.status, binding.version, binding.expires_at, binding.updated_at, \
                binding.created_at, CURRENT_TIMESTAMP(6) AS now, \
                target.partition_key, newest.operation_id AS last_request, newest.action AS last_action, \
                newest.status AS last_status, newest.code AS last_code, newest.created_at AS last_requested_at, \
                newest.requested_by = 'muster:expiry' AS is_expiring, newest.expires_at AS requested_until, binding.unreviewed_since, \
                newest.requested_by = 'muster' AND newest.action = {Action::Revoke} AS is_implied, \
                granted.operation_id AS granted_by, granted.code <=> 'adopted' AS is_adopted, \
                granted.requested_by <=> 'muster:expiry' AS is_restored, \
                granted.expires_at IS NOT NULL AND granted.withdraw_requested_at IS NULL \
                    AND granted.status = {OperationStatus::Merged} AS has_own_expiry, content.content, COALESCE(",
            in_force!("binding", "granted"),
            ", FALSE) AS in_force, written.kind AS written, removed.kind AS removed, \
                written.operation_id AS written_by, granted.changes <=> 1 AS is_change, \
                pending.edit_kind AS pending, pending.edit_role AS pending_role, \
                pending.commit_sha AS pending_commit, pending.author AS pending_author, \
                IF(removed.kind IS NULL, written.commit_sha, removed.commit_sha) AS commit_sha, \
                IF(removed.kind IS NULL, written.author, removed.author) AS author, \
                (SELECT own.kind FROM hand_edit own WHERE own.operation_id = granted.operation_id) AS granted_for, \
                0 < (SELECT COUNT(*) FROM hand_edit heir FORCE INDEX (idx_carried_from) \
                    WHERE heir.carried_from = granted.operation_id) AS is_carried FROM ",
            $bindings,
            " STRAIGHT_JOIN operation newest FORCE INDEX (PRIMARY) ON newest.operation_id = ",
            $ids,
            ".operation_id \
            STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = binding.target_key \
            LEFT JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = ",
            $ids,
            ".granted_by_operation_id \
            LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = granted.operation_id \
            LEFT JOIN hand_edit written FORCE INDEX (PRIMARY) ON written.operation_id = granted.operation_id AND written.is_confirmed = 0 \
            LEFT JOIN due_comparison pending FORCE INDEX (PRIMARY) ON pending.operation_id = newest.operation_id \
                AND pending.partition_key = target.partition_key AND pending.target_key = binding.target_key \
                AND newest.status <> {OperationStatus::Merged} \
            LEFT JOIN hand_edit removed FORCE INDEX (PRIMARY) \
                ON removed.operation_id = newest.operation_id AND newest.action = {Action::Revoke} AND removed.is_confirmed = 0 ",
            $where
        )
    };
}

pub(super) const OF_NAMES: &str = recorded!(
    "recorded.of_names",
    "binding",
    "JSON_TABLE(?, '$[*]' COLUMNS (name {FOLDED_NAME} PATH '$.name', target {FOLDED_NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN spelling person FORCE INDEX (PRIMARY) ON person.kind = {Spelling::Subject} AND person.folded = asked.name \
    STRAIGHT_JOIN spelling named FORCE INDEX (PRIMARY) ON named.kind = {Spelling::Target} AND named.folded = asked.target \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = person.spelled AND binding.target_key = named.spelled",
    ""
);

pub(super) const UNENDED_OF_TARGETS: &str = recorded!(
    "recorded.unended_of_targets",
    "binding",
    "JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', status TINYINT PATH '$.code')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (idx_target_status) ON binding.target_key = asked.target_key AND binding.status = asked.status",
    ""
);

pub(super) const REMOVED_OF_TARGETS: &str = recorded!(
    "recorded.removed_of_targets",
    "binding",
    "JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', kind TINYINT PATH '$.code')) AS asked \
    STRAIGHT_JOIN hand_edit edit FORCE INDEX (idx_unconfirmed) \
        ON edit.is_confirmed = 0 AND edit.kind = asked.kind AND edit.target_key = asked.target_key \
    STRAIGHT_JOIN operation noted FORCE INDEX (PRIMARY) ON noted.operation_id = edit.operation_id \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = noted.subject_id AND binding.target_key = noted.target_key",
    "WHERE binding.operation_id = edit.operation_id \
        OR (binding.granted_by_operation_id IS NULL AND binding.status IN ({AccessStatus::Rejected}, {AccessStatus::Closed}))"
);

pub(super) const UNCONFIRMED_OF_KIND: &str = recorded!(
    "recorded.unconfirmed_of_kind",
    "binding",
    "hand_edit edit FORCE INDEX (idx_unconfirmed) \
    STRAIGHT_JOIN operation noted FORCE INDEX (PRIMARY) ON noted.operation_id = edit.operation_id \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = noted.subject_id AND binding.target_key = noted.target_key",
    "WHERE edit.is_confirmed = 0 AND edit.kind = ? AND (edit.operation_id IN (binding.operation_id, binding.granted_by_operation_id) \
        OR (binding.granted_by_operation_id IS NULL AND binding.status IN ({AccessStatus::Rejected}, {AccessStatus::Closed})))"
);

pub(super) const WITH_PENDING_EDIT: &str = recorded!(
    "recorded.with_pending_edit",
    "binding",
    "due_comparison due FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation noted FORCE INDEX (PRIMARY) ON noted.operation_id = due.operation_id \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = noted.subject_id AND binding.target_key = noted.target_key",
    "WHERE due.operation_id > '' AND due.edit_kind IS NOT NULL AND pending.edit_kind IS NOT NULL"
);

pub(super) const ACTIVE_OF_PERSON: &str = recorded!(
    "recorded.active_of_person",
    "binding",
    "binding FORCE INDEX (PRIMARY)",
    "WHERE binding.subject_id = ? AND binding.status = {AccessStatus::Active}"
);

pub(super) const OVERDUE: &str = recorded!(
    "recorded.overdue",
    "binding",
    "binding FORCE INDEX (idx_status_expires)",
    "WHERE binding.status IN ({AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}) \
        AND binding.expires_at <= CURRENT_TIMESTAMP(6) AND granted.status = {OperationStatus::Merged} \
        AND (binding.expiry_rejections > 0 OR binding.expires_at <= CURRENT_TIMESTAMP(6) - INTERVAL ? MINUTE \
            OR EXISTS (SELECT 1 FROM operation failed FORCE INDEX (idx_subject_target) \
                WHERE failed.subject_id = binding.subject_id AND failed.target_key = binding.target_key \
                    AND failed.operation_id > binding.granted_by_operation_id AND failed.requested_by = 'muster:expiry' \
                    AND failed.code = 'pipeline_failed'))"
);

pub(super) const ENDING_NEXT: &str = recorded!(
    "recorded.ending_next",
    "binding",
    "binding FORCE INDEX (idx_status_expires)",
    "WHERE binding.status = {AccessStatus::Active} AND binding.expires_at IS NOT NULL ORDER BY binding.expires_at LIMIT ?"
);

pub(super) const WITH_REQUESTS: &str = recorded!(
    "recorded.with_requests",
    "asked",
    "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target', \
        operation_id {UUID} PATH '$.last', granted_by_operation_id {UUID} PATH '$.grant')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key",
    ""
);

pub(super) const LIST_TARGETS_WITH_PATH: &str = sql!(
    "/* recorded.list_targets_with_path */ SELECT DISTINCT binding.target_key FROM binding FORCE INDEX (idx_status_expires) \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = binding.target_key \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) \
        ON content.operation_id = COALESCE(binding.granted_by_operation_id, binding.operation_id) \
    WHERE binding.status IN ({AccessStatus::Applying}, {AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}) \
        AND target.partition_key = ? AND LOCATE(?, content.content) > 0"
);

pub(super) const READ_GRANT_BEFORE: &str = sql!(
    "/* recorded.read_grant_before */ SELECT content.content, grant_role.role FROM operation merged FORCE INDEX (idx_subject_target) \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = merged.operation_id \
    LEFT JOIN grant_role FORCE INDEX (PRIMARY) ON grant_role.operation_id = merged.operation_id \
    WHERE merged.subject_id = ? AND merged.target_key = ? AND merged.operation_id < ? \
        AND merged.action = {Action::Grant} AND merged.status = {OperationStatus::Merged} ORDER BY merged.operation_id DESC LIMIT 1"
);
