//! In an outage, only a request that has failed alone waits for the pause.

use muster_tests::set;

use super::*;
use crate::places::{file, push};
use crate::values::costly::incidents::{prepare, sent};

const SHOP: &str = "access/apps/shop.yaml";

fn fail_content(journey: &Journey, text: &str) {
    journey.forge.set_pipeline(PipelinePlan::FailIfContent { substring: text.into(), after: Duration::ZERO });
}

async fn rollback(journey: &Journey) -> OperationId {
    let mut hold = set("shop", &[("tag", "v0")]);
    hold.order.hold = true;
    sent(journey, hold).await
}

async fn shop_in_outage() -> Journey {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: v1\nreplicas: one\n")]).await;
    in_outage(&journey).await;
    stay_in_pause(&journey).await;
    journey
}

mod quick {
    use super::*;

    #[tokio::test]
    async fn a_good_deploy_behind_eight_bad_ones_gets_the_next_pipeline() {
        let journey = Journey::new().await;
        journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
        fail_content(&journey, "v2");
        deploys(&journey, 8).await;
        while pause_in_status(&journey).await.is_null() {
            round(&journey).await.expect("a batch");
        }
        stay_in_pause(&journey).await;

        let good = deploy_tag(&journey, "good", "v3").await;

        assert_eq!(round(&journey).await, Some(vec![good.clone()]));
        assert_eq!((journey.status_of(&good).await.as_str(), pause_in_status(&journey).await), ("MERGED", Value::Null));
    }
}

#[tokio::test]
async fn after_a_repair_a_rollback_and_then_a_revoke_get_the_next_pipelines() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: v1\n")]).await;
    journey.world.admitted(grant("mallory", "db")).await;
    rounds(&journey).await;
    in_outage(&journey).await;
    stay_in_pause(&journey).await;
    let ordinary = deploy(&journey, "mail").await;
    let leaver = journey.world.admitted(revoke("mallory", "db")).await;
    let hold = rollback(&journey).await;

    for member in [hold, leaver, ordinary] {
        assert_eq!(round(&journey).await, Some(vec![member]));
    }
    assert_eq!(journey.scheduled_round().await["outcome"], "paused", "each request has failed alone now");
}

#[tokio::test]
async fn a_round_that_a_person_starts_does_not_wait_for_the_pause() {
    let journey = Journey::new().await;
    let waiting = in_outage(&journey).await;
    stay_in_pause(&journey).await;
    repair(&journey);
    assert_eq!(order(&journey, "plan", json!({ "partition": "default" })).await["plan"]["outcome"], "paused");

    end(&journey, journey.claimed().await).await;

    assert_eq!((journey.status_of(&waiting).await.as_str(), pause_in_status(&journey).await), ("MERGED", Value::Null));
}

#[tokio::test]
async fn a_failed_own_run_starts_the_next_round_and_does_not_double_the_pause() {
    let journey = Journey::new().await;
    in_outage(&journey).await;
    let rounds_started = || events(&journey, "start_round").len();
    let before = rounds_started();

    for service in ["mail", "search"] {
        let own = deploy(&journey, service).await;
        assert_eq!(round(&journey).await, Some(vec![own]));
    }

    assert!(rounds_started() >= before + 2, "{before} and {}", rounds_started());
    assert_eq!(skip_to_trial(&journey).await, 1);
}

#[tokio::test]
async fn a_grant_that_the_outage_takes_back_has_had_its_own_run() {
    let journey = Journey::new().await;
    journey.world.sql("UPDATE merge_partition SET convictions = 2, job_retries = 0", ()).await;
    break_pipeline(&journey);
    for subject in ["ann", "ben"] {
        journey.world.admitted(grant(subject, "db")).await;
        round(&journey).await.expect("a batch");
    }
    stay_in_pause(&journey).await;

    assert_eq!((round(&journey).await, journey.world.count("operation WHERE status = 1").await), (None, 2));
}

#[tokio::test]
async fn a_hold_displaces_a_trial() {
    let journey = shop_in_outage().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let trial = journey.claimed().await;
    journey.armed(trial).await;

    let hold = rollback(&journey).await;
    end(&journey, trial).await;
    repair(&journey);

    assert_eq!(round(&journey).await, Some(vec![hold]));
    assert_eq!(journey.world.count("merge_batch WHERE code = 'held'").await, 1);
}

