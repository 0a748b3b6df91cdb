//! The times that Muster takes from clients and from the database: a date and time, in UTC with microseconds, and a duration.

use std::ops::RangeInclusive;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use time::format_description::well_known::Rfc3339;
use time::macros::format_description;
use time::{Date, OffsetDateTime, Time, UtcOffset};

/// A moment in UTC, truncated to microseconds (the database's precision).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(OffsetDateTime);

impl Moment {
    pub const EPOCH: Self = Self(OffsetDateTime::UNIX_EPOCH);

    /// Reads RFC 3339 with an offset; years 1970 to 9999, because DATETIME ends there.
    pub fn parse(text: &str) -> Result<Self, String> {
        let moment = OffsetDateTime::parse(text, &Rfc3339)
            .map_err(|why| format!("{text:?} is not an RFC 3339 date and time with an offset, such as 2027-01-31T09:00:00Z ({why})"))?
            .checked_to_offset(UtcOffset::UTC)
            .ok_or_else(|| format!("{text:?} lies outside the years 1970 to 9999"))?;
        if !(1970..=9999).contains(&moment.year()) {
            return Err(format!("{text:?} lies outside the years 1970 to 9999"));
        }
        let truncated = moment.replace_nanosecond(moment.microsecond() * 1000).map_err(|why| why.to_string())?;
        Ok(Self(truncated))
    }

    /// The first and the last moment of a day in UTC, such as `2027-01-31`. For a time, both are that time.
    pub fn day_or_time(text: &str) -> Result<RangeInclusive<Self>, String> {
        if let Ok(first) = Self::parse(&format!("{text}T00:00:00Z")) {
            return Ok(first..=Self::parse(&format!("{text}T23:59:59.999999Z"))?);
        }
        let neither = |_| format!("{text:?} is neither a day such as 2027-01-31 nor a time such as 2027-01-31T09:00:00Z");
        let time = Self::parse(text).map_err(neither)?;
        Ok(time..=time)
    }

    /// `2027-01-31 09:00:00.000000`, as a session with time_zone '+00:00' reads it.
    pub fn to_sql(self) -> String {
        let format = format_description!("[year]-[month]-[day] [hour]:[minute]:[second].[subsecond digits:6]");
        self.0.format(&format).unwrap_or_default()
    }

    /// Reads the server's text of a DATETIME, with or without a fraction, or of a DATE. Unlike a client's time, it may be before 1970.
    pub fn from_sql(text: &str) -> Option<Self> {
        let (date, clock) = text.split_once(' ').unwrap_or((text, "00:00:00"));
        let date = Date::parse(date, format_description!("[year]-[month]-[day]")).ok()?;
        let clock = if clock.contains('.') {
            Time::parse(clock, format_description!("[hour]:[minute]:[second].[subsecond]"))
        } else {
            Time::parse(clock, format_description!("[hour]:[minute]:[second]"))
        };
        Some(Self::in_utc(date, clock.ok()?))
    }

    pub(crate) fn in_utc(date: Date, clock: Time) -> Self {
        Self(date.with_time(clock).assume_utc())
    }

    /// This many microseconds later; earlier for a negative number.
    pub fn plus_us(self, microseconds: i64) -> Self {
        Self(self.0.saturating_add(time::Duration::microseconds(microseconds)))
    }

    pub fn plus(self, Span(seconds): Span) -> Self {
        Self(self.0.saturating_add(time::Duration::seconds(i64::try_from(seconds).unwrap_or(i64::MAX))))
    }

    /// Seconds since 1970.
    pub fn unix_s(self) -> i64 {
        self.0.unix_timestamp()
    }

    /// `2027-01-31T09:00:00.000000Z`.
    pub fn to_rfc3339(self) -> String {
        let format = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z");
        self.0.format(&format).unwrap_or_default()
    }

    /// `2027-01-31 09:00`.
    pub fn to_minute(self) -> String {
        self.0.format(&format_description!("[year]-[month]-[day] [hour]:[minute]")).unwrap_or_default()
    }

    /// `2027-01-31`.
    pub fn to_day(self) -> String {
        self.0.format(&format_description!("[year]-[month]-[day]")).unwrap_or_default()
    }
}

impl Default for Moment {
    fn default() -> Self {
        Self::EPOCH
    }
}

impl From<Moment> for mysql_common::Value {
    fn from(moment: Moment) -> Self {
        moment.to_sql().into()
    }
}

impl Serialize for Moment {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_rfc3339())
    }
}

impl<'de> Deserialize<'de> for Moment {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

/// A duration in seconds, which is written with a unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub u64);

impl Span {
    /// A hundred years.
    pub const MAX: Self = Self(3_153_600_000);
    pub const DAY: Self = Self(86_400);

    /// `90s`, `30m`, `8h`, `30d`, `2w`, also with a space and a whole word: `8 hours`. A `+` may come before the number.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let unsigned = text.strip_prefix('+').unwrap_or(text);
        let (number, unit) = unsigned.split_at(unsigned.find(|one: char| !one.is_ascii_digit()).unwrap_or(unsigned.len()));
        let unit = unit.trim_start();
        let seconds = match unit.to_ascii_lowercase().as_str() {
            // It may mean months.
            _ if unit == "M" => 0,
            "s" | "sec" | "secs" | "second" | "seconds" => 1,
            "m" | "min" | "mins" | "minute" | "minutes" => 60,
            "h" | "hour" | "hours" => 3_600,
            "d" | "day" | "days" => 86_400,
            "w" | "week" | "weeks" => 604_800,
            _ => 0,
        };
        let total =
            number.parse().ok().and_then(|number: u64| number.checked_mul(seconds)).filter(|total| (1..=Self::MAX.0).contains(total));
        total.map(Self).ok_or_else(|| format!("{text:?} is not a duration such as 90s, 30m, 8h, 30d or 2w"))
    }
}

impl std::fmt::Display for Span {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let whole = [(86_400, "d"), (3_600, "h"), (60, "m")].into_iter().find(|(seconds, _)| self.0.is_multiple_of(*seconds));
        let (seconds, unit) = whole.unwrap_or((1, "s"));
        write!(f, "{}{unit}", self.0 / seconds)
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_has_two_ends_and_a_time_has_one() {
        let ends = |text: &str| Moment::day_or_time(text).map(|all| [all.start().to_sql(), all.end().to_sql()]);
        assert_eq!(ends("2027-01-31").expect("a day"), ["2027-01-31 00:00:00.000000", "2027-01-31 23:59:59.999999"]);
        assert_eq!(ends("2027-01-31T10:00:00+01:00").expect("a time"), ["2027-01-31 09:00:00.000000"; 2]);
        assert!(ends("2027-02-31").is_err() && ends("2027-01-31T09:00").is_err());
    }

    #[test]
    fn a_time_is_stored_in_utc_and_truncated() {
        let moment = Moment::parse("2027-01-31T23:59:59.9999999+09:00").expect("valid");
        assert_eq!(moment.to_sql(), "2027-01-31 14:59:59.999999");
        assert_eq!(moment.to_rfc3339(), "2027-01-31T14:59:59.999999Z");
        for bad in [
            "",
            "2027-01-31",
            "2027-01-31T09:00:00",
            "2027-13-01T00:00:00Z",
            "1969-12-31T00:00:00Z",
            "9999-12-31T23:59:59-01:00",
            "tomorrow",
        ] {
            assert!(Moment::parse(bad).is_err(), "{bad}");
        }
    }
}
