//! The reads of an admission. Lists are sent as JSON, so that the statements are the same for any number of members.

use crate::access::in_force;
use crate::read::rules::rule_set_columns;
use crate::sql::sql;

/// The time, and the facts of a `target` and of the `settings` of its partition.
macro_rules! target_columns {
    () => {
        concat!(
            "CURRENT_TIMESTAMP(6) AS now, \
            target.partition_key, target.capacity, target.used, target.closed_at IS NOT NULL AS is_closed, \
            (SELECT 1 FROM binding FORCE INDEX (idx_target_status) WHERE binding.target_key = target.target_key LIMIT 1) IS NOT NULL \
                AS has_accesses, \
            settings.partition_key AS settings_key, \
            settings.version AS partition_version, settings.closed_at IS NOT NULL AS partition_is_closed, settings.path_template, \
            settings.entry_template, settings.priority_max, settings.waiting_max, settings.allowed_prefixes, settings.secret_patterns, \
            rule_set.partition_key IS NOT NULL AS has_rules, \
            settings.pause_reason IS NULL AND (active_batch.id IS NULL OR active_batch.step = '{BatchStep::WaitsForTarget}') \
                AND asked_round.dedup_key IS NULL AS is_idle"
        )
    };
}

/// Targets with their partitions. The partition of an unknown target is `default`. Here and below, `$.partition` names the sibling to which
/// the paths of a change lead. Each round that a request has asked for repeats the row, also in [`READ_TARGET`].
pub(super) const READ_TARGETS: &str = sql!(
    "/* admit.read_targets */ SELECT asked.target_key, ",
    target_columns!(),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', sibling {KEY} PATH '$.partition')) AS asked \
    LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key \
    LEFT JOIN merge_partition settings FORCE INDEX (PRIMARY) \
        ON settings.partition_key = COALESCE(asked.sibling, target.partition_key, 'default') \
    LEFT JOIN rule_set FORCE INDEX (PRIMARY) ON rule_set.partition_key = settings.partition_key \
    LEFT JOIN merge_batch active_batch FORCE INDEX (uk_active_slot) \
        ON active_batch.partition_key = settings.partition_key AND active_batch.active_slot = 1 \
    LEFT JOIN outbox asked_round FORCE INDEX (idx_undelivered) ON asked_round.delivered_at IS NULL AND asked_round.given_up_at IS NULL \
        AND asked_round.effect_of = settings.partition_key AND asked_round.kind = 'start_round'"
);

/// One known target with its partition.
pub(super) const READ_TARGET: &str = sql!(
    "/* admit.read_target */ SELECT target.target_key, ",
    target_columns!(),
    " FROM target STRAIGHT_JOIN merge_partition settings ON settings.partition_key = target.partition_key \
    LEFT JOIN rule_set FORCE INDEX (PRIMARY) ON rule_set.partition_key = settings.partition_key \
    LEFT JOIN merge_batch active_batch FORCE INDEX (uk_active_slot) \
        ON active_batch.partition_key = settings.partition_key AND active_batch.active_slot = 1 \
    LEFT JOIN outbox asked_round FORCE INDEX (idx_undelivered) ON asked_round.delivered_at IS NULL AND asked_round.given_up_at IS NULL \
        AND asked_round.effect_of = settings.partition_key AND asked_round.kind = 'start_round' \
    WHERE target.target_key = ?"
);

/// The rules of the targets' partitions.
pub(super) const READ_RULES: &str = sql!(
    "/* admit.read_rules */ SELECT ",
    rule_set_columns!(),
    " FROM (SELECT DISTINCT COALESCE(asked.sibling, target.partition_key, 'default') AS partition_key \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', sibling {KEY} PATH '$.partition')) AS asked \
        LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key) AS named \
    STRAIGHT_JOIN rule_set FORCE INDEX (PRIMARY) ON rule_set.partition_key = named.partition_key"
);

