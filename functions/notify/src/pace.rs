//! Decides when the next message may be posted.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The source of time, which a test replaces.
pub trait Clock: Sync {
    fn now(&self) -> Instant;

    fn sleep_until(&self, end: Instant) -> impl Future<Output = ()> + Send;

    /// Ends when the call that begins now has reached this limit.
    fn time_out(&self, limit: Duration) -> impl Future<Output = ()> + Send {
        tokio::time::sleep(limit)
    }
}

#[derive(Debug)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Instant {
        Instant::now()
    }

    async fn sleep_until(&self, end: Instant) {
        tokio::time::sleep_until(end.into()).await;
    }
}

/// All tasks of a process that post to the receiver share one.
#[derive(Debug)]
pub struct Pace<C> {
    clock: C,
    /// Shortest time between two messages.
    gap: Duration,
    next: Mutex<Instant>,
}

impl<C: Clock> Pace<C> {
    pub fn new(clock: C, gap: Duration) -> Self {
        Self { next: Mutex::new(clock.now()), clock, gap }
    }

    pub fn clock(&self) -> &C {
        &self.clock
    }

    /// Time until the next message may be posted.
    pub fn wait(&self) -> Duration {
        self.next().saturating_duration_since(self.clock.now())
    }

    /// Waits until the caller may post one message. Returns `false` at once if that is not before `stop_at`.
    pub async fn take_turn(&self, stop_at: Instant) -> bool {
        loop {
            let wait_until = {
                let mut next = self.next();
                let now = self.clock.now();
                if now.max(*next) >= stop_at {
                    return false;
                }
                if now >= *next {
                    *next = now + self.gap;
                    return true;
                }
                *next
            };
            self.clock.sleep_until(wait_until).await;
        }
    }

    /// Notes an answer of the receiver, and the wait that it asks for. The gap begins again, because the message may have arrived late.
    pub fn answered(&self, wait: Duration) {
        let mut next = self.next();
        *next = (*next).max(self.clock.now() + wait.max(self.gap));
    }

    fn next(&self) -> MutexGuard<'_, Instant> {
        self.next.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
