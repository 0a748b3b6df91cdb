//! The pipeline fails the return to a permanent role. The cause is the pipeline, or the return itself.

mod quick;

use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::probes::{At, Pause};
use muster_tests::{admit, revoke, with_role};
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;

use crate::places::{CORE, ended, expire, file, finish, grant_with, order, push, teams, with_places};

const NOBODY: &str = "admin: [zoe]\nreader: [max]\n";
const READER: &str = "admin: [zoe]\nreader: [max, ann]\n";
const ADMIN: &str = "admin: [zoe, ann]\nreader: [max]\n";

fn broken() -> PipelinePlan {
    PipelinePlan::fail(Duration::ZERO)
}

fn without_readers() -> PipelinePlan {
    PipelinePlan::FailIfContent { substring: "max, ann".into(), after: Duration::ZERO }
}

async fn team() -> Journey {
    with_places(teams(), &[(CORE, NOBODY), ("teams/web.yaml", NOBODY)]).await
}

/// Ann is a permanent reader, and an admin for some time.
async fn with_temporary_role(journey: Journey) -> Journey {
    journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
    ended(&journey, with_role("ann", "core", "reader")).await;
    let admin = json!({ "attributes": { "role": "admin" }, "expires_at": "2098-01-01T00:00:00Z", "temporary": true });
    ended(&journey, grant_with("ann", "core", admin)).await;
    journey
}

/// Her time as an admin ends, and this pipeline fails the first return.
async fn after_failed_return(journey: Journey, pipeline: PipelinePlan) -> Journey {
    let journey = with_temporary_role(journey).await;
    journey.forge.set_pipeline(pipeline);
    expire(&journey, "ann").await;
    journey
}

async fn sweep_after(journey: &Journey, minutes: u32) {
    let earlier = "UPDATE merge_batch SET created_at = created_at - INTERVAL ? MINUTE, settled_at = settled_at - INTERVAL ? MINUTE";
    journey.world.sql(earlier, (minutes, minutes)).await;
    journey.sweep().await;
}

async fn land_after(journey: &Journey, minutes: u32) {
    sweep_after(journey, minutes).await;
    finish(journey).await;
}

async fn returns(journey: &Journey) -> u64 {
    journey.world.count("operation WHERE action = 1 AND subject_id = 'ann' AND requested_by LIKE 'muster%'").await
}

/// The pipeline has been broken for an hour, so Muster's revoke waits. Now the pipeline works again.
async fn with_waiting_revoke(journey: Journey) -> Journey {
    let journey = after_failed_return(journey, broken()).await;
    sweep_after(&journey, 60).await;
    assert_eq!(journey.binding_of("ann", "core").await, "REVOKING");
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    journey
}

/// Lands what waits, and what two more sweeps admit.
async fn land_all(journey: &Journey) {
    finish(journey).await;
    for _ in 0..2 {
        land_after(journey, 0).await;
    }
    assert_eq!(journey.world.count("due_return").await, 0);
}

#[tokio::test]
async fn the_permanent_role_returns_after_an_outage_of_more_than_an_hour() {
    let journey = with_waiting_revoke(team().await).await;
    land_all(&journey).await;
    assert_eq!(file(&journey, CORE), READER);
    assert_eq!(journey.world.count("binding WHERE status = 2 AND expires_at IS NULL").await, 1);
    journey.world.assert_invariants().await;

    let own_file = with_waiting_revoke(Journey::new().await).await;
    land_all(&own_file).await;
    assert!(own_file.file_on_main("access/core/ann.json").is_some_and(|text| text.contains("reader")));
    assert_eq!(ended(&own_file, revoke("ann", "core")).await, "MERGED");
    assert_eq!(own_file.file_on_main("access/core/ann.json"), None);
}

#[tokio::test]
async fn the_permanent_role_returns_after_it_has_waited_for_a_day_in_an_outage() {
    let journey = with_temporary_role(team().await).await;
    journey.world.sql("UPDATE merge_partition SET convictions = 2", ()).await;
    journey.forge.set_pipeline(broken());
    ended(&journey, with_role("ben", "web", "reader")).await;
    journey.world.admitted(with_role("eve", "web", "reader")).await;
    journey.settle_until(journey.claimed().await, Progress::Failed).await;
    journey.world.sql("UPDATE binding SET expires_at = created_at WHERE subject_id = 'ann'", ()).await;
    journey.sweep().await;
    assert_eq!(returns(&journey).await, 1);

    journey.world.sql("UPDATE operation SET created_at = created_at - INTERVAL 2 DAY", ()).await;
    journey.world.sql("UPDATE merge_partition SET outage_trial_at = outage_since", ()).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    sweep_after(&journey, 2 * 24 * 60).await;
    assert_eq!(journey.binding_of("ann", "core").await, "REVOKING");
    land_all(&journey).await;

    assert_eq!(file(&journey, CORE), READER);
}

