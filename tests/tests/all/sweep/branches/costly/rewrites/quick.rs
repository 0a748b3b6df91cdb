//! `make test` runs these tests, because GUARANTEES.md names them.

use super::*;

#[tokio::test]
async fn a_lost_revoke_raises_its_alarm_until_an_operator_resumes() {
    let journey = Journey::new().await;
    let (before, operation) = revoked(&journey).await;
    assert_ends(&journey, &journey.world.admitted(grant("emil", "db")).await, "MERGED").await;
    follow(&journey).await;
    force_push(&journey, &before);
    push(&journey, &[("notes.txt", "later")]).await;
    let (lines, _guard) = Lines::gathered();
    let next = journey.world.admitted(grant("finn", "db")).await;
    journey.round().await;
    journey.sweep().await;
    assert_eq!((journey.status_of(&next).await.as_str(), &journey.round().await["outcome"]), ("WAITING", &json!("paused")));
    let alarms = lines.alarms("revoke_lost");
    assert!(alarms.len() == 2 && alarms.iter().all(|alarm| alarm.to_string().contains(operation.as_str())), "{alarms:?}");
    let lost = named(&journey).await;
    assert!(lost.len() == 2 && lost[0].contains("the revoke of dana for db") && lost[1].contains("to emil"), "{lost:?}");

    order(&journey, "resume", json!({ "partition": "default" })).await;
    journey.sweep().await;
    assert_ends(&journey, &next, "MERGED").await;
    assert_eq!((lines.alarms("revoke_lost").len(), named(&journey).await.len()), (2, 0));
    let shown = shared::read::admit::requests::request(&journey.relay.store, &operation).await.expect("an answer").expect("a request");
    assert_eq!(shown.code.as_deref(), Some("merge_lost"));
    order(&journey, "adopt", json!({ "partition": "default" })).await;
    assert_ends(&journey, &journey.world.admitted(revoke("dana", "db")).await, "MERGED").await;
    assert!(!git(&journey, &["ls-tree", "-r", "--name-only", "main"]).contains("dana"));
}
