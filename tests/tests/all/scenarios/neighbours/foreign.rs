//! Changes by hand: accesses from before Muster, and files that a person changed or deleted.

use muster_tests::journey::{Journey, stop_at};
use muster_tests::{OPERATOR, admit, grant, revoke};
use serde_json::{Value, json};
use shared::transactions::admit::AdmitOutcome;

use super::{changing, landed};

async fn audited(journey: &Journey) -> Value {
    let event = json!({ "action": "audit", "actor": OPERATOR, "reason": "because of a test" });
    let answer = ops::handle(&journey.relay, event, stop_at()).await.expect("the database answers");
    assert_eq!(answer["breaches"], json!([]), "{answer}");
    answer["accesses"].clone()
}

#[tokio::test]
async fn an_access_that_muster_did_not_grant_can_be_revoked() {
    let journey = Journey::new().await;
    let by_hand = [("access/db/old.json", Some("{}")), ("access/team.txt", Some("old\nben\n"))];
    journey.forge.push_as("dora", "main", &by_hand, "By hand").await.expect("a push");
    journey.world.sql("INSERT INTO target (target_key, partition_key, capacity, used) VALUES ('db', 'default', 0, 0)", ()).await;
    assert!(matches!(journey.world.run(&admit(revoke("old", "db"))).await, AdmitOutcome::BindingHeld { status: None, .. }));
    let gone = json!([{ "path": "access/db/old.json", "delete": true }]);
    journey.world.admitted(changing("old", "db", "revoke", &gone)).await;
    // Until it is revoked, it has a seat like any other access.
    assert_eq!(journey.world.scalar::<u64>("SELECT used FROM target WHERE target_key = 'db'", ()).await, 1);
    journey.world.assert_invariants().await;
    landed(&journey).await;
    assert_eq!((journey.binding_of("old", "db").await.as_str(), journey.file_on_main("access/db/old.json")), ("CLOSED", None));
    assert_eq!(journey.world.scalar::<u64>("SELECT used FROM target WHERE target_key = 'db'", ()).await, 0);
    // If it is given by hand again, it can be revoked again; a refused revoke leaves it in force.
    journey.forge.push_as("dora", "main", &by_hand[..1], "By hand").await.expect("a push");
    let wrong = json!([{ "path": "access/db/old.json", "content": "none", "base": "0".repeat(64) }]);
    journey.world.admitted(changing("old", "db", "revoke", &wrong)).await;
    let _ = journey.round().await;
    assert_eq!(journey.binding_of("old", "db").await, "ACTIVE");
    journey.world.assert_invariants().await;
    journey.world.admitted(changing("old", "db", "revoke", &gone)).await;
    landed(&journey).await;
    assert_eq!(journey.binding_of("old", "db").await, "CLOSED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_manually_removed_access_can_be_granted_again() {
    let journey = Journey::new().await;
    journey.world.sql("INSERT INTO target (target_key, partition_key, capacity) VALUES ('db', 'default', 3)", ()).await;
    for subject in ["ann", "ben", "eve"] {
        journey.world.admitted(grant(subject, "db")).await;
    }
    landed(&journey).await;
    let clean = audited(&journey).await;
    assert_eq!((&clean["looked_at"], &clean["active"], &clean["differing"]), (&json!(3), &json!(3), &json!([])), "{clean}");
    let by_hand = [("access/db/ann.json", None), ("access/db/eve.json", Some("{\"role\":\"admin\"}"))];
    journey.forge.push_as("dora", "main", &by_hand, "By hand").await.expect("a push");
    // Muster has not read this commit yet.
    assert!(matches!(journey.world.run(&admit(grant("ann", "db"))).await, AdmitOutcome::BindingHeld { .. }));
    let seen = audited(&journey).await;
    let mut differing: Vec<(&str, bool)> = seen["differing"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| (one["subject_id"].as_str().unwrap_or_default(), one["gone"] == true))
        .collect();
    differing.sort_unstable();
    assert_eq!(differing, [("ann", true), ("eve", false)], "{seen}");
    // The target was full, and the removal has freed a seat.
    journey.world.admitted(grant("ann", "db")).await;
    journey.world.assert_invariants().await;
    landed(&journey).await;
    assert!(journey.file_on_main("access/db/ann.json").is_some());
    assert_eq!(journey.binding_of("ann", "db").await, "ACTIVE");
    assert!(matches!(journey.world.run(&admit(grant("ann", "db"))).await, AdmitOutcome::BindingHeld { .. }));
    journey.world.assert_invariants().await;
}
