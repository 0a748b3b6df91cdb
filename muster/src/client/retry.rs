//! When a command sends a failed call again.

use std::time::Duration;

use orders::{ORDERS_PATH, READS_PATH};
use reqwest::{Method, StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{BATCH_PATH, Call};

pub const FIRST_PAUSE: Duration = Duration::from_millis(300);
/// Limit for all tries of one call together.
pub const PATIENCE: Duration = Duration::from_secs(30);
/// The jobs of a large matrix read at the same moment, and take turns in a few sandboxes.
const THROTTLED_JOB_PATIENCE: Duration = Duration::from_secs(120);
const THROTTLED_PAUSE_MAX: Duration = Duration::from_secs(2);

/// Why another try can succeed, with the pause that the server has asked for.
#[derive(Debug, Clone, Copy)]
pub enum Retry {
    /// The call has done nothing.
    Throttled(Duration),
    /// The call may have been carried out, but a second one does no harm.
    Failed(Duration),
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Order {
    action: String,
    dry_run: bool,
}

impl Order {
    /// A second `resume` is not safe: it could end a pause that an audit has ordered meanwhile.
    fn is_safe_twice(&self) -> bool {
        self.dry_run || self.action == "pause" || ops::ACTIONS.contains(&(self.action.as_str(), ops::Kind::Reads))
    }
}

impl Call<'_> {
    /// Whether a second identical call changes nothing more.
    pub(super) fn is_repeatable(&self) -> bool {
        self.key.is_some() || self.method != Method::POST || self.path == BATCH_PATH
    }

    fn order(&self) -> Option<Order> {
        if [ORDERS_PATH, READS_PATH].contains(&self.path.as_str()) { Order::deserialize(self.body?).ok() } else { None }
    }
}

impl Retry {
    /// `None`: this answer is final.
    pub fn after(call: &Call<'_>, status: StatusCode, answer: &Value, asked_pause: Duration) -> Option<Self> {
        if status == StatusCode::TOO_MANY_REQUESTS || is_throttled(answer) {
            return Some(Self::Throttled(asked_pause));
        }
        let is_safe = if is_gateway_error(answer) {
            call.is_repeatable() || call.order().is_some_and(|order| order.is_safe_twice())
        } else {
            call.is_repeatable() && matches!(status.as_u16(), 502..=504)
        };
        is_safe.then_some(Self::Failed(asked_pause))
    }

    /// The pause before the next try, after `pauses` earlier ones. `None`: the time for the call is over.
    pub fn pause(self, call: &Call<'_>, pauses: u32, elapsed: Duration) -> Option<Duration> {
        let doubled = FIRST_PAUSE.saturating_mul(2_u32.saturating_pow(pauses));
        let (pause, patience) = match self {
            Self::Failed(asked) => (doubled.max(asked), PATIENCE),
            Self::Throttled(asked) => {
                let patience = if call.path == READS_PATH { THROTTLED_JOB_PATIENCE } else { PATIENCE };
                // With equal pauses, callers that were refused together would return together.
                (doubled.min(THROTTLED_PAUSE_MAX).mul_f64(rand::random_range(0.5..1.0)).max(asked), patience)
            }
        };
        (elapsed.saturating_add(pause) <= patience).then_some(pause)
    }
}

/// Whether API Gateway says that all sandboxes of a function are busy. It gives the same answer after 30 s, but no function behind it runs so long.
pub fn is_throttled(answer: &Value) -> bool {
    *answer == json!({ "message": "Service Unavailable" })
}

/// Whether API Gateway has no answer of the function: Lambda is restoring it after idle weeks, or it has crashed.
pub fn is_gateway_error(answer: &Value) -> bool {
    *answer == json!({ "message": "Internal Server Error" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttled_callers_return_soon_and_at_different_times() {
        let pause = |path: &str, elapsed_s| Retry::Throttled(Duration::ZERO).pause(&Call::get(path), 100, Duration::from_secs(elapsed_s));
        let pauses: Vec<Duration> = (0..50).map(|_| pause(READS_PATH, 100).expect("a job still waits")).collect();
        assert!(pauses.iter().all(|pause| *pause <= THROTTLED_PAUSE_MAX) && pauses.iter().any(|pause| *pause != pauses[0]));
        assert_eq!([pause(ORDERS_PATH, 30), pause(READS_PATH, 120)], [None; 2]);
    }
}
