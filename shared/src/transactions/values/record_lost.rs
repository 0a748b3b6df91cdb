//! Notes that Muster has read a commit after a restore. It stores the holds and build numbers of that commit, as merged changes.
//!
//! Guards: the commit is not noted yet, the requests are new, and each mark takes the next position of its file.
//! Refusal: `Preempted`. Locks, in house order: marks, operations, spellings, audit, outbox, targets.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::order::Mark;
use model::ids::{OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use model::message::restrictions::MarkedFile;
use model::moment::Moment;
use model::state::{Action, OperationStatus};
use mysql_async::Params;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::error::StoreError;
use crate::outbox::{self, Effect, PublishedRequest};
use crate::packet::{Statement, insert};
use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::read::recorded;
use crate::read::spellings::{READ_STORED, names};
use crate::sql::sql;
use crate::store::Store;
use crate::transactions::admit::spelled::{Stored, first_of, spell_first};
use crate::transactions::command::Command;
use crate::tx::{Begin, Ended, Guarded, Trip, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct RecordLost {
    pub partition: PartitionKey,
    pub commit: String,
    pub landed_at: Moment,
    /// Each file of a request once.
    pub files: Vec<MarkedFile>,
    pub gaps: Gaps,
}

/// What Muster could not record of a commit. Its audit record keeps it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Gaps {
    /// It names a lost batch, but the forge does not show that it is Muster's own.
    pub is_unconfirmed: bool,
    /// It is Muster's own, but some of its trailers are missing, or their seal is wrong.
    pub lacks_trailers: bool,
    /// The accesses that have not got the expiry of their trailer.
    pub expiries: Vec<UnappliedExpiry>,
    /// The accesses that it has changed while the database had an open request for them.
    pub postponed: Vec<PostponedAccess>,
    /// The holds whose values it has changed. A person may have released them before.
    pub passed_holds: BTreeSet<OperationId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostponedAccess {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnappliedExpiry {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    /// RFC 3339.
    pub expires_at: String,
}

impl Gaps {
    pub async fn of_commit(store: &Store, commit: &str) -> Result<Self, StoreError> {
        Ok(recorded::state_after(store, command(commit).audit_id()).await?.unwrap_or_default())
    }

    /// Whether an open request was in the way of this expiry.
    pub fn is_postponed(&self, expiry: &UnappliedExpiry) -> bool {
        let is_same = |access: &PostponedAccess| {
            access.subject_id.folded() == expiry.subject_id.folded() && access.target_key.folded() == expiry.target_key.folded()
        };
        self.postponed.iter().any(is_same)
    }
}

outcomes! {
    pub enum RecordLostOutcome {
        /// By this transaction or an earlier one.
        Recorded = "recorded",
        /// Another transaction has stored the commit, one of its requests, or a mark in one of its files.
        Preempted = "preempted",
    }
}

/// All processes derive the same token from the commit.
pub fn command(commit: &str) -> Command {
    Command::new("catch_up", Principal::branch(), format!("read from commit {commit} after a restore")).once_for(commit)
}

const FIND_RECORD: &str = "/* record_lost.find_record */ SELECT 1 FROM audit_record WHERE dedup_key = ?";

/// The action `recover` states that the target branch has a request.
const INSERT_RECORDS: &str = "/* record_lost.insert_records */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id, after_state) VALUES (?, ?, ?, ?, ?, ?, ?)";

const INSERT_OPERATIONS: &str = sql!(
    "/* record_lost.insert_operations */ \
    INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by, requester, reason, sequence, \
        code, created_at, settled_at) \
    VALUES (?, ?, ?, ?, {Action::Change}, {OperationStatus::Merged}, ?, ?, ?, ?, 'adopted', ?, ?)"
);

const INSERT_NEXT_MARKS: &str = "/* record_lost.insert_next_marks */ \
    INSERT INTO place_mark (operation_id, path, partition_key, position, places, terms, sequence, is_inherited, is_of_place, holds, \
        began_as_hold, head_sha, overwrites) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0)";

const INSERT_UNKNOWN_TARGETS: &str =
    "/* record_lost.insert_unknown_targets */ INSERT IGNORE INTO target (target_key, partition_key) VALUES (?, ?)";

impl Guarded for RecordLost {
    const NAME: &'static str = "record_lost";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = RecordLostOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordLostOutcome> {
        let command = command(&self.commit);
        let paths: BTreeSet<&String> = self.files.iter().map(|file| &file.path).collect();
        let mut trip = Trip::default();
        let record = trip.read::<u8>(FIND_RECORD, (command.audit_id(),));
        let spellings = trip.read(READ_STORED, (names(self.files.iter().map(|file| (&file.subject, &file.target))),));
        let marks = trip.read::<Mark>(READ_MARKS_OF_PATHS, (json!(paths).to_string(),));
        let mut answers = tx.look(trip).await?;
        if !answers.take(record)?.is_empty() {
            return refuse(RecordLostOutcome::Recorded);
        }

        let stored = first_of(&answers.take(spellings)?);
        let marks = answers.take(marks)?;
        match tx.end(self.rows(&command, &stored, &marks)).await? {
            Ended::Committed => commit(RecordLostOutcome::Recorded),
            Ended::Duplicate(_) | Ended::GuardLost => refuse(RecordLostOutcome::Preempted),
        }
    }
}

impl RecordLost {
    fn rows(&self, command: &Command, stored: &Stored, marks: &[Mark]) -> Vec<Statement> {
        let Self { partition, landed_at, .. } = self;
        let Command { action, actor, reason, .. } = command;
        let requests: BTreeMap<&OperationId, &MarkedFile> = self.files.iter().map(|file| (&file.request, file)).collect();

        let mut rows = insert(INSERT_NEXT_MARKS, self.marks_after(marks));

        let operation = |file: &&MarkedFile| -> Params {
            let MarkedFile { request, subject, target, requester, .. } = *file;
            let sequence = if file.is_inherited { None } else { file.sequence };
            (request, partition, subject, target, actor, requester, reason, sequence, *landed_at, *landed_at).into()
        };
        rows.extend(insert(INSERT_OPERATIONS, requests.values().map(operation)));
        rows.extend(spell_first(requests.values().map(|file| (&file.subject, &file.target)), stored));

        let gaps = (self.gaps != Gaps::default()).then(|| json!(self.gaps).to_string());
        let own_record: Params = (command.audit_id(), *action, actor, reason, partition, None::<&str>, gaps).into();
        let record =
            |id: &&OperationId| -> Params { (format!("adopt:{id}"), "recover", actor, reason, partition, *id, None::<&str>).into() };
        rows.extend(insert(INSERT_RECORDS, std::iter::once(own_record).chain(requests.keys().map(record))));

        let events: Vec<Effect> = requests.values().map(|file| self.event(file)).collect();
        rows.extend(outbox::insert(&events));
        let targets: BTreeSet<_> = self.files.iter().map(|file| &file.target).collect();
        rows.extend(insert(INSERT_UNKNOWN_TARGETS, targets.into_iter().map(|target| (target, partition).into())));
        rows
    }

    /// The values of [`INSERT_NEXT_MARKS`], in the order of the files.
    fn marks_after(&self, stored: &[Mark]) -> Vec<Params> {
        let mut next = BTreeMap::<&str, u64>::new();
        for mark in stored.iter().filter(|mark| mark.partition_key == self.partition) {
            let position = next.entry(&mark.path).or_default();
            *position = (*position).max(mark.position + 1);
        }
        let mut file_counts = BTreeMap::<&OperationId, usize>::new();
        for file in &self.files {
            *file_counts.entry(&file.request).or_default() += 1;
        }

        let mut files: Vec<&MarkedFile> = self.files.iter().collect();
        files.sort_by_key(|file| &file.path);
        let mut rows = Vec::new();
        for MarkedFile { request, path, places, sequence, is_inherited, is_of_place, holds, .. } in files {
            let position = next.entry(path).or_default();
            let terms =
                json!({ "files": file_counts[request], "digest": 0, "places": vec![json!({}); places.as_ref().map_or(1, Vec::len)] });
            let (places, terms) = (json!(places).to_string(), terms.to_string());
            rows.push(
                (request, path, &self.partition, *position, places, terms, sequence, is_inherited, is_of_place, holds, holds, &self.commit)
                    .into(),
            );
            *position += 1;
        }
        rows
    }

    fn event(&self, file: &MarkedFile) -> Effect {
        let request = PublishedRequest {
            operation: &file.request,
            version: 1,
            partition: &self.partition,
            batch: None,
            subject_id: file.subject.as_str(),
            target_key: file.target.as_str(),
            action: Action::Change,
            status: OperationStatus::Merged,
        };
        Effect::publish_request("request.admitted", &request)
    }
}
