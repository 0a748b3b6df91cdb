//! Adds the requests that have merged since the last time to the numbers of the charts, and removes the days that no chart shows.
//! A MERGED request keeps its status and its `updated_at`, so one moment says which requests are counted.
//!
//! Guard: the position is as read. Refusals: `NothingNew`, `Preempted`. Locks: the position, the tally.

use model::moment::Moment;

use crate::packet::guarded;
use crate::read::operate::history::{DAYS_MAX, class_of_duration};
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, outcomes, refuse};

const REQUESTS_MAX: u32 = 20_000;
/// Far longer than a transaction may take. So each merge with an earlier time has been committed.
const DELAY_S: u32 = 60;

#[derive(Debug, Clone, Copy)]
pub struct TallyMerges;

outcomes! {
    pub enum TallyOutcome {
        Counted = "counted",
        NothingNew = "nothing_new",
        /// Other sweeps were faster at each attempt.
        Preempted = "preempted",
    }
}

const READ_POSITION: &str = "/* tally_merges.read_position */ \
    SELECT (SELECT counted_until FROM tally_position WHERE slot = 1), CURRENT_TIMESTAMP(6) - INTERVAL ? DAY";

const FIND_END: &str = sql!(
    "/* tally_merges.find_end */ SELECT MAX(updated_at) FROM (SELECT updated_at FROM operation FORCE INDEX (idx_status_updated) \
        WHERE status = {OperationStatus::Merged} AND updated_at > ? AND updated_at < CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND \
        ORDER BY updated_at LIMIT ?) AS merged"
);

const INSERT_FIRST_POSITION: &str =
    "/* tally_merges.insert_first_position */ INSERT INTO tally_position (slot, counted_until) VALUES (1, ?)";

const MOVE_READ_POSITION: &str =
    "/* tally_merges.move_read_position */ UPDATE tally_position SET counted_until = ? WHERE slot = 1 AND counted_until = ?";

const DELETE_OLD_DAYS: &str = "/* tally_merges.delete_old_days */ DELETE FROM merge_tally WHERE ended < ?";

const ADD_MERGES: &str = sql!(
    "/* tally_merges.add_merges */ INSERT INTO merge_tally (ended, partition_key, asked, took, requests, took_us) \
    SELECT * FROM (SELECT DATE(settled_at) AS ended, partition_key, DATE(created_at) AS asked, ",
    class_of_duration!(),
    " AS took, COUNT(*) AS more, SUM(TIMESTAMPDIFF(MICROSECOND, created_at, settled_at)) AS more_us \
        FROM operation FORCE INDEX (idx_status_updated) \
        WHERE status = {OperationStatus::Merged} AND updated_at > ? AND updated_at <= ? \
        AND COALESCE(code, '') NOT IN ('adopted', 'absent', 'lost_revoke') \
        GROUP BY ended, partition_key, asked, took) AS merged \
    ON DUPLICATE KEY UPDATE requests = requests + merged.more, took_us = took_us + merged.more_us"
);

impl Guarded for TallyMerges {
    const NAME: &'static str = "tally_merges";
    type Outcome = TallyOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<TallyOutcome> {
        let Some((position, oldest)) = tx.first::<(Option<Moment>, Moment)>(READ_POSITION, (DAYS_MAX,)).await? else {
            return refuse(TallyOutcome::NothingNew);
        };
        let from = position.map_or(oldest, |position| position.max(oldest)).to_sql();
        let Some((Some(end),)) = tx.first::<(Option<Moment>,)>(FIND_END, (&from, DELAY_S, REQUESTS_MAX)).await? else {
            return refuse(TallyOutcome::NothingNew);
        };
        let mut writes = match position {
            Some(position) => guarded(MOVE_READ_POSITION, (end.to_sql(), position.to_sql())).to_vec(),
            None => vec![(INSERT_FIRST_POSITION, (end.to_sql(),).into())],
        };
        writes.push((DELETE_OLD_DAYS, (oldest.to_sql(),).into()));
        writes.push((ADD_MERGES, (from, end.to_sql()).into()));
        tx.end(writes).await?.commit_or_rerun(TallyOutcome::Counted, TallyOutcome::Preempted)
    }
}
