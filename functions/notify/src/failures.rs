//! Remembers how a receiver has failed, and decides whether it gets another call.
//!
//! One failed call does not show whether the event or the receiver is at fault. So a few more events are tried, and the rest waits for
//! the next sweep. There each of them gets its first call, unless the calls take long. This memory only saves calls and orders them: a
//! process that has lost it loses no event.

use std::collections::{HashSet, VecDeque};
use std::time::{Duration, Instant};

use adapters::outbound::Undelivered;

/// After this many failed calls in a row, the receiver counts as down.
const IN_A_ROW_MAX: u32 = 3;
/// A count of failed calls ends after this time, or with the next sweep. A function behind a queue sees no sweeps.
const COUNTED_FOR: Duration = Duration::from_secs(60);
/// After a call has reached its time limit, work that is in a hurry does not call the receiver for this time.
const SILENT_FOR: Duration = Duration::from_secs(30);
const REMEMBERED_EVENTS_MAX: usize = 10_000;

/// Whether the receiver has refused the events of a message before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Try {
    First,
    /// A first try that has already waited once, because the receiver counted as down.
    Overdue,
    Repeated,
}

#[derive(Debug, Default)]
pub struct Failures {
    in_a_row: Option<InARow>,
    /// The deadline of the last sweep, which tells it from the next one.
    sweep: Option<Instant>,
    /// When a first try has last reached its time limit, and the error.
    silence: Option<(Instant, String)>,
    /// Ids of the refused events. The one that was tried last is at the end.
    refused: VecDeque<String>,
    /// Ids of the events whose first try is overdue.
    overdue: HashSet<String>,
}

/// The failed calls since the last success.
#[derive(Debug)]
struct InARow {
    /// Start of the first call.
    since: Instant,
    all: u32,
    first_tries: u32,
    /// The first tries that took long, or at which the receiver asked for a wait.
    slow_first_tries: u32,
    last_error: String,
}

impl Failures {
    /// Each sweep has its own few calls.
    pub fn note_sweep(&mut self, deadline: Instant) {
        if self.sweep != Some(deadline) {
            self.sweep = Some(deadline);
            self.in_a_row = None;
        }
    }

    /// Why a message must wait, if the receiver counts as down. Only first tries can stop a first try. So events that the receiver
    /// always refuses do not delay new ones. Only slow ones can stop it twice, so it does not wait behind a hundred quick refusals.
    pub fn reason_to_wait(&mut self, next: Try, now: Instant) -> Option<Undelivered> {
        self.in_a_row.take_if(|count| now >= count.since + COUNTED_FOR);
        let count = self.in_a_row.as_ref()?;

        let failed = match next {
            Try::First => count.first_tries,
            Try::Overdue => count.slow_first_tries,
            Try::Repeated => count.all,
        };
        if failed < IN_A_ROW_MAX {
            return None;
        }
        Some(not_sent(&count.last_error, count.since + COUNTED_FOR - now))
    }

    /// Why work that is in a hurry should not wait for the limit of another call.
    pub fn silence(&self, now: Instant) -> Option<Undelivered> {
        let (since, error) = self.silence.as_ref()?;
        let end = *since + SILENT_FOR;
        (now < end).then(|| not_sent(error, end - now))
    }

    /// The place of an event among the refused ones. The one that has waited longest for another try has the lowest.
    pub fn place_of(&self, id: &str) -> Option<usize> {
        self.refused.iter().position(|refused| refused == id)
    }

    /// The try of a message that the receiver has not refused.
    pub fn first_try_of(&self, ids: &[&str]) -> Try {
        if ids.iter().any(|id| self.overdue.contains(*id)) { Try::Overdue } else { Try::First }
    }

    /// Whether a first try was slow since the last success. Then only a few calls are left.
    pub fn is_slow(&self) -> bool {
        self.in_a_row.as_ref().is_some_and(|count| count.slow_first_tries > 0)
    }

    pub fn note_not_sent(&mut self, ids: &[&str]) {
        // Another process may have sent some of them since.
        if self.overdue.len() >= REMEMBERED_EVENTS_MAX {
            self.overdue.clear();
        }
        self.overdue.extend(ids.iter().map(|id| (*id).to_owned()));
    }

    pub fn note_accepted(&mut self, ids: &[&str]) {
        self.in_a_row = None;
        self.silence = None;
        self.forget(ids);
    }

    pub fn note_refused(&mut self, ids: &[&str]) {
        self.forget(ids);
        self.refused.extend(ids.iter().map(|id| (*id).to_owned()));

        let surplus = self.refused.len().saturating_sub(REMEMBERED_EVENTS_MAX);
        self.refused.drain(..surplus);
    }

    /// Counts a call that has failed as if the receiver were down.
    pub fn count(&mut self, failed: Try, begun: Instant, error: &str) {
        let count =
            self.in_a_row.get_or_insert(InARow { since: begun, all: 0, first_tries: 0, slow_first_tries: 0, last_error: String::new() });
        count.all += 1;
        if failed != Try::Repeated {
            count.first_tries += 1;
        }
        error.clone_into(&mut count.last_error);
    }

    /// As [`count`](Self::count), for a call that has cost much time.
    pub fn count_slow(&mut self, failed: Try, begun: Instant, error: &str) {
        self.count(failed, begun, error);
        if let Some(count) = &mut self.in_a_row
            && failed != Try::Repeated
        {
            count.slow_first_tries += 1;
        }
    }

    /// No event can be the cause, so no other one is tried.
    pub fn note_unreachable(&mut self, now: Instant, error: &str) -> Undelivered {
        self.in_a_row = Some(InARow {
            since: now,
            all: IN_A_ROW_MAX,
            first_tries: IN_A_ROW_MAX,
            slow_first_tries: IN_A_ROW_MAX,
            last_error: error.to_owned(),
        });
        not_sent(error, COUNTED_FOR)
    }

    pub fn note_silence(&mut self, now: Instant, error: &str) {
        self.silence = Some((now, error.to_owned()));
    }

    fn forget(&mut self, ids: &[&str]) {
        self.refused.retain(|refused| !ids.contains(&refused.as_str()));
        for id in ids {
            self.overdue.remove(*id);
        }
    }
}

fn not_sent(error: &str, wait: Duration) -> Undelivered {
    Undelivered::NotSent { why: format!("not sent, because {error}"), wait }
}
