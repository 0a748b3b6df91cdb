//! Remembers how a receiver has failed, and decides whether it gets another call.
//!
//! A failed call does not show whether the event or the receiver is at fault. So it stops no other event. Only a receiver that accepts no
//! connection is left alone.
//!
//! This memory only saves calls and orders them: a process that has lost it loses no event.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use adapters::outbound::Undelivered;

/// After this many failed calls in a row, the receiver counts as down.
const IN_A_ROW_MAX: u32 = 3;
/// A count of failed calls ends after this time, or with the next sweep. A function behind a queue sees no sweeps.
const COUNTED_FOR: Duration = Duration::from_secs(60);
/// After a call has reached its time limit, work that is in a hurry does not call the receiver for this time.
const SILENT_FOR: Duration = Duration::from_secs(30);
const REMEMBERED_EVENTS_MAX: usize = 100_000;

/// Why a call has cost much time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delay {
    NoAnswer,
    AskedToWait,
}

#[derive(Debug, Default)]
pub struct Failures {
    /// The turn of each event that has failed, by its id.
    failed: HashMap<String, u64>,
    turns: u64,
    in_a_row: Option<InARow>,
    /// Of the call that has ended last.
    pub delay: Option<Delay>,
    /// The deadline of the last sweep, which tells it from the next one.
    sweep: Option<Instant>,
    /// When the first call of an event has last reached its time limit, and the error.
    silence: Option<(Instant, String)>,
}

/// The calls that have begun since the receiver has worked.
#[derive(Debug)]
struct InARow {
    since: Instant,
    calls: u32,
    /// The error, if the receiver has accepted no connection.
    unreachable: Option<String>,
}

impl Failures {
    /// Each sweep begins as if the receiver were back.
    pub fn note_sweep(&mut self, deadline: Instant) {
        if self.sweep != Some(deadline) {
            self.sweep = Some(deadline);
            self.in_a_row = None;
            self.delay = None;
        }
    }

    /// Counts a call, or says why it must wait.
    pub fn begin_call(&mut self, now: Instant) -> Result<(), Undelivered> {
        self.in_a_row.take_if(|count| now >= count.since + COUNTED_FOR);

        let count = self.in_a_row.get_or_insert(InARow { since: now, calls: 0, unreachable: None });
        if let Some(error) = &count.unreachable {
            return Err(not_sent(error, count.since + COUNTED_FOR - now));
        }
        count.calls += 1;
        Ok(())
    }

    pub fn calls_in_a_row(&self) -> u32 {
        self.in_a_row.as_ref().map_or(0, |count| count.calls)
    }

    pub fn is_down(&self) -> bool {
        self.calls_in_a_row() >= IN_A_ROW_MAX
    }

    /// Why work that is in a hurry should not wait for the limit of another call.
    pub fn silence(&self, now: Instant) -> Option<Undelivered> {
        let (since, error) = self.silence.as_ref()?;
        let end = *since + SILENT_FOR;
        (now < end).then(|| not_sent(error, end - now))
    }

    /// The event that has waited longest for another call has the lowest turn. `None`: it has not failed.
    pub fn turn_of(&self, id: &str) -> Option<u64> {
        self.failed.get(id).copied()
    }

    pub fn note_working(&mut self) {
        self.in_a_row = None;
        self.silence = None;
    }

    pub fn forget(&mut self, ids: &[&str]) {
        for id in ids {
            self.failed.remove(*id);
        }
    }

    pub fn note_failed(&mut self, ids: &[&str]) {
        // Another process may have sent some of them since.
        if self.failed.len() >= REMEMBERED_EVENTS_MAX {
            self.failed.clear();
        }

        self.turns += 1;
        for id in ids {
            self.failed.insert((*id).to_owned(), self.turns);
        }
    }

    /// No event can be the cause, so no other one is tried.
    pub fn note_unreachable(&mut self, now: Instant, error: &str) -> Undelivered {
        self.in_a_row = Some(InARow { since: now, calls: IN_A_ROW_MAX, unreachable: Some(error.to_owned()) });
        not_sent(error, COUNTED_FOR)
    }

    pub fn note_silence(&mut self, now: Instant, error: &str) {
        self.silence = Some((now, error.to_owned()));
    }
}

fn not_sent(error: &str, wait: Duration) -> Undelivered {
    Undelivered::NotSent { why: format!("not sent, because {error}"), wait }
}
