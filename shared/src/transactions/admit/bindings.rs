//! The writes of an admission to the accesses of its requests.
//!
//! Guard of each UPDATE: the access has a status that allows the request, and the last request and the version that were read.

use model::moment::Moment;
use model::state::Action;
use mysql_async::Params;
use serde_json::{Value, json};

use super::decide::Admitted;
use super::stored_state::Access;
use crate::packet::{Statement, guarded_list};
use crate::sql::sql;

/// The list `asked`, whose rows come from [`read_binding`], joined with the stored accesses.
macro_rules! asked_bindings {
    () => {
        concat!(
            "JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target', \
                operation_id {UUID} PATH '$.operation', expires_at VARCHAR(26) PATH '$.expires_at' ERROR ON ERROR, \
                adopted {UUID} PATH '$.adopted', read_status TINYINT PATH '$.read_status', read_operation {UUID} PATH '$.read_operation', \
                read_version BIGINT UNSIGNED PATH '$.read_version')) AS asked ",
            "STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key"
        )
    };
}
pub(super) use asked_bindings;

const RESET_READ_BINDINGS: &str = sql!(
    "/* admit.reset_read_bindings */ UPDATE ",
    asked_bindings!(),
    " SET binding.status = {AccessStatus::Applying}, binding.granted_by_operation_id = NULL, \
        binding.expires_at = CAST(asked.expires_at AS DATETIME(6)), binding.expiry_rejections = 0, \
        binding.operation_id = asked.operation_id, binding.updated_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 \
    WHERE binding.status = asked.read_status AND binding.operation_id = asked.read_operation AND binding.version = asked.read_version"
);

/// The access stays ACTIVE and keeps its grant until this request merges.
const CHANGE_ACTIVE_BINDINGS: &str = sql!(
    "/* admit.change_active_bindings */ UPDATE ",
    asked_bindings!(),
    " SET binding.status = {AccessStatus::Active}, \
        binding.operation_id = asked.operation_id, binding.updated_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 \
    WHERE binding.status = {AccessStatus::Active} AND binding.operation_id = asked.read_operation AND binding.version = asked.read_version"
);

const REVOKE_ACTIVE_BINDINGS: &str = sql!(
    "/* admit.revoke_active_bindings */ UPDATE ",
    asked_bindings!(),
    " SET binding.status = {AccessStatus::Revoking}, \
        binding.operation_id = asked.operation_id, binding.updated_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 \
    WHERE binding.status = {AccessStatus::Active} AND binding.operation_id = asked.read_operation AND binding.version = asked.read_version"
);

/// The access expires at once. So if this revoke does not merge, the sweep revokes the access again, and it never counts as granted.
///
/// `granted_by_operation_id` then names a grant that has not merged. So that column alone does not show that an access is in force:
/// [`crate::access`] decides that.
const REVOKE_UNFINISHED_BINDINGS: &str = sql!(
    "/* admit.revoke_unfinished_bindings */ UPDATE ",
    asked_bindings!(),
    " SET binding.status = {AccessStatus::Revoking}, binding.expires_at = CURRENT_TIMESTAMP(6), \
        binding.granted_by_operation_id = asked.read_operation, \
        binding.operation_id = asked.operation_id, binding.updated_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 \
    WHERE binding.status IN ({AccessStatus::Applying}, {AccessStatus::Failed}) \
        AND binding.operation_id = asked.read_operation AND binding.version = asked.read_version"
);

/// The rows of the new accesses, and the updates of the stored ones.
pub(super) fn rows(admitted: &[Admitted<'_>]) -> (Vec<Params>, Vec<Statement>) {
    let mut sorted: Vec<&Admitted<'_>> = admitted.iter().filter(|one| one.adopted.is_none() && one.to().is_some()).collect();
    let key = |one: &Admitted<'_>| (one.member.request.subject.clone(), one.member.request.target.clone());
    sorted.sort_by_cached_key(|one| key(one));
    let mut absent = Vec::new();
    let mut reset = Vec::new();
    let mut changed = Vec::new();
    let mut revoked = Vec::new();
    let mut unfinished = Vec::new();
    for one @ Admitted { member, from, .. } in sorted {
        let operation = &member.operation;
        let request = &member.request;
        let Some(old) = from else {
            absent.push((&request.subject, &request.target, operation, request.expires_at.map(Moment::to_sql)).into());
            continue;
        };
        let row = read_binding(one, old);
        match request.action {
            Action::Grant if one.changes() => changed.push(row),
            Action::Grant => reset.push(row),
            Action::Revoke if old.has_unfinished_grant() => unfinished.push(row),
            Action::Revoke => revoked.push(row),
            Action::Change => {}
        }
    }
    let mut rows = guarded_list(RESET_READ_BINDINGS, &reset);
    rows.extend(guarded_list(CHANGE_ACTIVE_BINDINGS, &changed));
    rows.extend(guarded_list(REVOKE_ACTIVE_BINDINGS, &revoked));
    rows.extend(guarded_list(REVOKE_UNFINISHED_BINDINGS, &unfinished));
    (absent, rows)
}

/// A row of the list in `asked_bindings!`.
pub(super) fn read_binding(one: &Admitted<'_>, read: &Access) -> Value {
    let request = &one.member.request;
    json!({
        "subject": request.subject, "target": request.target, "operation": one.member.operation,
        "expires_at": request.expires_at.map(Moment::to_sql), "adopted": one.adopted,
        "read_status": read.status.code(), "read_operation": read.operation, "read_version": read.version,
    })
}
