//! An effect is repeated only in the state that needs it, and only while none of its kind is pending.

use model::ids::BatchId;
use model::state::FailCause;
use muster_tests::*;
use shared::transactions::settle::rearm::{Rearm, RearmOutcome, RepeatedEffect};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Running,
    Blocked,
    Failing,
    Succeeded,
}

/// A batch with a merge request in this state, with all its effects performed.
async fn in_state(state: State) -> (World, BatchId) {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    let _ = world.run(&record_merge_request(batch, 7)).await;
    let _ = match state {
        State::Running => return delivered(world, batch).await,
        State::Blocked => world.run(&block(batch)).await,
        State::Failing => world.run(&begin_fail(batch, FailCause::Infrastructure)).await,
        State::Succeeded => world.run(&succeed(batch, "settler")).await,
    };
    delivered(world, batch).await
}

async fn delivered(world: World, batch: BatchId) -> (World, BatchId) {
    world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6)", ()).await;
    (world, batch)
}

#[tokio::test]
async fn an_effect_is_repeated_only_in_the_matching_batch_state() {
    let wanted = [
        (RepeatedEffect::Arm, State::Running),
        (RepeatedEffect::Disarm, State::Blocked),
        (RepeatedEffect::Withdraw { iid: 7 }, State::Failing),
    ];
    for (effect, its_state) in wanted {
        for state in [State::Running, State::Blocked, State::Failing, State::Succeeded] {
            let (world, batch) = in_state(state).await;
            let before = world.snapshot().await;
            let outcome = world.run(&Rearm { batch, effect }).await;
            if state == its_state {
                assert_eq!(outcome, RearmOutcome::Rearmed, "{effect:?} of {state:?}");
                let pending = world.snapshot().await;
                assert_ne!(pending, before);
                // The effect is pending now.
                assert_eq!(world.run(&Rearm { batch, effect }).await, RearmOutcome::NotNeeded, "{effect:?} twice");
                assert_eq!(world.snapshot().await, pending);
            } else {
                assert_eq!(outcome, RearmOutcome::NotNeeded, "{effect:?} of {state:?}");
                assert_eq!(world.snapshot().await, before);
            }
        }
    }
}