#[tokio::test]
async fn a_fix_of_one_key_passes_the_bad_change_of_two_keys() {
    let journey = shop_in_outage().await;
    let bad = sent(&journey, set("shop", &[("tag", "broken"), ("replicas", "two")])).await;
    assert_eq!(round(&journey).await, Some(vec![bad.clone()]));
    fail_content(&journey, "broken");

    let fix = sent(&journey, set("shop", &[("tag", "v3")])).await;
    assert_eq!(round(&journey).await, Some(vec![fix]));

    prepare(&journey).await;
    rounds(&journey).await;
    assert_eq!((file(&journey, SHOP).as_str(), journey.status_of(&bad).await.as_str()), ("tag: v3\nreplicas: two\n", "MERGED"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_repair_that_expects_the_value_of_the_branch_passes_the_bad_change() {
    let journey = shop_in_outage().await;
    let bad = sent(&journey, set("shop", &[("tag", "broken")])).await;
    assert_eq!(round(&journey).await, Some(vec![bad.clone()]));
    fail_content(&journey, "broken");
    let edit = json!({ "path": SHOP, "at": ["tag"], "was": "v1", "set": "v3" });
    let body = json!({ "subject_id": "shop", "target_key": "production", "action": "change", "change": { "edits": [edit] } });

    let fix = sent(&journey, request(&body)).await;

    assert_eq!(round(&journey).await, Some(vec![fix]));
    prepare(&journey).await;
    rounds(&journey).await;
    assert_eq!((file(&journey, SHOP).as_str(), pause_in_status(&journey).await), ("tag: v3\nreplicas: one\n", Value::Null));
    assert_eq!(journey.status_of(&bad).await, "REJECTED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_that_expects_the_older_value_keeps_its_place() {
    let journey = shop_in_outage().await;
    let older = sent(&journey, set("shop", &[("tag", "v2"), ("replicas", "two")])).await;
    assert_eq!(round(&journey).await, Some(vec![older.clone()]));
    let edit = json!({ "path": SHOP, "at": ["tag"], "was": "v2", "set": "v3" });
    let body = json!({ "subject_id": "shop", "target_key": "production", "action": "change", "change": { "edits": [edit] } });
    let newer = sent(&journey, request(&body)).await;
    assert_eq!(round(&journey).await, None);
    assert_eq!(order(&journey, "why", json!({ "operation_id": newer })).await["why"]["holder"]["operation_id"], older.as_str());

    repair(&journey);
    skip_to_trial(&journey).await;
    rounds(&journey).await;

    assert_eq!(file(&journey, SHOP), "tag: v3\nreplicas: two\n");
}

#[tokio::test]
async fn a_change_does_not_pass_an_older_one_that_could_not_skip_its_key() {
    let journey = shop_in_outage().await;
    let edits = json!([{ "path": SHOP, "at": ["tag"], "was": "v1", "set": "v2" }, { "path": SHOP, "at": ["replicas"], "set": "two" }]);
    let body = json!({ "subject_id": "shop", "target_key": "production", "action": "change", "change": { "edits": edits } });
    let older = sent(&journey, request(&body)).await;
    assert_eq!(round(&journey).await, Some(vec![older]));
    repair(&journey);

    sent(&journey, set("shop", &[("tag", "v3")])).await;
    skip_to_trial(&journey).await;
    rounds(&journey).await;

    assert_eq!(file(&journey, SHOP), "tag: v3\nreplicas: two\n");
}

#[tokio::test]
async fn a_fix_that_has_failed_before_the_repair_is_repeated_too() {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: v1\nreplicas: one\n")]).await;
    let other = in_outage(&journey).await;
    let _ = journey.world.run(&muster_tests::withdraw(&other)).await;
    stay_in_pause(&journey).await;
    sent(&journey, set("shop", &[("tag", "broken"), ("replicas", "two")])).await;
    let fix = sent(&journey, set("shop", &[("tag", "v3")])).await;
    assert_eq!(rounds(&journey).await, [1, 1]);
    fail_content(&journey, "broken");

    for _ in 0..2 {
        skip_to_trial(&journey).await;
        round(&journey).await.expect("a batch");
    }

    assert_eq!(journey.status_of(&fix).await, "MERGED");
}

#[tokio::test]
async fn an_older_hold_behind_a_failed_one_gets_its_trial_and_displaces_none() {
    let journey = shop_in_outage().await;
    let older = rollback(&journey).await;
    let mut hold = set("shop", &[("tag", "v0.1")]);
    hold.subject = muster_tests::subject("another person");
    hold.order.hold = true;
    let newer = sent(&journey, hold).await;
    assert_eq!(round(&journey).await, Some(vec![newer]));
    journey
        .world
        .sql("UPDATE merge_partition SET freeze_windows = 'Mon 00:00-Thu 00:00, Thu 00:00-Mon 00:00', freeze_time_zone = 'UTC'", ())
        .await;
    journey.world.sql("UPDATE place_mark SET passes_freeze = 1", ()).await;

    assert_eq!(round(&journey).await, Some(vec![older]));
}

/// The revoke has failed so often that its next pause lasts six hours.
async fn with_failed_revoke() -> (Journey, OperationId) {
    let journey = Journey::new().await;
    journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
    journey.world.admitted(grant("mallory", "db")).await;
    rounds(&journey).await;
    break_pipeline(&journey);
    let leaver = journey.world.admitted(revoke("mallory", "db")).await;
    rounds(&journey).await;
    journey.world.sql("UPDATE merge_batch_request SET retries = 9", ()).await;
    assert_eq!(journey.sweep().await["retried_revokes"], 0);
    (journey, leaver)
}

#[tokio::test]
async fn a_failed_revoke_is_due_at_the_first_pass() {
    let (journey, leaver) = with_failed_revoke().await;
    repair(&journey);
    deploy(&journey, "mail").await;
    rounds(&journey).await;

    assert_eq!(journey.sweep().await["retried_revokes"], 1);
    rounds(&journey).await;
    assert_eq!(journey.status_of(&leaver).await, "MERGED");
}

#[tokio::test]
async fn a_bad_revoke_keeps_its_long_pause_while_other_requests_pass() {
    let (journey, leaver) = with_failed_revoke().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "mallory".into(), after: Duration::ZERO });

    let mut retried = Vec::new();
    for service in ["mail", "search", "pay"] {
        deploy(&journey, service).await;
        rounds(&journey).await;
        retried.push(journey.sweep().await["retried_revokes"].take());
        rounds(&journey).await;
    }

    assert_eq!((json!(retried), journey.status_of(&leaver).await.as_str()), (json!([1, 0, 0]), "FAILED"));
}
