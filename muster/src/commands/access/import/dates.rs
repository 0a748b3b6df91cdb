//! Reads the end of an access as spreadsheets write it. A date with two meanings is refused.

use clap::ValueEnum;
use time::format_description::well_known::Rfc3339;
use time::{Date, Month, OffsetDateTime};

use crate::moment::{duration, until};

/// The order of day and month in a date such as 03/04/2027.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Order {
    DayFirst,
    MonthFirst,
}

/// The zone of a time that names none. The heading of its column may give it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefaultZone {
    Unknown,
    Utc,
}

const MONTHS: [&str; 12] =
    ["january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"];
const ENDLESS: [&str; 5] = ["never", "permanent", "forever", "unlimited", "indefinite"];

/// The value for `expires_at`.
pub fn end(text: &str, order: Option<Order>, default_zone: DefaultZone) -> Result<String, String> {
    if ENDLESS.contains(&text.to_lowercase().as_str()) {
        return Ok("never".to_owned());
    }
    if duration(text).is_ok() {
        return Err(format!("{text:?} is a duration, so each import would move the end; write a date such as 2027-01-31"));
    }
    let (date, clock) = match text.find(':').and_then(|colon| text[..colon].rfind([' ', 'T'])) {
        Some(at) => (&text[..at], Some(text[at + 1..].to_uppercase().replace(' ', ""))),
        None => (text, None),
    };
    let day = day(date, order).map_err(|why| format!("{text:?} {why}"))?;
    let exact = match clock.as_deref() {
        // A spreadsheet shows a day as its midnight.
        Some("0:00" | "00:00" | "0:00:00" | "00:00:00" | "12:00AM" | "12:00:00AM") if default_zone == DefaultZone::Unknown => {
            day.to_string()
        }
        Some(clock) => time(day, clock, default_zone).map_err(|why| format!("{text:?} {why}"))?,
        None => day.to_string(),
    };
    until(&exact)
}

fn time(day: Date, clock: &str, default_zone: DefaultZone) -> Result<String, &'static str> {
    let (clock, zone) = clock.split_at(clock.find(|one: char| !one.is_ascii_digit() && !":.".contains(one)).unwrap_or(clock.len()));
    let zone = match zone {
        "" if default_zone == DefaultZone::Unknown => {
            return Err("has no time zone; add one such as Z or +01:00, or add (UTC) to the heading");
        }
        "" | "UTC" => "Z",
        zone => zone,
    };
    let hour = if clock.find(':') == Some(1) { "0" } else { "" };
    let seconds = if clock.matches(':').count() == 1 { ":00" } else { "" };
    let exact = format!("{day}T{hour}{clock}{seconds}{zone}");
    OffsetDateTime::parse(&exact, &Rfc3339).map(|_| exact).map_err(|_| "is not a time such as 2027-01-31 18:00+01:00")
}

fn day(text: &str, order: Option<Order>) -> Result<Date, String> {
    let no_date = || "is not a date; write it as 2027-01-31".to_owned();
    let lower = text.to_lowercase();
    let parts: Vec<&str> = match lower.as_str() {
        digits if digits.len() == 8 && digits.bytes().all(|one| one.is_ascii_digit()) => vec![&digits[..4], &digits[4..6], &digits[6..]],
        other => other.split(['-', '/', '.', ',', ' ']).filter(|part| !part.is_empty()).collect(),
    };
    let [first, second, third] = parts[..] else { return Err(no_date()) };
    let either = [date(third, second, first), date(third, first, second)];
    let has_name = named_month(first).or(named_month(second)).is_some();
    let found = match (order, either) {
        _ if first.len() == 4 && named_month(first).is_none() => date(first, second, third),
        (_, [day_first, month_first]) if has_name => day_first.or(month_first),
        (Some(Order::DayFirst), [day_first, _]) => day_first,
        (Some(Order::MonthFirst), [_, month_first]) => month_first,
        (None, [None, None]) => None,
        // Every country that writes dots puts the day first.
        (None, [Some(day_first), _]) if text.contains('.') && third.len() == 4 => Some(day_first),
        (None, [Some(one), Some(other)]) if one != other => {
            return Err(format!(
                "is ambiguous: it can mean {one} or {other}; write one of these, or add --dates day-first or --dates month-first"
            ));
        }
        (None, _) if third.len() != 4 => {
            return Err(
                "is ambiguous: its year has two digits; write it as 2027-01-31, or add --dates day-first or --dates month-first".into()
            );
        }
        (None, [day_first, month_first]) => day_first.or(month_first),
    };
    found.ok_or_else(no_date)
}

fn date(year: &str, month: &str, day: &str) -> Option<Date> {
    let century = match year.len() {
        2 => 2000,
        4 => 0,
        _ => return None,
    };
    let month = Month::try_from(named_month(month).or_else(|| month.parse().ok())?).ok()?;
    let day = ["st", "nd", "rd", "th"].iter().find_map(|suffix| day.strip_suffix(suffix)).unwrap_or(day);
    Date::from_calendar_date(century + year.parse::<i32>().ok()?, month, day.parse().ok()?).ok()
}

fn named_month(text: &str) -> Option<u8> {
    (1..).zip(MONTHS).find(|(_, name)| text.len() >= 3 && name.starts_with(text)).map(|(number, _)| number)
}

#[cfg(test)]
mod tests {
    use super::{DefaultZone, Order, end};

    #[test]
    fn a_date_with_one_meaning_is_read_and_any_other_is_refused() {
        let texts = "2097-01-31|2097/1/31|20970131|31.01.2097|31/01/2097|1/31/2097|31-Jan-97|January 31st, 2097|2097-01-31 00:00:00|\
                     2097-02-01T00:00:00Z|2097-02-01 0:00 UTC";
        for text in texts.split('|') {
            assert_eq!(end(text, None, DefaultZone::Unknown).as_deref(), Ok("2097-02-01T00:00:00Z"), "{text}");
        }
        assert_eq!(end("2097-02-01 00:00:00", None, DefaultZone::Utc).as_deref(), Ok("2097-02-01T00:00:00Z"));
        assert_eq!(end("03/04/2097", Some(Order::DayFirst), DefaultZone::Unknown).as_deref(), Ok("2097-04-04T00:00:00Z"));
        assert_eq!(end("03/04/97", Some(Order::MonthFirst), DefaultZone::Unknown).as_deref(), Ok("2097-03-05T00:00:00Z"));
        for (text, cause) in [
            ("03/04/2097", "2097-04-03 or 2097-03-04"),
            ("28/01/31", "two digits"),
            ("2097-01-31 18:00", "no time zone"),
            ("2097-01-31 6:00 PM", "not a time"),
            ("2097-02-30", "not a date"),
            ("46418", "not a date"),
            ("30d", "duration"),
            ("2001-01-31", "has passed"),
        ] {
            assert!(end(text, None, DefaultZone::Unknown).is_err_and(|why| why.contains(cause) && why.contains(text)), "{text}");
        }
    }
}
