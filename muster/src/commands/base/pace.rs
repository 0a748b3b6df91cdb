//! The pauses of a command that waits.

use std::time::Duration;

use api::pace::Awaited;
use tokio::time::Instant;

pub struct Pace {
    started: Instant,
    /// Since when the command has waited only for people.
    for_people_since: Option<Instant>,
    until: Option<Instant>,
}

impl Pace {
    pub fn until(until: Option<Instant>) -> Self {
        Self { started: Instant::now(), for_people_since: None, until }
    }

    /// The pause before the next read. The last read is at the end of the time. `None`: the time is over.
    pub fn pause(&mut self, awaited: Awaited) -> Option<Duration> {
        self.pause_at(Instant::now(), awaited)
    }

    fn pause_at(&mut self, now: Instant, awaited: Awaited) -> Option<Duration> {
        self.for_people_since = (awaited != Awaited::Machines).then(|| self.for_people_since.unwrap_or(now));
        let pause = awaited.pause(now - self.for_people_since.unwrap_or(self.started));
        match self.until {
            Some(until) if now >= until => None,
            Some(until) => Some(pause.min(until - now)),
            None => Some(pause),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Awaited::{Machines, People};
    use super::*;

    #[test]
    fn only_a_long_wait_for_people_has_long_pauses_and_the_last_read_is_at_the_timeout() {
        let started = Instant::now();
        let at = |seconds| started + Duration::from_secs(seconds);
        let mut pace = Pace { started, for_people_since: None, until: Some(at(2_000)) };
        let reads = [(0, Machines), (600, People), (900, People), (960, Machines), (965, People), (1_990, People), (2_000, People)];
        let pauses_ms = reads.map(|(second, awaited)| pace.pause_at(at(second), awaited).map(|pause| pause.as_millis()));
        assert_eq!(pauses_ms, [Some(250), Some(1_000), Some(60_000), Some(5_000), Some(1_000), Some(10_000), None]);
    }
}
