//! Adds the rows that years of rounds leave: settled batches of merged requests, with all their records.

use std::collections::BTreeSet;

use crate::world::World;

/// Members of each batch in the history.
pub const MEMBERS: u32 = 20;
/// A number for each request of the history.
const NUMBERS: &str = "WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < ?) ";

/// Rows for one table: its columns and their values, for each request or for each batch.
struct Part {
    table: &'static str,
    columns: &'static str,
    values: &'static str,
    per_batch: bool,
}

/// The id of the operation of request n.
const OPERATION: &str = "CONCAT('01880000-0000-7000-8000-', LPAD(LOWER(HEX(n)), 12, '0'))";
const AT: &str = "TIMESTAMP'2025-01-01 00:00:00' + INTERVAL n SECOND";

/// Half of the accesses were revoked since; the last state of their bindings is CLOSED.
const PARTS: [Part; 24] = [
    Part {
        table: "merge_batch",
        columns: "id, partition_key, status, claim_token, trigger_kind, requested_by, mr_iid, mr_url, start_sha, head_sha, merge_sha, code, \
                  step, created_at, updated_at, progress_at, runs_since, settled_at, settled_by, version",
        values: "@batch + n, 'default', 2, UNHEX(LPAD(HEX(n + 1), 32, '0')), 1, 'schedule', 100000 + n, 'https://forge/mr', REPEAT('a', 40), \
                 REPEAT('b', 40), REPEAT('c', 40), 'merged', 'merged', @at, @at, @at, @at, @at, 'settle', 5",
        per_batch: true,
    },
    Part {
        table: "operation",
        columns: "operation_id, partition_key, subject_id, target_key, action, status, requested_by, batch_id, code, created_at, \
                  updated_at, settled_at, version",
        values: "@operation, 'default', CONCAT('old-', n), CONCAT('old-', n % 50), 1, 3, 'somebody', @batch + n DIV 20, 'merged', @at, @at, @at, 3",
        per_batch: false,
    },
    Part {
        table: "merge_batch_request",
        columns: "id, operation_id, partition_key, batch_id, created_at, rank_at, bytes, version",
        values: "@row + n, @operation, 'default', @batch + n DIV 20, @at, @at, 200, 2",
        per_batch: false,
    },
    Part {
        table: "merge_batch_member",
        columns: "batch_id, operation_id, position, outcome",
        values: "@batch + n DIV 20, @operation, n % 20, 1",
        per_batch: false,
    },
    Part {
        table: "operation_content",
        columns: "operation_id, content",
        values: "@operation, CONCAT('[{\"path\":\"access/old-', n % 50, '/old-', n, '.json\",\"content\":\"{}\\\\n\"}]')",
        per_batch: false,
    },
    Part {
        table: "request_path",
        columns: "operation_id, path, partition_key, deletes",
        values: "@operation, CONCAT('access/old-', n % 50, '/old-', n, '.json'), 'default', 0",
        per_batch: false,
    },
    Part {
        table: "place_mark",
        columns: "operation_id, path, partition_key, position, places, sequence, is_inherited, is_of_place, holds, overwrites, head_sha",
        values: "@operation, CONCAT('apps/old-', n, '.yaml'), 'default', 0, 'null', 1, 0, 1, 0, 0, REPEAT('a', 40)",
        per_batch: true,
    },
    Part {
        table: "value_change",
        columns: "batch_id, operation_id, number, path, partition_key, target_key, key_name, place, old_value, new_value, is_hold, is_outdated",
        values: "@batch + n DIV 20, @operation, 0, CONCAT('apps/old-', n DIV 10, '.yaml'), 'default', 'default', 'tag', 'null', \
                 '[1]', '[2]', 0, n % 10 < 8",
        per_batch: false,
    },
    Part {
        table: "file_move",
        columns: "project, target_branch, comparison, before_sha, commit_sha, old_path, new_path, blob_id, evidence, state, found_at",
        values: "'acme/access', 'main', SHA2(n, 256), REPEAT('a', 40), REPEAT('b', 40), CONCAT('older/', n, '.yaml'), \
                 CONCAT('apps/old-', n, '.yaml'), REPEAT('c', 40), 1, 4, @at",
        per_batch: true,
    },
    Part {
        table: "binding",
        columns: "subject_id, target_key, status, operation_id, granted_by_operation_id, created_at, updated_at, version",
        values: "CONCAT('old-', n), CONCAT('old-', n % 50), IF(n % 2, 2, 6), @operation, @operation, @at, @at, 2",
        per_batch: false,
    },
    Part {
        table: "binding_history",
        columns: "subject_id, target_key, operation_id, from_status, to_status, batch_id, actor, at",
        values: "CONCAT('old-', n), CONCAT('old-', n % 50), @operation, 1, 2, @batch + n DIV 20, 'settle', @at",
        per_batch: false,
    },
    Part {
        table: "apply_state",
        columns: "operation_id, partition_key, status, digest, check_name, result_sha, changed_at, version",
        values: "@operation, 'default', 2, SHA2(n, 256), 'apply', REPEAT('c', 40), @at, 2",
        per_batch: false,
    },
    Part {
        table: "hand_edit",
        columns: "operation_id, target_key, kind, carried_from, is_confirmed",
        values: "@operation, CONCAT('old-', n % 50), 1, @operation, 1",
        per_batch: false,
    },
    Part { table: "asked_value", columns: "operation_id, asked", values: "@operation, '{}'", per_batch: false },
    Part { table: "grant_role", columns: "operation_id, role", values: "@operation, '\"reader\"'", per_batch: false },
    Part {
        table: "review",
        columns: "review_id, began_by, granted_by, target_key, folded_subject, reviewer, is_owner, verdict, commit_sha, due_at, decided_at",
        values: "@operation, @operation, @operation, CONCAT('old-', n % 50), CONCAT('old-', n), 'owner', 1, 1, REPEAT('c', 40), @at, @at",
        per_batch: false,
    },
    Part {
        table: "audit_record",
        columns: "dedup_key, action, actor, partition_key, operation_id, at",
        values: "CONCAT('admit:', @operation), 'admit', 'somebody', 'default', @operation, @at",
        per_batch: false,
    },
    Part {
        table: "idempotency_record",
        columns: "principal, request_key, payload_hash, operation_id, created_at, expires_at",
        values: "'somebody', CONCAT('old-', n), UNHEX(REPEAT('ab', 32)), @operation, @at, @at + INTERVAL 7 DAY",
        per_batch: false,
    },
    Part {
        table: "outbox",
        columns: "dedup_key, kind, partition_key, operation_id, payload, created_at, due_at, attempts, delivered_at, version",
        values: "CONCAT('publish:', @operation, ':3'), 'publish', 'default', @operation, '{}', @at, @at, 1, @at, 3",
        per_batch: false,
    },
    Part {
        table: "outbox",
        columns: "dedup_key, kind, partition_key, batch_id, payload, created_at, due_at, attempts, delivered_at, version",
        values: "CONCAT('arm_merge:', LPAD(HEX(n + 1), 32, '0'), ':3'), 'arm_merge', 'default', @batch + n, '{}', @at, @at, 1, @at, 3",
        per_batch: true,
    },
    // Proposals that expired recently. Older ones are purged.
    Part {
        table: "proposal",
        columns: "proposal_id, partition_key, rule_name, principal, request_key, payload_hash, subject_id, target_key, action, \
                  folded_requester, folded_subject, access_key, content, content_hash, needed, status, deadline, ended_at",
        values: "@operation, 'default', 'old', CONCAT('old-', n), 'old', UNHEX(REPEAT('ab', 32)), CONCAT('old-', n), 'old-0', 1, \
                 CONCAT('old-', n), CONCAT('old-', n), SHA2(n, 256), '{}', SHA2('{}', 256), 1, 5, @at, CURRENT_TIMESTAMP(6)",
        per_batch: true,
    },
    // Rows that merging leaves.
    Part { table: "hot_row", columns: "row_key, merged_at", values: "CONCAT('target:old-', n), @at", per_batch: true },
    Part { table: "hot_counter", columns: "counter_key, value, low, high", values: "CONCAT('old-', n), 20, 0, 20", per_batch: true },
    Part {
        table: "hot_log",
        columns: "operation_id, counter_key, delta, verdict, sequence, after_value, at",
        values: "@operation, CONCAT('old-', n DIV 20), 1, 1, 1 + n % 20, 1 + n % 20, @at",
        per_batch: false,
    },
];

