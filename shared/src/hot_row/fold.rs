//! The verdicts on a counter's operations: a pure function of the row and their order.

use model::rows::FromRow;
use serde::{Deserialize, Serialize};

/// The row as read under its lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, FromRow)]
pub struct Counter {
    pub value: i64,
    pub low: i64,
    pub high: i64,
    /// Number of applied operations, which is also the last sequence number.
    pub sequence: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// `sequence` counts the applied operations of the counter from 1; `after` is its value with this one.
    Applied { sequence: u64, after: i64 },
    /// The value would be below `low`.
    TooLow,
    /// The value would be above `high`.
    TooHigh,
    /// Its id was used before, with another number or for another counter; nothing was changed.
    IdReused,
    /// There is no such counter.
    NoCounter,
}

impl Counter {
    /// Applies one operation. A refused operation changes nothing and does not stop later operations.
    pub(super) fn decide(&mut self, delta: i64) -> Verdict {
        let after = match self.value.checked_add(delta) {
            Some(after) if after < self.low => return Verdict::TooLow,
            Some(after) if after > self.high => return Verdict::TooHigh,
            Some(after) => after,
            None if delta < 0 => return Verdict::TooLow,
            None => return Verdict::TooHigh,
        };
        self.value = after;
        self.sequence += 1;
        Verdict::Applied { sequence: self.sequence, after }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fold(base: Counter, deltas: &[i64]) -> (Counter, Vec<Verdict>) {
        let mut counter = base;
        let verdicts = deltas.iter().map(|delta| counter.decide(*delta)).collect();
        (counter, verdicts)
    }

    const SEATS: Counter = Counter { value: 2, low: 0, high: 3, sequence: 7 };

    /// All sequences of `length` of these deltas.
    fn sequences(length: u32) -> impl Iterator<Item = Vec<i64>> {
        const DELTAS: [i64; 5] = [-3, -1, 0, 1, 2];
        (0..5usize.pow(length)).map(move |n| (0..length).map(|at| DELTAS[n / 5usize.pow(at) % 5]).collect())
    }

    #[test]
    fn the_results_do_not_depend_on_the_grouping() {
        for deltas in (0..=5).flat_map(sequences) {
            let whole = fold(SEATS, &deltas);
            for first in 0..=deltas.len() {
                for second in first..=deltas.len() {
                    let (counter, mut verdicts) = fold(SEATS, &deltas[..first]);
                    let (counter, more) = fold(counter, &deltas[first..second]);
                    verdicts.extend(more);
                    let (counter, more) = fold(counter, &deltas[second..]);
                    verdicts.extend(more);
                    assert_eq!((counter, verdicts), whole, "{deltas:?} in groups up to {first} and {second}");
                }
            }
        }
    }

    #[test]
    fn applied_changes_stay_in_bounds_and_have_no_gap() {
        for deltas in (0..=6).flat_map(sequences) {
            let (counter, verdicts) = fold(SEATS, &deltas);
            let mut value = SEATS.value;
            let mut sequence = SEATS.sequence;
            for (delta, verdict) in deltas.iter().zip(&verdicts) {
                match *verdict {
                    Verdict::Applied { sequence: given, after } => {
                        assert_eq!((given, after), (sequence + 1, value + delta), "{deltas:?}");
                        assert!((SEATS.low..=SEATS.high).contains(&after), "{deltas:?}");
                        value = after;
                        sequence = given;
                    }
                    Verdict::TooLow => assert!(value + delta < SEATS.low, "{deltas:?}"),
                    Verdict::TooHigh => assert!(value + delta > SEATS.high, "{deltas:?}"),
                    other => panic!("{other:?}: {deltas:?}"),
                }
            }
            assert_eq!((counter.value, counter.sequence, verdicts.len()), (value, sequence, deltas.len()), "{deltas:?}");
        }
    }

    #[test]
    fn a_number_overflow_counts_as_out_of_bounds() {
        let widest = Counter { value: 1, low: i64::MIN, high: i64::MAX, sequence: 0 };
        assert_eq!(fold(widest, &[i64::MAX]).1, [Verdict::TooHigh]);
        assert_eq!(fold(Counter { value: -1, ..widest }, &[i64::MIN]).1, [Verdict::TooLow]);
    }
}
