//! Waits for a state instead of a time. The deadline only ends a test that would never end.

use std::future::Future;
use std::time::{Duration, Instant};

/// Much longer than any state takes on a slow machine.
pub const DEADLINE: Duration = Duration::from_secs(90);
/// The pause between two looks grows with the wait, so that the looks leave the processor to the awaited work.
const SHORTEST_PAUSE: Duration = Duration::from_millis(2);
const LONGEST_PAUSE: Duration = Duration::from_millis(50);

/// Repeats `look` until it returns a value.
///
/// # Panics
/// When the deadline passes, with the name of the awaited state.
pub async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(found) = look().await {
            return found;
        }
        assert!(started.elapsed() < DEADLINE, "{what} did not happen within {} s", DEADLINE.as_secs());
        tokio::time::sleep((started.elapsed() / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
    }
}

/// Waits for work that must end by itself.
///
/// # Panics
/// When the deadline passes, with the name of the awaited work.
pub async fn within<T>(what: &str, doing: impl Future<Output = T>) -> T {
    match tokio::time::timeout(DEADLINE, doing).await {
        Ok(done) => done,
        Err(_) => panic!("{what} did not happen within {} s", DEADLINE.as_secs()),
    }
}
