//! What `status`, `doctor`, `why` and a request say about pipelines that fail in a row.

use super::*;
use crate::http::{Api, OLGA};

async fn failed_pipelines(journey: &Journey) -> Value {
    Api::of(&journey.world).get(OLGA, "/status").await.body["partitions"][0]["failed_pipelines"]["count"].clone()
}

async fn shown(journey: &Journey, request: &OperationId) -> Value {
    Api::of(&journey.world).get(OLGA, &format!("/requests/{request}")).await.body
}

async fn why(journey: &Journey, request: &OperationId) -> Value {
    order(journey, "why", json!({ "operation_id": request })).await["why"].take()
}

async fn without_second_runs() -> Journey {
    let journey = Journey::new().await;
    journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
    journey
}

#[tokio::test]
async fn a_team_with_one_service_reads_how_many_pipelines_have_failed() {
    let journey = without_second_runs().await;
    break_pipeline(&journey);
    let mut builds = Vec::new();
    for number in 1..=7 {
        builds.push(deploy_tag(&journey, "shop", &format!("v{number}")).await);
        assert_eq!(rounds(&journey).await, [1], "no pause delays build {number}");
        assert_eq!(failed_pipelines(&journey).await, number);
    }

    let doctor = order(&journey, "doctor", json!({})).await.to_string();
    assert!(doctor.contains("7 pipelines have failed since"), "{doctor}");

    repair(&journey);
    deploy(&journey, "mail").await;
    rounds(&journey).await;
    assert_eq!(failed_pipelines(&journey).await, Value::Null);
    assert!(!order(&journey, "doctor", json!({})).await.to_string().contains("pipelines have failed"));

    let last = shown(&journey, &builds[6]).await;
    assert_eq!(last["failed_in_a_row"], 7, "{last}");
    for told in [last["next"].clone(), last["next_for_person"].clone(), why(&journey, &builds[6]).await["next"].take()] {
        let told = told.to_string();
        assert!(
            told.contains("7 pipelines have failed in a row")
                && told.contains("the CI works again")
                && !told.to_lowercase().contains("correct"),
            "{told}"
        );
    }
}

#[tokio::test]
async fn a_request_that_explains_all_failed_pipelines_is_told_to_correct_itself() {
    let journey = without_second_runs().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "service-0".into(), after: Duration::ZERO });
    let bad = deploys(&journey, 4).await.remove(0);
    assert_eq!(rounds(&journey).await, [4, 2, 1, 3]);

    let answer = shown(&journey, &bad).await;

    assert!(answer["failed_in_a_row"].is_null() && answer["next"].to_string().to_lowercase().contains("correct the problem"), "{answer}");
}

#[tokio::test]
async fn a_lone_request_is_blamed_only_after_a_later_pass() {
    let journey = without_second_runs().await;
    break_pipeline(&journey);
    let lone = deploy(&journey, "shop").await;
    rounds(&journey).await;

    let doubted = shown(&journey, &lone).await;
    assert!(doubted["has_later_pass"] == false && doubted["next"].to_string().contains("the CI itself may be the cause"), "{doubted}");
    let listed = Api::of(&journey.world).get(OLGA, "/requests").await.body;
    for told in [doubted, listed, why(&journey, &lone).await] {
        assert!(!told.to_string().to_lowercase().contains("correct"), "{told}");
    }

    repair(&journey);
    deploy(&journey, "mail").await;
    rounds(&journey).await;
    let judged = shown(&journey, &lone).await;
    assert!(judged["has_later_pass"] == true && judged["next_for_person"].to_string().contains("the CI works now"), "{judged}");
}

#[tokio::test]
async fn why_advises_a_new_try_only_while_recover_would_take_it() {
    let journey = without_second_runs().await;
    crate::places::push(&journey, &[("access/apps/shop.yaml", "tag: v1\nreplicas: one\n")]).await;
    break_pipeline(&journey);
    let failed = journey.world.admitted(muster_tests::set("shop", &[("tag", "v2"), ("replicas", "two")])).await;
    rounds(&journey).await;
    assert!(why(&journey, &failed).await["next"].to_string().contains("--to waiting"));

    repair(&journey);
    let newer = journey.world.admitted(muster_tests::set("shop", &[("tag", "v3")])).await;
    rounds(&journey).await;

    let next = why(&journey, &failed).await["next"].to_string();
    assert!(next.contains(&format!("the newer request {newer}")) && !next.contains("--to waiting"), "{next}");
    assert_eq!(order(&journey, "recover", json!({ "operation_id": failed, "to": "waiting" })).await["outcome"], "refused");
}

#[tokio::test]
async fn why_names_no_time_that_has_passed() {
    let journey = Journey::new().await;
    let waiting = in_outage(&journey).await;
    stay_in_pause(&journey).await;
    assert!(why(&journey, &waiting).await["facts"]["until"].is_string());

    skip_to_trial(&journey).await;
    let due = why(&journey, &waiting).await;
    assert!(due["facts"]["until"].is_null() && !due["next"].to_string().contains(" at 2"), "{due}");

    journey.forge.set_pipeline(PipelinePlan::Hang);
    let trial = journey.claimed().await;
    let behind = why(&journey, &deploy(&journey, "mail").await).await;
    assert_eq!((&behind["code"], &behind["holder"]["batch_id"]), (&json!("slot_occupied"), &json!(trial)));
    assert!(why(&journey, &waiting).await["next"].to_string().contains("the batch fails at 2"));
    journey.world.sql("UPDATE merge_batch SET progress_at = progress_at - INTERVAL 1 DAY", ()).await;
    let overdue = why(&journey, &waiting).await["next"].to_string();
    assert!(overdue.contains("past its time limit") && !overdue.contains(" at 2"), "{overdue}");
}
