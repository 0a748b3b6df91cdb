//! A revoke without its own change, or an expiry, undoes exactly what the grant did.

mod quick;

use muster_tests::deadline::until;
use muster_tests::journey::stop_at;

use super::*;
use crate::http::{Api, OLGA};

/// A grant for one day.
async fn for_a_day(journey: &Journey, subject: &str, change: &Value) -> Request {
    let tomorrow = "SELECT DATE_FORMAT(UTC_TIMESTAMP() + INTERVAL 1 DAY, '%Y-%m-%dT%H:%i:%sZ')";
    let expires_at: String = journey.world.scalar(tomorrow, ()).await;
    request(&json!({ "subject_id": subject, "target_key": "core", "action": "grant", "expires_at": expires_at, "change": change }))
}

/// Two days later: the sweep revokes expired accesses, and a round lands the revokes.
async fn two_days_later(journey: &Journey) {
    let swept = sweep::handle(&journey.runner_in(2 * 86_400).await, json!({}), stop_at()).await.expect("a sweep always answers");
    assert_eq!(journey.binding_of("ann", "core").await, "REVOKING", "{swept:?}");
    // A runner's clock does not advance: a round takes only older requests, and postponed effects are due later.
    let mut moment = 2 * 86_400 + 60;
    let later = journey.runner_in(moment).await;
    let _ = claim_round::handle(&later, json!({}), stop_at()).await.expect("a round always answers");
    until("the end of the round", async || {
        moment += 60;
        let later = journey.runner_in(moment).await;
        let _ = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
        (journey.world.count("merge_batch WHERE status IN (1, 4)").await == 0).then_some(())
    })
    .await;
}

/// Lands the revoke of the access, and returns the rest of the team's file.
async fn left_after_revoke(journey: &Journey, subject: &str) -> String {
    let revoke = journey.world.admitted(revoke(subject)).await;
    landed(journey).await;
    assert_eq!((journey.status_of(&revoke).await.as_str(), journey.binding_of(subject, "core").await.as_str()), ("MERGED", "CLOSED"));
    journey.world.assert_invariants().await;
    team(journey)
}

#[tokio::test]
async fn a_revoke_of_a_replaced_file_needs_an_explicit_change() {
    let journey = with_team().await;
    journey.world.admitted(writes_all("ann", WRITTEN)).await;
    landed(&journey).await;
    let said = refusal_of(&journey, revoke("ann")).await;
    assert!(said.contains("was there before") && said.contains("send \"change\""), "{said}");
    assert_eq!(team(&journey), format!("{WRITTEN}ann\n"));
}

