//! Numbers of requests by result over the last days, for charts.

use std::collections::BTreeMap;

use model::ids::PartitionKey;
use model::moment::Moment;
use model::rows::FromRow;
use model::state::{BatchStatus, OperationStatus};
use mysql_async::Value;
use serde::Serialize;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// Longest history that is counted, in days.
pub const DAYS_MAX: u32 = 31;
/// Of the requests that `merge_tally` does not have, only the newest ones of each status are counted.
const REQUESTS_MAX: u32 = 50_000;
const DAY_US: i64 = 86_400 * 1_000_000;

/// Answer of `GET /history`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct History {
    /// Oldest first; the last one is today, in UTC.
    pub days: Vec<Day>,
    /// `false`: there are more requests than are counted, so the first days may lack some.
    pub complete: bool,
    /// Of all these days.
    pub median_merge_s: Option<f64>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Day {
    /// As in `2027-01-31`.
    pub day: String,
    /// Requests that had not ended at the end of the day.
    pub open: u64,
    /// Seconds from request to merge, as the median; `None` if nothing merged.
    pub median_merge_s: Option<f64>,
    pub merged: u64,
    pub rejected: u64,
    /// FAILED requests that have not ended, by the day of the request.
    pub failed: u64,
    /// Also the changes that a newer one has superseded.
    pub withdrawn: u64,
    /// Batches with a merge request that ended on this day. A second run of a pipeline is not counted.
    pub pipelines: u64,
}

/// The class of a request's duration. The classes differ by a fifth, so the median does not need a row for each request.
macro_rules! class_of_duration {
    () => {
        concat!("FLOOR(4 * LOG2(1 + GREATEST(0, TIMESTAMPDIFF(SECOND, created_at, settled_at))))")
    };
}
pub(crate) use class_of_duration;

macro_rules! newest_requests {
    ($condition:literal) => {
        concat!(
            "(SELECT created_at, settled_at, status AS stored_status, partition_key, code, \
                IF(superseded_by IS NULL, status, {OperationStatus::Withdrawn}) AS shown_status \
            FROM operation FORCE INDEX (idx_status_updated) WHERE ",
            $condition,
            " ORDER BY status DESC, updated_at DESC LIMIT ?)"
        )
    };
}

/// The requests that are open, or have ended since the first day. It is one statement, so that it counts no request twice.
const COUNT_REQUESTS: &str = sql!(
    "/* history.count_requests */ \
    SELECT (? IS NULL OR partition_key = ?) \
        AND COALESCE(code, '') NOT IN ('adopted', 'absent', 'lost_revoke') AS is_wanted, IF(settled_at IS NULL, 0, stored_status) AS part, \
        DATE(created_at) AS asked, DATE(settled_at) AS ended, shown_status AS status, ",
    class_of_duration!(),
    " AS took, COUNT(*) AS requests, \
        CAST(COALESCE(AVG(TIMESTAMPDIFF(MICROSECOND, created_at, settled_at)), 0) / 1000000 AS DOUBLE) AS took_s FROM (",
    newest_requests!("status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}, {OperationStatus::Failed})"),
    " UNION ALL ",
    newest_requests!("status = {OperationStatus::Rejected} AND updated_at >= ?"),
    " UNION ALL ",
    newest_requests!("status = {OperationStatus::Withdrawn} AND updated_at >= ?"),
    " UNION ALL ",
    newest_requests!("status = {OperationStatus::Closed} AND updated_at >= ?"),
    " UNION ALL ",
    newest_requests!(
        "status = {OperationStatus::Merged} AND updated_at >= ? \
        AND updated_at > COALESCE((SELECT counted_until FROM tally_position WHERE slot = 1), TIMESTAMP'1970-01-01 00:00:00')"
    ),
    ") request GROUP BY is_wanted, part, asked, ended, shown_status, took \
    UNION ALL SELECT TRUE, NULL, DATE(asked), DATE(ended), {OperationStatus::Merged}, took, requests, \
        CAST(took_us / requests / 1000000 AS DOUBLE) \
    FROM merge_tally FORCE INDEX (PRIMARY) WHERE ended >= ? AND (? IS NULL OR partition_key = ?)"
);

/// The parts of [`COUNT_REQUESTS`] that take the first day and a limit.
const ENDED_PARTS: usize = 4;

/// For each day: the wanted batches with a merge request, and all that were read.
const COUNT_PIPELINES: &str = "/* history.count_pipelines */ \
    SELECT DATE(settled_at) AS ended, COUNT(CASE WHEN ? IS NULL OR partition_key = ? THEN mr_iid END), COUNT(*) \
    FROM (SELECT settled_at, partition_key, mr_iid FROM merge_batch FORCE INDEX (idx_status_updated) \
        WHERE status = ? AND updated_at >= ? ORDER BY status DESC, updated_at DESC LIMIT ?) batch GROUP BY ended";

const READ_TODAY: &str = "/* history.read_today */ SELECT DATE(CURRENT_TIMESTAMP(6))";

/// Requests with the same days, status and class of duration.
#[derive(FromRow)]
struct Alike {
    /// In the partition that is asked for, and no record of an edit by hand.
    is_wanted: bool,
    /// Each part of the statement has its own limit. `None`: from the tally, which has none.
    part: Option<u8>,
    /// The midnight with which the day of the request begins. The same holds for `ended`.
    asked: Moment,
    ended: Option<Moment>,
    status: OperationStatus,
    requests: u64,
    took_s: f64,
}

