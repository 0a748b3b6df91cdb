//! Works on many partitions at once, each with its share of the time.

use std::time::Instant;

pub use futures_util::FutureExt;
use futures_util::stream::{FuturesUnordered, StreamExt};
use shared::BoxFuture;

/// Partitions worked on at once. Each may hold the content of a whole batch in memory.
pub const LANES: usize = 16;

/// Does `work` for each item, up to [`LANES`] at once, and returns the results in the order of the items. `work` gets the moment after
/// which it begins nothing new. If every item has a lane, this is `until`, else the end of the item's share of the time. So items that hang
/// leave enough time for the rest.
pub async fn side_by_side<'w, T, R>(items: Vec<T>, until: Instant, work: impl Fn(T, Instant) -> BoxFuture<'w, R>) -> Vec<R> {
    let mut answers: Vec<Option<R>> = items.iter().map(|_| None).collect();
    let mut waiting = items.into_iter().enumerate();
    let mut under_way = FuturesUnordered::new();
    loop {
        while under_way.len() < LANES {
            let left = waiting.len();
            let Some((at, item)) = waiting.next() else { break };
            under_way.push(work(item, share(Instant::now(), until, left)).map(move |answer| (at, answer)));
        }
        let Some((at, answer)) = under_way.next().await else { break };
        answers[at] = Some(answer);
    }
    answers.into_iter().flatten().collect()
}

/// End of the time for one of `left` items.
pub fn share(now: Instant, until: Instant, left: usize) -> Instant {
    let part = LANES as f64 / left.max(LANES) as f64;
    now + until.saturating_duration_since(now).mul_f64(part)
}
