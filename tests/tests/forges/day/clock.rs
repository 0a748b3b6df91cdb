//! The time of one run. It passes like real time while a program works, and jumps when all of them only wait.

use std::time::Instant;

pub struct Clock {
    started: Instant,
    skipped_s: f64,
}

impl Clock {
    pub fn start() -> Self {
        Self { started: Instant::now(), skipped_s: 0.0 }
    }

    /// Seconds since the start of the run.
    pub fn now(&self) -> f64 {
        self.started.elapsed().as_secs_f64() + self.skipped_s
    }

    /// Does nothing if this time has passed.
    pub fn skip_to(&mut self, second: f64) {
        self.skipped_s += (second - self.now()).max(0.0);
    }
}
