//! The relay's reads do not grow with the number of waiting events.

use std::collections::BTreeMap;

use muster_tests::World;
use muster_tests::catalog::Command;
use muster_tests::explain::rows_read;
use muster_tests::statements;

/// Enough events to notice a scan of them.
const BACKLOG: u32 = 3_000;

const LOOKS: [&str; 6] = [
    "deliveries.find_due_effects",
    "deliveries.find_due_effects_of_batch",
    "deliveries.find_due_events",
    "round.list_partitions_with_due_effects",
    "round.list_pending_rounds",
    "batch.next_due_of_batch",
];

async fn add_events(world: &World, count: u32) {
    let sql = "INSERT INTO outbox (dedup_key, kind, partition_key, payload) WITH RECURSIVE numbers (n) AS \
               (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?) SELECT CONCAT('backlog:', n), 'publish', 'default', '{}' FROM numbers";
    world.sql("SET SESSION cte_max_recursion_depth = 1000000", ()).await;
    world.sql(sql, (count,)).await;
}

#[tokio::test]
async fn a_backlog_of_events_does_not_slow_the_queries_of_the_relay() {
    let state = Command::Succeed.prepare().await;
    let mut session = state.world.session().await;
    let looks: Vec<_> = statements::all().into_iter().filter(|one| LOOKS.contains(&one.name.as_str())).collect();
    assert_eq!(looks.len(), LOOKS.len());
    // As many as one look for events may take, so that both looks take the same number.
    add_events(&state.world, 200).await;
    let mut read: Vec<BTreeMap<String, u64>> = Vec::new();
    for more in [0, BACKLOG] {
        if more > 0 {
            state.world.sql("DELETE FROM outbox WHERE dedup_key LIKE 'backlog:%'", ()).await;
            add_events(&state.world, more).await;
        }
        let mut counts = BTreeMap::new();
        for look in &looks {
            counts.insert(look.name.clone(), rows_read(&mut session, &look.sql, &state.cast).await);
        }
        read.push(counts);
    }
    assert_eq!(read[0], read[1], "rows read in front of 200 and of {BACKLOG} events");
    assert!(read[0].values().all(|rows| *rows <= 220), "{read:?}");
}
