//! Answers of a forge that this process keeps in memory. If one is missing, the cost is one more call.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

const ENTRIES_MAX: usize = 1_000;
const BYTES_MAX: usize = 4 * 1024 * 1024;

/// Key, size in bytes, and value. The oldest entry is the first, and is removed first.
pub(super) struct Kept<T, const ENTRIES: usize = ENTRIES_MAX, const BYTES: usize = BYTES_MAX>(Mutex<VecDeque<(String, usize, T)>>);

impl<T, const ENTRIES: usize, const BYTES: usize> Default for Kept<T, ENTRIES, BYTES> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone, const ENTRIES: usize, const BYTES: usize> Kept<T, ENTRIES, BYTES> {
    pub fn get(&self, key: &str) -> Option<T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().find(|entry| entry.0 == key).map(|entry| entry.2.clone())
    }

    pub fn put(&self, key: String, bytes: usize, value: T) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|entry| entry.0 != key);
        // One large answer must not replace all others.
        all.extend((bytes <= BYTES / 4).then_some((key, bytes, value)));
        let mut total: usize = all.iter().map(|entry| entry.1).sum();
        while all.len() > ENTRIES || total > BYTES {
            total -= all.pop_front().map_or(0, |entry| entry.1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_answers_go_when_a_limit_is_reached() {
        for (bytes, fitting) in [(0, ENTRIES_MAX), (BYTES_MAX / 4, 4), (BYTES_MAX / 4 + 1, 0)] {
            let kept: Kept<usize> = Kept::default();
            (0..=ENTRIES_MAX).for_each(|number| kept.put(number.to_string(), bytes, number));
            let left: Vec<usize> = (0..=ENTRIES_MAX).filter_map(|number| kept.get(&number.to_string())).collect();
            assert_eq!(left, Vec::from_iter(ENTRIES_MAX + 1 - fitting..=ENTRIES_MAX));
        }
    }
}
