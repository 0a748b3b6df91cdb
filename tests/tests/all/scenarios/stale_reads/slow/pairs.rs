//! Each reader against each step of others on the same access.
//!
//! A step in the gap must give the same accesses and the same file as that step before the reader, or after it.

use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::{admit, begin_fail, expire, fail, revoke, withdraw};

use crate::places::push;
use crate::scenarios::stale_reads::*;

/// What a reader finds, and wants to do about Ann's access.
#[derive(Debug, Clone, Copy)]
enum Reader {
    RevokesExpired,
    RestoresEarlier,
    /// The return waits already, so Muster refuses a second one, and the sweep tries the revoke.
    MeetsWaitingReturn,
    RejectsExpiredRequest,
    RetriesRevoke,
    ClosesWithdrawn,
    AdoptsEntry,
    EndsAbsent,
    BringsEndBack,
    Offboards,
    Forgets,
}

/// What others do.
#[derive(Debug, Clone, Copy)]
enum Step {
    SweepAndLand,
    AskForNewEnd,
    LandEndlessRole,
    RevokeAndGrantAgain,
    WithdrawLast,
    Offboard,
}

const STEPS: [Step; 6] =
    [Step::SweepAndLand, Step::AskForNewEnd, Step::LandEndlessRole, Step::RevokeAndGrantAgain, Step::WithdrawLast, Step::Offboard];

#[derive(Debug, Clone, Copy)]
enum When {
    Before,
    InTheGap,
    After,
}

impl Reader {
    async fn prepare(self) -> Journey {
        let journey = team("ann").await;
        let world = &journey.world;
        match self {
            Self::RevokesExpired => land(&journey, until_2098("ann", "reader")).await,
            Self::RestoresEarlier => land(&journey, temporary_admin("ann")).await,
            Self::MeetsWaitingReturn => {
                land(&journey, temporary_admin("ann")).await;
                pass_the_end(&journey).await;
                journey.sweep().await;
            }
            Self::RejectsExpiredRequest => drop(world.admitted(temporary_admin("ann")).await),
            Self::RetriesRevoke => drop(failed_revoke(&journey).await),
            Self::ClosesWithdrawn => drop(world.run(&withdraw(&failed_revoke(&journey).await)).await),
            Self::AdoptsEntry | Self::Offboards => {}
            Self::EndsAbsent => {
                adopt(&journey.relay).await;
                push(&journey, &[(CORE, &only_readers(""))]).await;
            }
            Self::BringsEndBack => {
                land(&journey, until_2098("ann-old", "reader")).await;
                push(&journey, &[(CORE, &only_readers("ann"))]).await;
                adopt(&journey.relay).await;
            }
            Self::Forgets => {
                let _ = world.run(&withdraw(&world.admitted(endless("ann", "reader")).await)).await;
                journey.sweep().await;
            }
        }
        pass_the_end(&journey).await;
        journey
    }

    fn gap(self) -> Gap {
        match self {
            Self::RevokesExpired | Self::RestoresEarlier | Self::BringsEndBack | Self::Offboards => before("admit"),
            Self::MeetsWaitingReturn => Gap { passing: 1, ..before("admit") },
            Self::RejectsExpiredRequest => before("withdraw"),
            Self::RetriesRevoke => before("recover"),
            Self::ClosesWithdrawn => before("close_failed"),
            Self::AdoptsEntry => before("adopt"),
            Self::EndsAbsent => before("end_absent"),
            Self::Forgets => before("forget"),
        }
    }

    async fn run(self, relay: &Relay) -> Value {
        match self {
            Self::RevokesExpired | Self::RestoresEarlier | Self::MeetsWaitingReturn => sweep(relay).await,
            Self::RejectsExpiredRequest | Self::RetriesRevoke | Self::ClosesWithdrawn => sweep(relay).await,
            Self::AdoptsEntry | Self::EndsAbsent => adopt(relay).await,
            Self::BringsEndBack => {
                act(relay, "link", json!({ "subject_id": "ann", "other_names": ["ann-old"], "is_one_person": true })).await
            }
            Self::Offboards => act(relay, "offboard", json!({ "subject_id": "ann" })).await,
            Self::Forgets => act(relay, "forget", json!({ "subject_id": "ann" })).await,
        }
    }
}

/// Its retry is due.
async fn failed_revoke(journey: &Journey) -> OperationId {
    let world = &journey.world;
    adopt(&journey.relay).await;
    let operation = world.admitted(revoke("ann", "core")).await;
    let batch = world.claimed("failing").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    world.sql("UPDATE operation SET updated_at = updated_at - INTERVAL 1 HOUR", ()).await;
    operation
}

