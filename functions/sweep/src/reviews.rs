//! Announces the reviews that are overdue.

use std::time::Instant;

use pipeline::relay::Relay;
use shared::StoreError;
use shared::read::reviews::reviewed_targets;
use shared::read::rules::rule_sets;
use shared::transactions::announce_overdue::AnnounceOverdue;

/// Returns the number of targets whose overdue reviews it has announced.
pub(super) async fn announce_overdue(relay: &Relay, stop_at: Instant) -> Result<usize, StoreError> {
    let mut targets = reviewed_targets(&relay.store, &rule_sets(&relay.store).await?, None, None).await?;
    // If the time is not enough for all targets, each sweep begins with other ones.
    let begin = rand::random_range(0..targets.len().max(1));
    targets.rotate_left(begin);
    let mut all = 0;
    for chunk in targets.chunks(AnnounceOverdue::TARGETS_MAX) {
        if Instant::now() >= stop_at {
            break;
        }
        all += relay.store.run(&AnnounceOverdue { targets: chunk.to_vec() }).await?;
    }
    Ok(all)
}
