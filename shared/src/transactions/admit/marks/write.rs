//! The writes of the marks in an admission.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::order::Mark;
use model::decide::values::order::retention::is_obsolete;
use mysql_async::Params;
use serde_json::{Value, json};

use super::Marks;
use crate::packet::{Statement, insert};
use crate::sql::{require, sql};

const INSERT_NEXT_MARKS: &str = "/* admit.insert_next_marks */ \
    INSERT INTO place_mark (operation_id, path, partition_key, position, places, terms, sequence, is_inherited, is_of_place, holds, \
        passes_freeze, overwrites, may_return, base, blob_id, asked_at, head_sha, new_values, began_as_hold) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";

/// The unique key alone misses one race: a second admission takes position 7, and a third takes 8 and deletes the mark at 7. So this guard
/// also expects no mark behind the new ones.
const EXPECT_LAST_MARKS: &str = sql!(
    "/* admit.expect_last_marks */ SELECT ",
    require!("COUNT(*) = ?"),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', partition_key {KEY} PATH '$.partition', \
        position BIGINT UNSIGNED PATH '$.position')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) \
        ON mark.path = asked.path AND mark.partition_key = asked.partition_key AND mark.position >= asked.position"
);

/// It needs no guard of its own, because the transaction closes the request at the version read.
const KEEP_REPLACED_MARKS: &str = sql!(
    "/* admit.keep_replaced_marks */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path \
    SET mark.may_return = 1, mark.version = mark.version + 1"
);

const DELETE_OBSOLETE_MARKS: &str = sql!(
    "/* admit.delete_obsolete_marks */ \
    DELETE mark FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path"
);

impl Marks {
    /// The guarded writes, in the order of the files. They also delete the marks of these files that no rule needs any more.
    pub fn writes(&self) -> Vec<Statement> {
        let (stored, new) = self.all.split_at(self.stored);
        let mut sorted: Vec<&Mark> = new.iter().collect();
        sorted.sort_by_key(|mark| (&mark.path, &mark.partition_key, mark.position));
        let mut writes = insert(INSERT_NEXT_MARKS, sorted.iter().map(|mark| row(mark)));
        writes.extend(expect_last(&sorted));

        writes.extend(keep_replaced(stored.iter().filter(|old| self.returning.contains(&old.operation_id))));

        // Only a mark with a position can stand for the deleted marks of requests.
        let is_followed = |old: &Mark| new.iter().any(|mark| mark.is_in_file_of(old) && (mark.status.is_some() || old.status.is_none()));
        let obsolete = stored.iter().filter(|old| is_followed(old) && is_obsolete(old, &self.all));
        writes.extend(by_key(DELETE_OBSOLETE_MARKS, obsolete));
        writes
    }
}

/// Notes that the values of these marks may return.
pub(in crate::transactions::admit) fn keep_replaced<'m>(marks: impl Iterator<Item = &'m Mark>) -> Option<Statement> {
    by_key(KEEP_REPLACED_MARKS, marks)
}

/// A write of these marks in the order of their keys, if there are any.
fn by_key<'m>(sql: &'static str, marks: impl Iterator<Item = &'m Mark>) -> Option<Statement> {
    let item = |mark: &Mark| json!({ "id": mark.operation_id, "path": mark.path });
    let items: BTreeMap<_, Value> = marks.map(|mark| ((&mark.operation_id, &mark.path), item(mark))).collect();
    (!items.is_empty()).then(|| (sql, (json!(Vec::from_iter(items.values())).to_string(),).into()))
}

/// `sorted`: the new marks, by their files and positions.
fn expect_last(sorted: &[&Mark]) -> Option<Statement> {
    let of_requests: Vec<&&Mark> = sorted.iter().filter(|mark| mark.status.is_some()).collect();
    let mut files = BTreeSet::new();
    let first = of_requests.iter().filter(|mark| files.insert((&mark.path, &mark.partition_key)));
    let first: Vec<Value> =
        first.map(|mark| json!({ "path": mark.path, "partition": mark.partition_key, "position": mark.position })).collect();
    (!first.is_empty()).then(|| (EXPECT_LAST_MARKS, (of_requests.len(), json!(first).to_string()).into()))
}

/// The values of [`INSERT_NEXT_MARKS`], in the order of its columns.
fn row(mark: &Mark) -> Params {
    let partition = mark.status.map(|_| &mark.partition_key);
    Params::Positional(vec![
        (&mark.operation_id).into(),
        (&mark.path).into(),
        partition.into(),
        mark.position.into(),
        json!(mark.places).to_string().into(),
        json!(mark.terms).to_string().into(),
        mark.sequence.into(),
        mark.is_inherited.into(),
        mark.is_of_place.into(),
        mark.holds.into(),
        mark.passes_freeze.into(),
        mark.overwrites.into(),
        mark.may_return.into(),
        (&mark.base).into(),
        (&mark.blob_id).into(),
        mark.asked_at.into(),
        (&mark.head_sha).into(),
        json!(mark.new_values).to_string().into(),
        mark.began_as_hold.into(),
    ])
}
