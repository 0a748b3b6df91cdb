//! The holds and build numbers of a commit that a restored database has lost.

use model::ids::OperationId;
use muster_tests::lost::lost_build;
use muster_tests::*;
use shared::read::marks;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::values::record_lost::{RecordLost, RecordLostOutcome};
use shared::transactions::values::release_hold::ReleaseHold;

use super::{job, merged};

#[tokio::test]
async fn a_lost_build_refuses_only_older_builds_of_its_key() {
    let world = World::new().await;
    world.admitted(job(41, &[("tag", "v41")])).await;
    merged(&world).await;
    let lost = lost_build(OperationId::new(), "default", "prod");
    assert_eq!(world.run(&lost).await, RecordLostOutcome::Recorded);

    let older = world.run(&admit(job(50, &[("tag", "v50")]))).await;
    assert!(matches!(older, AdmitOutcome::StaleSequence { sequence: 60, is_merged: true, .. }), "{older:?}");
    let stored = marks::of_ids(&world.store(), &[lost.files[0].request.as_str()]).await.expect("an answer");
    assert_eq!(stored[0].landed_sha, Some(lost.commit), "a retry of its job compares the key with this commit");
    world.admitted(job(1, &[("replicas", "two")])).await;
    world.admitted(job(61, &[("tag", "v61")])).await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_lost_hold_is_recorded_once_and_ends_by_its_id() {
    let world = World::new().await;
    let operation = OperationId::new();
    let mut lost = lost_build(operation.clone(), "default", "prod");
    lost.files[0].holds = true;
    assert_eq!(world.run(&lost).await, RecordLostOutcome::Recorded);
    let refused = world.run(&admit(job(61, &[("tag", "v61")]))).await;
    assert!(matches!(&refused, AdmitOutcome::PlaceHeld { hold, .. } if hold.contains("held by olga")), "{refused:?}");

    world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;
    let mut again = lost.clone();
    again.files[0].request = OperationId::new();
    assert_eq!(world.run(&again).await, RecordLostOutcome::Recorded);
    assert_eq!(world.run(&RecordLost { commit: "other".into(), ..lost }).await, RecordLostOutcome::Preempted, "its request exists");
    world.admitted(job(61, &[("tag", "v61")])).await;
    world.assert_invariants().await;
}
