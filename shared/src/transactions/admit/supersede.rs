//! Closes the changes that newer changes replace. Guard: each of them has the version read.

use std::collections::BTreeMap;

use mysql_async::Params;
use serde_json::{Value, json};

use super::decide::Admitted;
use crate::decide::order::Mark;
use crate::ids::{OperationId, Principal};
use crate::outbox::{Effect, PublishedRequest};
use crate::packet::{Statement, guarded_list, insert};
use crate::sql::sql;
use crate::state::{Action, OperationStatus};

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

/// The replaced changes, by their ids, each with its successor and the caller who sent that.
pub(super) struct Superseded<'a>(BTreeMap<&'a OperationId, (&'a Mark, &'a OperationId, &'a Principal)>);

impl<'a> Superseded<'a> {
    pub fn by(admitted: &'a [Admitted<'_>]) -> Self {
        let mut superseded = BTreeMap::new();
        for new in admitted {
            for old in new.position.iter().flat_map(|position| &position.superseded) {
                superseded.insert(&old.operation_id, (old, &new.member.operation, &new.member.principal));
            }
        }
        Self(superseded)
    }

    /// From one mark of each replaced change, with one of its successor.
    pub fn of(pairs: impl Iterator<Item = (&'a Mark, &'a Mark)>) -> Self {
        Self(pairs.map(|(old, new)| (&old.operation_id, (old, &new.operation_id, &new.principal))).collect())
    }

    pub fn contains(&self, operation: &OperationId) -> bool {
        self.0.contains_key(operation)
    }

    pub fn waiting_rows(&self) -> Option<Statement> {
        let mut rows: Vec<u64> = self.0.values().filter_map(|(old, ..)| old.waiting_row).collect();
        rows.sort_unstable();
        (!rows.is_empty()).then(|| (DELETE_SUPERSEDED_ROWS, (json!(rows).to_string(),).into()))
    }

    pub fn operations(&self) -> Vec<Statement> {
        let rows: Vec<Value> =
            self.0.iter().map(|(id, (old, new, _))| json!({ "operation": id, "version": old.version, "by": new })).collect();
        guarded_list(CLOSE_READ_CHANGES, &rows)
    }

    pub fn records(&self) -> Vec<Statement> {
        let row = |&(old, new, actor): &(&Mark, &OperationId, &Principal)| -> Params {
            let before = json!({ "status": old.status }).to_string();
            let after = json!({ "status": OperationStatus::Closed }).to_string();
            let reason = format!("superseded by {new}");
            (format!("supersede:{}", old.operation_id), actor, reason, &old.partition_key, &old.operation_id, before, after).into()
        };
        insert(INSERT_SUPERSESSIONS, self.0.values().map(row))
    }

    pub fn effects(&self) -> Vec<Effect> {
        let event = |&(old, new, _): &(&Mark, &OperationId, &Principal)| {
            let closed = PublishedRequest {
                operation: &old.operation_id,
                version: old.version + 1,
                partition: &old.partition_key,
                batch: None,
                subject_id: old.subject_id.as_str(),
                target_key: old.target_key.as_str(),
                action: Action::Change,
                status: OperationStatus::Closed,
            };
            Effect::publish_superseded(&closed, new)
        };
        self.0.values().map(event).collect()
    }
}
