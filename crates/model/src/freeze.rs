//! Freeze windows: the parts of each week in which the rounds of a partition claim only revokes, returns to an earlier role and
//! the holds of an incident.

mod calendar;
mod window;

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::columns::Corrupt;
use crate::input_error::InputError;
use calendar::Calendar;
use window::{WEEK, Window};

/// So many windows fit into their column.
const WINDOWS_MAX: usize = 40;
const SEPARATOR: &str = "; ";

/// The freeze settings of a partition, as its columns store them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Freeze {
    /// `None`: the partition is never frozen.
    pub windows: Option<String>,
    pub time_zone: Option<String>,
}

/// Settings to be changed, as a person typed them. An omitted setting stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FreezeWish {
    /// An empty list removes all windows.
    pub windows: Option<Vec<String>>,
    pub time_zone: Option<String>,
}

/// A freeze that is in force. Times are RFC 3339, in UTC.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frozen {
    pub since: String,
    pub until: String,
    /// The end for people: `Mon 2027-01-04 08:00 Europe/Berlin`.
    pub until_local: String,
    #[serde(skip)]
    pub left_s: u64,
}

impl Frozen {
    pub fn reason(&self) -> String {
        format!(
            "a freeze window lasts until {}, and only revokes, returns to an earlier role and the holds of an incident are merged during it",
            self.until_local
        )
    }
}

impl Freeze {
    pub fn listed(&self) -> Vec<&str> {
        self.windows.iter().flat_map(|windows| windows.split(SEPARATOR)).collect()
    }

    /// The freeze that is in force at `now_s`, in seconds since 1970 by the database's clock.
    pub fn at(&self, now_s: i64) -> Result<Option<Frozen>, Corrupt> {
        self.calendar()?.map_or(Ok(None), |calendar| calendar.frozen_at(now_s).map_err(corrupt))
    }

    /// How many of the last `age_s` seconds lie outside the windows.
    pub fn open_s(&self, now_s: i64, age_s: u64) -> Result<u64, Corrupt> {
        let Some(calendar) = self.calendar()? else { return Ok(age_s) };
        Ok(age_s - calendar.frozen_s(now_s.saturating_sub_unsigned(age_s)..now_s).map_err(corrupt)?)
    }

    fn calendar(&self) -> Result<Option<Calendar>, Corrupt> {
        let Some(windows) = &self.windows else { return Ok(None) };
        let windows = window::windows(windows).map_err(corrupt)?;
        Calendar::new(&windows, self.time_zone.as_deref().unwrap_or_default()).map(Some).map_err(corrupt)
    }
}

fn corrupt(why: impl std::fmt::Display) -> Corrupt {
    Corrupt(format!("the freeze settings of a partition: {why}"))
}

impl FreezeWish {
    /// The resulting settings. Adds a sentence to `problems` for each mistake.
    pub fn over(&self, current: Option<&Freeze>, problems: &mut Vec<InputError>) -> Freeze {
        let mut freeze = current.cloned().unwrap_or_default();
        if let Some(typed) = &self.windows {
            let read = |text: &String| window::windows(text).map_err(|why| problems.push(InputError::invalid("freeze_windows", why))).ok();
            let windows: Vec<Window> = typed.iter().filter_map(read).flatten().collect();
            if windows.len() > WINDOWS_MAX {
                problems.push(InputError::invalid(
                    "freeze_windows",
                    format!("there are {} freeze windows; the limit is {WINDOWS_MAX}", windows.len()),
                ));
            } else if covers_the_week(&windows) {
                problems.push(InputError::invalid(
                    "freeze_windows",
                    "the freeze windows cover the whole week, which is a pause: use `muster pause --except revokes`",
                ));
            }
            freeze.windows = (!windows.is_empty()).then(|| windows.iter().map(Window::to_string).collect::<Vec<_>>().join(SEPARATOR));
        }
        if let Some(typed) = &self.time_zone {
            freeze.time_zone = calendar::zone_name(typed).map_err(|why| problems.push(InputError::invalid("freeze_time_zone", why))).ok();
        } else if freeze.windows.is_some() && freeze.time_zone.is_none() {
            problems.push(InputError::missing(
                "freeze_time_zone",
                "freeze windows need a time zone, such as Europe/Berlin or UTC: give freeze_time_zone (--time-zone)",
            ));
        }
        freeze
    }
}

fn covers_the_week(windows: &[Window]) -> bool {
    let minutes = windows.iter().flat_map(|window| window.minutes());
    let repeated = minutes.flat_map(|range| [range.start - WEEK..range.end - WEEK, range]);
    joined(repeated.collect()).iter().any(|range| range.start <= 0 && range.end >= WEEK)
}

/// Sorts the ranges, and joins those that touch or overlap.
fn joined(mut ranges: Vec<Range<i64>>) -> Vec<Range<i64>> {
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        if touches {
            last.end = last.end.max(next.end);
        }
        touches
    });
    ranges
}

#[cfg(test)]
mod tests;
