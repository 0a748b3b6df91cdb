//! `plan` shows what the round then does.

use muster_tests::journey::{Journey, stop_at};
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use super::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use super::{SHOP, hold, job};

/// Also checks that the plan writes nothing.
pub async fn next_round(journey: &Journey) -> Value {
    let before = journey.world.snapshot().await;
    let answer = ops::handle(&journey.relay, json!({ "action": "plan", "partition": "default" }), stop_at()).await.expect("an answer");
    assert_eq!(journey.world.snapshot().await, before, "a plan wrote something");
    answer["plan"].clone()
}

/// The one rejection of a plan that changes no file, as the end of its request.
async fn planned_end(journey: &Journey, code: &str) -> String {
    let plan = next_round(journey).await;
    let rejected = &plan["changes"]["rejected"][0];
    assert_eq!((&rejected["code"], &plan["changes"]["updated"]), (&json!(code), &json!([])), "{plan}");
    format!("REJECTED {code}: {}", rejected["reason"].as_str().expect("a reason"))
}

#[tokio::test]
async fn a_plan_counts_and_rejects_the_build_that_a_hold_overtakes() {
    let journey = shop().await;
    let build = sent(&journey, job(70, &[("tag", "v70")])).await;
    sent(&journey, hold(&[("tag", "hot")])).await;
    let plan = next_round(&journey).await;
    assert_eq!((&plan["waiting"], plan["members"].as_array().map(Vec::len)), (&json!(2), Some(1)), "{plan}");
    assert_eq!(plan["changes"]["updated"], json!([SHOP]), "{plan}");
    journey.settle_until(journey.claimed().await, Progress::Succeeded).await;
    planned_end(&journey, "held").await;
    journey.world.sql("UPDATE place_mark SET holds = 0", ()).await;
    assert_ends(&journey, &build, &planned_end(&journey, "late_sequence").await).await;
}

#[tokio::test]
async fn a_plan_names_the_commit_for_which_the_round_rejects_a_build() {
    let journey = shop().await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    assert_ends(&journey, &build, &planned_end(&journey, "changed_by_others").await).await;
}
