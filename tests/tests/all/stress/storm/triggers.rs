//! Triggers of one round, in every partition, all at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::ids::{BatchId, ClaimToken, OperationId};
use muster_tests::claim_of;
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use shared::Store;
use shared::transactions::claim::{Claim, ClaimOutcome};

use super::tally::Tally;
use super::{PARTITIONS, ROUND_MAX, Waiting, all_at_once};

/// Starts the triggers, spread over the partitions, and returns their batches.
pub async fn start_together(store: &Store, triggers: usize, round: usize, tally: &mut Tally) -> Vec<BatchId> {
    let transactions =
        (0..triggers).map(|number| Claim { token: ClaimToken::random(), ..claim_of(PARTITIONS[number % PARTITIONS.len()], "") });
    let outcomes = all_at_once(store, transactions.collect(), tally).await;
    let mut claimed: BTreeMap<String, (BatchId, Vec<OperationId>)> = BTreeMap::new();
    for (transaction, outcome) in outcomes {
        let partition = transaction.partition.to_string();
        match outcome {
            ClaimOutcome::Claimed { batch, members } => {
                let before = claimed.insert(partition.clone(), (batch, members));
                assert!(before.is_none(), "round {round}: {partition} was claimed twice, although no batch was settled");
            }
            ClaimOutcome::SlotOccupied { .. } | ClaimOutcome::Contended | ClaimOutcome::NothingToClaim => {}
            other => panic!("round {round}, {partition}: {other:?}"),
        }
    }
    let all: Vec<&OperationId> = claimed.values().flat_map(|(_, members)| members).collect();
    assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len(), "round {round}: a request is in two batches");
    for (at, partition) in PARTITIONS.iter().enumerate() {
        // A round may take fewer suspects than its limit.
        let members = claimed.get(*partition).map_or(0, |(_, members)| members.len());
        let waited = Waiting::of(round, at).count();
        assert!(
            (waited.min(1)..=ROUND_MAX as usize).contains(&members),
            "round {round}: {waited} waited in {partition}, {members} were claimed"
        );
        assert!(waited > 0 || members == 0, "round {round}: nothing waited in {partition}, and {members} were claimed");
    }
    // Triggers that start together may all find the gate locked. Later triggers find the slot occupied.
    let late = claimed.keys().map(|partition| Claim { token: ClaimToken::random(), ..claim_of(partition, "") });
    for (transaction, outcome) in all_at_once(store, late.collect(), tally).await {
        let (batch, _) = claimed[transaction.partition.as_str()];
        assert_eq!(outcome, ClaimOutcome::SlotOccupied { batch }, "round {round}: a late trigger in {}", transaction.partition);
    }
    claimed.into_values().map(|(batch, _)| batch).collect()
}

/// Reads repeatedly, and returns the largest number of batches that one partition had active at the same time.
pub async fn most_active(mut session: Conn, watching: Arc<AtomicBool>, looked: Arc<AtomicBool>) -> u64 {
    let sql = "SELECT COALESCE(MAX(n), 0) FROM (SELECT COUNT(*) AS n FROM merge_batch WHERE status IN (1, 4) GROUP BY partition_key) AS t";
    let mut most = 0;
    while watching.load(Ordering::SeqCst) {
        let now: Option<u64> = session.query_first(sql).await.expect("the batches can be counted");
        most = most.max(now.unwrap_or(0));
        looked.store(true, Ordering::SeqCst);
        tokio::task::yield_now().await;
    }
    most
}