#[tokio::test]
async fn the_higher_role_ends_if_its_return_is_bad_and_nothing_else_runs() {
    let journey = after_failed_return(team().await, without_readers()).await;
    journey.world.sql("UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6)", ()).await;
    assert!(order(&journey, "doctor", json!({})).await.to_string().contains("still in force after their end"));

    land_after(&journey, 60).await;
    assert_eq!(file(&journey, CORE), NOBODY);
    let reason: String = journey.world.scalar("SELECT reason FROM operation WHERE action = 2", ()).await;
    assert!(reason.contains("the pipeline fails its return"), "{reason}");

    land_all(&journey).await;
    assert_eq!((file(&journey, CORE).as_str(), returns(&journey).await), (NOBODY, 2), "the role is tried once more");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_whole_access_ends_if_others_pass_between_the_failures_of_its_return() {
    let journey = after_failed_return(team().await, without_readers()).await;
    ended(&journey, with_role("ben", "web", "admin")).await;

    for _ in 0..2 {
        land_after(&journey, 0).await;
    }

    assert_eq!((file(&journey, CORE).as_str(), returns(&journey).await), (NOBODY, 2));
    assert_eq!(journey.binding_of("ann", "core").await, "CLOSED");
}

#[tokio::test]
async fn a_batch_without_a_pipeline_does_not_count_against_a_return() {
    let journey = after_failed_return(team().await, broken()).await;
    push(&journey, &[("teams/web.yaml", "admin: [ben]\nreader: []\n")]).await;
    assert!(ended(&journey, with_role("ben", "web", "admin")).await.contains("already_applied"));

    for minutes in [1, 2] {
        land_after(&journey, minutes).await;
    }

    assert_eq!((returns(&journey).await, journey.binding_of("ann", "core").await.as_str()), (3, "ACTIVE"));
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Removal {
    Revoke,
    RevokeAfterMerge,
    OffboardAndUnlock,
    OffboardAfterMerge,
    ByHand,
}

#[tokio::test]
async fn the_role_does_not_return_if_a_person_has_removed_the_access_meanwhile() {
    for removal in [Removal::Revoke, Removal::RevokeAfterMerge, Removal::OffboardAndUnlock, Removal::OffboardAfterMerge, Removal::ByHand] {
        let journey = with_waiting_revoke(team().await).await;
        if matches!(removal, Removal::RevokeAfterMerge | Removal::OffboardAfterMerge) {
            finish(&journey).await;
        }
        match removal {
            Removal::Revoke | Removal::RevokeAfterMerge => {
                assert!(matches!(journey.world.run(&admit(revoke("ann", "core"))).await, AdmitOutcome::BindingHeld { .. }));
            }
            Removal::OffboardAndUnlock => {
                order(&journey, "offboard", json!({ "subject_id": "ann" })).await;
                assert_eq!(order(&journey, "unlock", json!({ "subject_id": "ann" })).await["outcome"], "done");
            }
            Removal::OffboardAfterMerge => drop(order(&journey, "offboard", json!({ "subject_id": "ann" })).await),
            Removal::ByHand => push(&journey, &[(CORE, NOBODY)]).await,
        }

        land_all(&journey).await;

        assert_eq!((file(&journey, CORE).as_str(), returns(&journey).await), (NOBODY, 1), "{removal:?}");
    }
}

#[tokio::test]
async fn the_role_returns_after_an_edit_by_hand_only_if_the_edit_has_that_role() {
    let places = json!([{ "path": "teams/{target_key}.yaml", "at": ["{subject_id}"], "value": "{role}" }]);
    for (written, wanted) in [("zoe: admin\nann: reader\n", "ACTIVE"), ("zoe: admin\nann: guest\n", "CLOSED")] {
        let journey = with_waiting_revoke(with_places(places.clone(), &[(CORE, "zoe: admin\n")]).await).await;
        push(&journey, &[(CORE, written)]).await;
        journey.sweep().await;

        land_all(&journey).await;

        assert_eq!(journey.binding_of("ann", "core").await, wanted, "{written}");
    }
}

#[tokio::test]
async fn the_role_does_not_return_over_a_newer_grant() {
    let journey = with_waiting_revoke(Journey::new().await).await;
    finish(&journey).await;
    for role in ["writer", "admin"] {
        ended(&journey, with_role("ann", "core", role)).await;
    }
    ended(&journey, revoke("ann", "core")).await;

    land_all(&journey).await;

    assert_eq!((journey.binding_of("ann", "core").await.as_str(), returns(&journey).await), ("CLOSED", 1));
}

#[tokio::test]
async fn a_revoke_wins_against_a_return_that_the_sweep_has_already_read() {
    let journey = with_waiting_revoke(team().await).await;
    finish(&journey).await;
    let pause = Pause::new("admit", At::Statement(1));
    let relay = Relay { store: journey.world.store_probed(pause.clone()), ..journey.runner(|_| {}) };

    let (swept, ()) = tokio::join!(sweep::handle(&relay, json!({}), stop_at()), async {
        pause.reached().await;
        assert!(matches!(journey.world.run(&admit(revoke("ann", "core"))).await, AdmitOutcome::BindingHeld { .. }));
        pause.release();
    });

    assert!(swept.is_ok());
    assert_eq!(journey.binding_of("ann", "core").await, "CLOSED");
}

#[tokio::test]
async fn a_revoke_overtakes_a_return_that_was_admitted_after_its_read() {
    let journey = with_waiting_revoke(team().await).await;
    finish(&journey).await;
    let pause = Pause::new("admit", At::Named("admit.find_due_return"));
    let store = journey.world.store_probed(pause.clone());
    let revoking = admit(revoke("ann", "core"));

    let (outcome, ()) = tokio::join!(store.run(&revoking), async {
        pause.reached().await;
        journey.sweep().await;
        pause.release();
    });

    assert!(matches!(outcome, Ok(AdmitOutcome::Admitted(_))), "{outcome:?}");
    land_all(&journey).await;
    assert_eq!(file(&journey, CORE), NOBODY);
}
