//! Percentiles, medians, and numbers in a readable form.

use serde_json::{Value, json};

/// Nearest rank; 0 for an empty list. `sorted` ascends.
#[must_use]
pub fn percentile(sorted: &[u32], percent: f64) -> u32 {
    let rank = (percent / 100.0 * sorted.len() as f64).ceil() as usize;
    sorted.get(rank.clamp(1, sorted.len().max(1)) - 1).copied().unwrap_or(0)
}

/// Median and range of a few rounds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Spread {
    pub median: f64,
    pub min: f64,
    pub max: f64,
}

impl Spread {
    /// `None` for an empty list.
    #[must_use]
    pub fn of(values: impl IntoIterator<Item = f64>) -> Option<Self> {
        let mut values: Vec<f64> = values.into_iter().collect();
        values.sort_by(f64::total_cmp);
        let min = *values.first()?;
        let max = *values.last()?;
        let middle = values.len() / 2;
        let median = if values.len() % 2 == 1 { values[middle] } else { f64::midpoint(values[middle - 1], values[middle]) };
        Some(Self { median, min, max })
    }

    #[must_use]
    pub fn json(&self) -> Value {
        json!({ "median": rounded(self.median), "min": rounded(self.min), "max": rounded(self.max) })
    }

    /// `median (min–max)`.
    #[must_use]
    pub fn text(&self) -> String {
        format!("{} ({}–{})", short(self.median), short(self.min), short(self.max))
    }
}

/// With two digits after the point, for JSON.
#[must_use]
pub fn rounded(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// Three significant digits, or all digits before the point, with separators: `0.94`, `7.21`, `80.1`, `23,561`.
#[must_use]
pub fn short(value: f64) -> String {
    match value {
        small if small < 10.0 => format!("{small:.2}"),
        middling if middling < 100.0 => format!("{middling:.1}"),
        large => count(large.round() as usize),
    }
}

/// With separators between thousands.
#[must_use]
pub fn count(number: usize) -> String {
    if number < 1_000 { number.to_string() } else { format!("{},{:03}", count(number / 1_000), number % 1_000) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_one_of_the_measured_values() {
        let hundred: Vec<u32> = (1..=100).collect();
        assert_eq!([0.0, 50.0, 95.0, 99.0, 100.0].map(|percent| percentile(&hundred, percent)), [1, 50, 95, 99, 100]);
        assert_eq!((percentile(&[7], 95.0), percentile(&[], 95.0)), (7, 0));
    }

    #[test]
    fn a_summary_has_the_median_and_the_range() {
        assert_eq!(Spread::of([3.0, 1.0, 2.0]), Some(Spread { median: 2.0, min: 1.0, max: 3.0 }));
        assert_eq!(Spread::of([4.0, 2.0]).map(|spread| spread.median), Some(3.0));
        assert_eq!(Spread::of([]), None);
    }

    #[test]
    fn numbers_are_shown_with_few_digits() {
        assert_eq!([0.944, 7.21, 80.0, 266.4, 1_023_561.0].map(short), ["0.94", "7.21", "80.0", "266", "1,023,561"]);
    }
}
