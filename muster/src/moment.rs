//! Reads and writes times in forms for people.

use std::time::Duration;

use model::moment::Span;
use time::format_description::well_known::Rfc3339;
use time::macros::format_description;
use time::{Date, OffsetDateTime, Time, UtcOffset};

/// Reads a [`Span`].
pub fn duration(text: &str) -> Result<Duration, String> {
    Span::parse(text).map(|Span(seconds)| Duration::from_secs(seconds))
}

/// The value of `--timeout`: a duration, or 0 to read the state once.
pub fn timeout(text: &str) -> Result<Duration, String> {
    if matches!(text.trim(), "0" | "0s") {
        return Ok(Duration::ZERO);
    }
    duration(text)
}

/// Converts a duration from now, a day (its end, in UTC) or a full time to the format of the API.
pub fn until(text: &str) -> Result<String, String> {
    if text == "never" {
        return Ok(text.to_owned());
    }
    let now = OffsetDateTime::now_utc();
    let found = read(text, |length| now + length, Date::next_day)?;
    if found <= now {
        return Err(format!("{text:?} has passed"));
    }
    found.format(&Rfc3339).map_err(|why| why.to_string())
}

/// Converts a duration to the time that lies so far in the future. Any other text stays as it is, for the API to read.
pub fn from_now(text: &str) -> Result<String, String> {
    match duration(text) {
        Ok(length) => (OffsetDateTime::now_utc() + length).format(&Rfc3339).map_err(|why| why.to_string()),
        Err(_) => Ok(text.to_owned()),
    }
}

/// Converts a duration before now, a day (its start, in UTC) or a full time to the format of the API.
pub fn past_start(text: &str) -> Result<String, String> {
    read(text.trim_end_matches(" ago"), |length| OffsetDateTime::now_utc() - length, Some)?.format(&Rfc3339).map_err(|why| why.to_string())
}

/// As [`past_start`], but a day means its end.
pub fn past_end(text: &str) -> Result<String, String> {
    read(text.trim_end_matches(" ago"), |length| OffsetDateTime::now_utc() - length, Date::next_day)?
        .format(&Rfc3339)
        .map_err(|why| why.to_string())
}

/// As [`past_start`], but a day stays a day.
pub fn past_day_or_time(text: &str) -> Result<String, String> {
    let is_day = Date::parse(text, format_description!("[year]-[month]-[day]")).is_ok();
    if is_day { Ok(text.to_owned()) } else { past_start(text) }
}

/// `of_duration` gives a duration its meaning. A day means the start of the day that `of_day` returns.
fn read(text: &str, of_duration: impl Fn(Duration) -> OffsetDateTime, of_day: fn(Date) -> Option<Date>) -> Result<OffsetDateTime, String> {
    let found = if let Ok(length) = duration(text) {
        Some(of_duration(length))
    } else if let Ok(day) = Date::parse(text, format_description!("[year]-[month]-[day]")) {
        of_day(day).map(|day| day.with_time(Time::MIDNIGHT).assume_utc())
    } else {
        OffsetDateTime::parse(text, &Rfc3339).ok()
    };
    found.ok_or_else(|| format!("{text:?} is not a time: give 8h, 30d, 2027-01-31 or 2027-01-31T18:00:00+01:00"))
}

fn parsed(time: &str) -> Option<OffsetDateTime> {
    OffsetDateTime::parse(time, &Rfc3339).ok()
}

/// Seconds from one time of the API to another.
pub fn between(from: &str, to: Option<&str>) -> Option<u64> {
    u64::try_from((parsed(to?)? - parsed(from)?).whole_seconds()).ok()
}

pub fn seconds_since(from: &str) -> Option<u64> {
    u64::try_from((OffsetDateTime::now_utc() - parsed(from)?).whole_seconds()).ok()
}

pub fn seconds_until(to: &str) -> Option<u64> {
    u64::try_from((parsed(to)? - OffsetDateTime::now_utc()).whole_seconds()).ok()
}

/// A time of the API as people read it: `2027-01-31 09:00 UTC`. Any other text stays as it is.
pub fn at(time: &str) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute] UTC");
    let utc = parsed(time).and_then(|time| time.checked_to_offset(UtcOffset::UTC));
    utc.and_then(|time| time.format(format).ok()).unwrap_or_else(|| time.to_owned())
}

/// A sentence of the server, with each of its times in the form of [`at`].
pub fn plain_times(sentence: &str) -> String {
    let word = |word: &str| {
        let time = word.trim_end_matches([',', ';', ':', '.', ')']);
        at(time) + &word[time.len()..]
    };
    sentence.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

/// `3 min ago`, for lists; a time in the future by this clock counts as now.
pub fn since(time: &str) -> String {
    format!("{} ago", ago(seconds_since(time).unwrap_or(0)))
}

/// Seconds in the largest unit that is precise enough.
pub fn ago(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        7_200..172_800 => format!("{} h", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn only_a_time_in_the_past_may_end_with_ago() {
        assert!(past_day_or_time("2h ago").is_ok() && past_end("7 days ago").is_ok() && until("2h ago").is_err());
    }

    #[test]
    fn a_time_can_have_any_usual_form() {
        for (text, seconds) in
            [("30m", 1_800), ("3 m", 180), ("+8h", 28_800), ("8H", 28_800), ("8 hours", 28_800), (" 1 day ", 86_400), ("2w", 1_209_600)]
        {
            assert_eq!(duration(text).unwrap(), Duration::from_secs(seconds), "{text:?}");
        }
        for wrong in ["", "m", "0s", "5", "-1h", "1.5h", "99999999999d", "8ü", "3 months", "3M", "3 M", "+3M", "++8h", "+h", "ü"] {
            assert!(duration(wrong).is_err(), "{wrong:?}");
        }
        assert_eq!(until("2999-12-31").unwrap(), "3000-01-01T00:00:00Z");
        assert_eq!(until("2999-12-31T18:00:00+01:00").unwrap(), "2999-12-31T18:00:00+01:00");
        assert!(until("2001-01-01").unwrap_err().contains("has passed"));
        assert_eq!(from_now("2027-01-31").unwrap(), "2027-01-31");
        assert!(from_now("30d").unwrap() > from_now("29d").unwrap());
        assert!(until("tomorrow").unwrap_err().contains("30d"));
        let left = seconds_since(&until("8h").unwrap());
        assert_eq!(left, None, "it is in the future");
    }

    #[test]
    fn a_time_is_shown_in_minutes_and_with_its_zone() {
        assert_eq!(at("2027-01-31T18:00:59.123456789+01:00"), "2027-01-31 17:00 UTC");
        assert_eq!(plain_times("it ends at 2027-01-31T09:00:00.000000Z, or never."), "it ends at 2027-01-31 09:00 UTC, or never.");
    }

    #[test]
    fn an_age_is_shown_in_a_suitable_unit() {
        assert_eq!([ago(59), ago(119), ago(3_600), ago(86_400), ago(1_000_000)], ["59 s", "119 s", "60 min", "24 h", "11 days"]);
    }
}
