//! What is left of the forge's rate limits, and whether work that can wait may use it.
//!
//! GitLab.com has a limit for the minute and one for the hour, but an answer reports only one of them. So the use of the hour is also added
//! up from the minutes. Each answer counts the calls of all processes, but a process misses the minutes in which it makes no call.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use reqwest::header::HeaderMap;

use super::rate_limit::{budget, calls_a_minute, clock};
use crate::forge::{Budget, SpareCalls};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);

/// Calls in an hour, by the name of the same plan's limit for the minute.
const HOURLY_LIMITS: [(&str, u32); 3] = [
    ("burst_traffic_per_user_free_plan", 5_000),
    ("burst_traffic_per_user_premium_plan", 15_000),
    ("burst_traffic_per_user_ultimate_plan", 25_000),
];
/// An administrator can choose any period. From this length on, Muster treats it as an hour.
const LONG_PERIOD_MINUTES: u32 = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Period {
    Minute,
    Hour,
}

impl Period {
    fn length(self) -> Duration {
        match self {
            Self::Minute => MINUTE,
            Self::Hour => HOUR,
        }
    }

    /// This share of a limit is kept for rounds and settlement. Half of the smallest limit for a minute is enough for a batch.
    fn reserve_percent(self) -> u64 {
        match self {
            Self::Minute => 50,
            Self::Hour => 25,
        }
    }
}

/// The rest of one limit, until the forge counts from zero again.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Window {
    pub period: Period,
    pub budget: Budget,
    pub ends: Instant,
}

impl Window {
    fn is_low(&self) -> bool {
        u64::from(self.budget.left) * 100 < u64::from(self.budget.limit) * self.period.reserve_percent()
    }
}

/// Work that can wait does so until the last window ends that is low.
pub(crate) fn spare_calls(windows: impl IntoIterator<Item = Window>, now: Instant) -> SpareCalls {
    let low = windows.into_iter().filter(|window| now < window.ends && window.is_low());
    match low.map(|window| window.ends).max() {
        Some(ends) => SpareCalls::NoneFor { wait_s: ends.duration_since(now).as_secs_f64().ceil() as u64 },
        None => SpareCalls::Available,
    }
}

/// The limits that the headers `RateLimit-…` have reported.
#[derive(Debug, Default)]
pub(crate) struct Budgets(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    reported: BTreeMap<Period, Window>,
    /// The plan's limit for the hour, if an answer has named a known plan.
    hourly_limit: Option<u32>,
    /// The minutes of the last hour, by their end on the forge's clock.
    minutes: BTreeMap<SystemTime, UsedMinute>,
}

#[derive(Debug)]
struct UsedMinute {
    calls: u32,
    counts_until: Instant,
}

impl Budgets {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records what an answer says about a rate limit.
    pub fn note(&self, now: Instant, headers: &HeaderMap) {
        let Some(budget) = budget(headers) else { return };
        let name = headers.get("ratelimit-name").and_then(|value| value.to_str().ok()).unwrap_or_default();
        let is_long = calls_a_minute(headers).is_some_and(|calls| budget.limit / LONG_PERIOD_MINUTES >= calls);
        let period = if is_long || name.starts_with("sustained_") { Period::Hour } else { Period::Minute };
        let reset = reset(headers);
        let lasts = match (reset, clock(headers)) {
            (Some(reset), Some(clock)) => reset.duration_since(clock).unwrap_or_default().min(period.length()),
            _ => MINUTE,
        };

        let mut state = self.state();
        state.reported.insert(period, Window { period, budget, ends: now + lasts });

        let plan = HOURLY_LIMITS.iter().find(|(burst_limit, _)| *burst_limit == name);
        if let (Some((_, hourly_limit)), Some(reset)) = (plan, reset) {
            state.hourly_limit = Some(*hourly_limit);
            // An answer reports the limit with the smallest rest. So an hour with a smaller one has ended, even before its named end.
            state.reported.retain(|_, window| window.budget.left >= budget.left);
            state.minutes.retain(|_, minute| now < minute.counts_until);
            let minute = state.minutes.entry(reset).or_insert(UsedMinute { calls: 0, counts_until: now + HOUR });
            minute.calls = minute.calls.max(budget.limit.saturating_sub(budget.left));
        }
    }

    /// Whether an answer has shown that the forge also counts by the hour.
    pub fn has_hourly_limit(&self) -> bool {
        let state = self.state();
        state.hourly_limit.is_some() || state.reported.contains_key(&Period::Hour)
    }

    /// The rest of the hour if the forge counts by the hour, otherwise of the minute.
    pub fn of_longest_period(&self, now: Instant) -> Option<Budget> {
        let period = if self.has_hourly_limit() { Period::Hour } else { Period::Minute };
        let windows = self.windows(now).into_iter().filter(|window| window.period == period);
        windows.map(|window| window.budget).min_by_key(|budget| budget.left)
    }

    /// The windows that have not ended.
    pub fn windows(&self, now: Instant) -> Vec<Window> {
        let state = self.state();
        let all = state.reported.values().copied().chain(state.counted_hour(now));
        all.filter(|window| now < window.ends).collect()
    }
}

