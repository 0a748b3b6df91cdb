//! The reads of an admission. Lists are sent as JSON, so that the statements are the same for any number of members.

use crate::read::rules::rule_set_columns;
use crate::sql::sql;

/// Joins two spellings of a target to a row `j`, which has the key and its folded form: the exact one `e`, and the first stored one `z`.
macro_rules! join_target_spellings {
    () => {
        concat!(
            "LEFT JOIN target e FORCE INDEX (PRIMARY) ON e.target_key = j.target_key \
             LEFT JOIN spelling z FORCE INDEX (PRIMARY) ON z.kind = 2 AND z.folded = j.folded AND z.twin = 0"
        )
    };
}

/// Also joins the target `t`. The exact spelling is preferred.
macro_rules! join_target {
    () => {
        concat!(
            join_target_spellings!(),
            " LEFT JOIN target t FORCE INDEX (PRIMARY) ON t.target_key = COALESCE(e.target_key, z.spelled, j.target_key)"
        )
    };
}

/// Targets with their partitions. The partition of an unknown target is `default`.
pub(super) const READ_TARGETS: &str = sql!(
    "/* admit.read_targets */ \
    SELECT DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%d %H:%i:%s.%f') AS now, COALESCE(t.target_key, z.spelled, j.target_key) AS target_key, \
        t.partition_key, t.capacity, t.used, t.closed_at IS NOT NULL AS is_closed, \
        p.version, p.closed_at IS NOT NULL AS partition_is_closed, p.path_template, p.entry_template, \
        p.priority_max, p.waiting_max, p.allowed_prefixes, \
        p.pause_reason IS NULL \
            AND NOT EXISTS (SELECT 1 FROM merge_batch b WHERE b.partition_key = p.partition_key AND b.active_slot = 1) \
            AND NOT EXISTS (SELECT 1 FROM outbox x FORCE INDEX (idx_undelivered) WHERE x.delivered_at IS NULL AND x.given_up_at IS NULL \
                                AND x.effect_of = p.partition_key AND x.kind = 'start_round') AS is_idle, \
        EXISTS (SELECT 1 FROM rule_set WHERE rule_set.partition_key = p.partition_key) AS has_rules \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.t', \
        folded {FOLDED_NAME} PATH '$.f')) AS j ",
    join_target!(),
    " \
    LEFT JOIN merge_partition p FORCE INDEX (PRIMARY) ON p.partition_key = COALESCE(t.partition_key, 'default')"
);

/// The rules of the targets' partitions.
pub(super) const READ_RULES: &str = sql!(
    "/* admit.read_rules */ SELECT ",
    rule_set_columns!(),
    " FROM (SELECT DISTINCT COALESCE(t.partition_key, 'default') AS partition_key \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.t', \
            folded {FOLDED_NAME} PATH '$.f')) AS j ",
    join_target!(),
    ") AS named \
    STRAIGHT_JOIN rule_set FORCE INDEX (PRIMARY) ON rule_set.partition_key = named.partition_key"
);

/// Accesses, each with: the content of its grant (for a revoke, and if it is in force); whether the audit found its change missing on the
/// branch; its grant that waits or is in a batch; and its last request with the content, if that is a grant that failed. A request that prolongs an
/// expired access prevents its revoke for a day at most. A row of the list without `folded_subject` selects the given spelling of the
/// subject. A row with `folded_subject` selects all other spellings.
pub(super) const READ_BINDINGS: &str = sql!(
    "/* admit.read_bindings */ \
    SELECT b.subject_id, b.target_key, b.status, b.operation_id, b.version, c.content, \
        EXISTS (SELECT 1 FROM audit_record a WHERE a.dedup_key \
            = CONVERT(CONCAT('vanished:', REPLACE(b.granted_by_operation_id, '-', '')) USING ascii) COLLATE ascii_bin) AS is_gone, \
        IF(b.status = 5, (SELECT CONCAT_WS(' ', o.version, r.id, o.partition_key) FROM operation o FORCE INDEX (PRIMARY) \
            STRAIGHT_JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = o.operation_id \
            WHERE o.operation_id = b.operation_id AND o.action = 1), NULL) AS failed_grant, \
        DATE_FORMAT(b.expires_at, '%Y-%m-%d %H:%i:%s.%f') AS expires_at, l.version AS change_version, w.id AS waiting_row, \
        IF(j.wants_content = 1 AND b.status = 2, (SELECT g.operation_id FROM operation g FORCE INDEX (PRIMARY) \
            WHERE g.operation_id = b.granted_by_operation_id AND g.status <> 3), NULL) AS unmerged_grant, \
        IF(l.requested_by = 'muster:expiry', l.created_at, b.expires_at) > CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY \
            AND (l.expires_at IS NULL OR l.expires_at > CURRENT_TIMESTAMP(6)) AS is_prolonging \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.s', \
        target_key {NAME} PATH '$.t', folded {FOLDED_NAME} PATH '$.f', \
        folded_subject {FOLDED_NAME} PATH '$.g', wants_content TINYINT PATH '$.c')) AS j ",
    join_target_spellings!(),
    " \
    LEFT JOIN spelling y FORCE INDEX (PRIMARY) ON y.kind = 1 AND y.folded = j.folded_subject AND y.spelled <> j.subject_id \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) \
        ON b.subject_id = IF(j.folded_subject IS NULL, j.subject_id, y.spelled) AND b.target_key = COALESCE(e.target_key, z.spelled, j.target_key) \
    LEFT JOIN operation l FORCE INDEX (PRIMARY) ON l.operation_id = b.operation_id AND l.action = 1 AND l.status IN (1, 2) \
    LEFT JOIN merge_batch_request w FORCE INDEX (uk_operation_id) ON w.operation_id = l.operation_id AND w.batch_id IS NULL \
    LEFT JOIN operation_content c FORCE INDEX (PRIMARY) \
        ON c.operation_id = IF(b.status IN (1, 5), b.operation_id, IF(j.wants_content = 1 OR b.status = 2, b.granted_by_operation_id, NULL))"
);