#[tokio::test]
async fn an_expired_access_does_not_delete_a_changed_file() {
    let journey = Journey::new().await;
    let file = json!({ "files": [{ "path": TEAM, "content": "ann\n", "base": "absent" }] });
    journey.world.admitted(for_a_day(&journey, "ann", &file).await).await;
    landed(&journey).await;
    journey.world.admitted(writes_all("ben", "ann\n")).await;
    landed(&journey).await;
    two_days_later(&journey).await;
    assert_ne!(journey.binding_of("ann", "core").await, "CLOSED");
    assert_eq!(team(&journey), "ann\nben\n");
    let said: String = journey.world.scalar("SELECT message FROM operation WHERE action = 2 AND status = 4 LIMIT 1", ()).await;
    assert!(said.contains("has changed since the grant") && said.contains("\"base\""), "{said}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_expired_entry_is_removed_and_a_permanent_one_is_kept() {
    let journey = with_team().await;
    let entry = json!({ "edits": [{ "path": TEAM, "add": "ann" }] });
    journey.world.admitted(for_a_day(&journey, "ann", &entry).await).await;
    landed(&journey).await;
    journey.world.admitted(joins("cat")).await;
    landed(&journey).await;
    two_days_later(&journey).await;
    assert_eq!((team(&journey), journey.binding_of("ann", "core").await.as_str()), (format!("{WRITTEN}cat\n"), "CLOSED"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_does_not_overwrite_a_manually_set_value() {
    const LIMITS: &str = "access/limits.yaml";
    let journey = Journey::new().await;
    journey.forge.push_as("dora", "main", &[(LIMITS, Some("ann: 1\nben: 1\n"))], "Limits").await.expect("a push");
    for subject in ["ann", "ben"] {
        let change = json!({ "edits": [{ "path": LIMITS, "at": [subject], "set": 5, "was": 1 }] });
        journey.world.admitted(grant_with(subject, &change)).await;
    }
    landed(&journey).await;
    journey.forge.push_as("dora", "main", &[(LIMITS, Some("ann: 7\nben: 5\n"))], "More for ann").await.expect("a push");
    let [ann, ben] = [journey.world.admitted(revoke("ann")).await, journey.world.admitted(revoke("ben")).await];
    landed(&journey).await;
    assert_eq!((journey.status_of(&ann).await.as_str(), journey.status_of(&ben).await.as_str()), ("REJECTED", "MERGED"));
    let message = message_of(&journey, &ann).await;
    assert!(message.contains("access/limits.yaml: ann: the value is 7, not 5"), "{message}");
    assert_eq!(journey.file_on_main(LIMITS).as_deref(), Some("ann: 7\nben: 1"));
}

#[tokio::test]
async fn a_revoke_restores_a_toml_table_that_the_grant_removed() {
    const LIMITS: &str = "access/limits.toml";
    let journey = Journey::new().await;
    journey.forge.push_as("dora", "main", &[(LIMITS, Some("x = 1\n\n[limits.ann]\ncpu = 2\n"))], "Limits").await.expect("a push");
    let change = json!({ "edits": [{ "path": LIMITS, "at": ["limits", "ann"], "unset": true, "was": { "cpu": 2 } }] });
    journey.world.admitted(grant_with("ann", &change)).await;
    landed(&journey).await;
    assert_eq!(journey.file_on_main(LIMITS).as_deref(), Some("x = 1"));
    journey.world.admitted(revoke("ann")).await;
    landed(&journey).await;
    assert_eq!(journey.file_on_main(LIMITS).as_deref(), Some("x = 1\nlimits = { ann = { cpu = 2 } }"));
}

const NOTHING_THERE: &str = "nothing to remove";

/// The texts about an ended revoke in the API, `show`, `why` and the event.
async fn messages_of(journey: &Journey, operation: &OperationId) -> [Value; 4] {
    let found = Api::of(&journey.world).get(OLGA, &format!("/requests/{operation}")).await.body;
    let ask = async |action: &str| {
        let event = json!({ "action": action, "operation_id": operation });
        ops::handle(&journey.relay, event, stop_at()).await.expect("the database answers")
    };
    let event =
        journey.published.bodies().into_iter().find(|body| body["type"] == "request.merged" && body["operation_id"] == json!(operation));
    [found, ask("show").await["operation"].clone(), ask("why").await["why"].clone(), event.expect("an event")]
}

#[tokio::test]
async fn a_revoke_reports_a_missing_entry_or_file() {
    let journey = with_team().await;
    for subject in ["ann", "cat"] {
        journey.world.admitted(joins(subject)).await;
    }
    landed(&journey).await;
    let without_ann = format!("{WRITTEN}cat\n");
    journey.forge.push_as("dora", "main", &[(TEAM, Some(&without_ann))], "By hand").await.expect("a push");
    let removed = journey.world.admitted(revoke("ann")).await;
    let _ = journey.round().await;
    assert_eq!((journey.status_of(&removed).await.as_str(), journey.binding_of("ann", "core").await.as_str()), ("MERGED", "CLOSED"));
    let messages = messages_of(&journey, &removed).await;
    assert!(messages.iter().all(|one| one.to_string().contains(NOTHING_THERE)), "{messages:#?}");
    for one in &messages[..3] {
        assert_eq!(one["changes"], json!([format!("{TEAM}: − ann")]), "{one}");
    }
    journey.forge.push_as("dora", "main", &[(TEAM, None), ("access/moved.txt", Some(&without_ann))], "By hand").await.expect("a push");
    let moved = journey.world.admitted(revoke("cat")).await;
    let _ = journey.round().await;
    assert_eq!((journey.status_of(&moved).await.as_str(), journey.binding_of("cat", "core").await.as_str()), ("REJECTED", "ACTIVE"));
    assert_eq!(journey.file_on_main("access/moved.txt"), Some(without_ann.trim_end().to_owned()), "the moved file is not edited");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_in_a_larger_batch_reports_a_missing_entry() {
    let journey = with_team().await;
    journey.world.admitted(joins("ann")).await;
    landed(&journey).await;
    journey.forge.push_as("dora", "main", &[(TEAM, Some(WRITTEN))], "By hand").await.expect("a push");
    let revoke = journey.world.admitted(revoke("ann")).await;
    let join = journey.world.admitted(joins("cat")).await;
    landed(&journey).await;
    let messages = [message_of(&journey, &revoke).await, message_of(&journey, &join).await];
    assert!(messages[0].contains(NOTHING_THERE) && messages[1].contains("/merge_requests/"), "{messages:?}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_grant_stored_by_the_previous_version_can_be_revoked() {
    let journey = Journey::new().await;
    let grant = journey.world.admitted(muster_tests::grant("ann", "core")).await;
    landed(&journey).await;
    let content: String = journey.world.scalar("SELECT content FROM operation_content WHERE operation_id = ?", (&grant,)).await;
    assert!(content.starts_with("[{\"path\":\"access/core/ann.json\",\"content\":"), "as that version wrote it: {content}");
    journey.world.admitted(revoke("ann")).await;
    landed(&journey).await;
    assert_eq!(journey.file_on_main("access/core/ann.json"), None);
}
