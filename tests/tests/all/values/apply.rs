//! Checks on the target branch say whether a merged request has taken effect.

mod guards;
mod schedules;

mod costly {
    mod accesses;
    mod rollbacks;
    mod values;
}

use local::gitlab::PipelineStatus;
use model::ids::OperationId;
use model::request::Request;
use muster_tests::journey::Journey;
use serde_json::{Value, json};
use shared::read::values::apply::of_requests;

use crate::places::{finish, order};

/// Longer than the pause between two looks.
const PAUSE_S: i64 = 301;
const LIMIT_S: i64 = 86_400;

async fn set_checks(journey: &Journey, checks: Value) {
    let set = order(journey, "set_partition", json!({ "partition": "default", "apply_checks": checks, "apply_limit_s": LIMIT_S })).await;
    assert_eq!(set["outcome"], "done", "{set}");
}

fn head(journey: &Journey) -> String {
    journey.forge.git(&["rev-parse", "main"]).expect("a head")
}

/// Merges the request, and returns it with the new head.
async fn land(journey: &Journey, request: Request) -> (OperationId, String) {
    let operation = journey.world.admitted(request).await;
    finish(journey).await;
    assert_eq!(journey.status_of(&operation).await, "MERGED");
    (operation, head(journey))
}

fn report(journey: &Journey, commit: &str, check: &str, status: PipelineStatus) {
    journey.forge.report_status("main", commit, check, status);
}

/// Lets this time pass, and sweeps.
async fn after(journey: &Journey, seconds: i64) {
    journey.world.age_seconds(seconds).await;
    assert_eq!(journey.sweep().await["problems"], json!([]));
}

/// The status of each request with its check, such as `FAILED cd/shop`.
async fn states<const N: usize>(journey: &Journey, requests: [&OperationId; N]) -> [String; N] {
    let found = of_requests(&journey.relay.store, &requests).await.expect("the database answers");
    requests.map(|request| found.get(request).map_or_else(|| "none".to_owned(), |apply| format!("{} {}", apply.status, apply.check)))
}

/// The types of the events about the checks of this request, in their order.
fn events(journey: &Journey, request: &OperationId) -> Vec<String> {
    let own =
        journey.published.bodies().into_iter().filter(|event| event["operation_id"] == request.as_str() && event["check"].is_string());
    own.map(|event| event["type"].as_str().expect("a type").to_owned()).collect()
}