/// The last `days` days, of one partition or of all.
pub async fn history(store: &Store, partition: Option<&PartitionKey>, days: u32) -> Result<History, StoreError> {
    let today = store.first::<Moment>(READ_TODAY, ()).await?.ok_or_else(|| StoreError::corrupt("the database names no day"))?;
    let days = days_until(today, days.clamp(1, DAYS_MAX));
    let first = days[0].to_sql();
    let mut params: Vec<Value> = vec![partition.into(), partition.into(), REQUESTS_MAX.into()];
    params.extend(std::iter::repeat_n([Value::from(&first), REQUESTS_MAX.into()], ENDED_PARTS).flatten());
    params.extend([Value::from(&first), partition.into(), partition.into()]);
    let mut alike: Vec<Alike> = store.rows(COUNT_REQUESTS, params).await?;
    let mut read: BTreeMap<Option<u8>, u64> = BTreeMap::new();
    for one in alike.iter().filter(|one| one.part.is_some()) {
        *read.entry(one.part).or_default() += one.requests;
    }
    alike.retain(|one| one.is_wanted);
    let mut complete = read.values().all(|requests| *requests < u64::from(REQUESTS_MAX));
    let mut batches = Vec::new();
    for status in [BatchStatus::Succeeded, BatchStatus::Failed] {
        let rows = store.rows::<(Moment, u64, u64)>(COUNT_PIPELINES, (partition, partition, status, &first, REQUESTS_MAX)).await?;
        complete &= rows.iter().map(|(_, _, read)| read).sum::<u64>() < u64::from(REQUESTS_MAX);
        batches.extend(rows);
    }
    let pipelines = |day: Moment| batches.iter().filter(|(ended, ..)| *ended == day).map(|(_, wanted, _)| wanted).sum::<u64>();
    let counted = days.iter().map(|&day| Day { pipelines: pipelines(day), ..count(day, &alike) }).collect();
    Ok(History { days: counted, complete, median_merge_s: median_merge_s(&days, &alike) })
}

fn days_until(today: Moment, days: u32) -> Vec<Moment> {
    (0..days).rev().map(|ago| today.plus_us(-i64::from(ago) * DAY_US)).collect()
}

fn count(day: Moment, alike: &[Alike]) -> Day {
    let ended_so = |status: OperationStatus| {
        let is_it = |one: &&Alike| one.status == status && one.ended == Some(day);
        alike.iter().filter(is_it).map(|one| one.requests).sum::<u64>()
    };
    let is_open = |one: &&Alike| one.asked <= day && one.ended.is_none_or(|ended| ended > day);
    let still_failed = alike.iter().filter(|one| one.status == OperationStatus::Failed && one.asked == day);
    Day {
        open: alike.iter().filter(is_open).map(|one| one.requests).sum(),
        median_merge_s: median_merge_s(&[day], alike),
        pipelines: 0,
        merged: ended_so(OperationStatus::Merged),
        rejected: ended_so(OperationStatus::Rejected),
        failed: ended_so(OperationStatus::Closed) + still_failed.map(|one| one.requests).sum::<u64>(),
        withdrawn: ended_so(OperationStatus::Withdrawn),
        day: day.to_day(),
    }
}

/// The mean of the class that contains the median.
fn median_merge_s(days: &[Moment], alike: &[Alike]) -> Option<f64> {
    let is_it = |one: &&Alike| one.status == OperationStatus::Merged && one.ended.is_some_and(|ended| days.contains(&ended));
    let mut merged: Vec<&Alike> = alike.iter().filter(is_it).collect();
    merged.sort_by(|a, b| a.took_s.total_cmp(&b.took_s));
    let middle = merged.iter().map(|one| one.requests).sum::<u64>().div_ceil(2);
    let mut before = 0;
    merged.into_iter().find_map(|one| {
        before += one.requests;
        (before >= middle).then_some(one.took_s)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn midnight(day: &str) -> Moment {
        Moment::from_sql(day).expect("a day")
    }

    fn alike(asked: &str, ended: Option<&str>, status: OperationStatus, requests: u64, took_s: f64) -> Alike {
        Alike { is_wanted: true, part: None, asked: midnight(asked), ended: ended.map(midnight), status, requests, took_s }
    }

    #[test]
    fn a_request_counts_as_open_until_the_day_it_ends() {
        let all = [
            alike("2027-01-01", Some("2027-01-03"), OperationStatus::Merged, 2, 9.0),
            alike("2027-01-02", None, OperationStatus::Waiting, 3, 0.0),
        ];
        let open = ["2026-12-31", "2027-01-01", "2027-01-02", "2027-01-03"].map(|day| count(midnight(day), &all).open);
        assert_eq!(open, [0, 2, 5, 3]);
    }

    #[test]
    fn the_median_is_the_time_of_the_middle_request() {
        let day = "2027-01-01";
        let merged = |requests, took_s| alike(day, Some(day), OperationStatus::Merged, requests, took_s);
        assert_eq!(median_merge_s(&[midnight(day)], &[merged(1, 400.0), merged(5, 3.0), merged(4, 60.0)]), Some(3.0));
        assert_eq!(median_merge_s(&[midnight(day)], &[merged(1, 400.0), merged(4, 60.0), merged(2, 3.0)]), Some(60.0));
        assert_eq!(median_merge_s(&[midnight(day)], &[]), None);
    }

    #[test]
    fn a_range_of_days_can_cross_the_end_of_a_month() {
        let days: Vec<String> = days_until(midnight("2027-03-01"), 2).into_iter().map(Moment::to_day).collect();
        assert_eq!(days, ["2027-02-28", "2027-03-01"]);
    }
}
