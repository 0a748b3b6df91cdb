//! Compares template.yaml, which AWS runs, with the code and the documents.
//!
//! Each rule returns its breaches. It must find none in the real template, and at least one in every mutation.

mod document;
mod outages;
mod permissions;
mod routes;
mod rules;
mod secrets;
mod settings;
mod signals;

use std::collections::BTreeSet;

use adapters::telemetry::{METRICS, Metric};
use serde_json::{Value, json};

use document::{documents, sources, template};
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};

/// The breaches of one rule, one sentence each.
type Rule = fn(&Value) -> Vec<String>;

/// A way to break the template: a JSON pointer, and the new value there (null: none).
type Mutation = (&'static str, Value);

fn hold(rule: Rule, mutations: &[Mutation]) {
    let template = template();
    assert_eq!(rule(&template), Vec::<String>::new());
    for (place, value) in mutations {
        let mut broken = template.clone();
        let spot = broken.pointer_mut(place).unwrap_or_else(|| panic!("the template has no {place}"));
        assert_ne!(spot, value, "{place} is that already");
        *spot = value.clone();
        assert!(!rule(&broken).is_empty(), "the rule accepts {place} = {value}");
    }
}

/// Asserts that the document contains the facts of the code, and that a removed or additional line is noticed.
fn assert_documented(document: &str, entry: &str, known: &BTreeSet<String>, read: &dyn Fn(&str) -> BTreeSet<String>) {
    let text = documents::read(document);
    let breaches = |text: &str| documents::differences(document, entry, &read(text), known);
    assert_eq!(breaches(&text), Vec::<String>::new());
    let name = known.first().and_then(|one| one.split(' ').next()).expect("the code knows something");
    let without: Vec<&str> =
        text.lines().filter(|line| !line.starts_with(&format!("| `{name}`")) && *line != format!("### {name}")).collect();
    assert!(!breaches(&without.join("\n")).is_empty(), "the rule does not notice that {name} is missing in {document}");
    let renamed =
        text.replace(&format!("| `{name}`"), &format!("| `{name}s`")).replace(&format!("### {name}\n"), &format!("### {name}s\n"));
    assert_eq!(breaches(&renamed).len(), 2, "one is missing in {document}, one is too many");
}

#[test]
fn every_function_gets_the_variables_that_its_code_reads() {
    hold(
        rules::variables,
        &[
            ("/Resources/AdmitFunction/Properties/Environment/Variables/STAGE", Value::Null),
            ("/Resources/WebhookFunction/Properties/Environment/Variables", json!({"WEBHOOK_TOKEN": "", "MR_STATUS_QUEUE": ""})),
            ("/Resources/OpsFunction/Properties/Environment/Variables/GITLAB_URL", Value::Null),
            ("/Resources/SettleFunction/Metadata/BuildProperties/Binary", json!("settler")),
        ],
    );
}

#[test]
fn the_connection_limits_cover_every_function() {
    hold(
        rules::connections,
        &[
            ("/Resources/AdmitFunction/Properties/ReservedConcurrentExecutions/Fn::If/1", json!(7)),
            ("/Resources/SweepFunction/Properties/ReservedConcurrentExecutions", Value::Null),
            ("/Resources/OpsFunction/Properties/Environment/Variables/SANDBOXES/Fn::If/1/Fn::Sub", json!("2+2")),
        ],
    );
}

#[test]
fn every_function_ends_before_the_time_limit_of_its_caller() {
    hold(
        rules::time_limits,
        &[
            ("/Resources/AdmitFunction/Properties/Timeout", json!(30)),
            ("/Resources/WebhookFunction/Properties/Timeout", Value::Null),
            ("/Resources/SettleFunction/Properties/Timeout", json!(61)),
            ("/Resources/SweepFunction/Properties/Timeout", json!(90)),
            ("/Resources/MrStatusQueue/Properties/VisibilityTimeout", json!(359)),
            ("/Resources/MrStatusQueue/Properties/RedrivePolicy/maxReceiveCount", json!(4)),
            ("/Resources/SettleFunction/Properties/Events/MrStatus/Properties/FunctionResponseTypes", json!([])),
            ("/Resources/SettleFunction/Properties/Events/MrStatus/Properties/ScalingConfig/MaximumConcurrency", json!(1)),
            (
                "/Resources/SettleFunction/Properties/Events/MrStatus/Properties",
                json!({
                    "Queue": {"Fn::GetAtt": ["MrStatusQueue", "Arn"]}, "MaximumBatchingWindowInSeconds": 1,
                    "FunctionResponseTypes": ["ReportBatchItemFailures"], "ScalingConfig": {"MaximumConcurrency": 2},
                }),
            ),
            ("/Parameters/SettleConcurrency/MinValue", json!(1)),
            ("/Resources/ClaimRoundFunction/Properties/EventInvokeConfig/MaximumRetryAttempts", json!(2)),
            ("/Resources/SweepFunction/Properties/EventInvokeConfig", Value::Null),
        ],
    );
}

#[test]
fn every_queue_has_dead_letters_and_encryption() {
    hold(
        rules::queues,
        &[
            ("/Resources/EventsQueue/Properties/RedrivePolicy", Value::Null),
            ("/Resources/EventsQueue/Properties/RedrivePolicy/maxReceiveCount", json!(4)),
            ("/Resources/EventsQueue/Properties/VisibilityTimeout", json!(29)),
            ("/Parameters/EventsVisibilitySeconds/MinValue", json!(0)),
            ("/Parameters/EventsVisibilitySeconds/Default", json!(20)),
            ("/Resources/MrStatusQueue/Properties/RedrivePolicy/deadLetterTargetArn", json!({"Fn::GetAtt": ["Elsewhere", "Arn"]})),
            ("/Resources/MrStatusDeadLetters/Properties/SqsManagedSseEnabled", json!(false)),
            ("/Resources/EventsDeadLetters/Properties/MessageRetentionPeriod", json!(345_600)),
            ("/Resources/QueuesOverTls/Properties/Queues", json!([{"Ref": "MrStatusQueue"}])),
        ],
    );
}

#[test]
fn two_stacks_in_one_account_have_different_names() {
    hold(
        rules::names,
        &[
            ("/Resources/SweepFunction/Properties/Events/Sweeps/Properties/Name", Value::Null),
            ("/Resources/OpsFunction/Properties/Events/Audits/Properties/Name", json!("audit")),
            ("/Resources/OpsFunction/Properties/FunctionName", json!("ops")),
            ("/Resources/EventsQueue/Properties/QueueName", json!({"Fn::Sub": "events"})),
            ("/Resources/ForgeSecret/Properties/Name", json!({"Fn::Sub": "${SecretName}/forge"})),
            ("/Resources/FunctionLogs/Properties/LogGroupName", json!("/muster")),
        ],
    );
}

#[test]
fn only_the_webhook_is_public_and_every_route_has_a_rate_limit() {
    hold(
        rules::ways_in,
        &[
            ("/Resources/PostRequestsRoute/Properties/AuthorizationType", json!("NONE")),
            ("/Resources/GetStatusRoute/Properties/AuthorizationType", Value::Null),
            ("/Conditions/CallersSign/Fn::And/1", json!({"Condition": "CallersHaveTokens"})),
            ("/Resources/OrdersFunction/Properties/Environment/Variables/CALLERS_SIGN_IN_WITH", json!("jwt")),
            ("/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/0/Resource/0/Fn::GetAtt/0", json!("OrdersFunction")),
            ("/Conditions/IsLocal", json!({"Fn::Equals": [{"Ref": "Stage"}, "prod"]})),
            ("/Resources/HttpStage/Properties/DefaultRouteSettings/ThrottlingRateLimit", Value::Null),
            ("/Resources/HttpStage/Properties/DefaultRouteSettings/ThrottlingBurstLimit", Value::Null),
            ("/Resources/WebhookRoute/Properties/RouteKey", json!("POST /webhook")),
            ("/Rules/OnlyLocalTakesSecretsAsParameters", Value::Null),
        ],
    );
}

#[test]
fn every_function_has_its_own_role_with_only_the_needed_rights() {
    hold(
        permissions::roles,
        &[
            ("/Resources/OpsFunction/Properties/Role", json!({"Fn::GetAtt": ["SweepRole", "Arn"]})),
            ("/Resources/AdmitFunction/Properties/Role", Value::Null),
            ("/Resources/AdmitRole/Properties/Policies/0/PolicyDocument/Statement/0/Resource", json!("*")),
            ("/Resources/AdmitRole/Properties/ManagedPolicyArns", json!(["arn:aws:iam::aws:policy/AmazonSQSFullAccess"])),
            ("/Resources/SweepRole/Properties/ManagedPolicyArns", Value::Null),
            ("/Resources/OpsRole/Properties/PermissionsBoundary", Value::Null),
            ("/Resources/MigrateRole/Properties/Policies/0/PolicyDocument/Statement/1/Resource/Fn::If/2/2", json!("*")),
            ("/Resources/WebhookRole/Properties/Policies/0/PolicyDocument/Statement/1/Action", json!("sqs:*")),
            ("/Resources/OpsRole/Properties/Policies/0/PolicyDocument/Statement/1/Resource", json!("*")),
            (
                "/Resources/WebhookRole/Properties/Policies/0/PolicyDocument/Statement/1/Resource",
                json!({"Fn::GetAtt": ["EventsQueue", "Arn"]}),
            ),
            ("/Resources/SweepRole/Properties/Policies/0/PolicyDocument/Statement/3", json!({"Effect": "Allow"})),
            ("/Resources/SettleRole/Properties/Policies/0/PolicyDocument/Statement/2/Action", json!(["sqs:ReceiveMessage"])),
            ("/Resources/VpcInterfaces/Properties/PolicyDocument/Statement/1", json!({"Effect": "Allow"})),
            ("/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/0/Resource", json!("*")),
            (
                "/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/5/Action",
                json!(["logs:GetQueryResults", "logs:GetLogEvents"]),
            ),
        ],
    );
}

#[test]
fn the_operator_policy_allows_the_actions_of_the_runbook() {
    hold(
        permissions::operators,
        &[
            ("/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/0/Resource", json!({"Fn::GetAtt": ["OpsFunction", "Arn"]})),
            ("/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/2/Action", json!(["sqs:StartMessageMoveTask"])),
            ("/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/4/Resource", json!({"Fn::GetAtt": ["FunctionLogs", "Arn"]})),
            ("/Resources/OperatorPolicy/Properties/PolicyDocument/Statement/5", Value::Null),
        ],
    );
}

#[test]
fn every_alarm_has_instructions() {
    hold(
        signals::alarms,
        &[
            ("/Resources/SweepSilentAlarm/Properties/AlarmName", json!({"Fn::Sub": "${AWS::StackName}-quiet"})),
            ("/Resources/BatchBlockedAlarm/Properties/AlarmDescription", json!("A batch is blocked.")),
            ("/Resources/OutboxLagAlarm/Properties/AlarmActions", json!([])),
            ("/Resources/FunctionErrorsAlarm", Value::Null),
            ("/Resources/WebhookSilentAlarm/Condition", Value::Null),
            ("/Resources/OldestWaitingAlarm/Properties/MetricName", json!("OldestWaiting")),
        ],
    );
}

#[test]
fn metrics_are_written_to_the_namespace_that_alarms_read() {
    hold(
        signals::metrics,
        &[
            ("/Resources/SettleFunction/Properties/Environment/Variables/METRICS_NAMESPACE", json!({"Fn::Sub": "Muster"})),
            ("/Resources/WebhookFunction/Properties/Environment/Variables/METRICS_NAMESPACE", Value::Null),
            ("/Resources/ApiLogs/Type", json!("AWS::Logs::MetricFilter")),
            ("/Resources/Dashboard/Properties/DashboardBody/Fn::Sub", json!(r#"["Muster/${AWS::StackName}", "Waiting"]"#)),
            ("/Resources/Dashboard/Properties/DashboardBody/Fn::Sub", json!("")),
        ],
    );
}

#[test]
fn every_metric_comes_from_a_logged_event_and_is_documented() {
    let unmade: Vec<String> = METRICS.iter().flat_map(signals::unmade).collect();
    assert_eq!(unmade, Vec::<String>::new());
    let broken = [
        Metric { when: &[("event", &["faults"])], ..METRICS[0] },
        Metric { when: &[("unit", &["claims"])], ..METRICS[0] },
        Metric { when: &[("code", &["1214"])], ..METRICS[0] },
        Metric { when: &[("kind", &["request.claimed"])], ..METRICS[0] },
        Metric { when: &[("alarm", &["invariants_broken"])], ..METRICS[0] },
        Metric { value: Some("lag"), ..METRICS[0] },
    ];
    assert!(broken.iter().all(|one| !signals::unmade(one).is_empty()));
    let made: BTreeSet<_> = METRICS.iter().map(|metric| format!("{} | {}", metric.name, metric.unit.name())).collect();
    assert_documented("docs/reference/METRICS.md", "metric and unit", &made, &|text| {
        documents::first_two_cells(text, "## Metrics").into_iter().map(|(name, unit)| format!("{name} | {unit}")).collect()
    });
}

#[tokio::test]
async fn the_scheduled_audit_pauses_a_partition_with_a_broken_invariant() {
    let template = template();
    let order = template.pointer("/Resources/OpsFunction/Properties/Events/Audits/Properties/Input").and_then(Value::as_str);
    let order: Value = serde_json::from_str(order.expect("an audit is scheduled")).expect("an order is JSON");
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let audit = async || ops::handle(&journey.relay, order.clone(), stop_at()).await.expect("the database answers");
    let well = audit().await;
    assert_eq!((&well["outcome"], &well["breaches"]), (&json!("done"), &json!([])), "{well}");
    journey.world.sql("DELETE FROM operation_content", ()).await;
    let broken = audit().await;
    assert_eq!(broken["paused"], json!(["default"]), "{broken}");
    assert_eq!(journey.round().await["outcome"], "paused");
}

#[test]
fn every_variable_and_parameter_is_in_the_table_of_settings() {
    hold(
        settings::of_a_deployment,
        &[("/Parameters/ApiRateLimit/Default", json!(101)), ("/Parameters", json!({ "Unknown": { "Default": "" } }))],
    );
}

#[test]
fn every_parameter_is_in_one_group() {
    hold(rules::parameter_groups, &[("/Metadata/AWS::CloudFormation::Interface/ParameterGroups/0/Parameters/0", json!("VpcId"))]);
}

#[test]
fn every_parameter_and_output_is_described() {
    hold(rules::descriptions, &[("/Parameters/SweepSchedule/Description", json!("")), ("/Outputs/WebhookUrl/Description", Value::Null)]);
}

#[test]
fn every_alarm_of_the_code_has_an_entry_in_the_runbook() {
    let logged = signals::logged(&sources(), "alarm");
    assert!(logged.len() > 8, "the search finds nothing: {logged:?}");
    assert_documented("docs/RUNBOOK.md", "entry (###) of the alarm", &logged, &|text| documents::headings(text, "### "));
}

#[test]
fn every_event_of_the_code_is_documented_in_the_metrics() {
    let logged = signals::logged(&sources(), "event");
    assert!(logged.len() > 15, "the search finds nothing: {logged:?}");
    assert_documented("docs/reference/METRICS.md", "row of the event", &logged, &|text| documents::first_cells(text, "## Events"));
    let news = signals::logged(&[r#"tracing::info!(event = "news", operation);"#.to_owned()], "event");
    assert_eq!(news, BTreeSet::from(["news".to_owned()]), "a new event would not be seen");
}

#[test]
fn every_http_client_comes_from_the_builder_that_names_muster() {
    let builds_client = |source: &&String| {
        let ways = ["Client::builder()", "ClientBuilder::new()", "Client::new()", "Client::default()", "reqwest::get("];
        source.contains("reqwest") && ways.iter().any(|way| source.contains(way))
    };

    let sources = document::sources();
    let builders: Vec<&String> = sources.iter().filter(builds_client).collect();

    assert_eq!(builders.len(), 1, "use adapters::http_client::builder: {builders:#?}");
    assert!(builders[0].contains(".user_agent(USER_AGENT)"));
}
