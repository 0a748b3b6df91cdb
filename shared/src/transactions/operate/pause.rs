//! Pauses or resumes the rounds of a partition. A running batch is settled during a pause, too. A pause for a fault publishes
//! `partition.paused`. `Resumed` also ends an outage of the pipeline ([`super::note_outage`]), and the smaller batches
//! after a slow commit.
//!
//! Guards: the row is in the version read under the gate; an operator's pause does not replace one that reports a fault.
//! Refusals: `UnknownPartition`, `UntilInThePast`.
//! Locks: gate, waiting rows, outbox, audit.

use api::PauseCause;
use model::ids::{PartitionKey, Principal};
use model::moment::Moment;
use serde_json::json;

use super::note_outage;
use crate::error::StoreError;
use crate::outbox::Effect;
use crate::read::partitions::{self, Partition, partition_from, select_partition, unknown_partition};
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns, REASON_MAX};
use crate::tx::{Guarded, Tx, TxResult, refuse};

/// Adds the reason of the replaced pause. A long one is left to the log and not cut, because `forget` finds only whole names.
pub fn with_earlier(reason: &str, earlier: Option<&str>) -> String {
    let both = earlier.map(|earlier| format!("{reason}. It was already paused: {earlier}"));
    both.filter(|both| both.chars().count() <= REASON_MAX).unwrap_or_else(|| reason.to_owned())
}

/// The wanted state of a partition's rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rounds {
    /// No round claims until this time; `None`: until the rounds are resumed.
    Paused {
        until: Option<Moment>,
        /// Revokes are still claimed.
        spares_revokes: bool,
    },
    /// As `Paused`, but a pause stays if it stops at least as much, for at least as long.
    PausedAtLeast {
        until: Option<Moment>,
        spares_revokes: bool,
    },
    /// No round claims anything until the rounds are resumed. The cause does not depend on who has given the command.
    PausedFor(PauseCause),
    Resumed,
    /// As `Resumed`, but a pause that reports a fault stays.
    ResumedUnlessFault,
}

#[derive(Debug, Clone)]
pub struct Pause {
    pub partition: PartitionKey,
    pub rounds: Rounds,
    /// Its reason appears in the answer of a paused round.
    pub command: Command,
}

pub type PauseOutcome = CommandOutcome<PauseRefusal>;

#[must_use]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PauseRefusal {
    #[error("{}", unknown_partition(.partition))]
    UnknownPartition { partition: PartitionKey },
    #[error("until {} is in the past by the database's clock; give a later time, or omit it", .until.to_rfc3339())]
    UntilInThePast { until: Moment },
}

const LOCK_PARTITION: &str =
    select_partition!("pause.lock_gate", "FORCE INDEX (PRIMARY) WHERE partition_key = ? AND is_removed = 0 FOR UPDATE");

const READ_WRITTEN_PARTITION: &str = select_partition!("pause.read_written", "WHERE partition_key = ?");

const IS_PAST: &str = "/* pause.is_past */ SELECT CAST(? AS DATETIME(6)) <= CURRENT_TIMESTAMP(6)";

const SET_READ_PAUSE: &str = sql!(
    "/* pause.set_pause_of_read_partition */ \
    UPDATE merge_partition SET pause_reason = ?, pause_by = ?, pause_until = ?, pause_spares_revokes = ?, pause_cause = ?, \
        pause_checksum = {PAUSE_CHECKSUM}, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE partition_key = ? AND version = ?"
);

const END_SMALLER_BATCHES: &str = "/* pause.end_smaller_batches_of_locked_partition */ \
    UPDATE merge_partition SET reduced_max_requests = NULL, reduced_until = NULL, version = version + 1 WHERE partition_key = ?";

