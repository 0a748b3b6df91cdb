//! Scheduled pipelines on GitLab.

use adapters::forge::CheckResult::{Failed, Passed};
use adapters::forge::ForgeKind;
use local::gitlab::{Fault, FaultEffect};
use model::decide::values::apply::deciding;
use muster_tests::forge::TestForge;
use serde_json::json;

#[tokio::test]
async fn a_scheduled_job_counts_only_by_its_own_name() {
    let tested = TestForge::new(ForgeKind::GitLab).await;
    let job = |id: u64, name: &str, status: &str| json!({ "id": id, "name": name, "status": status, "pipeline_id": id / 10 });
    let nightly = [job(20, "apply", "success"), job(21, "drift", "success")];
    for (route, answer) in [
        ("/statuses", json!([job(10, "apply", "failed"), nightly[0], nightly[1], job(22, "flux", "success")])),
        ("source=schedule", json!([{ "id": 2, "status": "success" }])),
        ("/2/jobs", json!(nightly)),
        ("/bridges", json!([])),
    ] {
        let body = answer.to_string();
        tested.gitlab().inject(Fault::new("GET", route, FaultEffect::json(200, body.as_str())).times(2));
    }
    let checks = tested.forge.branch_checks(&tested.project, "a").await.expect("an answer");
    let results = ["apply", "dri*", "apply (schedule)", "flux"].map(|name| deciding(&checks, name).map(|check| check.result));
    assert_eq!(results, [Some(Failed), None, Some(Passed), Some(Passed)]);
}
