use muster_tests::goals;
use muster_tests::journey::stop_at;
use serde_json::json;

use super::{installation, rest};

#[tokio::test]
#[ignore = "takes minutes: make bench-growth"]
async fn an_idle_hour_reaches_its_goal() {
    for partitions in [5, 50] {
        let journey = installation(partitions).await;
        rest(&journey, 3_600).await;
        let hourly = json!({ "action": "audit", "actor": "schedule", "reason": "the scheduled audit", "newest": true });
        let answer = ops::handle(&journey.relay, hourly, stop_at()).await.expect("the database answers");
        assert_eq!((&answer["breaches"], &answer["accesses"]["unasked"]), (&json!([]), &json!([])));
        goals::at_most(&format!("forge calls in an idle hour, {partitions} partitions"), journey.forge.calls().len() as u64, 150);
    }
}