impl State {
    /// The last 60 minutes. This window ends when its oldest minute stops counting.
    fn counted_hour(&self, now: Instant) -> Option<Window> {
        let limit = self.hourly_limit?;
        let minutes = || self.minutes.values().filter(|minute| now < minute.counts_until);
        let used = minutes().map(|minute| minute.calls).fold(0, u32::saturating_add);
        let ends = minutes().map(|minute| minute.counts_until).min()?;
        Some(Window { period: Period::Hour, budget: Budget { left: limit.saturating_sub(used), limit }, ends })
    }
}

fn reset(headers: &HeaderMap) -> Option<SystemTime> {
    let epoch_s: u32 = headers.get("ratelimit-reset")?.to_str().ok()?.trim().parse().ok()?;
    Some(SystemTime::UNIX_EPOCH + Duration::from_secs(epoch_s.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Limit {
        name: &'static str,
        calls: u32,
        minutes: u32,
    }

    const FREE_MINUTE: Limit = Limit { name: "burst_traffic_per_user_free_plan", calls: 100, minutes: 1 };
    const FREE_HOUR: Limit = Limit { name: "sustained_traffic_per_user_free_plan", calls: 5_000, minutes: 60 };
    const OWN_SERVER: Limit = Limit { name: "throttle_authenticated_api", calls: 2_000, minutes: 1 };

    struct Answers {
        budgets: Budgets,
        start: Instant,
    }

    impl Answers {
        fn new() -> Self {
            Self { budgets: Budgets::default(), start: Instant::now() }
        }

        /// Both times are seconds since the start.
        fn note(&self, at_s: u64, Limit { name, calls, minutes }: Limit, left: u32, reset_s: u64) {
            let epoch_s = 1_800_000_000;
            let mut headers = HeaderMap::new();
            let date = httpdate::fmt_http_date(SystemTime::UNIX_EPOCH + Duration::from_secs(epoch_s + at_s));
            headers.insert("date", date.parse().expect("a date"));
            headers.insert("ratelimit-name", name.parse().expect("a name"));
            headers.insert("ratelimit-limit", calls.div_ceil(minutes).into());
            headers.insert("ratelimit-observed", (calls - left).into());
            headers.insert("ratelimit-remaining", left.into());
            headers.insert("ratelimit-reset", (epoch_s + reset_s).into());
            self.budgets.note(self.start + Duration::from_secs(at_s), &headers);
        }

        fn spare(&self, at_s: u64) -> SpareCalls {
            let now = self.start + Duration::from_secs(at_s);
            spare_calls(self.budgets.windows(now), now)
        }

        fn left(&self, at_s: u64) -> Option<u32> {
            self.budgets.of_longest_period(self.start + Duration::from_secs(at_s)).map(|budget| budget.left)
        }
    }

    #[test]
    fn half_of_a_minute_is_kept_until_the_minute_ends() {
        let answers = Answers::new();
        assert_eq!(answers.spare(0), SpareCalls::Available);
        answers.note(10, OWN_SERVER, 1_000, 60);
        assert_eq!(answers.spare(10), SpareCalls::Available);
        answers.note(15, OWN_SERVER, 999, 60);
        assert_eq!([answers.spare(20), answers.spare(60)], [SpareCalls::NoneFor { wait_s: 40 }, SpareCalls::Available]);
        assert_eq!((answers.budgets.has_hourly_limit(), answers.left(20)), (false, Some(999)));
    }

    #[test]
    fn the_hour_of_an_own_server_is_known_by_its_scaled_limit() {
        let answers = Answers::new();
        answers.note(0, Limit { calls: 7_200, minutes: 60, ..OWN_SERVER }, 300, 900);
        assert!(answers.budgets.has_hourly_limit());
        assert_eq!(answers.spare(100), SpareCalls::NoneFor { wait_s: 800 });
    }

    #[test]
    fn the_hour_of_a_known_plan_is_added_up_from_its_minutes() {
        let answers = Answers::new();
        for minute in 0..40 {
            answers.note(minute * 60, FREE_MINUTE, 5, minute * 60 + 60);
            // The answer to an earlier call arrives later.
            answers.note(minute * 60, FREE_MINUTE, 80, minute * 60 + 60);
        }
        assert!(answers.budgets.has_hourly_limit());
        assert_eq!((answers.left(2_400), answers.spare(2_400)), (Some(1_200), SpareCalls::NoneFor { wait_s: 1_200 }));
        assert_eq!((answers.left(3_600), answers.spare(3_600)), (Some(1_295), SpareCalls::Available));
    }

    #[test]
    fn a_minute_with_more_calls_left_shows_that_the_hour_has_ended() {
        let answers = Answers::new();
        answers.note(0, FREE_HOUR, 0, 3_500);
        answers.note(600, FREE_MINUTE, 99, 660);
        assert_eq!((answers.left(600), answers.spare(600)), (Some(4_999), SpareCalls::Available));
    }

    #[test]
    fn a_reported_hour_counts_until_it_ends() {
        let answers = Answers::new();
        answers.note(0, FREE_HOUR, 70, 900);
        answers.note(1, FREE_MINUTE, 60, 60);
        assert_eq!((answers.left(100), answers.spare(100)), (Some(70), SpareCalls::NoneFor { wait_s: 800 }));
        assert_eq!((answers.left(900), answers.spare(900)), (Some(4_960), SpareCalls::Available));
    }
}
