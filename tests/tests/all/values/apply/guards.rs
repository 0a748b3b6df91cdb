//! Slow runners and other servers.

use model::state::{ApplyStatus, FailCause};
use muster_tests::probes::{At, Pause};
use muster_tests::{World, begin_fail, expect_apply, fail, grant, record_apply, succeed};
use shared::read::values::apply::{backlogs, of_requests};

#[tokio::test]
async fn only_the_present_batch_stores_files_and_they_count_after_the_merge() {
    let world = World::new().await;
    let request = world.admitted(grant("alice", "db")).await;
    let store = world.store();
    let first = world.claimed("first").await;
    let _ = world.run(&begin_fail(first, FailCause::Infrastructure)).await;
    let _ = world.run(&fail(first, "settler")).await;
    world.run(&expect_apply(first, &request)).await;
    let second = world.claimed("second").await;
    world.run(&expect_apply(first, &request)).await;
    assert_eq!(world.count("apply_state").await, 0);

    let mut repeated = expect_apply(second, &request);
    world.run(&repeated).await;
    repeated.members[0].check = "other".into();
    world.run(&repeated).await;
    assert!(of_requests(&store, &[&request]).await.expect("an answer").is_empty() && backlogs(&store).await.expect("an answer").is_empty());
    let _ = world.run(&succeed(second, "settler")).await;
    assert_eq!(of_requests(&store, &[&request]).await.expect("an answer")[&request].check, "other");
}

#[tokio::test]
async fn a_result_that_arrives_after_the_read_stays() {
    for statement in ["record_apply.move_read_state", "record_apply.delete_read_state"] {
        let world = World::new().await;
        let request = world.admitted(grant("alice", "db")).await;
        let batch = world.claimed("round").await;
        world.run(&expect_apply(batch, &request)).await;
        let _ = world.run(&succeed(batch, "settler")).await;
        let mut slow = record_apply(&request, ApplyStatus::Failed);
        if statement.contains("delete") {
            slow.requests[0].state = None;
        }
        let pause = Pause::new("record_apply", At::Named(statement));
        let store = world.store_probed(pause.clone());
        let slow = tokio::spawn(async move { store.run(&slow).await });
        pause.reached().await;
        assert_eq!(world.run(&record_apply(&request, ApplyStatus::Applied)).await, 1);
        pause.release();
        assert_eq!(slow.await.expect("no panic").expect("an outcome"), 0);
        assert_eq!(world.count("apply_state WHERE status = 2").await, 1);
        assert_eq!(world.count("outbox WHERE dedup_key LIKE 'request.appl%'").await, 1);
    }
}
