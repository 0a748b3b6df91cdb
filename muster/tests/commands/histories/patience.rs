//! Limits a wait by the number of Muster's sweeps, so that a slow machine gets more time.

use std::time::{Duration, Instant};

use crate::histories::installation::Installation;
use crate::histories::judge::{Verdict, fault};
use crate::histories::number_of;

/// Even with a sweep in each second, this outlasts a lease and an uncertain merge.
const SWEEPS: u64 = 150;
/// Most waits are shorter, and need not ask for the number of sweeps.
const COUNTS_AFTER: Duration = Duration::from_secs(5);
/// Only for a server that does not sweep any more.
const LIMIT: Duration = Duration::from_secs(900);
/// The pause grows with the wait, so that the looks leave the processor to the awaited work.
const SHORTEST_PAUSE: Duration = Duration::from_millis(80);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

pub struct Patience {
    begun: Instant,
    first_sweep: Option<u64>,
}

impl Patience {
    pub fn new() -> Self {
        Self { begun: Instant::now(), first_sweep: None }
    }

    /// Pauses before the next look. If Muster has had enough time, the wait ends with this fault.
    pub async fn wait(&mut self, muster: &Installation, rule: &'static str, details: &str) -> Verdict {
        let waited = self.begun.elapsed();
        if waited > COUNTS_AFTER {
            muster.end_pauses_of_reader().await;
            let sweeps = muster.sweeps().await;
            if sweeps - *self.first_sweep.get_or_insert(sweeps) > number_of("PATIENCE", SWEEPS) || waited > LIMIT {
                return fault(rule, details);
            }
        }
        tokio::time::sleep((waited / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        Ok(())
    }
}
