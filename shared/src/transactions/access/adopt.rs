//! Stores accesses that are on the target branch and were given or changed without Muster, as if a grant for them had merged.
//!
//! Guards: the requests are new, the accesses and the partition are as they were before the branch was read, the targets are as read.
//! For the reader of the branch: no reader has begun with another head.
//! Refusals: `Preempted`, `OtherPartition`.
//! Locks, in house order: position, new rows, accesses, histories, outbox, targets.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::{Change, GrantChange, PathRow};
use model::state::{AccessStatus, Action, HandChange, OperationStatus};
use mysql_async::Params;

use super::by_hand::{ComparedHead, HandEdit, insert_edits};
use crate::error::StoreError;
use crate::outbox::{self, Effect, PublishedRequest};
use crate::packet::{Statement, guarded, insert};
pub use crate::read::access::accesses::AccessState;
use crate::read::spellings::{READ_STORED, names};
use crate::sql::{require, sql};
use crate::transactions::admit::EXPECT_READ_PARTITION;
use crate::transactions::admit::spelled::{Stored, first_of, spell_first};
use crate::tx::{Begin, Ended, Guarded, Trip, Tx, TxResult, commit, outcomes, refuse};

/// Accesses of one transaction, at most.
pub const ACCESSES_MAX: usize = 500;

/// An access that was found on the target branch.
#[derive(Debug, Clone, PartialEq)]
pub struct Present {
    pub subject: SubjectId,
    pub target: TargetKey,
    /// Id of the grant that is stored for it, chosen before BEGIN.
    pub operation: OperationId,
    /// The change that a revoke undoes.
    pub change: GrantChange,
    pub expires_at: Option<Moment>,
    /// The stored access before the branch was read. It has ended, or is ACTIVE without a request underway.
    pub from: Option<AccessState>,
    pub by_hand: Option<HandEdit>,
}

impl Present {
    pub fn has_returned(&self) -> bool {
        self.by_hand.as_ref().is_some_and(|edit| edit.kind == HandChange::Returned)
    }

    /// Whether it changes an access in force.
    fn changes(&self) -> bool {
        self.from.as_ref().is_some_and(|from| from.status == AccessStatus::Active)
    }
}

#[derive(Debug, Clone)]
pub struct Adopt {
    pub partition: PartitionKey,
    /// The version of the settings by which the branch was read. `None`: an active batch has added the accesses, and keeps the partition
    /// on its branch.
    pub partition_version: Option<u64>,
    /// At most [`ACCESSES_MAX`], each access once.
    pub accesses: Vec<Present>,
    pub actor: Principal,
    /// The person behind `actor`.
    pub person: Option<SubjectId>,
    pub reason: String,
    /// `None`: it is not the reader of the branch that asks.
    pub compared: Option<ComparedHead>,
    /// Only after a restore: since when the branch has these accesses.
    pub landed_at: Option<Moment>,
}

outcomes! {
    pub enum AdoptOutcome {
        Adopted = "adopted",
        /// An access, a target or the partition has changed since it was read.
        Preempted = "preempted",
        /// The target belongs to another partition, so its accesses must be read with the layout of that partition.
        OtherPartition { target: TargetKey, partition: PartitionKey } = "other_partition",
    }
}

const READ_TARGETS: &str = sql!(
    "/* adopt.read_targets */ SELECT target.target_key, target.partition_key, target.capacity IS NOT NULL \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$')) AS asked \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key"
);

const READ_OWN_REQUEST: &str = "/* adopt.read_own_request */ SELECT 1 FROM operation WHERE operation_id = ?";

const INSERT_CONTENTS: &str = "/* adopt.insert_contents */ INSERT INTO operation_content (operation_id, content) VALUES (?, ?)";

const INSERT_PATHS: &str = "/* adopt.insert_paths */ INSERT INTO request_path (operation_id, path, partition_key, deletes, places, creates) \
    VALUES (?, ?, ?, ?, ?, ?)";

const INSERT_OPERATIONS: &str = sql!(
    "/* adopt.insert_operations */ \
    INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by, requester, expires_at, code, \
        settled_at, changes, reason) \
    VALUES (?, ?, ?, ?, {Action::Grant}, {OperationStatus::Merged}, ?, ?, ?, 'adopted', \
        COALESCE(?, CURRENT_TIMESTAMP(6)), ?, ?)"
);

const INSERT_BINDINGS: &str = sql!(
    "/* adopt.insert_absent_bindings */ \
    INSERT INTO binding (subject_id, target_key, status, operation_id, granted_by_operation_id, expires_at, created_at) \
    VALUES (?, ?, {AccessStatus::Active}, ?, ?, ?, COALESCE(?, CURRENT_TIMESTAMP(6)))"
);

