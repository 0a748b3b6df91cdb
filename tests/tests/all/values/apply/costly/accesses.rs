//! Grants and revokes in the lists of a layout, which one job applies.

use local::gitlab::PipelineStatus::{Failed, Success};
use muster_tests::journey::Journey;
use muster_tests::logged::Lines;
use muster_tests::{revoke, with_role};
use serde_json::json;

use crate::places::{CORE, finish, order, push, teams, with_places};
use crate::values::apply::{LIMIT_S, PAUSE_S, after, head, land, report, set_checks, states};

async fn team() -> Journey {
    let journey = with_places(teams(), &[(CORE, "reader:\n  - zoe\n  - quillon\nadmin:\n  - olga\n")]).await;
    set_checks(&journey, json!(["teams/**=terraform"])).await;
    journey
}

#[tokio::test]
async fn a_revoke_that_is_not_applied_in_time_raises_an_alarm_and_offboard_lists_it() {
    let (lines, _guard) = Lines::gathered();
    let journey = team().await;
    let ordered = order(&journey, "offboard", json!({ "subject_id": "quillon" })).await;
    let revoke = ordered["requests"][0]["operation_id"].clone();
    finish(&journey).await;
    report(&journey, &head(&journey), "terraform", Failed);
    let listed = async || order(&journey, "offboard", json!({ "subject_id": "Quillon", "dry_run": true })).await["not_applied"].take();
    after(&journey, PAUSE_S).await;
    let found = listed().await;
    assert_eq!((&found[0]["operation_id"], &found[0]["apply"]["status"]), (&revoke, &json!("FAILED")), "{found}");
    assert_eq!(lines.alarms("revoke_not_applied").len(), 0);

    after(&journey, LIMIT_S).await;
    let alarms = lines.alarms("revoke_not_applied");
    assert_eq!((alarms.len(), &alarms[0]["operation"]), (1, &revoke));
    let status = shared::read::operate::status::status(&journey.relay.store).await.expect("the database answers");
    assert_eq!(status.partitions[0].not_applied.map(|backlog| (backlog.failed, backlog.overdue_revokes)), Some((1, 1)));

    // Muster needs the name to follow the revoke.
    let forget = async || order(&journey, "forget", json!({ "subject_id": "quillon" })).await;
    let refused = forget().await;
    assert!(refused["outcome"] == "refused" && refused.to_string().contains("revokes of the person are not applied"), "{refused}");
    push(&journey, &[("README.md", "the repair")]).await;
    report(&journey, &head(&journey), "terraform", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!((lines.alarms("revoke_not_applied").len(), journey.world.count("apply_state WHERE status = 2").await), (1, 1));
    assert_eq!(forget().await["outcome"], "done");
}

#[tokio::test]
async fn an_access_is_applied_only_if_the_applied_commit_agrees_with_its_request() {
    let journey = team().await;
    assert_eq!(order(&journey, "adopt", json!({ "partition": "default" })).await["outcome"], "done");
    let (stays, _) = land(&journey, with_role("ann", "core", "reader")).await;
    let (removed_again, _) = land(&journey, with_role("ben", "core", "reader")).await;
    let (gone, _) = land(&journey, revoke("quillon", "core")).await;
    let (back_again, _) = land(&journey, revoke("zoe", "core")).await;
    push(&journey, &[(CORE, "reader:\n  - ann\n  - cid\n  - zoe\nadmin:\n  - olga\n")]).await;
    report(&journey, &head(&journey), "terraform", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(
        states(&journey, [&stays, &removed_again, &gone, &back_again]).await,
        ["APPLIED terraform", "REPLACED terraform", "APPLIED terraform", "REPLACED terraform"]
    );
}

#[tokio::test]
async fn offboard_lists_a_revoke_once_for_a_person_with_two_names() {
    let journey = team().await;
    assert_eq!(order(&journey, "link", json!({ "subject_id": "quentin", "other_names": ["quillon"] })).await["outcome"], "done");
    order(&journey, "offboard", json!({ "subject_id": "quentin" })).await;
    finish(&journey).await;
    let found = order(&journey, "offboard", json!({ "subject_id": "quentin", "dry_run": true })).await;
    assert_eq!(found["not_applied"].as_array().map(Vec::len), Some(1), "{found}");
}

#[tokio::test]
async fn a_success_on_a_commit_whose_file_cannot_be_read_does_not_apply_a_revoke() {
    let journey = team().await;
    assert_eq!(order(&journey, "adopt", json!({ "partition": "default" })).await["outcome"], "done");
    let (revoked, _) = land(&journey, revoke("quillon", "core")).await;
    for (text, state) in [("reader: [zoe, quillon\n", "PENDING terraform"), ("reader: [zoe]\n", "APPLIED terraform")] {
        push(&journey, &[(CORE, text)]).await;
        report(&journey, &head(&journey), "terraform", Success);
        after(&journey, PAUSE_S).await;
        assert_eq!(states(&journey, [&revoked]).await, [state]);
    }
}

#[tokio::test]
async fn a_replaced_revoke_raises_one_alarm_unless_a_grant_gave_the_access_again() {
    let (lines, _guard) = Lines::gathered();
    let journey = team().await;
    assert_eq!(order(&journey, "adopt", json!({ "partition": "default" })).await["outcome"], "done");
    let (back_by_hand, _) = land(&journey, revoke("zoe", "core")).await;
    let (granted_again, _) = land(&journey, revoke("quillon", "core")).await;
    land(&journey, with_role("quillon", "core", "reader")).await;
    push(&journey, &[(CORE, "reader:\n  - quillon\n  - zoe\nadmin:\n  - olga\n")]).await;
    report(&journey, &head(&journey), "terraform", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&back_by_hand, &granted_again]).await, ["REPLACED terraform"; 2]);
    after(&journey, PAUSE_S).await;
    let alarms = lines.alarms("revoke_not_applied");
    assert_eq!(alarms.iter().map(|alarm| alarm["operation"].as_str()).collect::<Vec<_>>(), [Some(back_by_hand.as_str())]);
}
