//! One circuit for all calls of a process. If the forge asks us to wait, or is down, all calls stop at once. The
//! processes share this state through the database.
//!
//! Otherwise a sweep over many batches would call an unavailable forge for each of them, 15 s at a time. It would also use up a rate limit
//! that other functions need.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use model::state::ForgeState;

use crate::forge::{ForgeCondition, ForgeError};

/// After this many consecutive calls with an unknown effect, the forge counts as down.
const FAILURES_MAX: u32 = 8;
/// Longest hold. After it, one call finds out whether the forge still asks us to wait; its limits count by the minute.
pub(super) const HOLD_MAX: Duration = Duration::from_secs(600);
/// While the forge is down, one call in this time finds out whether it is back.
const PAUSE: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(crate) struct Circuit(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    failures: u32,
    /// What an answer to this process has caused.
    own: Option<Hold>,
    /// What another process has stored. It is never passed on: seconds are rounded up, so a hold that went back and forth would not end.
    heeded: Option<Hold>,
}

impl State {
    fn running_hold(&self, now: Instant) -> Option<&Hold> {
        self.own.iter().chain(&self.heeded).filter(|hold| now < hold.until).max_by_key(|hold| hold.until)
    }
}

#[derive(Debug, Clone)]
struct Hold {
    until: Instant,
    why: Why,
    /// The answer that caused this state.
    detail: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Why {
    Limited,
    Down,
}

impl Circuit {
    /// # Errors
    /// The last error, while another call would be useless.
    pub fn admit(&self, now: Instant) -> Result<(), ForgeError> {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(hold) = state.running_hold(now) else { return Ok(()) };
        let left_s = hold.left_s(now);
        Err(match hold.why {
            Why::Limited => ForgeError::RateLimited { retry_after_s: left_s },
            Why::Down => ForgeError::unreachable(format!(
                "Muster did not call it, because {FAILURES_MAX} calls in a row failed; the next try is in {left_s} s"
            )),
        })
    }

    /// Seconds until [`admit`](Self::admit) lets calls pass again.
    pub fn wait_s(&self, now: Instant) -> u64 {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.running_hold(now).map_or(0, |hold| hold.left_s(now))
    }

    /// Records the result of a call.
    pub fn note(&self, now: Instant, error: Option<&ForgeError>) {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match error {
            Some(ForgeError::RateLimited { retry_after_s }) => {
                state.failures = 0;
                let until = now + Duration::from_secs(*retry_after_s).min(HOLD_MAX);
                let detail = format!("it limits the rate of calls, and asked Muster to wait {retry_after_s} s");
                state.own = Some(Hold { until, why: Why::Limited, detail });
                tracing::warn!(event = "forge_circuit", state = "limited", for_s = retry_after_s);
            }
            Some(ForgeError::Unreachable { detail, .. }) => {
                state.failures = state.failures.saturating_add(1);
                if state.failures >= FAILURES_MAX {
                    let detail = format!("{} calls in a row failed, the last with: {detail}", state.failures);
                    tracing::error!(event = "forge_circuit", state = "down", for_s = PAUSE.as_secs(), detail);
                    state.own = Some(Hold { until: now + PAUSE, why: Why::Down, detail });
                }
            }
            _ => {
                if state.own.is_some() || state.heeded.is_some() {
                    tracing::info!(event = "forge_circuit", state = "closed");
                }
                *state = State::default();
            }
        }
    }

    /// The state for other processes. An expired hold still counts until a call has shown that it is over.
    pub fn condition(&self, now: Instant) -> ForgeCondition {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(hold) = state.own.as_ref() else { return ForgeCondition::default() };
        let open = match hold.why {
            Why::Limited => ForgeState::Limited,
            Why::Down => ForgeState::Down,
        };
        ForgeCondition { state: open, hold_s: hold.left_s(now), detail: Some(hold.detail.clone()), budget: None }
    }

