//! The keys and types of the tables protect the data without any help of the code.

use muster_tests::codes::{DUPLICATE, is_write_to_generated};
use muster_tests::rows::insert;
use muster_tests::*;

#[tokio::test]
async fn a_partition_has_at_most_one_active_batch() {
    let world = World::empty().await;
    let ended = [("status", "3"), ("settled_at", "CURRENT_TIMESTAMP(6)"), ("settled_by", "'x'")];
    for token in ["'one.............'", "'two.............'"] {
        world.sql(&insert("merge_batch", &[&ended[..], &[("claim_token", token)]].concat()), ()).await;
    }
    world.sql(&insert("merge_batch", &[("claim_token", "'three...........'")]), ()).await;
    for status in ["1", "4"] {
        let second = insert("merge_batch", &[("claim_token", "'four............'"), ("status", status)]);
        let (code, message) = world.sql_refused(&second, ()).await;
        assert!(code == DUPLICATE && message.contains("uk_active_slot"), "{code} {message}");
    }
    // Reopening a batch takes the slot as well, and a blocked batch keeps it.
    let reopen = "UPDATE merge_batch SET status = 1, settled_at = NULL, settled_by = NULL WHERE claim_token = 'one.............'";
    let (code, message) = world.sql_refused(reopen, ()).await;
    assert!(code == DUPLICATE && message.contains("uk_active_slot"), "{code} {message}");
    world.sql("UPDATE merge_batch SET status = 4 WHERE status = 1", ()).await;
    assert_eq!(world.sql_refused(reopen, ()).await.0, DUPLICATE);
    world.sql(&insert("merge_batch", &[("claim_token", "'five............'"), ("partition_key", "'q'")]), ()).await;
}

#[tokio::test]
async fn the_slot_column_cannot_be_written_directly() {
    let world = World::empty().await;
    let (code, message) = world.sql_refused(&insert("merge_batch", &[("active_slot", "NULL + 2")]), ()).await;
    assert!(is_write_to_generated(code), "{code} {message}");
}

#[tokio::test]
async fn a_token_and_a_merge_request_belong_to_one_batch() {
    let world = World::empty().await;
    world.sql(&insert("merge_batch", &[("mr_iid", "7")]), ()).await;
    let ended = [("status", "2"), ("settled_at", "CURRENT_TIMESTAMP(6)"), ("settled_by", "'x'")];
    let (code, message) = world.sql_refused(&insert("merge_batch", &ended), ()).await;
    assert!(code == DUPLICATE && message.contains("uk_claim_token"), "{code} {message}");
    let other = [&ended[..], &[("claim_token", "REPEAT('u', 16)"), ("mr_iid", "7")]].concat();
    let (code, message) = world.sql_refused(&insert("merge_batch", &other), ()).await;
    assert!(code == DUPLICATE && message.contains("uk_partition_mr"), "{code} {message}");
    world.sql(&insert("merge_batch", &[&other[..], &[("partition_key", "'q'")]].concat()), ()).await;
    world.sql(&insert("merge_batch_request", &[]), ()).await;
    let (code, message) = world.sql_refused(&insert("merge_batch_request", &[]), ()).await;
    assert!(code == DUPLICATE && message.contains("uk_operation_id"), "{code} {message}");
}

#[tokio::test]
async fn ids_that_differ_only_in_case_are_different() {
    let world = World::empty().await;
    let twins: [(&str, &'static str, &str, &str); 6] = [
        ("binding", "subject_id", "'alice'", "'Alice'"),
        ("binding", "target_key", "'db'", "'DB'"),
        ("target", "target_key", "'db'", "'DB'"),
        ("idempotency_record", "request_key", "'key'", "'KEY'"),
        ("request_path", "path", "'a/x'", "'a/X'"),
        ("outbox", "dedup_key", "'key'", "'Key'"),
    ];
    for (table, column, one, two) in twins {
        world.sql(&insert(table, &[(column, one)]), ()).await;
        world.sql(&insert(table, &[(column, two)]), ()).await;
        assert_eq!(world.count(&format!("{table} WHERE {column} = {one}")).await, 1, "{table}.{column}");
        let (code, _) = world.sql_refused(&insert(table, &[(column, one)]), ()).await;
        assert_eq!(code, DUPLICATE, "{table}.{column}");
    }
}

#[tokio::test]
async fn texts_are_compared_by_bytes_and_times_have_microseconds() {
    let world = World::empty().await;
    let folding = "SELECT CONCAT_WS('.', table_name, column_name) FROM information_schema.columns \
                   WHERE table_schema = DATABASE() AND table_name <> 'refinery_schema_history' \
                     AND collation_name IS NOT NULL AND collation_name NOT IN ('ascii_bin', 'utf8mb4_bin')";
    assert_eq!(world.rows::<String>(folding, ()).await, Vec::<String>::new());
    let times = "SELECT CONCAT_WS('.', table_name, column_name) FROM information_schema.columns \
                 WHERE table_schema = DATABASE() AND table_name <> 'refinery_schema_history' \
                   AND data_type IN ('datetime', 'timestamp', 'date', 'time') AND column_type <> 'datetime(6)'";
    assert_eq!(world.rows::<String>(times, ()).await, Vec::<String>::new());
}

#[tokio::test]
async fn the_schema_has_no_foreign_keys() {
    let world = World::empty().await;
    let keys = "SELECT constraint_name FROM information_schema.table_constraints \
                WHERE table_schema = DATABASE() AND constraint_type = 'FOREIGN KEY'";
    assert_eq!(world.rows::<String>(keys, ()).await, Vec::<String>::new());
}

#[tokio::test]
async fn every_table_has_a_version_except_append_only_tables() {
    let world = World::empty().await;
    let without = "SELECT CONCAT(t.table_name) FROM information_schema.tables t \
                   WHERE t.table_schema = DATABASE() AND t.table_type = 'BASE TABLE' AND t.table_name <> 'refinery_schema_history' AND NOT EXISTS ( \
                     SELECT 1 FROM information_schema.columns c WHERE c.table_schema = t.table_schema \
                       AND c.table_name = t.table_name AND c.column_name = 'version') ORDER BY 1";
    let append_only = [
        "apply_look",
        "asked_value",
        "audit_record",
        "binding_history",
        "branch_commit",
        "branch_head",
        "decision",
        "due_return",
        "file_outline",
        "grant_role",
        "hot_intent",
        "hot_log",
        "hot_permit",
        "hot_verdict",
        "idempotency_record",
        "merge_batch_member",
        "merge_tally",
        "operation_content",
        "owner",
        "promotion_part",
        "request_path",
        "review",
        "revoke_key",
        "seal_key",
        "spelling",
        "tally_position",
        "value_change",
    ];
    assert_eq!(world.rows::<String>(without, ()).await, append_only);
}