const TAKE_ENDED_BINDING: &str = sql!(
    "/* adopt.take_ended_binding */ \
    UPDATE binding SET status = {AccessStatus::Active}, operation_id = ?, granted_by_operation_id = ?, expires_at = ?, \
        expiry_rejections = 0, confirmed_at = CURRENT_TIMESTAMP(6), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND status IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) AND version = ?"
);

const CHANGE_READ_BINDING: &str = "/* adopt.change_read_binding */ \
    UPDATE binding SET operation_id = ?, granted_by_operation_id = ?, expires_at = ?, expiry_rejections = 0, \
        updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND version = ?";

/// The transaction has written this row already.
const CARRY_REVIEW_TIME: &str =
    "/* adopt.carry_review_time */ UPDATE binding SET confirmed_at = ?, version = version + 1 WHERE subject_id = ? AND target_key = ?";

const INSERT_HISTORY: &str = sql!(
    "/* adopt.insert_binding_history */ INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, actor, at) \
    VALUES (?, ?, ?, ?, {AccessStatus::Active}, ?, COALESCE(?, CURRENT_TIMESTAMP(6)))"
);

/// An operator's statement that the access is on the target branch.
const INSERT_RECORDS: &str = "/* adopt.insert_records */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id) VALUES (?, 'recover', ?, ?, ?, ?)";

const INSERT_TARGETS: &str = "/* adopt.insert_unknown_targets */ INSERT INTO target (target_key, partition_key) VALUES (?, ?)";

/// The targets of a removed partition are free.
const TAKE_FREE_TARGET: &str = "/* adopt.take_free_target */ \
    UPDATE target SET partition_key = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 WHERE target_key = ? AND partition_key = ?";

const READ_REMOVED_PARTITION: &str =
    "/* adopt.read_removed_partition */ SELECT version FROM merge_partition WHERE partition_key = ? AND is_removed = 1";

/// The accesses exist already, so their seats are counted even if the target has no free ones.
const TAKE_SEATS: &str = "/* adopt.take_seats */ \
    UPDATE target SET used = used + ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE target_key = ? AND partition_key = ? AND capacity IS NOT NULL";

/// A lock that prevents a change of capacity and partition until this transaction ends.
const PIN_UNCOUNTED_TARGET: &str = sql!(
    "/* adopt.pin_uncounted_target */ SELECT ",
    require!("partition_key = ? AND capacity IS NULL"),
    " FROM target FORCE INDEX (PRIMARY) WHERE target_key = ? LOCK IN SHARE MODE"
);

struct Target {
    is_counted: bool,
    /// The removed partition that still has it, and its version.
    left_by: Option<(PartitionKey, u64)>,
}

type Targets = BTreeMap<TargetKey, Target>;

impl Guarded for Adopt {
    const NAME: &'static str = "adopt";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = AdoptOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<AdoptOutcome> {
        if tx.is_resumed()
            && let Some(first) = self.accesses.first()
            && !tx.look_one::<u8>(READ_OWN_REQUEST, (&first.operation,)).await?.is_empty()
        {
            // The COMMIT without an answer took effect.
            return refuse(AdoptOutcome::Adopted);
        }
        let keys: BTreeSet<&TargetKey> = self.accesses.iter().map(|one| &one.target).collect();
        let mut trip = Trip::default();
        let spellings = trip.read(READ_STORED, (names(self.names()),));
        let known_targets = trip.read::<(TargetKey, PartitionKey, bool)>(READ_TARGETS, (serde_json::to_string(&keys)?,));
        let mut answers = tx.look(trip).await?;

        let stored = first_of(&answers.take(spellings)?);
        let mut targets = Targets::new();
        for (key, partition, is_counted) in answers.take(known_targets)? {
            let mut left_by = None;
            if partition != self.partition {
                let Some(version) = tx.look_one::<u64>(READ_REMOVED_PARTITION, (&partition,)).await?.pop() else {
                    return refuse(AdoptOutcome::OtherPartition { target: key, partition });
                };
                left_by = Some((partition, version));
            }
            targets.insert(key, Target { is_counted, left_by });
        }
        match tx.end(self.rows(&targets, &stored)?).await? {
            Ended::Committed => commit(AdoptOutcome::Adopted),
            Ended::Duplicate(_) | Ended::GuardLost => refuse(AdoptOutcome::Preempted),
        }
    }
}

impl Adopt {
    fn names(&self) -> impl Iterator<Item = (&SubjectId, &TargetKey)> {
        self.accesses.iter().map(|one| (&one.subject, &one.target))
    }

