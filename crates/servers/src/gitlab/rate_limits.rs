//! The limits of a plan on GitLab.com: calls in a minute, and calls in an hour.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

/// The calls that the token's user may make.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RateLimits {
    pub calls_a_minute: u32,
    pub calls_an_hour: u32,
    /// A test can shorten the minute. An hour is 60 such minutes.
    pub minute_s: u32,
}

impl RateLimits {
    pub const FREE_PLAN: Self = Self { calls_a_minute: 100, calls_an_hour: 5_000, minute_s: 60 };
}

/// The calls of the current minute and hour. Each begins with its first call.
#[derive(Default)]
pub(crate) struct Usage {
    minute: Option<Window>,
    hour: Option<Window>,
}

#[derive(Clone, Copy)]
struct Window {
    calls: u32,
    ends: Instant,
    ends_epoch_s: i64,
}

/// What the limits say about one call.
pub(crate) struct Counted {
    pub is_refused: bool,
    pub headers: Vec<(String, String)>,
}

impl Usage {
    pub fn end_minute(&mut self) {
        self.minute = None;
    }

    /// Counts calls. The headers report the limit that refuses them, or else the one of which fewer calls are left.
    pub fn count(&mut self, limits: RateLimits, calls: u32) -> Counted {
        let now = Instant::now();
        let minute = add(&mut self.minute, calls, now, limits.minute_s);
        let hour = add(&mut self.hour, calls, now, limits.minute_s.saturating_mul(60));

        let left_of_minute = i64::from(limits.calls_a_minute) - i64::from(minute.calls);
        let left_of_hour = i64::from(limits.calls_an_hour) - i64::from(hour.calls);
        let (kind, limit, minutes, window) = if left_of_hour < 0 || left_of_hour < left_of_minute {
            ("sustained", limits.calls_an_hour, 60, hour)
        } else {
            ("burst", limits.calls_a_minute, 1, minute)
        };

        let plan = if limits == RateLimits::FREE_PLAN { "free" } else { "test" };
        let mut headers = vec![
            ("RateLimit-Name".to_owned(), format!("{kind}_traffic_per_user_{plan}_plan")),
            // GitLab scales only this number to one minute.
            ("RateLimit-Limit".to_owned(), limit.div_ceil(minutes).to_string()),
            ("RateLimit-Observed".to_owned(), window.calls.to_string()),
            ("RateLimit-Remaining".to_owned(), limit.saturating_sub(window.calls).to_string()),
            ("RateLimit-Reset".to_owned(), window.ends_epoch_s.to_string()),
        ];
        let is_refused = window.calls > limit;
        if is_refused {
            let wait_s = window.ends.duration_since(now).as_secs_f64().ceil();
            headers.push(("Retry-After".to_owned(), wait_s.to_string()));
        }
        Counted { is_refused, headers }
    }
}

fn add(current: &mut Option<Window>, calls: u32, now: Instant, length_s: u32) -> Window {
    let mut window = current.filter(|window| now < window.ends).unwrap_or_else(|| Window {
        calls: 0,
        ends: now + Duration::from_secs(length_s.into()),
        ends_epoch_s: time::OffsetDateTime::now_utc().unix_timestamp() + i64::from(length_s),
    });
    window.calls = window.calls.saturating_add(calls);
    *current = Some(window);
    window
}
