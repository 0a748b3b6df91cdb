//! Counts at the end of a batch: seats of targets, and rejections of expiry revokes.

use model::ids::Principal;
use model::state::FailCause;
use muster_tests::*;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::settle::batch_row::SettleOutcome;

#[tokio::test]
async fn a_settlement_does_not_change_an_uncounted_target() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
    assert_eq!(world.run(&fail(batch, "settler-2")).await, SettleOutcome::Settled);
    assert_eq!(world.scalar::<String>("SELECT CONCAT_WS(' ', used, version) FROM target", ()).await, "0 1");
}

#[tokio::test]
async fn a_capacity_set_during_a_failure_has_the_right_seat_count() {
    let world = World::with_waiting(2).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
    let pause = probes::Pause::new("fail", probes::At::Named("seats.pin_uncounted_target"));
    let store = world.store_probed(pause.clone());
    let running = tokio::spawn(async move { store.run(&fail(batch, "settler-2")).await });
    pause.reached().await;
    // As in set_target: the number of seats that accesses hold now.
    world
        .sql(
            "UPDATE target SET capacity = 5, used = (SELECT COUNT(*) FROM binding WHERE status IN (1, 2, 3, 5)), version = version + 1",
            (),
        )
        .await;
    pause.release();
    assert_eq!(running.await.expect("no panic").expect("an outcome"), SettleOutcome::Settled);
    assert_eq!(world.scalar::<String>("SELECT CONCAT_WS(' ', capacity, used) FROM target", ()).await, "5 0");
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_access_fails_after_three_rejected_expiry_revokes() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-0").await;
    assert_eq!(world.run(&succeed(batch, "settler-0")).await, SettleOutcome::Settled);
    for (turn, state) in [(1, "4 2 1"), (2, "4 2 2"), (3, "5 5 3")] {
        let transaction = Admit { principal: Principal::expiry(), ..admit(revoke("subject-1", "db")) };
        let outcome = world.run(&transaction).await;
        assert!(matches!(outcome, AdmitOutcome::Admitted(_)), "{outcome:?}");
        let batch = world.claimed(&format!("round-{turn}")).await;
        assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
        assert_eq!(world.run(&fail(batch, &format!("settler-{turn}"))).await, SettleOutcome::Settled);
        let sql = "SELECT CONCAT_WS(' ', o.status, b.status, b.expiry_rejections) FROM operation o JOIN binding b USING (operation_id)";
        assert_eq!(world.scalar::<String>(sql, ()).await, state, "rejection {turn}");
        world.assert_invariants().await;
    }
}

/// Most requests of one batch.
const MOST_MEMBERS: usize = 1_000;
/// Rows per statement: for members, and for the outbox.
const CHUNKS: [usize; 2] = [500, 1_000];

/// How often the statement ran for one member and for a thousand.
fn times(few: &probes::Count, many: &probes::Count, statement: &str) -> (u32, u32) {
    (few.of(statement), many.of(statement))
}

#[tokio::test]
async fn the_statements_of_a_settlement_grow_with_chunks_not_requests() {
    let mut counts = Vec::new();
    for members in [1, MOST_MEMBERS] {
        let world = World::new().await;
        world.sql("UPDATE merge_partition SET max_requests = 1000, content_attempts = 11", ()).await;
        let requests = (0..members).map(|number| grant(&format!("subject-{number}"), "db"));
        let outcome = world.run(&admit_group(requests)).await;
        assert_eq!(world.count("merge_batch_request").await, members as u64, "{outcome:?}");
        let [failing, succeeding] = [probes::Count::new(), probes::Count::new()];
        let batch = world.claimed("round-1").await;
        assert_eq!(world.run(&begin_fail(batch, FailCause::Infrastructure)).await, SettleOutcome::Settled);
        assert_eq!(world.store_probed(failing.clone()).run(&fail(batch, "settler-1")).await.expect("an outcome"), SettleOutcome::Settled);
        let batch = world.claimed("round-2").await;
        let outcome = world.store_probed(succeeding.clone()).run(&succeed(batch, "settler-2")).await.expect("an outcome");
        assert_eq!(outcome, SettleOutcome::Settled);
        assert_eq!(world.count("operation WHERE status = 3").await, members as u64);
        counts.push([failing, succeeding]);
    }
    let [few, many] = &counts[..] else { panic!("two worlds") };
    let [by_members, by_effects] = CHUNKS;
    let chunks = (1, MOST_MEMBERS.div_ceil(by_members) as u32);
    assert_eq!(times(&few[0], &many[0], "members.requeue_claimed_rows"), chunks);
    for (few, many) in few.iter().zip(many) {
        assert_eq!(times(few, many, "members.move_batched_operations"), chunks);
        assert_eq!(times(few, many, "members.record_open_outcomes"), chunks);
    }
    assert_eq!(times(&few[1], &many[1], "members.move_applied_bindings"), chunks);
    assert_eq!(times(&few[1], &many[1], "members.record_binding_history"), chunks);
    // One event for each member, and two effects of the batch.
    let effects = (1, (MOST_MEMBERS + 2).div_ceil(by_effects) as u32);
    assert_eq!(times(&few[1], &many[1], "outbox.insert_new_effects"), effects);
    // No other statement runs more often. Each write but that of the history has a check of its number of rows.
    assert_eq!(many[0].statements() - few[0].statements(), 6 * (chunks.1 - 1));
    assert_eq!(many[1].statements() - few[1].statements(), 7 * (chunks.1 - 1) + effects.1 - 1);
}
