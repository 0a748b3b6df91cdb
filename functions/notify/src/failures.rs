//! Remembers how a receiver has failed, and decides whether it gets another call.
//!
//! A failed call does not show whether the event or the receiver is at fault. So it stops no other event: each event has its own pause,
//! which is as long as it has been failing. An answer that shows a working receiver ends all pauses. To get such an answer soon, a few
//! calls of each sweep ignore them.
//!
//! This memory only saves calls and orders them: a process that has lost it loses no event.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use adapters::outbound::Undelivered;

/// After this many failed calls in a row, the receiver counts as down, and the pauses apply.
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
    /// By the id of the event.
    failed: HashMap<String, Failed>,
    turns: u64,
    /// When the receiver has last shown that it works.
    worked_at: Option<Instant>,
    in_a_row: Option<InARow>,
    last_error: String,
    /// Of the call that has ended last.
    pub delay: Option<Delay>,
    /// The deadline of the last sweep, which tells it from the next one.
    sweep: Option<Instant>,
    /// When the first call of an event has last reached its time limit, and the error.
    silence: Option<(Instant, String)>,
}

/// The failed calls of one event.
#[derive(Debug)]
struct Failed {
    first: Instant,
    last: Instant,
    turn: u64,
}

/// The calls that have begun since the receiver has worked.
#[derive(Debug)]
struct InARow {
    since: Instant,
    calls: u32,
    is_unreachable: bool,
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

    /// Counts a call with these events, or says why they must wait.
    pub fn begin_call(&mut self, ids: &[&str], now: Instant) -> Result<(), Undelivered> {
        self.in_a_row.take_if(|count| now >= count.since + COUNTED_FOR);
        let must_pause = self.is_down() && ids.iter().all(|id| self.has_pause(id, now));

        let count = self.in_a_row.get_or_insert(InARow { since: now, calls: 0, is_unreachable: false });
        if must_pause || count.is_unreachable {
            return Err(not_sent(&self.last_error, count.since + COUNTED_FOR - now));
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
        self.failed.get(id).map(|failed| failed.turn)
    }

    pub fn note_working(&mut self, now: Instant) {
        self.worked_at = Some(now);
        self.in_a_row = None;
        self.silence = None;
    }

    pub fn forget(&mut self, ids: &[&str]) {
        for id in ids {
            self.failed.remove(*id);
        }
    }

    pub fn note_failed(&mut self, ids: &[&str], now: Instant, error: &str) {
        // Another process may have sent some of them since.
        if self.failed.len() >= REMEMBERED_EVENTS_MAX {
            self.failed.clear();
        }

        self.turns += 1;
        for id in ids {
            let first = self.failed.get(*id).map_or(now, |failed| failed.first);
            self.failed.insert((*id).to_owned(), Failed { first, last: now, turn: self.turns });
        }
        error.clone_into(&mut self.last_error);
    }

    /// No event can be the cause, so no other one is tried.
    pub fn note_unreachable(&mut self, now: Instant, error: &str) -> Undelivered {
        self.in_a_row = Some(InARow { since: now, calls: IN_A_ROW_MAX, is_unreachable: true });
        error.clone_into(&mut self.last_error);
        not_sent(error, COUNTED_FOR)
    }

    pub fn note_silence(&mut self, now: Instant, error: &str) {
        self.silence = Some((now, error.to_owned()));
    }

    fn has_pause(&self, id: &str, now: Instant) -> bool {
        let Some(Failed { first, last, .. }) = self.failed.get(id) else { return false };
        let failing_since = self.worked_at.map_or(*first, |worked_at| worked_at.max(*first));
        now < *last + last.saturating_duration_since(failing_since)
    }
}

fn not_sent(error: &str, wait: Duration) -> Undelivered {
    Undelivered::NotSent { why: format!("not sent, because {error}"), wait }
}
