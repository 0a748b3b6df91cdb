#![allow(clippy::unwrap_used)]

use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::*;

fn set(windows: &str, zone: &str) -> Result<Freeze, String> {
    let mut problems = Vec::new();
    let freeze = FreezeWish { windows: Some(vec![windows.into()]), time_zone: Some(zone.into()) }.over(None, &mut problems);
    if problems.is_empty() { Ok(freeze) } else { Err(InputError::sentences(&problems).join("\n")) }
}

fn seconds(moment: &str) -> i64 {
    moment.parse::<Timestamp>().unwrap().as_second()
}

#[test]
fn a_window_is_read_as_people_type_it_and_stored_in_one_spelling() {
    for (typed, stored) in [
        ("Fri 16:00-Mon 08:00", "Fri 16:00-Mon 08:00"),
        (" friday 4 PM – MONDAY 8:30am ", "Fri 16:00-Mon 08:30"),
        ("fr 12pm to tues 12am", "Fri 12:00-Tue 00:00"),
        ("sat - sun", "Sat-Sun"),
        ("Sat,Sun,", "Sat; Sun"),
        ("Fri 16:00-Sun", "Fri 16:00-Sun 24:00"),
        ("Sat-Mon 08:00", "Sat 00:00-Mon 08:00"),
        ("Sat-Sun;Mon-Fri 18-8", "Sat-Sun; Mon-Fri 18:00-08:00"),
        ("Wed 22:00-24:00, Sun", "Wed 22:00-24:00; Sun"),
        ("22:00-06:00", "Mon-Sun 22:00-06:00"),
    ] {
        let freeze = set(typed, "europe/berlin").unwrap();
        assert_eq!((freeze.windows.as_deref(), freeze.time_zone.as_deref()), (Some(stored), Some("Europe/Berlin")));
        assert_eq!(set(stored, "Europe/Berlin").unwrap(), freeze);
    }
    assert!(set(&"Fri 16:00-Mon 08:00;".repeat(WINDOWS_MAX), "utc").unwrap().windows.unwrap().len() <= 1024);
}

#[test]
fn a_mistake_is_named() {
    for (windows, zone, said) in [
        (" ", "UTC", "is empty"),
        ("Fri 16:00", "UTC", "no known form"),
        ("Freitag", "UTC", "\"freitag\", which is not a day"),
        ("S", "UTC", "not a day"),
        ("Fri 25:00-Mon 08:00", "UTC", "\"25:00\", which is not a time"),
        ("Fri 16:5-Mon 13pm", "UTC", "\"16:5\", which is not a time"),
        ("Fri 1ü-2", "UTC", "not a time"),
        ("Fri 24:00-08:00", "UTC", "00:00 of the next day"),
        ("Mon 08:00-08:00", "UTC", "at the same time"),
        ("Mon,Wed 18:00-20:00", "UTC", "unclear which days"),
        ("Mon-Sun", "UTC", "is a pause"),
        ("Wed 08:00-Wed 08:00", "UTC", "is a pause"),
        ("08:00-20:00; 20:00-08:00", "UTC", "is a pause"),
        (&"Sat;".repeat(WINDOWS_MAX + 1), "UTC", "the limit is 40"),
        ("Sat", "new york", "did you mean America/New_York?"),
        ("Sat", "+01:00", "such as Europe/Berlin"),
        ("Sat", "Etc/Unknown", "is not known"),
    ] {
        let problem = set(windows, zone).unwrap_err();
        assert!(problem.contains(said), "{windows} {zone}: {problem}");
    }
}

#[test]
fn a_freeze_ends_where_its_last_window_ends() {
    for (windows, now, until) in [
        ("Fri 16:00-Mon 08:00", "2027-01-01T15:59:59+01:00", None),
        ("Fri 16:00-Mon 08:00", "2027-01-01T16:00:00+01:00", Some("2027-01-04T08:00:00+01:00")),
        ("Fri 16:00-Mon 08:00", "2027-01-04T08:00:00+01:00", None),
        ("Mon-Fri 18:00-08:00; Sat-Sun", "2027-01-01T19:00:00+01:00", Some("2027-01-04T00:00:00+01:00")),
        ("Mon-Fri 18:00-08:00; Sat-Mon 08:00", "2027-01-01T19:00:00+01:00", Some("2027-01-04T08:00:00+01:00")),
        ("Fri 16:00-Fri 08:00", "2027-01-01T19:00:00+01:00", Some("2027-01-08T08:00:00+01:00")),
        // The clock skips from 02:00 to 03:00 on 28 March, and shows this hour twice on 31 October.
        ("Fri 16:00-Mon 08:00", "2027-03-26T16:00:00+01:00", Some("2027-03-29T08:00:00+02:00")),
        ("Sat-Sun 02:30", "2027-03-27T12:00:00+01:00", Some("2027-03-28T03:00:00+02:00")),
        ("Sun 03:00-Sun 02:00", "2027-03-21T03:00:00+01:00", Some("2027-04-04T02:00:00+02:00")),
        ("Sat-Sun 02:30", "2027-10-30T12:00:00+02:00", Some("2027-10-31T02:30:00+02:00")),
        ("Sat-Sun 02:30", "2027-10-31T02:15:00+01:00", None),
    ] {
        let frozen = set(windows, "Europe/Berlin").unwrap().at(seconds(now)).unwrap();
        assert_eq!(frozen.map(|frozen| seconds(&frozen.until)), until.map(seconds), "{windows} at {now}");
    }
}

/// The reference steps through the time, and remembers the latest time that the clock has shown.
#[test]
fn freezes_follow_the_clock_of_their_zone_through_its_changes() {
    const STEP_S: i64 = 30 * 60;
    let changes = [
        ("Europe/Berlin", "2027-03-28"),
        ("America/New_York", "2027-11-07"),
        ("Australia/Lord_Howe", "2027-10-03"),
        ("America/Santiago", "2027-04-04"),
    ];
    for (name, day) in changes {
        for windows in ["Sat-Sun", "Sun 01:30-02:30; Sun 03:00-Mon 01:00", "23:30-02:00; Sun 02:30-05:00"] {
            let freeze = set(windows, name).unwrap();
            let zone = TimeZone::get(name).unwrap();
            let minutes: Vec<_> = window::windows(windows).unwrap().into_iter().flat_map(Window::minutes).collect();
            let start = seconds(&format!("{day}T00:00:00Z")) - 86_400;
            let mut latest = jiff::civil::DateTime::MIN;
            let mut open_s = 0;
            for now in (0..144).map(|step| start + step * STEP_S) {
                latest = latest.max(zone.to_datetime(Timestamp::from_second(now).unwrap()));
                let hours = i64::from(latest.weekday().to_monday_zero_offset()) * 24 + i64::from(latest.hour());
                let minute = hours * 60 + i64::from(latest.minute());
                let is_frozen = minutes.iter().any(|range| range.contains(&minute) || range.contains(&(minute + WEEK)));
                let frozen = freeze.at(now).unwrap();
                assert_eq!(frozen.is_some(), is_frozen, "{windows} in {name} at {latest}");
                assert!(frozen.is_none_or(|frozen| freeze.at(seconds(&frozen.until)).unwrap().is_none()));
                assert_eq!(freeze.open_s(now, now.abs_diff(start)).unwrap(), open_s, "{windows} in {name} at {latest}");
                open_s += if is_frozen { 0 } else { STEP_S as u64 };
            }
        }
    }
}
