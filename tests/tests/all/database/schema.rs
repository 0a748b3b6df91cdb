//! The CHECKs refuse wrong rows without any help of the code.

mod file;

use std::collections::BTreeSet;

use model::columns::Corrupt;
use model::state::{AccessStatus, Action, BatchStatus, FailCause, MemberOutcome, OperationStatus, Trigger};
use muster_tests::codes::{is_check_violation, names_check};
use muster_tests::rows::{ID, insert};
use muster_tests::*;
use mysql_async::prelude::Queryable;

type Wrong = (&'static str, &'static str, &'static [(&'static str, &'static str)]);

/// CHECK, table, and values that break only this CHECK in a valid row.
const WRONG_ROWS: &[Wrong] = &[
    ("ck_partition_key", "merge_partition", &[("partition_key", "''")]),
    ("ck_partition_key", "merge_partition", &[("partition_key", "'-a'")]),
    ("ck_partition_key", "merge_partition", &[("partition_key", "'a/b'")]),
    ("ck_partition_key", "merge_partition", &[("partition_key", "'a\\n'")]),
    ("ck_partition_template", "merge_partition", &[("path_template", "'a/{subject_id}'")]),
    ("ck_partition_template", "merge_partition", &[("path_template", "'a/{target_key}'")]),
    ("ck_partition_template", "merge_partition", &[("path_template", "'a/{subjectXid}/{target_key}'")]),
    ("ck_partition_prefixes", "merge_partition", &[("allowed_prefixes", "JSON_ARRAY()")]),
    ("ck_partition_sizes", "merge_partition", &[("max_requests", "1001"), ("content_attempts", "20")]),
    ("ck_partition_sizes", "merge_partition", &[("min_requests", "0")]),
    ("ck_partition_sizes", "merge_partition", &[("min_requests", "101")]),
    ("ck_partition_sizes", "merge_partition", &[("max_bytes", "262143")]),
    ("ck_partition_limits", "merge_partition", &[("not_started_s", "0")]),
    ("ck_partition_limits", "merge_partition", &[("no_progress_s", "0")]),
    ("ck_partition_limits", "merge_partition", &[("total_s", "0")]),
    ("ck_partition_limits", "merge_partition", &[("infra_attempts", "0")]),
    ("ck_partition_attempts", "merge_partition", &[("max_requests", "1000"), ("content_attempts", "10")]),
    ("ck_partition_attempts", "merge_partition", &[("content_attempts", "7")]),
    ("ck_partition_pause", "merge_partition", &[("pause_reason", "'freeze'")]),
    ("ck_partition_pause", "merge_partition", &[("pause_by", "'somebody'")]),
    ("ck_partition_pause", "merge_partition", &[("pause_until", "CURRENT_TIMESTAMP(6)")]),
    ("ck_batch_status", "merge_batch", &[("status", "0")]),
    ("ck_batch_status", "merge_batch", &[("status", "5")]),
    ("ck_batch_settled", "merge_batch", &[("status", "2")]),
    ("ck_batch_settled", "merge_batch", &[("status", "1"), ("settled_at", "CURRENT_TIMESTAMP(6)"), ("settled_by", "'x'")]),
    ("ck_batch_settled", "merge_batch", &[("status", "3"), ("settled_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_batch_settled", "merge_batch", &[("settled_by", "'x'")]),
    ("ck_batch_fail", "merge_batch", &[("fail_code", "'x'")]),
    ("ck_batch_fail", "merge_batch", &[("fail_code", "'x'"), ("fail_cause", "1")]),
    ("ck_batch_fail", "merge_batch", &[("fail_cause", "1"), ("fail_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_batch_fail", "merge_batch", &[("fail_code", "'x'"), ("fail_cause", "4"), ("fail_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_batch_late", "merge_batch", &[("late_merged_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_batch_trigger", "merge_batch", &[("trigger_kind", "0")]),
    ("ck_batch_trigger", "merge_batch", &[("trigger_kind", "4")]),
    ("ck_request_operation", "merge_batch_request", &[("operation_id", "''")]),
    ("ck_request_suspect", "merge_batch_request", &[("suspect_of", "1")]),
    ("ck_request_suspect", "merge_batch_request", &[("peer_limit", "1")]),
    ("ck_request_suspect", "merge_batch_request", &[("suspect_of", "1"), ("peer_limit", "0")]),
    ("ck_path_length", "request_path", &[("path", "''")]),
    ("ck_path_deletes", "request_path", &[("deletes", "2")]),
    ("ck_member_outcome", "merge_batch_member", &[("outcome", "0")]),
    ("ck_member_outcome", "merge_batch_member", &[("outcome", "7")]),
    ("ck_operation_id", "operation", &[("operation_id", "''")]),
    ("ck_operation_id", "operation", &[("operation_id", "'01890000-0000-4000-8000-000000000001'")]),
    ("ck_operation_id", "operation", &[("operation_id", "'01890000-0000-7000-8000-00000000000A'")]),
    ("ck_operation_subject", "operation", &[("subject_id", "''")]),
    ("ck_operation_subject", "operation", &[("subject_id", "' b'")]),
    ("ck_operation_subject", "operation", &[("subject_id", "'a\\n'")]),
    ("ck_operation_subject", "operation", &[("subject_id", "'..'")]),
    ("ck_operation_target", "operation", &[("target_key", "''")]),
    ("ck_operation_target", "operation", &[("target_key", "'.'")]),
    ("ck_operation_target", "operation", &[("target_key", "'a '")]),
    ("ck_operation_status", "operation", &[("status", "0")]),
    ("ck_operation_status", "operation", &[("status", "8")]),
    ("ck_operation_action", "operation", &[("action", "4")]),
    ("ck_operation_priority", "operation", &[("priority", "-1")]),
    ("ck_operation_priority", "operation", &[("priority", "10")]),
    ("ck_operation_settled", "operation", &[("status", "3")]),
    ("ck_operation_settled", "operation", &[("settled_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_operation_in_batch", "operation", &[("status", "2")]),
    ("ck_binding_subject", "binding", &[("subject_id", "''")]),
    ("ck_binding_target", "binding", &[("target_key", "''")]),
    ("ck_binding_operation", "binding", &[("operation_id", "'x'")]),
    ("ck_binding_status", "binding", &[("status", "0")]),
    ("ck_binding_status", "binding", &[("status", "7")]),
    ("ck_binding_granted", "binding", &[("status", "2")]),
    ("ck_binding_granted", "binding", &[("status", "3")]),
    ("ck_audit_key", "audit_record", &[("dedup_key", "''")]),
    ("ck_idempotency_principal", "idempotency_record", &[("principal", "''")]),
    ("ck_idempotency_principal", "idempotency_record", &[("principal", "'a b'")]),
    ("ck_idempotency_key", "idempotency_record", &[("request_key", "''")]),
    ("ck_idempotency_key", "idempotency_record", &[("request_key", "' k'")]),
    ("ck_idempotency_key", "idempotency_record", &[("request_key", "'k '")]),
    ("ck_idempotency_key", "idempotency_record", &[("request_key", "'k\\n'")]),
    ("ck_revoke_key_answer", "revoke_key", &[("operation_id", "NULL")]),
    ("ck_revoke_key_answer", "revoke_key", &[("proposal_id", "'p'")]),
    ("ck_outbox_kind", "outbox", &[("kind", "'mail'")]),
    ("ck_outbox_lease", "outbox", &[("lease_token", "REPEAT('l', 16)")]),
    ("ck_outbox_lease", "outbox", &[("leased_until", "CURRENT_TIMESTAMP(6)")]),
    ("ck_outbox_end", "outbox", &[("delivered_at", "CURRENT_TIMESTAMP(6)"), ("given_up_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_target_key", "target", &[("target_key", "''")]),
    ("ck_target_key", "target", &[("target_key", "'a\\tb'")]),
    ("ck_target_key", "target", &[("target_key", "'.'")]),
    ("ck_circuit_key", "forge_circuit", &[("forge_key", "''")]),
    ("ck_circuit_state", "forge_circuit", &[("state", "4"), ("until_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_circuit_until", "forge_circuit", &[("state", "2")]),
    ("ck_circuit_until", "forge_circuit", &[("until_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_hot_row_key", "hot_row", &[("row_key", "''")]),
    ("ck_intent_id", "hot_intent", &[("intent_id", "''")]),
    ("ck_counter_key", "hot_counter", &[("counter_key", "''")]),
    ("ck_counter_bounds", "hot_counter", &[("value", "2")]),
    ("ck_counter_bounds", "hot_counter", &[("value", "-1")]),
    ("ck_log_operation", "hot_log", &[("operation_id", "''")]),
    ("ck_log_verdict", "hot_log", &[("verdict", "4")]),
    ("ck_log_applied", "hot_log", &[("verdict", "1")]),
    ("ck_log_applied", "hot_log", &[("sequence", "1"), ("after_value", "1")]),
    ("ck_log_applied", "hot_log", &[("verdict", "1"), ("sequence", "1")]),
    ("ck_review_verdict", "review", &[("verdict", "3")]),
    ("ck_review_other", "review", &[("reviewer", "'s'")]),
    ("ck_apply_status", "apply_state", &[("status", "6")]),
    ("ck_apply_final", "apply_state", &[("status", "2"), ("result_sha", "'a'")]),
    ("ck_apply_result", "apply_state", &[("status", "2"), ("expected", "NULL")]),
    ("ck_pair_key", "change_pair", &[("pair_key", "'a'")]),
    ("ck_pair_sequence", "change_pair", &[("sequence", "1")]),
    ("ck_proposal_status", "proposal", &[("status", "7"), ("ended_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_proposal_status", "proposal", &[("status", "3")]),
    ("ck_proposal_status", "proposal", &[("ended_at", "CURRENT_TIMESTAMP(6)")]),
    ("ck_proposal_action", "proposal", &[("action", "2")]),
    ("ck_proposal_needed", "proposal", &[("needed", "0")]),
    ("ck_proposal_needed", "proposal", &[("needed", "4")]),
    ("ck_proposal_approved", "proposal", &[("operation_id", ID)]),
    ("ck_proposal_approved", "proposal", &[("status", "2"), ("ended_at", "CURRENT_TIMESTAMP(6)"), ("given", "1")]),
    ("ck_proposal_approved", "proposal", &[("status", "2"), ("ended_at", "CURRENT_TIMESTAMP(6)"), ("operation_id", ID)]),
    ("ck_decision_verdict", "decision", &[("verdict", "3")]),
    ("ck_decision_account", "decision", &[("principal", "'7'"), ("requester_principal", "'7'")]),
    ("ck_decision_account", "decision", &[("principal", "'7'"), ("subject_principal", "'7'")]),
    ("ck_decision_other", "decision", &[("person", "'p'")]),
    ("ck_decision_other", "decision", &[("person", "'s'")]),
    ("ck_spelling_kind", "spelling", &[("kind", "3")]),
    ("ck_spelling_text", "spelling", &[("folded", "''")]),
    ("ck_spelling_text", "spelling", &[("spelled", "''")]),
];

#[tokio::test]
async fn every_check_constraint_refuses_its_wrong_row() {
    let world = World::empty().await;
    // MariaDB adds a CHECK to each JSON column, with the name of the column.
    let named = "SELECT LOWER(constraint_name) FROM information_schema.check_constraints \
                 WHERE constraint_schema = DATABASE() AND constraint_name LIKE 'ck\\_%'";
    let in_the_schema: BTreeSet<String> = world.rows::<String>(named, ()).await.into_iter().collect();
    let tested: BTreeSet<String> = WRONG_ROWS.iter().map(|(check, ..)| (*check).to_owned()).collect();
    assert_eq!(tested, in_the_schema, "each CHECK needs a row that it must refuse");
    let tables: BTreeSet<&str> = WRONG_ROWS.iter().map(|(_, table, _)| *table).collect();
    for table in tables {
        world.sql(&insert(table, &[]), ()).await;
        world.sql(&format!("DELETE FROM {table}"), ()).await;
    }
    for (check, table, otherwise) in WRONG_ROWS {
        let (code, message) = world.sql_refused(&insert(table, otherwise), ()).await;
        assert!(is_check_violation(code) && names_check(&message, check), "{table} {otherwise:?}: {code} {message}");
    }
    // The row breaks two CHECKs at once: the sql_mode decides which one the error names.
    let (code, message) = world.sql_refused(&insert("merge_partition", &[("max_requests", "0")]), ()).await;
    assert!(is_check_violation(code), "{code} {message}");
}

#[tokio::test]
async fn the_schema_and_the_code_have_the_same_states() {
    let world = World::empty().await;
    let settled = ("settled_at", "CURRENT_TIMESTAMP(6)");
    type Known = fn(i64) -> Result<(), Corrupt>;
    let columns: [(&str, &str, Known); 7] = [
        ("operation", "status", |code| OperationStatus::from_code(code).map(drop)),
        ("operation", "action", |code| Action::from_code(code).map(drop)),
        // CHANGING follows from the request. The column says ACTIVE.
        ("binding", "status", |code| AccessStatus::from_code(if code == AccessStatus::Changing.code() { 0 } else { code }).map(drop)),
        ("merge_batch", "status", |code| BatchStatus::from_code(code).map(drop)),
        ("merge_batch", "trigger_kind", |code| Trigger::from_code(code).map(drop)),
        ("merge_batch", "fail_cause", |code| FailCause::from_code(code).map(drop)),
        ("merge_batch_member", "outcome", |code| MemberOutcome::from_code(code).map(drop)),
    ];
    for (table, column, known) in columns {
        for code in -1..=12 {
            let value = code.to_string();
            let mut row: Vec<(&'static str, &str)> = vec![(column, &value)];
            match (table, column) {
                ("operation", "status") => {
                    row.push(("batch_id", "1"));
                    row.extend(OperationStatus::from_code(code).is_ok_and(OperationStatus::is_terminal).then_some(settled));
                }
                ("merge_batch", "status") if BatchStatus::from_code(code).is_ok_and(|status| !status.is_active()) => {
                    row.extend([settled, ("settled_by", "'somebody'")]);
                }
                ("merge_batch", "fail_cause") => row.extend([("fail_code", "'x'"), ("fail_at", "CURRENT_TIMESTAMP(6)")]),
                ("binding", "status") => row.push(("granted_by_operation_id", ID)),
                _ => {}
            }
            let sql = insert(table, &row);
            if known(code).is_ok() {
                world.sql(&sql, ()).await;
                world.sql(&format!("DELETE FROM {table}"), ()).await;
            } else {
                assert!(is_check_violation(world.sql_refused(&sql, ()).await.0), "{table}.{column} {code}");
            }
        }
    }
}

/// This finds a function or a mix of collations that an older server refuses, also in a statement that no other test runs there.
#[tokio::test]
async fn the_server_can_prepare_every_statement() {
    let world = World::empty().await;
    let mut session = world.session().await;
    let mut refused = Vec::new();
    for statement in statements::all() {
        refused.extend(session.prep(&statement.sql).await.err().map(|why| format!("{}: {why}", statement.name)));
    }
    assert_eq!(refused, Vec::<String>::new());
}

#[tokio::test]
async fn check_constraints_apply_in_every_session() {
    // A person's session, with local time and lax mode. The CHECKs and the collations do not depend on it.
    let world = World::empty().await;
    let mut lax = world.session().await;
    lax.query_drop("SET SESSION sql_mode = '', time_zone = '+09:00'").await.expect("set");
    for (check, table, otherwise) in WRONG_ROWS {
        let refused = lax.query_drop(insert(table, otherwise)).await.expect_err("a broken CHECK");
        assert!(refused.to_string().contains(check), "{table} {otherwise:?}: {refused}");
    }
}
