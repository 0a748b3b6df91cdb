//! Which alarms ring on a stack without callers.

use adapters::telemetry::METRICS;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use muster_tests::port::ClosedPort;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::{Store, StoreOptions};

use super::document::{list, resources, template};

async fn lines_of_a_sweep(relay: &Relay) -> Vec<Value> {
    let (lines, _guard) = Lines::gathered();
    sweep::handle(relay, json!({}), stop_at()).await.expect("a sweep always answers");
    lines.text().lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// How many points these lines add to the metric of this name.
fn points(lines: &[Value], name: &Value) -> usize {
    let Some(metric) = METRICS.iter().find(|metric| *name == metric.name) else { return 0 };
    lines.iter().filter(|line| metric.when.iter().all(|(field, values)| values.iter().any(|value| line[*field] == *value))).count()
}

#[tokio::test]
async fn a_dead_database_rings_within_15_minutes_and_ends_no_other_alarm() {
    let journey = Journey::new().await;
    let closed = ClosedPort::reserve();
    let store = Store::new(StoreOptions::new(format!("mysql://root@{}/muster", closed.address()))).expect("a well-formed address");
    let alive = lines_of_a_sweep(&journey.relay).await;
    let dead = lines_of_a_sweep(&Relay { store, ..journey.runner(|_| {}) }).await;
    assert!(dead.iter().any(|line| line["event"] == "database_not_read" && line["level"] == "ERROR"), "{dead:?}");

    let template = template();
    let silent = &template["Resources"]["SweepSilentAlarm"]["Properties"];
    let counted = &silent["Metrics"][1]["MetricStat"];
    assert_eq!(counted["Stat"], "SampleCount");
    assert_eq!([&alive, &dead].map(|lines| points(lines, &counted["Metric"]["MetricName"])), [1, 0]);
    let silence_s = counted["Period"].as_u64().expect("seconds") * silent["EvaluationPeriods"].as_u64().expect("a number");
    assert!(silence_s < 15 * 60, "{silence_s} s");

    for (name, alarm) in resources(&template, "AWS::CloudWatch::Alarm") {
        let alarm = &alarm["Properties"];
        // A token that never expires has no points, and must end the alarm of the token before it.
        if points(&alive, &alarm["MetricName"]) > 0 && name != "TokenExpiresAlarm" {
            assert_eq!(alarm["TreatMissingData"], "ignore", "an outage would end {name}");
        }
    }
}

#[test]
fn the_alarm_of_the_optional_webhook_needs_calls_of_it() {
    let template = template();
    let metrics = list(&template["Resources"]["WebhookSilentAlarm"]["Properties"]["Metrics"]);
    let calls = &metrics.iter().find(|one| one["Id"] == "calls").expect("the calls")["MetricStat"]["Metric"];
    assert_eq!([&calls["MetricName"], &calls["Dimensions"][0]["Value"]["Ref"]], ["Invocations", "WebhookFunction"]);
    assert!(metrics[0]["Expression"].as_str().is_some_and(|condition| condition.contains(" AND FILL(calls, 0) >= 1 AND ")));
}
