//! Settlers, sweeps and operators act on one batch at the same time, while triggers want its slot: it must end once,
//! with the effects of one end.

use std::sync::Arc;

use model::ids::{BatchId, ClaimToken, OperationId};
use model::state::FailCause;
use muster_tests::deadline::within;
use muster_tests::{World, begin_fail, block, claim_of, fail, fail_as_ordered, succeed, withdraw};
use shared::transactions::claim::Claim;
use shared::transactions::settle::fail_as_ordered::FailAsOrdered;
use shared::transactions::settle::unblock::Unblock;
use shared::{Guarded, Store};
use tokio::sync::Barrier;
use tokio::task::JoinHandle;

use super::tally::Tally;

/// Each settler reports a merge, begins a failure, fails, blocks and unblocks the batch, and gives it up by an operator's order.
const SETTLERS: usize = 4;
const WAYS: usize = 6;
/// Rounds that begin while the batch ends.
const TRIGGERS: usize = 4;

/// Runs the transaction at the same time as all other tasks, and returns its outcome.
fn task<G>(store: &Store, start: &Arc<Barrier>, transaction: G) -> JoinHandle<Tally>
where
    G: Guarded + Send + 'static,
    G::Outcome: 'static,
{
    let store = store.clone();
    let start = start.clone();
    tokio::spawn(async move {
        start.wait().await;
        let outcome = store.run(&transaction).await;
        let mut tally = Tally::default();
        let _ = tally.judged(transaction, outcome);
        tally
    })
}

pub async fn of_one_batch(world: &World, store: &Store, batch: BatchId, round: usize, tally: &mut Tally) {
    let member: String =
        world.scalar("SELECT operation_id FROM merge_batch_member WHERE batch_id = ? ORDER BY position LIMIT 1", (batch.0,)).await;
    let member = OperationId::parse(member).expect("an operation");
    let partition: String = world.scalar("SELECT partition_key FROM merge_batch WHERE id = ?", (batch,)).await;
    let version: u64 = world.scalar("SELECT version FROM merge_batch WHERE id = ?", (batch,)).await;
    let cause = [FailCause::Infrastructure, FailCause::Content, FailCause::Rejected][round % 3];
    let start = Arc::new(Barrier::new(SETTLERS * WAYS + TRIGGERS + 1));
    let mut tasks = vec![task(store, &start, withdraw(&member))];
    for settler in 0..SETTLERS {
        let by = format!("settler-{settler}");
        let ordered = FailAsOrdered { by: format!("operator-{settler}"), ..fail_as_ordered(batch, version, cause) };
        tasks.extend([
            task(store, &start, succeed(batch, &by)),
            task(store, &start, begin_fail(batch, cause)),
            task(store, &start, fail(batch, &by)),
            task(store, &start, block(batch)),
            task(store, &start, Unblock { batch }),
            task(store, &start, ordered),
        ]);
    }
    tasks.extend((0..TRIGGERS).map(|_| task(store, &start, Claim { token: ClaimToken::random(), ..claim_of(&partition, "") })));
    for one in tasks {
        tally.add(within("a settlement of a storm", one).await.expect("no panic"));
    }
    // The batch may not have ended: it was blocked, or has only begun to fail. A trigger may also have found the slot free.
    let active = "SELECT id FROM merge_batch WHERE partition_key = ? AND active_slot = 1";
    for left in world.rows::<u64>(active, (&partition,)).await {
        let transaction = succeed(BatchId(left), "the rest");
        let outcome = store.run(&transaction).await;
        let mut rest = Tally::default();
        let _ = rest.judged(transaction, outcome);
        tally.add(rest);
    }
    assert_eq!(
        world.count(&format!("merge_batch WHERE status IN (2, 3) AND id = {batch}")).await,
        1,
        "round {round}: batch {batch} did not end"
    );
    let ends = format!("outbox WHERE batch_id = {batch} AND operation_id IS NULL AND kind = 'delete_branch'");
    assert_eq!(world.count(&ends).await, 1, "round {round}: batch {batch} ended more than once");
}