    /// Takes over the hold of another process, unless a hold here is longer.
    pub fn heed(&self, now: Instant, known: &ForgeCondition) {
        let why = match known.state {
            ForgeState::Closed => return,
            ForgeState::Limited => Why::Limited,
            ForgeState::Down => Why::Down,
        };
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let until = now + Duration::from_secs(known.hold_s).min(HOLD_MAX);
        if state.running_hold(now).is_some_and(|hold| hold.until >= until) {
            return;
        }
        if why == Why::Down {
            // After this hold, one more failure is enough to hold again, as in the process that found the forge down.
            state.failures = state.failures.max(FAILURES_MAX - 1);
        }
        state.heeded = Some(Hold { until, why, detail: known.detail.clone().unwrap_or_default() });
    }
}

impl Hold {
    fn left_s(&self, now: Instant) -> u64 {
        self.until.saturating_duration_since(now).as_secs_f64().ceil() as u64
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn unreachable() -> ForgeError {
        ForgeError::unreachable("refused".into())
    }

    #[test]
    fn a_rate_limit_stops_all_calls_until_it_ends() {
        let circuit = Circuit::default();
        let start = Instant::now();
        assert_eq!(circuit.admit(start), Ok(()));
        circuit.note(start, Some(&ForgeError::RateLimited { retry_after_s: 17 }));
        let later = start + Duration::from_millis(5_500);
        assert_eq!(circuit.admit(later), Err(ForgeError::RateLimited { retry_after_s: 12 }));
        assert_eq!(circuit.admit(start + Duration::from_secs(17)), Ok(()));
    }

    #[test]
    fn repeated_failures_stop_the_calls_for_a_pause() {
        let circuit = Circuit::default();
        let start = Instant::now();
        for _ in 1..FAILURES_MAX {
            circuit.note(start, Some(&unreachable()));
            assert_eq!(circuit.admit(start), Ok(()));
        }
        circuit.note(start, Some(&unreachable()));
        assert!(matches!(circuit.admit(start), Err(ForgeError::Unreachable { detail, .. }) if detail.contains("did not call")));
        let over = start + PAUSE;
        assert_eq!(circuit.admit(over), Ok(()));
        circuit.note(over, Some(&unreachable()));
        assert!(circuit.admit(over).is_err(), "one more failure is enough now");
        circuit.note(over + PAUSE, None);
        assert_eq!(circuit.admit(over + PAUSE), Ok(()));
        circuit.note(over + PAUSE, Some(&unreachable()));
        assert_eq!(circuit.admit(over + PAUSE), Ok(()), "an answer restarts the count");
    }

    #[test]
    fn a_process_applies_the_rate_limit_that_another_received() {
        let circuit = Circuit::default();
        let other = Circuit::default();
        let now = Instant::now();
        assert_eq!(circuit.condition(now), ForgeCondition::default());
        circuit.note(now, Some(&ForgeError::RateLimited { retry_after_s: 17 }));
        let limited = circuit.condition(now);
        assert_eq!((limited.state, limited.hold_s), (ForgeState::Limited, 17));
        other.heed(now, &limited);
        assert_eq!(other.admit(now), Err(ForgeError::RateLimited { retry_after_s: 17 }));
        // A shorter hold does not end a longer one.
        other.heed(now, &ForgeCondition { hold_s: 3, ..limited });
        assert_eq!(other.admit(now + Duration::from_secs(5)), Err(ForgeError::RateLimited { retry_after_s: 12 }));
        assert_eq!(other.admit(now + Duration::from_secs(17)), Ok(()));
    }

    #[test]
    fn a_hold_ends_although_processes_tell_each_other_of_it_all_the_time() {
        let circuits = [Circuit::default(), Circuit::default()];
        let start = Instant::now();
        circuits[0].note(start, Some(&ForgeError::RateLimited { retry_after_s: 2 }));

        for tenths in 0..40 {
            let now = start + Duration::from_millis(100 * tenths);
            circuits[1].heed(now, &circuits[0].condition(now));
            circuits[0].heed(now, &circuits[1].condition(now));
        }

        let later = start + Duration::from_secs(4);
        assert_eq!(circuits.map(|circuit| circuit.admit(later)), [Ok(()), Ok(())]);
    }

    #[test]
    fn one_failure_after_a_shared_pause_stops_the_calls_again() {
        let circuit = Circuit::default();
        let now = Instant::now();
        circuit.heed(now, &ForgeCondition { state: ForgeState::Down, hold_s: 10, ..ForgeCondition::default() });
        assert!(circuit.admit(now).is_err());
        let over = now + Duration::from_secs(10);
        assert_eq!(circuit.admit(over), Ok(()));
        circuit.note(over, Some(&unreachable()));
        assert!(circuit.admit(over).is_err());
    }

    #[test]
    fn an_error_response_shows_that_the_forge_is_reachable() {
        let circuit = Circuit::default();
        let now = Instant::now();
        for _ in 0..2 * FAILURES_MAX {
            circuit.note(now, Some(&unreachable()));
            circuit.note(now, Some(&ForgeError::Unauthorized { status: Some(401), detail: "401".into(), needs: "" }));
        }
        assert_eq!(circuit.admit(now), Ok(()));
    }
}
