//! GitHub's rate limits. Headers report the primary ones. No header reports the limits on writes, so each process counts its own.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use reqwest::header::HeaderMap;

use crate::forge::http::budget::{Period, Window};
use crate::forge::http::rate_limit::{clock, retry_after_s};
use crate::forge::{Budget, ForgeError};

const HOUR: Duration = Duration::from_secs(3_600);
/// Calls that create content, and the time in which GitHub allows them.
const WRITES_MAX: [(u32, Duration); 2] = [(80, Duration::from_secs(60)), (500, HOUR)];
/// The wait after a secondary limit that names no time. It doubles with each further refusal.
const FIRST_WAIT_S: u64 = 60;
const DOUBLINGS_MAX: u32 = 4;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CallKind {
    Read,
    Write,
}

#[derive(Default)]
pub(super) struct Limits(Mutex<State>);

#[derive(Default)]
struct State {
    /// By GitHub's name of the resource.
    primary: BTreeMap<String, Window>,
    writes: VecDeque<Instant>,
    /// Refusals since the last write that GitHub accepted.
    refusals: u32,
}

impl Limits {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an answer that is no refusal for a rate limit.
    pub fn note(&self, now: Instant, headers: &HeaderMap, kind: CallKind) {
        let mut state = self.state();
        if let (Some(left), Some(limit), Some(lasts)) = (number(headers, "remaining"), number(headers, "limit"), window_left(headers)) {
            let resource = headers.get("x-ratelimit-resource").and_then(|value| value.to_str().ok()).unwrap_or_default();
            state.primary.insert(resource.to_owned(), Window { period: Period::Hour, budget: Budget { left, limit }, ends: now + lasts });
        }
        if kind == CallKind::Write {
            state.refusals = 0;
            state.writes.retain(|at| now.duration_since(*at) < HOUR);
            state.writes.push_back(now);
        }
    }

    /// The error for a call that GitHub has refused for a rate limit.
    pub fn refusal(&self, headers: &HeaderMap) -> ForgeError {
        let mut state = self.state();
        let retry_after_s = match window_left(headers) {
            _ if headers.contains_key("retry-after") => retry_after_s(headers),
            Some(left) if number(headers, "remaining") == Some(0) => left.as_secs() + 1,
            _ => FIRST_WAIT_S << state.refusals.min(DOUBLINGS_MAX),
        };
        state.refusals = state.refusals.saturating_add(1);
        ForgeError::RateLimited { retry_after_s }
    }

    /// The limits that count reads, too.
    pub fn primary(&self) -> Vec<Window> {
        self.state().primary.values().copied().collect()
    }

    /// The limit of which the smallest share is left.
    pub fn tightest(&self, now: Instant) -> Option<Budget> {
        let state = self.state();
        let primary = state.primary.values().filter(|window| now < window.ends).map(|window| window.budget);
        let of_writes = WRITES_MAX.into_iter().filter_map(|(limit, window)| {
            let made = state.writes.iter().filter(|at| now.duration_since(**at) < window).count() as u32;
            (made > 0).then_some(Budget { left: limit.saturating_sub(made), limit })
        });
        primary.chain(of_writes).min_by_key(|budget| u64::from(budget.left) * 1_000_000 / u64::from(budget.limit.max(1)))
    }
}

fn number(headers: &HeaderMap, name: &str) -> Option<u32> {
    headers.get(format!("x-ratelimit-{name}"))?.to_str().ok()?.trim().parse().ok()
}

/// By GitHub's own clock.
fn window_left(headers: &HeaderMap) -> Option<Duration> {
    let reset = SystemTime::UNIX_EPOCH + Duration::from_secs(number(headers, "reset")?.into());
    Some(reset.duration_since(clock(headers)?).unwrap_or_default().min(HOUR))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The window ends in 600 s.
    fn headers(resource: &str, left: &str) -> HeaderMap {
        let pairs = [
            ("date", "Wed, 21 Oct 2015 07:28:00 GMT"),
            ("x-ratelimit-reset", "1445413080"),
            ("x-ratelimit-limit", "5000"),
            ("x-ratelimit-remaining", left),
            ("x-ratelimit-resource", resource),
        ];
        pairs.into_iter().map(|(name, value)| (name.parse().expect("a name"), value.parse().expect("a value"))).collect()
    }

    #[test]
    fn the_tightest_limit_counts_until_its_window_ends() {
        let limits = Limits::default();
        let start = Instant::now();
        let after = |seconds| limits.tightest(start + Duration::from_secs(seconds)).map(|budget| (budget.left, budget.limit));
        limits.note(start, &headers("graphql", "2000"), CallKind::Read);
        for _ in 0..60 {
            limits.note(start, &headers("core", "4000"), CallKind::Write);
        }
        assert_eq!([after(0), after(60), after(600), after(3_600)], [Some((20, 80)), Some((2_000, 5_000)), Some((440, 500)), None]);
    }

    #[test]
    fn a_wait_comes_from_the_headers_or_doubles() {
        let limits = Limits::default();
        let mut named = headers("core", "0");
        named.insert("retry-after", 17.into());
        let waits = [headers("core", "9"), headers("core", "9"), headers("core", "0"), named].map(|headers| limits.refusal(&headers));
        assert_eq!(waits, [60, 120, 601, 17].map(|retry_after_s| ForgeError::RateLimited { retry_after_s }));
    }
}