impl World {
    /// Adds this many requests that ended in the partition `default` long ago, in batches of twenty.
    ///
    /// The optimizer's statistics are not updated; [`Self::analyze`] does that.
    pub async fn add_history(&self, requests: u32) {
        let depth = "SET SESSION /*!80016 cte_max_recursion_depth = 4294967295 *//*M!100600 max_recursive_iterations = 4294967295 */";
        self.sql(depth, ()).await;
        // Ids that no other row has or will get.
        let batch: u64 = self.scalar("SELECT COALESCE(MAX(id), 0) + 1000 FROM merge_batch", ()).await;
        let row: u64 = self.scalar("SELECT COALESCE(MAX(id), 0) + 1000 FROM merge_batch_request", ()).await;
        for part in &PARTS {
            let values = part.values.replace("@operation", OPERATION).replace("@at", AT);
            let values = values.replace("@batch", &batch.to_string()).replace("@row", &row.to_string());
            let sql = format!("INSERT INTO {} ({}) {NUMBERS} SELECT {values} FROM numbers", part.table, part.columns);
            let count = if part.per_batch { requests.div_ceil(MEMBERS) } else { requests };
            if count > 0 {
                self.sql(&sql, (count,)).await;
            }
        }
    }

    /// Moves all times by this many days into the past.
    pub async fn age(&self, days: u32) {
        self.age_seconds(i64::from(days) * 86_400).await;
    }

    /// Moves all times by this many seconds into the past, or into the future if the number is negative.
    pub async fn age_seconds(&self, seconds: i64) {
        let moments = "SELECT CONCAT(table_name), GROUP_CONCAT(column_name, ' = ', column_name, ' - INTERVAL ? SECOND') \
                       FROM information_schema.columns WHERE table_schema = DATABASE() AND data_type = 'datetime' \
                         AND extra NOT LIKE 'VIRTUAL%' AND table_name <> 'refinery_schema_history' \
                         AND table_name NOT IN (SELECT table_name FROM information_schema.views WHERE table_schema = DATABASE()) \
                       GROUP BY table_name";
        for (table, columns) in self.rows::<(String, String)>(moments, ()).await {
            self.sql(&format!("UPDATE {table} SET {}", columns.replace('?', &seconds.to_string())), ()).await;
        }
    }

    /// Updates the optimizer's statistics.
    pub async fn analyze(&self) {
        let tables: BTreeSet<&str> = PARTS.iter().map(|part| part.table).chain(["target", "merge_partition"]).collect();
        let tables: Vec<&str> = tables.into_iter().collect();
        self.sql(&format!("ANALYZE TABLE {}", tables.join(", ")), ()).await;
    }
}