impl Step {
    /// The state may refuse a request.
    async fn run(self, journey: &Journey) {
        let world = &journey.world;
        let try_to_land = async |request| {
            let _ = world.run(&admit(request)).await;
            finish(journey).await;
        };
        match self {
            Self::SweepAndLand => {
                journey.sweep().await;
                finish(journey).await;
            }
            Self::AskForNewEnd => drop(world.run(&admit(until_2098("ann", "writer"))).await),
            Self::LandEndlessRole => {
                // No round takes a request that has expired.
                for waiting in world.rows::<OperationId>("SELECT operation_id FROM merge_batch_request", ()).await {
                    let _ = world.run(&expire(&waiting)).await;
                }
                finish(journey).await;
                try_to_land(endless("ann", "writer")).await;
            }
            Self::RevokeAndGrantAgain => {
                try_to_land(revoke("ann", "core")).await;
                try_to_land(endless("ann", "admin")).await;
            }
            Self::WithdrawLast => {
                for last in world.rows::<OperationId>("SELECT operation_id FROM binding WHERE subject_id = 'ann'", ()).await {
                    let _ = world.run(&withdraw(&last)).await;
                }
            }
            Self::Offboard => {
                Reader::Offboards.run(&journey.relay).await;
                finish(journey).await;
            }
        }
    }
}

/// The file, and the status of Ann's access with the year of its end, after a further sweep has finished the work.
async fn result(reader: Reader, step: Step, when: When) -> (String, Vec<(u8, Option<u16>)>) {
    let journey = Box::pin(reader.prepare()).await;
    let others = Box::pin(step.run(&journey));
    match when {
        When::Before => {
            others.await;
            reader.run(&journey.relay).await;
        }
        When::InTheGap => drop(interrupted(&journey, reader.gap(), async |relay| reader.run(relay).await, others).await),
        When::After => {
            reader.run(&journey.relay).await;
            others.await;
        }
    }
    finish(&journey).await;
    Box::pin(Step::SweepAndLand.run(&journey)).await;
    journey.world.assert_invariants().await;
    let access = "SELECT status, IF(expires_at > NOW(6), YEAR(expires_at), NULL) FROM binding WHERE subject_id = 'ann'";
    (file(&journey, CORE), journey.world.rows(access, ()).await)
}

async fn assert_as_in_turn(reader: Reader) {
    for step in STEPS {
        let raced = result(reader, step, When::InTheGap).await;
        let first = result(reader, step, When::Before).await;
        if raced != first {
            assert_eq!(raced, result(reader, step, When::After).await, "{step:?} in the gap and after the reader; before it: {first:?}");
        }
    }
}

#[tokio::test]
async fn an_expiry_loses_no_step_of_others() {
    assert_as_in_turn(Reader::RevokesExpired).await;
}

#[tokio::test]
async fn a_return_loses_no_step_of_others() {
    assert_as_in_turn(Reader::RestoresEarlier).await;
}

#[tokio::test]
async fn a_second_sweep_of_a_return_loses_no_step_of_others() {
    assert_as_in_turn(Reader::MeetsWaitingReturn).await;
}

#[tokio::test]
async fn the_expiry_of_a_request_loses_no_step_of_others() {
    assert_as_in_turn(Reader::RejectsExpiredRequest).await;
}

#[tokio::test]
async fn a_retry_loses_no_step_of_others() {
    assert_as_in_turn(Reader::RetriesRevoke).await;
}

#[tokio::test]
async fn the_close_of_a_withdrawn_request_loses_no_step_of_others() {
    assert_as_in_turn(Reader::ClosesWithdrawn).await;
}

#[tokio::test]
async fn an_adoption_loses_no_step_of_others() {
    assert_as_in_turn(Reader::AdoptsEntry).await;
}

#[tokio::test]
async fn the_end_of_an_absent_access_loses_no_step_of_others() {
    assert_as_in_turn(Reader::EndsAbsent).await;
}

#[tokio::test]
async fn a_link_loses_no_step_of_others() {
    assert_as_in_turn(Reader::BringsEndBack).await;
}

#[tokio::test]
async fn an_offboard_loses_no_step_of_others() {
    assert_as_in_turn(Reader::Offboards).await;
}

#[tokio::test]
async fn forget_loses_no_step_of_others() {
    assert_as_in_turn(Reader::Forgets).await;
}
