//! Closes the changes that newer changes replace. Guard: each of them has the version read.

use std::collections::BTreeMap;

use mysql_async::Params;
use serde_json::{Value, json};

use super::decide::Admitted;
use crate::decide::order::Mark;
use crate::ids::OperationId;
use crate::outbox::{Effect, PublishedRequest};
use crate::packet::{Statement, guarded_list, insert};
use crate::sql::sql;
use crate::state::OperationStatus;

/// It needs no guard of its own: a transaction that changes such a row also raises the version of its operation.
const DELETE_SUPERSEDED_ROWS: &str = "/* admit.delete_superseded_rows */ \
    DELETE waiting FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = asked.id";

const CLOSE_READ_CHANGES: &str = sql!(
    "/* admit.close_read_changes */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', \
        version BIGINT UNSIGNED PATH '$.version', successor VARCHAR(36) PATH '$.by')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    SET request.status = {OperationStatus::Closed}, request.code = 'superseded', request.superseded_by = asked.successor, \
        request.message = CONCAT('the newer request ', asked.successor, ' sets the same places'), \
        request.settled_at = CURRENT_TIMESTAMP(6), request.updated_at = CURRENT_TIMESTAMP(6), request.version = request.version + 1 \
    WHERE request.version = asked.version"
);

const INSERT_SUPERSESSIONS: &str = "/* admit.insert_supersessions */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id, before_state, after_state) \
    VALUES (?, 'supersede', ?, ?, ?, ?, ?, ?)";

/// The replaced changes, by their ids, each with its successor.
pub(super) struct Superseded<'a, 'm>(BTreeMap<&'a OperationId, (&'a Mark, &'a Admitted<'m>)>);

impl<'a, 'm> Superseded<'a, 'm> {
    pub fn by(admitted: &'a [Admitted<'m>]) -> Self {
        let replaced_by = |new: &'a Admitted<'m>| {
            new.position.iter().flat_map(|position| &position.superseded).map(move |old| (&old.operation_id, (old, new)))
        };
        Self(admitted.iter().flat_map(replaced_by).collect())
    }

    pub fn contains(&self, operation: &OperationId) -> bool {
        self.0.contains_key(operation)
    }

    pub fn waiting_rows(&self) -> Option<Statement> {
        let mut rows: Vec<u64> = self.0.values().filter_map(|(old, _)| old.waiting_row).collect();
        rows.sort_unstable();
        (!rows.is_empty()).then(|| (DELETE_SUPERSEDED_ROWS, (json!(rows).to_string(),).into()))
    }

    pub fn operations(&self) -> Vec<Statement> {
        let rows: Vec<Value> =
            self.0.iter().map(|(id, (old, new))| json!({ "operation": id, "version": old.version, "by": new.member.operation })).collect();
        guarded_list(CLOSE_READ_CHANGES, &rows)
    }

    pub fn records(&self) -> Vec<Statement> {
        let row = |(id, (old, new)): (&&OperationId, &(&Mark, &Admitted<'_>))| -> Params {
            let [before, after] = [old.status, Some(OperationStatus::Closed)].map(|status| json!({ "status": status }).to_string());
            let reason = format!("superseded by {}", new.member.operation);
            (format!("supersede:{id}"), &new.member.principal, reason, &new.partition, *id, before, after).into()
        };
        insert(INSERT_SUPERSESSIONS, self.0.iter().map(row))
    }

    pub fn effects(&self) -> Vec<Effect> {
        let event = |(old, new): &(&Mark, &Admitted<'_>)| {
            let (operation, version) = (&old.operation_id, old.version + 1);
            let closed = PublishedRequest { operation, version, status: OperationStatus::Closed, ..new.published() };
            Effect::publish_superseded(&closed, &new.member.operation)
        };
        self.0.values().map(event).collect()
    }
}