pub(super) const READ_KNOWN_KEYS: &str = sql!(
    "/* admit.read_known_keys */ \
    SELECT j.n, i.payload_hash, i.operation_id, o.status, DATE_FORMAT(o.created_at, '%Y-%m-%dT%H:%i:%s.%fZ') AS created_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (n INT UNSIGNED PATH '$.n', \
        principal {ASCII_TEXT} PATH '$.p', \
        request_key {ASCII_TEXT} PATH '$.k')) AS j \
    STRAIGHT_JOIN idempotency_record i FORCE INDEX (PRIMARY) ON i.principal = j.principal AND i.request_key = j.request_key \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = i.operation_id"
);

/// Each caller's waiting requests in the partitions of these targets: the last turn, and an upper bound of their number. The turns give
/// the bound; the rows are counted only if the limit applies and may be near. ORDER BY names every column of the index, because MySQL
/// otherwise reads and sorts all waiting requests of the caller.
pub(super) const READ_BACKLOGS: &str = sql!(
    "/* admit.read_backlogs */ \
    SELECT w.principal, w.partition_key, w.last_turn, \
        IF(w.is_limited = 0 OR w.last_turn - w.first_turn + 1001 < p.waiting_max, w.last_turn - w.first_turn + 1, \
        (SELECT COUNT(*) FROM merge_batch_request r FORCE INDEX (idx_caller_turn) WHERE r.partition_key = w.partition_key AND r.batch_id IS NULL AND r.requested_by = w.principal)) \
    FROM (SELECT d.principal, d.is_limited, d.partition_key, \
            (SELECT r.turn FROM merge_batch_request r FORCE INDEX (idx_caller_turn) WHERE r.partition_key = d.partition_key AND r.batch_id IS NULL \
                AND r.requested_by = d.principal \
                ORDER BY r.partition_key DESC, r.batch_id DESC, r.requested_by DESC, r.turn DESC LIMIT 1) AS last_turn, \
            (SELECT r.turn FROM merge_batch_request r FORCE INDEX (idx_caller_turn) WHERE r.partition_key = d.partition_key AND r.batch_id IS NULL \
                AND r.requested_by = d.principal \
                ORDER BY r.partition_key, r.batch_id, r.requested_by, r.turn LIMIT 1) AS first_turn \
        FROM (SELECT DISTINCT j.principal, j.is_limited, COALESCE(t.partition_key, 'default') AS partition_key \
            FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$.p', is_limited TINYINT PATH '$.l', \
                target_key {NAME} PATH '$.t', \
                folded {FOLDED_NAME} PATH '$.f')) AS j ",
    join_target!(),
    ") AS d) AS w \
    STRAIGHT_JOIN merge_partition p FORCE INDEX (PRIMARY) ON p.partition_key = w.partition_key WHERE w.last_turn IS NOT NULL"
);

/// The accesses in force that created the files which the members' own changes name.
pub(super) const READ_CREATORS: &str = sql!(
    "/* admit.read_creators */ \
    SELECT p.path, o.subject_id, o.target_key \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.t', \
        folded {FOLDED_NAME} PATH '$.f', path {FILE_PATH} PATH '$.p')) AS j ",
    join_target!(),
    " \
    STRAIGHT_JOIN request_path p FORCE INDEX (idx_created_path) \
        ON p.partition_key = COALESCE(t.partition_key, 'default') AND p.path = j.path AND p.creates = 1 \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = p.operation_id \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = o.subject_id AND b.target_key = o.target_key \
    WHERE b.status NOT IN (4, 6) AND (b.operation_id = p.operation_id OR b.granted_by_operation_id = p.operation_id)"
);

/// Names in paths that belong to a target, or to a subject with an access.
pub(super) const READ_NAMED: &str = sql!(
    "/* admit.read_named */ \
    SELECT j.id, EXISTS (SELECT 1 FROM target t WHERE t.target_key = j.id), EXISTS (SELECT 1 FROM binding b WHERE b.subject_id = j.id) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (id {NAME} PATH '$')) AS j"
);
