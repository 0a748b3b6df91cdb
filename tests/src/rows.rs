//! Valid rows of each table, for tests that make one column invalid.

/// The operation of these rows, as SQL.
pub const ID: &str = "'01890000-0000-7000-8000-000000000001'";

/// A valid row of each table, as SQL expressions.
fn right_row(table: &str) -> Vec<(&'static str, String)> {
    let texts: &[(&str, &str)] = match table {
        "merge_partition" => &[
            ("partition_key", "'p'"),
            ("project", "'acme/x'"),
            ("target_branch", "'main'"),
            ("path_template", "'a/{subject_id}/{target_key}'"),
            ("allowed_prefixes", "JSON_ARRAY('a/')"),
        ],
        "merge_batch" => {
            &[("partition_key", "'p'"), ("claim_token", "REPEAT('t', 16)"), ("trigger_kind", "1"), ("requested_by", "'somebody'")]
        }
        "merge_batch_request" => &[("operation_id", ID), ("partition_key", "'p'"), ("rank_at", "CURRENT_TIMESTAMP(6)"), ("bytes", "1")],
        "request_path" => &[("operation_id", ID), ("path", "'a/x'"), ("partition_key", "'p'"), ("deletes", "0")],
        "merge_batch_member" => &[("batch_id", "1"), ("operation_id", ID), ("position", "0")],
        "operation" => &[
            ("operation_id", ID),
            ("partition_key", "'p'"),
            ("subject_id", "'s'"),
            ("target_key", "'t'"),
            ("action", "1"),
            ("status", "1"),
            ("requested_by", "'somebody'"),
        ],
        "binding" => &[("subject_id", "'s'"), ("target_key", "'t'"), ("status", "1"), ("operation_id", ID)],
        "audit_record" => &[("dedup_key", "'k'"), ("action", "'test'"), ("actor", "'somebody'")],
        "idempotency_record" => &[
            ("principal", "'p'"),
            ("request_key", "'k'"),
            ("payload_hash", "REPEAT('h', 32)"),
            ("operation_id", ID),
            ("expires_at", "CURRENT_TIMESTAMP(6)"),
        ],
        "revoke_key" => &[
            ("principal", "'p'"),
            ("request_key", "'k'"),
            ("payload_hash", "REPEAT('h', 32)"),
            ("subject_id", "'s'"),
            ("operation_id", ID),
            ("expires_at", "CURRENT_TIMESTAMP(6)"),
        ],
        "outbox" => &[("dedup_key", "'k'"), ("kind", "'publish'"), ("partition_key", "'p'"), ("payload", "JSON_OBJECT()")],
        "target" => &[("target_key", "'t'"), ("partition_key", "'p'")],
        "forge_circuit" => &[("forge_key", "'https://gitlab.example/'")],
        "hot_row" => &[("row_key", "'target:t'")],
        "hot_permit" => &[("row_key", "'target:t'"), ("slot", "0")],
        "hot_intent" => &[("row_key", "'target:t'"), ("intent_id", ID), ("body", "'{}'"), ("expires_at", "CURRENT_TIMESTAMP(6)")],
        "hot_verdict" => &[("intent_id", ID)],
        "hot_counter" => &[("counter_key", "'c'"), ("value", "0"), ("low", "0"), ("high", "1")],
        "hot_log" => &[("operation_id", ID), ("counter_key", "'c'"), ("delta", "1"), ("verdict", "2")],
        "apply_state" => &[("operation_id", ID), ("partition_key", "'p'"), ("expected", "'{}'"), ("digest", "''"), ("check_name", "'c'")],
        "change_pair" => &[("pair_key", "REPEAT('a', 64)"), ("last_admitted_at", "CURRENT_TIMESTAMP(6)"), ("open_changes", "'[]'")],
        "place_mark" => &[
            ("operation_id", ID),
            ("path", "'a'"),
            ("partition_key", "'p'"),
            ("position", "0"),
            ("places", "'null'"),
            ("is_inherited", "0"),
            ("is_of_place", "0"),
            ("holds", "0"),
            ("overwrites", "0"),
        ],
        "value_change" => &[
            ("batch_id", "1"),
            ("operation_id", ID),
            ("number", "0"),
            ("path", "'a'"),
            ("partition_key", "'p'"),
            ("target_key", "'t'"),
            ("key_name", "'tag'"),
            ("place", "'null'"),
            ("is_hold", "0"),
        ],
        "due_comparison" => &[("operation_id", ID), ("partition_key", "'p'"), ("target_key", "'t'"), ("due_at", "'2030-01-01'")],
        "hand_edit" => &[("operation_id", ID), ("target_key", "'t'"), ("kind", "1"), ("is_confirmed", "0")],
        "branch_head" => &[("project", "'p'"), ("target_branch", "'b'"), ("head_sha", "'a'"), ("at", "'2030-01-01'")],
        "file_outline" => &[("project", "'p'"), ("target_branch", "'b'"), ("path", "'a'"), ("outline", "'{}'")],
        "due_return" => &[("operation_id", ID)],
        "asked_value" => &[("operation_id", ID), ("asked", "'{}'")],
        "grant_role" => &[("operation_id", ID), ("role", "'null'")],
        "review" => &[
            ("review_id", ID),
            ("began_by", ID),
            ("granted_by", ID),
            ("target_key", "'t'"),
            ("folded_subject", "'s'"),
            ("reviewer", "'o'"),
            ("is_owner", "1"),
            ("verdict", "1"),
            ("commit_sha", "REPEAT('c', 40)"),
            ("due_at", "CURRENT_TIMESTAMP(6)"),
        ],
        "spelling" => &[("kind", "1"), ("folded", "'s'"), ("spelled", "'S'")],
        "proposal" => &[
            ("proposal_id", ID),
            ("partition_key", "'p'"),
            ("rule_name", "'r'"),
            ("principal", "'p'"),
            ("request_key", "'k'"),
            ("payload_hash", "REPEAT('h', 32)"),
            ("subject_id", "'s'"),
            ("target_key", "'t'"),
            ("action", "1"),
            ("folded_requester", "'p'"),
            ("folded_subject", "'s'"),
            ("access_key", "REPEAT('a', 64)"),
            ("content", "'{}'"),
            ("content_hash", "SHA2('{}', 256)"),
            ("needed", "1"),
            ("deadline", "CURRENT_TIMESTAMP(6)"),
        ],
        "decision" => &[
            ("proposal_id", ID),
            ("person", "'o'"),
            ("verdict", "1"),
            ("comment", "''"),
            ("content_hash", "SHA2('{}', 256)"),
            ("commit_sha", "REPEAT('c', 40)"),
            ("folded_requester", "'p'"),
            ("folded_subject", "'s'"),
        ],
        other => panic!("no right row of {other}"),
    };
    texts.iter().map(|(column, value)| (*column, (*value).to_owned())).collect()
}

/// INSERT of a valid row with other values in some columns.
pub fn insert(table: &str, otherwise: &[(&'static str, &str)]) -> String {
    let mut row = right_row(table);
    for (column, value) in otherwise {
        row.retain(|(name, _)| name != column);
        row.push((column, (*value).to_owned()));
    }
    let columns: Vec<&str> = row.iter().map(|(column, _)| *column).collect();
    let values: Vec<&str> = row.iter().map(|(_, value)| value.as_str()).collect();
    format!("INSERT INTO {table} ({}) VALUES ({})", columns.join(", "), values.join(", "))
}