impl Guarded for Pause {
    const NAME: &'static str = "pause";
    type Outcome = PauseOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<PauseOutcome> {
        let Some(now) = lock_partition(tx, &self.partition).await? else {
            return refuse(CommandOutcome::Refused(PauseRefusal::UnknownPartition { partition: self.partition.clone() }));
        };
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        if self.is_so_already(&now) {
            return refuse(CommandOutcome::Already { state: now.to_json() });
        }
        let (reason, by, until, spares_revokes) = match self.rounds {
            Rounds::Paused { until, spares_revokes } | Rounds::PausedAtLeast { until, spares_revokes } => {
                (Some(&self.command.reason), Some(self.command.name()), until, spares_revokes)
            }
            Rounds::PausedFor(_) => (Some(&self.command.reason), Some(self.command.name()), None, false),
            Rounds::Resumed | Rounds::ResumedUnlessFault => (None, None, None, false),
        };
        if let Some(until) = until
            && tx.first::<(i64,)>(IS_PAST, (until.to_sql(),)).await? != Some((0,))
        {
            return refuse(CommandOutcome::Refused(PauseRefusal::UntilInThePast { until }));
        }
        let columns =
            (reason, by, until.map(Moment::to_sql), spares_revokes, self.cause().map(PauseCause::name), &self.partition, now.version);
        tx.write_exactly(1, SET_READ_PAUSE, columns).await?; // The row has been locked since it was read.
        if self.rounds == Rounds::Resumed && now.smaller_batches.is_some() {
            tx.write_exactly(1, END_SMALLER_BATCHES, (&self.partition,)).await?;
        }
        if let Some(outage) = &now.outage
            && self.rounds == Rounds::Resumed
        {
            let event = note_outage::end(tx, &self.partition, outage, &self.command).await?;
            tx.emit(&[event]).await?;
        }
        let written = written_partition(tx, &self.partition).await?;
        if let Some(new) = &written.pause
            && new.cause.is_fault()
        {
            // A restored database repeats its versions, so the key also has the command's token.
            let key = format!("partition.paused:{}:{}:{}", self.partition, hex::encode(self.command.token), written.version);
            let payload = json!({ "type": "partition.paused", "status": "PAUSED", "reason": new.reason });
            tx.emit(&[Effect::publish_in_partition(key, self.partition.clone(), payload)]).await?;
        }
        let change = Change { before: now.to_json(), after: written.to_json() };
        let concerns = Concerns { partition: Some(self.partition.clone()), ..Concerns::default() };
        self.command.conclude(tx, &concerns, change).await
    }
}

/// Locks the gate.
pub(super) async fn lock_partition(tx: &mut Tx<'_>, key: &PartitionKey) -> Result<Option<Partition>, StoreError> {
    tx.first::<partitions::Row>(LOCK_PARTITION, (key,)).await?.map(partition_from).transpose()
}

pub(super) async fn written_partition(tx: &mut Tx<'_>, key: &PartitionKey) -> Result<Partition, StoreError> {
    let row = tx.first::<partitions::Row>(READ_WRITTEN_PARTITION, (key,)).await?;
    partition_from(row.ok_or_else(|| StoreError::corrupt(format!("the partition {key} just written could not be read")))?)
}

impl Pause {
    fn is_so_already(&self, now: &Partition) -> bool {
        match (self.rounds, &now.pause) {
            (Rounds::Resumed, pause) => pause.is_none() && now.outage.is_none() && now.smaller_batches.is_none(),
            (Rounds::ResumedUnlessFault, None) => true,
            (Rounds::ResumedUnlessFault, Some(pause)) => pause.cause.is_fault(),
            (Rounds::PausedAtLeast { until, spares_revokes }, _) => is_covered(now, until, spares_revokes),
            (Rounds::Paused { .. } | Rounds::PausedFor(_), None) => false,
            (Rounds::Paused { .. } | Rounds::PausedFor(_), Some(pause)) if self.yields_to(pause) => true,
            (Rounds::Paused { until, spares_revokes }, Some(pause)) => self.repeats(pause, until, spares_revokes),
            (Rounds::PausedFor(_), Some(pause)) => self.repeats(pause, None, false),
        }
    }

    fn repeats(&self, pause: &partitions::Pause, until: Option<Moment>, spares_revokes: bool) -> bool {
        pause.holds
            && Some(pause.cause) == self.cause()
            && pause.spares_revokes == spares_revokes
            && pause.reason == self.command.reason
            && pause.by == self.command.name()
            && pause.until == until.map(Moment::to_rfc3339)
    }

    fn cause(&self) -> Option<PauseCause> {
        match self.rounds {
            Rounds::PausedFor(cause) => Some(cause),
            Rounds::Paused { .. } | Rounds::PausedAtLeast { .. } => {
                let is_by_muster = self.command.name() == Principal::muster().as_str();
                Some(if is_by_muster { PauseCause::Fault } else { PauseCause::Operator })
            }
            Rounds::Resumed | Rounds::ResumedUnlessFault => None,
        }
    }

    /// The pause for a fault already stops everything. If an operator's pause replaced it, `resume --all` would end it.
    fn yields_to(&self, present: &partitions::Pause) -> bool {
        let stops_everything = present.until.is_none() && !present.spares_revokes;
        stops_everything && present.cause.is_fault() && !self.cause().is_some_and(PauseCause::is_fault)
    }
}

/// Whether the present pause stops at least as much, for at least as long. It then stays, because an audit may have ordered it.
fn is_covered(partition: &Partition, until: Option<Moment>, spares_revokes: bool) -> bool {
    let Some(pause) = partition.pause_in_force() else { return false };
    let lasts = match (pause.until.as_deref().and_then(|text| Moment::parse(text).ok()), until) {
        (None, _) => true,
        (Some(_), None) => false,
        (Some(end), Some(wanted)) => end >= wanted,
    };
    lasts && (spares_revokes || !pause.spares_revokes)
}
