//! Reads how long the forge asks us to wait. Any of its headers may be missing.

use std::time::SystemTime;

use reqwest::header::{DATE, HeaderMap};

use crate::forge::Budget;

/// Used if no header gives a time.
const DEFAULT_S: u64 = 30;
/// Longest wait that a header can cause.
const LONGEST_S: u64 = 3_600;

/// Seconds to wait, at least 1. Dates are compared with the answer's own `Date`, so our clock does not matter.
pub fn retry_after_s(headers: &HeaderMap) -> u64 {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).map(str::trim);
    let date = |name: &str| text(name).and_then(|value| httpdate::parse_http_date(value).ok());
    let until = |at: SystemTime| {
        let left = at.duration_since(date("date")?);
        Some(left.map_or(1, |left| left.as_secs()))
    };
    let named = text("retry-after").and_then(|value| value.parse().ok());
    let seconds = named
        .or_else(|| date("retry-after").and_then(until))
        .or_else(|| {
            let epoch_s: u64 = text("ratelimit-reset")?.parse().ok()?;
            until(SystemTime::UNIX_EPOCH + std::time::Duration::from_secs(epoch_s.min(u64::from(u32::MAX))))
        })
        .unwrap_or(DEFAULT_S);
    seconds.clamp(1, LONGEST_S)
}

/// Time of the forge's clock, with which its dates are compared.
pub(crate) fn clock(headers: &HeaderMap) -> Option<SystemTime> {
    headers.get(DATE)?.to_str().ok().and_then(|value| httpdate::parse_http_date(value.trim()).ok())
}

fn number(headers: &HeaderMap, name: &str) -> Option<u32> {
    headers.get(name)?.to_str().ok()?.trim().parse().ok()
}

/// GitLab scales this header to one minute, whatever the period of the limit is.
pub(crate) fn calls_a_minute(headers: &HeaderMap) -> Option<u32> {
    number(headers, "ratelimit-limit")
}

/// What is left of the rate limit in its own period; `None` unless the forge sends two numbers.
pub(crate) fn budget(headers: &HeaderMap) -> Option<Budget> {
    let left = number(headers, "ratelimit-remaining")?;
    let limit = match number(headers, "ratelimit-observed") {
        Some(used) => used.saturating_add(left),
        None => calls_a_minute(headers)?,
    };
    Some(Budget { left, limit })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn wait(pairs: &[(&'static str, &'static str)]) -> u64 {
        let headers = pairs.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        retry_after_s(&headers)
    }

    #[test]
    fn the_rate_budget_needs_both_headers() {
        let budget_of = |pairs: &[(&'static str, &'static str)]| {
            budget(&pairs.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect())
        };
        assert_eq!(budget_of(&[("ratelimit-limit", "600"), ("ratelimit-remaining", "12")]), Some(Budget { left: 12, limit: 600 }));
        assert_eq!(budget_of(&[("ratelimit-remaining", "12")]), None);
        assert_eq!(budget_of(&[("ratelimit-limit", "many"), ("ratelimit-remaining", "12")]), None);
    }

    const NOW: (&str, &str) = ("date", "Wed, 21 Oct 2015 07:28:00 GMT"); // Epoch 1445412480.

    #[test]
    fn one_rate_limit_header_is_enough() {
        assert_eq!(wait(&[("retry-after", "17")]), 17);
        assert_eq!(wait(&[NOW, ("retry-after", "Wed, 21 Oct 2015 07:29:30 GMT")]), 90);
        assert_eq!(wait(&[NOW, ("ratelimit-reset", "1445412525")]), 45);
    }

    #[test]
    fn without_a_valid_header_the_default_wait_applies() {
        assert_eq!(wait(&[]), DEFAULT_S);
        assert_eq!(wait(&[("retry-after", "soon")]), DEFAULT_S);
        assert_eq!(wait(&[("ratelimit-reset", "1445412525")]), DEFAULT_S);
    }

    #[test]
    fn the_wait_after_a_rate_limit_has_a_minimum_and_a_maximum() {
        assert_eq!(wait(&[NOW, ("ratelimit-reset", "1445412000")]), 1);
        assert_eq!(wait(&[("retry-after", "0")]), 1);
        assert_eq!(wait(&[("retry-after", "999999")]), LONGEST_S);
        assert_eq!(wait(&[NOW, ("ratelimit-reset", "18446744073709551615")]), LONGEST_S);
    }
}
