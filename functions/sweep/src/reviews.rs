//! Announces the reviews that are due or overdue.

use std::collections::BTreeMap;
use std::time::Instant;

use model::ids::PartitionKey;
use pipeline::relay::Relay;
use shared::StoreError;
use shared::read::access::reviews::announced::{Announced, with_due_accesses};
use shared::read::access::reviews::{Reviewed, reviewed_targets};
use shared::read::rules::rule_sets;
use shared::transactions::sweep::announce_due::AnnounceDue;
use shared::transactions::sweep::announce_overdue::AnnounceOverdue;

/// Returns the number of targets whose overdue reviews it has announced.
///
/// The commands carry no version of the rules: an event only reminds the owners, and a review reads all again.
pub(super) async fn announce(relay: &Relay, stop_at: Instant) -> Result<usize, StoreError> {
    let mut targets = reviewed_targets(&relay.store, &rule_sets(&relay.store).await?, None, None).await?;
    if targets.is_empty() {
        return Ok(0);
    }
    // If the time is not enough for all targets, each sweep begins with other ones.
    let begin = rand::random_range(0..targets.len());
    targets.rotate_left(begin);
    let mut all = 0;
    for chunk in targets.chunks(AnnounceOverdue::TARGETS_MAX) {
        if Instant::now() >= stop_at {
            break;
        }
        all += relay.store.run(&AnnounceOverdue { targets: chunk.to_vec() }).await?;
    }
    announce_due(relay, &targets, stop_at).await?;
    Ok(all)
}

async fn announce_due(relay: &Relay, targets: &[Reviewed], stop_at: Instant) -> Result<(), StoreError> {
    let announced = Announced::read(&relay.store).await?;
    let unnamed: Vec<&Reviewed> = targets.iter().filter(|of| announced.may_name(of)).collect();
    let mut by_partition: BTreeMap<PartitionKey, Vec<(Reviewed, u64)>> = BTreeMap::new();
    for chunk in unnamed.chunks(AnnounceOverdue::TARGETS_MAX) {
        if Instant::now() >= stop_at {
            break;
        }
        for (of, count) in with_due_accesses(&relay.store, chunk).await? {
            by_partition.entry(of.partition.clone()).or_default().push((of, count));
        }
    }
    for (partition, targets) in by_partition {
        let _ = relay.store.run(&AnnounceDue { partition, day: announced.today, targets }).await?;
    }
    Ok(())
}
