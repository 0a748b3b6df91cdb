//! Works on many partitions at once, each with its share of the time.

use std::time::Instant;

pub use futures_util::FutureExt;
use futures_util::stream::{FuturesUnordered, StreamExt};
use shared::BoxFuture;

/// Partitions worked on at once. Each may hold the content of a whole batch in memory.
const LANES: usize = 16;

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
fn share(now: Instant, until: Instant, left: usize) -> Instant {
    let part = LANES as f64 / left.max(LANES) as f64;
    now + until.saturating_duration_since(now).mul_f64(part)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn time_is_shared_only_if_there_are_more_items_than_lanes() {
        let now = Instant::now();
        let until = now + Duration::from_secs(40);
        assert_eq!([1, LANES].map(|left| share(now, until, left)), [until; 2]);
        assert_eq!(share(now, until, 4 * LANES), now + Duration::from_secs(10));
        assert_eq!(share(until, now, 1), until, "late already");
    }

    #[tokio::test]
    async fn a_slow_item_does_not_delay_others_or_change_the_order() {
        let others_are_done = tokio::sync::Semaphore::new(0);
        let until = Instant::now() + Duration::from_secs(600);
        let others_are_done = &others_are_done;
        let answers = side_by_side((0..3 * LANES).collect(), until, |item, _| {
            let working = async move {
                if item == 0 {
                    let all = others_are_done.acquire_many(3 * LANES as u32 - 1).await;
                    return all.map_or(usize::MAX, |_| item);
                }
                others_are_done.add_permits(1);
                item
            };
            working.boxed()
        });
        assert_eq!(answers.await, (0..3 * LANES).collect::<Vec<_>>());
    }
}