/// The stored spellings of one subject and one target.
pub(super) const READ_SPELLINGS: &str = sql!(
    "/* admit.read_spellings */ SELECT kind, folded, twin, spelled FROM spelling FORCE INDEX (PRIMARY) \
    WHERE (kind = {Spelling::Subject} AND folded = ?) OR (kind = {Spelling::Target} AND folded = ?)"
);

/// No row means that the access and the idempotency key are both new.
pub(super) const FIND_ACCESS_OR_KEY: &str = "/* admit.find_access_or_key */ \
    SELECT 1 FROM binding WHERE subject_id = ? AND target_key = ? \
    UNION ALL SELECT 1 FROM idempotency_record WHERE principal = ? AND request_key = ? \
    UNION ALL SELECT 1 FROM revoke_key WHERE revoke_key.principal = ? AND revoke_key.request_key = ?";

/// Accesses, each with its last request. That request has a row in the waiting set if it waits, is in a batch or has failed.
pub(super) const READ_BINDINGS: &str = sql!(
    "/* admit.read_bindings */ \
    SELECT binding.subject_id, binding.target_key, binding.status, binding.operation_id, binding.version, binding.expires_at, \
        request.action, request.status AS request_status, request.version AS request_version, request.partition_key, request.requested_by, \
        request.created_at AS requested_at, request.expires_at AS requested_until, \
        waiting.id AS row_id, waiting.batch_id IS NOT NULL AS is_claimed, binding.granted_by_operation_id, COALESCE(",
    in_force!("binding", "granted"),
    ", FALSE) AS in_force FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = binding.operation_id \
    LEFT JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id \
    LEFT JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = request.operation_id"
);

/// The grants that gave these accesses. `is_gone`: the audit found the change of the grant missing on the branch. If the access is APPLYING
/// or FAILED, the content is that of the last request.
pub(super) const READ_GRANTS: &str = sql!(
    "/* admit.read_grants */ \
    SELECT binding.subject_id, binding.target_key, binding.version, operation_content.content, \
        vanished.dedup_key IS NOT NULL AS is_gone \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key \
    LEFT JOIN operation_content FORCE INDEX (PRIMARY) ON operation_content.operation_id \
        = IF(binding.status IN ({AccessStatus::Applying}, {AccessStatus::Failed}), binding.operation_id, binding.granted_by_operation_id) \
    LEFT JOIN audit_record vanished FORCE INDEX (PRIMARY) ON vanished.dedup_key \
        = CONVERT(CONCAT('vanished:', REPLACE(binding.granted_by_operation_id, '-', '')) USING ascii) COLLATE ascii_bin"
);

/// A key can be in both tables: one copy of a call was refused while another was admitted. The request then counts.
pub(super) const READ_KNOWN_KEYS: &str = sql!(
    "/* admit.read_known_keys */ \
    SELECT asked.position, COALESCE(known.payload_hash, revoke_key.payload_hash) AS payload_hash, \
        request.operation_id, request.status, request.created_at, request.withdraw_requested_at IS NOT NULL AS withdraw_requested, \
        revoke_key.proposal_id, revoke_key.refusal, known.operation_id IS NOT NULL AS has_own_request \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (position INT UNSIGNED PATH '$.position', principal {ASCII_TEXT} PATH '$.principal', \
        request_key {ASCII_TEXT} PATH '$.key')) AS asked \
    LEFT JOIN idempotency_record known FORCE INDEX (PRIMARY) \
        ON known.principal = asked.principal AND known.request_key = asked.request_key \
    LEFT JOIN revoke_key FORCE INDEX (PRIMARY) \
        ON revoke_key.principal = asked.principal AND revoke_key.request_key = asked.request_key \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = COALESCE(known.operation_id, revoke_key.operation_id) \
    WHERE request.operation_id IS NOT NULL OR revoke_key.proposal_id IS NOT NULL OR revoke_key.refusal IS NOT NULL"
);

