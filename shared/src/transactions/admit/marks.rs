//! Checks the numbers and holds of a change's places, and adds its own marks.
//!
//! Guard: no other change of the same files was admitted since the read. Each new mark takes the next position of its file.

use std::collections::{BTreeMap, BTreeSet};

use mysql_async::{Params, Row};
use serde_json::json;

use super::decide::Admitted;
use super::pairs::OpenChange;
use super::{AdmitOutcome, Member};
use crate::decide::marks::Mark;
use crate::error::StoreError;
use crate::ids::OperationId;
use crate::packet::{Statement, insert};
use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::request::blob_id;
use crate::sql::{require, sql};
use crate::state::{Action, OperationStatus};
use crate::tx::typed;

const INSERT_NEXT_MARKS: &str = "/* admit.insert_next_marks */ \
    INSERT INTO place_mark (operation_id, path, partition_key, position, places, sequence, is_inherited, is_of_place, holds, overwrites, base, blob_id) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";

/// A position is also free if another admission took it, and a later one has deleted that mark. The later mark shows that.
const EXPECT_LAST_MARKS: &str = sql!(
    "/* admit.expect_last_marks */ SELECT ",
    require!("COUNT(*) = ?"),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', partition_key {KEY} PATH '$.partition', \
        position BIGINT UNSIGNED PATH '$.position')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) \
        ON mark.path = asked.path AND mark.partition_key = asked.partition_key AND mark.position >= asked.position"
);

const DELETE_OBSOLETE_MARKS: &str = sql!(
    "/* admit.delete_obsolete_marks */ \
    DELETE mark FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path"
);

/// The marks in the files of the members: first the stored ones, then those that this transaction adds.
#[derive(Debug, Default)]
pub(super) struct Marks {
    all: Vec<Mark>,
    stored: usize,
}

/// No statement if no member is a change.
pub(super) fn read(members: &[Member]) -> Option<Statement> {
    let changes = members.iter().filter(|one| one.request.action == Action::Change).filter_map(|one| one.request.change.as_ref());
    let paths: BTreeSet<&String> =
        changes.flat_map(|change| change.files.iter().map(|file| &file.path).chain(change.edits.iter().map(|file| &file.path))).collect();
    (!paths.is_empty()).then(|| (READ_MARKS_OF_PATHS, (json!(paths).to_string(),).into()))
}

/// One mark for each file of a change; none for a grant or a revoke.
fn marks_of(Admitted { member, partition, change, paths, .. }: &Admitted<'_>) -> Vec<Mark> {
    let request = &member.request;
    let rows = paths.iter().filter(|_| request.action == Action::Change).filter_map(|row| {
        let whole = change.files.iter().find(|file| file.path == row.path);
        (whole.is_some() || change.edits.iter().any(|file| file.path == row.path)).then(|| Mark {
            operation_id: member.operation.clone(),
            path: row.path.clone(),
            partition_key: partition.clone(),
            position: 0,
            places: row.places.as_deref().and_then(|places| serde_json::from_str(places).ok()),
            sequence: request.sequence,
            is_inherited: false,
            is_of_place: request.order.sequence_of_place,
            holds: request.order.hold,
            overwrites: request.order.overwrite,
            base: whole.and_then(|file| file.base.as_ref()).map(|base| json!(base).to_string()),
            blob_id: whole.and_then(|file| file.content.as_deref()).map(blob_id),
            head_sha: None,
            status: OperationStatus::Waiting,
            code: None,
            subject_id: request.subject.to_string(),
            target_key: request.target.to_string(),
            asked_by: member.caller.as_ref().map_or(member.principal.as_str(), |caller| caller.name()).to_owned(),
            reason: request.reason.clone(),
            created_at: String::new(),
            landed_sha: None,
            is_old: false,
        })
    });
    rows.collect()
}

impl Marks {
    /// From the answer to [`read`].
    pub fn of(rows: Vec<Row>) -> Result<Self, StoreError> {
        let all: Vec<Mark> = typed(READ_MARKS_OF_PATHS, rows)?;
        Ok(Self { stored: all.len(), all })
    }