    fn rows(&self, targets: &Targets, stored: &Stored) -> Result<Vec<Statement>, StoreError> {
        let partition = &self.partition;
        let actor = &self.actor;
        let landed_at = self.landed_at;
        // It names the commit, whose message has the approvers.
        let reason = landed_at.map(|_| &self.reason);
        let mut accesses: Vec<&Present> = self.accesses.iter().collect();
        accesses.sort_by_key(|one| (&one.subject, &one.target));
        let mut contents: Vec<Params> = Vec::new();
        let mut paths: Vec<Params> = Vec::new();
        for one in &accesses {
            contents.push((&one.operation, serde_json::to_string(&one.change)?).into());
            let row = |row: PathRow| Params::from((&one.operation, row.path, partition, row.deletes, row.places, row.creates));
            paths.extend(Change::Grant(one.change.clone()).path_rows(|_| false).into_iter().map(row));
        }
        let expires_at = |one: &Present| one.expires_at.map(Moment::to_sql);
        let operation = |one: &&Present| {
            (&one.operation, partition, &one.subject, &one.target, actor, &self.person, expires_at(one), landed_at, one.changes(), reason)
                .into()
        };
        let absent = |one: &&&Present| one.from.is_none();
        let binding = |one: &&Present| (&one.subject, &one.target, &one.operation, &one.operation, expires_at(one), landed_at).into();
        let mut rows = Vec::from_iter(self.compared.as_ref().map(ComparedHead::guard));
        rows.extend(insert(INSERT_CONTENTS, contents));
        rows.extend(insert(INSERT_PATHS, paths));
        rows.extend(insert(INSERT_OPERATIONS, accesses.iter().map(operation)));
        rows.extend(spell_first(self.names(), stored));
        rows.extend(insert(INSERT_BINDINGS, accesses.iter().filter(absent).map(binding)));
        for one in &accesses {
            let Some(from) = &one.from else { continue };
            let columns = (&one.operation, &one.operation, expires_at(one), &one.subject, &one.target, from.version);
            rows.extend(guarded(if one.changes() { CHANGE_READ_BINDING } else { TAKE_ENDED_BINDING }, columns));
        }
        for one in &accesses {
            if let Some(since) = one.by_hand.as_ref().and_then(|edit| edit.unreviewed_since) {
                rows.push((CARRY_REVIEW_TIME, (since.to_sql(), &one.subject, &one.target).into()));
            }
        }
        let from = |one: &Present| one.from.as_ref().map(|from| from.status);
        let history = |one: &&Present| (&one.subject, &one.target, &one.operation, from(one), actor, landed_at).into();
        rows.extend(insert(INSERT_HISTORY, accesses.iter().map(history)));
        let record = |one: &&Present| (format!("adopt:{}", one.operation), actor, &self.reason, partition, &one.operation).into();
        rows.extend(insert(INSERT_RECORDS, accesses.iter().map(record)));
        rows.extend(insert_edits(accesses.iter().filter_map(|one| Some((&one.operation, &one.target, one.by_hand.as_ref()?)))));
        let events: Vec<Effect> = accesses.iter().map(|one| self.event(one)).collect();
        rows.extend(outbox::insert(&events));
        rows.extend(self.seats(targets));
        rows.extend(self.partition_version.map(|version| (EXPECT_READ_PARTITION, (partition, version).into())));
        Ok(rows)
    }

    fn event(&self, access: &Present) -> Effect {
        let request = PublishedRequest {
            operation: &access.operation,
            version: 1,
            partition: &self.partition,
            batch: None,
            subject_id: access.subject.as_str(),
            target_key: access.target.as_str(),
            action: Action::Grant,
            status: OperationStatus::Merged,
        };
        Effect::publish_request("request.admitted", &request)
    }

    /// Targets are locked last, in their order, because they are the hot rows.
    fn seats(&self, targets: &Targets) -> Vec<Statement> {
        let mut taken: BTreeMap<&TargetKey, u64> = BTreeMap::new();
        for one in &self.accesses {
            *taken.entry(&one.target).or_default() += u64::from(!one.changes());
        }
        let mut rows = Vec::new();
        let mut unknown = Vec::new();
        for (target, seats) in taken {
            let Some(Target { is_counted, left_by }) = targets.get(target) else {
                unknown.push((target, &self.partition).into());
                continue;
            };
            rows.extend(insert(INSERT_TARGETS, std::mem::take(&mut unknown)));
            if let Some((removed, version)) = left_by {
                rows.extend(guarded(TAKE_FREE_TARGET, (&self.partition, target, removed)));
                rows.push((EXPECT_READ_PARTITION, (removed, version).into()));
            }
            if *is_counted {
                rows.extend(guarded(TAKE_SEATS, (seats, target, &self.partition)));
            } else {
                rows.push((PIN_UNCOUNTED_TARGET, (&self.partition, target).into()));
            }
        }
        rows.extend(insert(INSERT_TARGETS, unknown));
        rows
    }
}