/// The first and the last turn of one caller's waiting requests in the partition of a target.
pub(super) const READ_TURNS: &str = "/* admit.read_turns */ \
    SELECT MIN(turn), MAX(turn) FROM merge_batch_request FORCE INDEX (idx_caller_turn) \
    WHERE partition_key = (SELECT target.partition_key FROM target WHERE target.target_key = ?) AND batch_id IS NULL AND requested_by = ?";

/// Each caller's waiting requests in the partitions of these targets: the last turn, and their number. The turns give an estimate of the
/// number. The rows are counted only if the limit applies, and the estimate is within 1,000 of the limit or above it. ORDER BY names every
/// column of the index but `batch_id`. With fewer MySQL sorts all waiting requests of the caller, and with all of them MariaDB does.
pub(super) const READ_BACKLOGS: &str = sql!(
    "/* admit.read_backlogs */ \
    SELECT turns.principal, turns.partition_key, turns.last_turn, \
        IF(turns.is_limited = 0 OR turns.last_turn - turns.first_turn + 1001 < settings.waiting_max, \
            turns.last_turn - turns.first_turn + 1, (SELECT COUNT(*) FROM merge_batch_request waiting FORCE INDEX (idx_caller_turn) \
                WHERE waiting.partition_key = turns.partition_key AND waiting.batch_id IS NULL \
                    AND waiting.requested_by = turns.principal)) \
    FROM (SELECT caller.principal, caller.is_limited, caller.partition_key, \
        (SELECT waiting.turn FROM merge_batch_request waiting FORCE INDEX (idx_caller_turn) \
            WHERE waiting.partition_key = caller.partition_key AND waiting.batch_id IS NULL AND waiting.requested_by = caller.principal \
            ORDER BY waiting.partition_key DESC, waiting.requested_by DESC, waiting.turn DESC LIMIT 1) AS last_turn, \
        (SELECT waiting.turn FROM merge_batch_request waiting FORCE INDEX (idx_caller_turn) \
            WHERE waiting.partition_key = caller.partition_key AND waiting.batch_id IS NULL AND waiting.requested_by = caller.principal \
            ORDER BY waiting.partition_key, waiting.requested_by, waiting.turn LIMIT 1) AS first_turn \
        FROM (SELECT DISTINCT asked.principal, asked.is_limited, COALESCE(asked.sibling, target.partition_key, 'default') AS partition_key \
            FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$.principal', is_limited TINYINT PATH '$.is_limited', \
                target_key {NAME} PATH '$.target', sibling {KEY} PATH '$.partition')) AS asked \
            LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key) AS caller) AS turns \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = turns.partition_key \
    WHERE turns.last_turn IS NOT NULL"
);

/// The accesses in force that created the files which the members' own changes name.
pub(super) const READ_CREATORS: &str = sql!(
    "/* admit.read_creators */ \
    SELECT created.path, request.subject_id, request.target_key \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', sibling {KEY} PATH '$.partition', path {FILE_PATH} PATH '$.path')) AS asked \
    LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key \
    STRAIGHT_JOIN request_path created FORCE INDEX (idx_created_path) \
        ON created.partition_key = COALESCE(asked.sibling, target.partition_key, 'default') AND created.path = asked.path AND created.creates = 1 \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = created.operation_id \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = request.subject_id AND binding.target_key = request.target_key \
    WHERE binding.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
        AND (binding.operation_id = created.operation_id OR binding.granted_by_operation_id = created.operation_id)"
);

/// Names in paths that belong to a target, or to a subject with an access.
pub(super) const READ_NAMED: &str = sql!(
    "/* admit.read_named */ \
    SELECT asked.name, EXISTS (SELECT 1 FROM target WHERE target.target_key = asked.name), \
        EXISTS (SELECT 1 FROM binding WHERE binding.subject_id = asked.name) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (name {NAME} PATH '$')) AS asked"
);
