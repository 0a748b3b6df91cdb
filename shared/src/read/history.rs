//! Numbers of requests by result over the last days, for charts.

use mysql_async::prelude::FromRow;
use serde::Serialize;

use crate::error::StoreError;
use crate::ids::PartitionKey;
use crate::moment::Moment;
use crate::sql::sql;
use crate::state::OperationStatus;
use crate::store::Store;

/// Longest history that is counted, in days.
pub const DAYS_MAX: u32 = 31;
/// Only the newest requests are counted, so the cost does not grow with the history.
const REQUESTS_MAX: u32 = 50_000;
const DAY_US: i64 = 86_400 * 1_000_000;
/// Above every id.
const ABOVE_ALL: &str = "~";

/// Answer of `GET /history`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct History {
    /// Oldest first; the last one is today, in UTC.
    pub days: Vec<Day>,
    /// `false`: there are more requests than are counted, so the first days may lack some.
    pub complete: bool,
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
}

/// `took` groups the requests by duration, in classes that differ by a fifth. So the median does not need a row for each request.
const COUNT_NEWEST_REQUESTS: &str = sql!(
    "/* history.count_newest_requests */ \
    SELECT (? IS NULL OR partition_key = ?) AND NOT code <=> 'adopted' AS is_wanted, \
        DATE(created_at) AS asked, DATE(settled_at) AS ended, status, \
        FLOOR(4 * LOG2(1 + GREATEST(0, TIMESTAMPDIFF(SECOND, created_at, settled_at)))) AS took, COUNT(*) AS requests, \
        CAST(COALESCE(AVG(TIMESTAMPDIFF(MICROSECOND, created_at, settled_at)), 0) / 1000000 AS DOUBLE) AS took_s \
    FROM (SELECT created_at, settled_at, IF(superseded_by IS NULL, status, {OperationStatus::Withdrawn}) AS status, partition_key, code \
        FROM operation FORCE INDEX (PRIMARY) \
        WHERE operation_id < ? ORDER BY operation_id DESC LIMIT ?) o \
    GROUP BY is_wanted, asked, ended, status, took"
);

const READ_TODAY: &str = "/* history.read_today */ SELECT DATE(CURRENT_TIMESTAMP(6))";

/// Requests with the same days, status and class of duration.
#[derive(FromRow)]
struct Alike {
    /// In the partition that is asked for, and no adopted access.
    is_wanted: bool,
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
    let mut alike: Vec<Alike> = store.rows(COUNT_NEWEST_REQUESTS, (partition, partition, ABOVE_ALL, REQUESTS_MAX)).await?;
    let looked_at: u64 = alike.iter().map(|one| one.requests).sum();
    alike.retain(|one| one.is_wanted);
    let days = days_until(today, days.clamp(1, DAYS_MAX)).into_iter().map(|day| count(day, &alike)).collect();
    Ok(History { days, complete: looked_at < u64::from(REQUESTS_MAX) })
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
        median_merge_s: median_merge_s(day, alike),
        merged: ended_so(OperationStatus::Merged),
        rejected: ended_so(OperationStatus::Rejected),
        failed: ended_so(OperationStatus::Closed) + still_failed.map(|one| one.requests).sum::<u64>(),
        withdrawn: ended_so(OperationStatus::Withdrawn),
        day: day.to_day(),
    }
}

/// The mean of the class that contains the median.
fn median_merge_s(day: Moment, alike: &[Alike]) -> Option<f64> {
    let is_it = |one: &&Alike| one.status == OperationStatus::Merged && one.ended == Some(day);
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
        Alike { is_wanted: true, asked: midnight(asked), ended: ended.map(midnight), status, requests, took_s }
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
        assert_eq!(median_merge_s(midnight(day), &[merged(1, 400.0), merged(5, 3.0), merged(4, 60.0)]), Some(3.0));
        assert_eq!(median_merge_s(midnight(day), &[merged(1, 400.0), merged(4, 60.0), merged(2, 3.0)]), Some(60.0));
        assert_eq!(median_merge_s(midnight(day), &[]), None);
    }

    #[test]
    fn a_range_of_days_can_cross_the_end_of_a_month() {
        let days: Vec<String> = days_until(midnight("2027-03-01"), 2).into_iter().map(Moment::to_day).collect();
        assert_eq!(days, ["2027-02-28", "2027-03-01"]);
    }
}