    /// Refuses a change of a held place, and a change with a lower number than one of its places has.
    pub fn check(&self, admitted: &Admitted<'_>) -> Result<(), AdmitOutcome> {
        let own = marks_of(admitted);
        if let Some(hold) = own.iter().find_map(|mark| mark.held_by(&self.all)) {
            return Err(AdmitOutcome::PlaceHeld { operation: hold.operation_id.clone(), hold: hold.hold_in_words() });
        }
        own.iter().filter_map(|mark| mark.late_for(&self.all)).max_by_key(|newer| newer.is_merged()).map_or(Ok(()), |newer| {
            let (sequence, operation) = (newer.sequence.unwrap_or_default(), newer.operation_id.clone());
            Err(AdmitOutcome::StaleSequence { sequence, operation, is_merged: newer.is_merged() })
        })
    }

    /// The only requests that this change may replace. `None`: all. A job that runs again must not replace a waiting rollback. A hold
    /// replaces no job, because the job would follow it and report success.
    pub fn replaceable(&self, admitted: &Admitted<'_>) -> Option<BTreeSet<OperationId>> {
        let own = marks_of(admitted);
        let runs: BTreeSet<OperationId> = own.iter().flat_map(|mark| mark.repeats(&self.all)).map(|run| run.operation_id.clone()).collect();
        (admitted.member.request.order.hold || !runs.is_empty()).then_some(runs)
    }

    /// Adds the marks of an admitted change. Without a number, it inherits the numbers of the changes that it replaces.
    pub fn append(&mut self, admitted: &Admitted<'_>, replaced: &[OpenChange]) {
        for mut mark in marks_of(admitted) {
            let mut inherited = None;
            for other in &mut self.all {
                if !other.is_in_file_of(&mark) {
                    continue;
                }
                mark.position = mark.position.max(other.position + 1);
                if replaced.iter().any(|old| old.listed.operation == other.operation_id) {
                    inherited = inherited.max(other.sequence.filter(|_| other.counts()));
                    other.status = OperationStatus::Closed;
                }
            }
            (mark.is_inherited, mark.sequence) = (mark.sequence.is_none() && inherited.is_some(), mark.sequence.or(inherited));
            self.all.push(mark);
        }
    }

    /// Whether this is the first change that the transaction admits in its partition.
    pub fn is_first(&self, Admitted { member, partition, .. }: &Admitted<'_>) -> bool {
        self.all[self.stored..]
            .iter()
            .find(|mark| mark.partition_key == *partition)
            .is_some_and(|mark| mark.operation_id == member.operation)
    }

    /// The guarded writes, in the order of the files. They also delete the marks of these files that no rule needs any more.
    pub fn writes(&self) -> Vec<Statement> {
        let (stored, new) = self.all.split_at(self.stored);
        let new: BTreeMap<_, &Mark> = new.iter().map(|mark| ((&mark.path, &mark.partition_key, mark.position), mark)).collect();
        let mut first: Vec<_> = new.keys().collect();
        first.dedup_by_key(|(path, partition, _)| (*path, *partition));
        let first: Vec<_> =
            first.iter().map(|(path, partition, position)| json!({ "path": path, "partition": partition, "position": position })).collect();
        let row = |mark: &&Mark| -> Params {
            let Mark {
                operation_id, path, partition_key, position, places, sequence, is_inherited, is_of_place, holds, overwrites, ..
            } = mark;
            let (places, base, blob) = (json!(places).to_string(), &mark.base, &mark.blob_id);
            (operation_id, path, partition_key, position, places, sequence, is_inherited, is_of_place, holds, overwrites, base, blob).into()
        };
        let mut writes = insert(INSERT_NEXT_MARKS, new.values().map(row));
        writes.extend((!new.is_empty()).then(|| (EXPECT_LAST_MARKS, (new.len(), json!(first).to_string()).into())));
        let obsolete = stored.iter().filter(|old| new.values().any(|mark| mark.is_in_file_of(old)) && old.is_obsolete(&self.all));
        let obsolete: BTreeSet<_> = obsolete.map(|old| (&old.operation_id, &old.path)).collect();
        let obsolete: Vec<_> = obsolete.iter().map(|(id, path)| json!({ "id": id, "path": path })).collect();
        writes.extend((!obsolete.is_empty()).then(|| (DELETE_OBSOLETE_MARKS, (json!(obsolete).to_string(),).into())));
        writes
    }
}
