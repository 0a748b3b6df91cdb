//! How long an invocation may still take.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Reserved for work that is under way at the deadline: the forge's answer, its record (a transaction ends within 8 s), our answer.
const MARGIN: Duration = Duration::from_secs(18);
/// The part of the margin for all calls to the forge together.
pub const FORGE_GRACE: Duration = Duration::from_secs(8);
/// Assumed if the runtime gives no deadline: well below every function's time-out of 60 s.
const UNKNOWN: Duration = Duration::from_secs(40);

/// The moment after which no new work begins. `deadline_ms` is the runtime's deadline as UNIX time in milliseconds. A
/// deadline in the past means that it is unknown (as under `cargo lambda watch`).
#[expect(clippy::disallowed_methods, reason = "the runtime's deadline is a wall-clock time; nothing of it is stored")]
pub fn stop_at(deadline_ms: u64) -> Instant {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let left = Duration::from_millis(deadline_ms).checked_sub(now).filter(|left| !left.is_zero());
    Instant::now() + left.map_or(UNKNOWN, |left| left.saturating_sub(MARGIN))
}
