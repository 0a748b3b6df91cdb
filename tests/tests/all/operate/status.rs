//! One answer of the status shows each open request: as waiting, or by its batch.

use muster_tests::*;
use mysql_async::prelude::Queryable;
use shared::read::operate::status::status;

#[tokio::test]
async fn a_batch_that_fails_during_the_read_does_not_leave_an_idle_status() {
    let world = World::with_waiting(1).await;
    let store = world.store_patient(2);
    let before = status(&store).await.expect("a status").partitions.remove(0);
    assert_eq!((before.waiting, before.oldest_waiting_age_s.is_some(), before.active_batch.is_some()), (1, true, false));
    world.claimed("first").await;

    // The status reads this table after it has counted the waiting requests.
    let mut session = world.session().await;
    session.query_drop("LOCK TABLES binding WRITE").await.expect("a lock");
    let free_the_slot = async {
        let stopped = "information_schema.processlist WHERE db = DATABASE() AND state = 'Waiting for table metadata lock'";
        deadline::until("the status waits", async || (world.count(stopped).await > 0).then_some(())).await;
        world.sql("UPDATE merge_batch_request SET batch_id = NULL", ()).await;
        world.sql("DELETE FROM merge_batch", ()).await;
        session.query_drop("UNLOCK TABLES").await.expect("no lock");
    };
    let (answer, ()) = tokio::join!(status(&store), free_the_slot);

    let during = answer.expect("a status").partitions.remove(0);
    assert_eq!((during.waiting, during.oldest_waiting_age_s, during.active_batch.is_some()), (0, None, true));
}
