//! `make test` runs these tests, because GUARANTEES.md names them.

use super::*;

#[tokio::test]
async fn no_older_build_lands_after_a_restore_until_an_operator_resumes() {
    let journey = restored(BackupOf::ThisRelease).await;
    let older = journey.world.admitted(job(50, &[("tag", "v50")])).await;
    let batch = journey.round().await["batch_id"].clone();
    journey.sweep().await;
    assert_eq!((journey.status_of(&older).await.as_str(), file(&journey, SHOP)), ("WAITING", text("v60", "one")), "{batch}");
    let round = journey.round().await;
    assert!(round["outcome"] == "paused" && round["reason"].as_str().is_some_and(|reason| reason.contains("`muster doctor`")), "{round}");
    let listed = lost(&journey).await;
    assert!(listed.len() == 2 && listed[0].contains("v60") && listed[1].contains("Requested by"), "{listed:?}");
    order(&journey, "audit", json!({})).await;
    assert_eq!((pauses(&journey).await, lost(&journey).await.len()), (1, 2), "an audit neither pauses again nor accepts");

    order(&journey, "resume", json!({ "partition": "default" })).await;
    finish(&journey).await;
    assert!(end_of(&journey, &older).await.contains("late_sequence"), "the lost commit has the number 60");
    deploy(&journey, 61).await;
    assert_eq!((pauses(&journey).await, lost(&journey).await), (1, Vec::new()));
    journey.world.assert_invariants().await;
}
