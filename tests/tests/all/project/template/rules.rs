//! Rules for the functions, queues and routes of the template.

use std::cell::RefCell;
use std::collections::BTreeSet;

use adapters::config::{AdmitConfig, MigrateConfig, NotifyConfig, OpsConfig, OrdersConfig, RunnerConfig, WebhookConfig};
use adapters::function::SECRETS;
use serde_json::{Value, json};

use super::document::{functions, list, resources};

/// API Gateway gives up on an integration after this time.
const HTTP_API_LIMIT_S: u64 = 30;
/// An effect is leased for 90 s, so no function that performs effects may run longer than this.
const RUNNER_LIMIT_S: u64 = 60;
/// Lambda's own limit. Only a deployment or a person waits for `migrate`, and it leases no effect.
const LAMBDA_LIMIT_S: u64 = 900;
/// The same limit as in the action `doctor`.
const VISIBILITY_MIN_S: u64 = 30;
/// Longest time for which SQS keeps messages.
const RETENTION_MAX_S: u64 = 1_209_600;
const OPEN: [&str; 7] =
    ["GET /", "GET /sign-in", "GET /health", "GET /stack", "GET /openapi.json", "GET /problems/{name}", "GET /download/{name}"];

/// The variables that the configuration of a function reads.
pub fn asked_by(binary: &str, function: &Value) -> Option<BTreeSet<String>> {
    let is_for_program = !function["Environment"]["Variables"]["EVENTS_URL"].is_null();
    let asked = RefCell::new(BTreeSet::new());
    let nothing = |name: &str| {
        // Lambda sets variables with this prefix, and a template may not.
        if !name.starts_with("AWS_LAMBDA_") {
            asked.borrow_mut().insert(name.to_owned());
        }
        None
    };
    match binary {
        "admit" => drop(AdmitConfig::from(&nothing)),
        "webhook" => drop(WebhookConfig::from(&nothing)),
        "claim-round" => drop(RunnerConfig::invoked(&nothing)),
        "settle" | "sweep" => drop(RunnerConfig::from(&nothing)),
        "ops" => drop(OpsConfig::invoked(&nothing)),
        "orders" => drop(OrdersConfig::from(&nothing)),
        "migrate" => drop(MigrateConfig::from(&nothing)),
        "notify" if is_for_program => drop(NotifyConfig::of_program(&nothing)),
        "notify" => drop(NotifyConfig::from(&nothing)),
        _ => return None,
    }
    let mut asked = asked.into_inner();
    asked.insert(adapters::telemetry::NAMESPACE.to_owned());
    for (setting, reference) in SECRETS {
        // `migrate` finds its secrets by SECRET_NAME.
        if asked.contains(setting) && binary != "migrate" {
            asked.insert(reference.to_owned());
        }
    }
    // Even a local stack has these settings only in a secret.
    asked.remove("CALLERS");
    asked.remove("EVENTS_SIGNING_KEY");
    Some(asked)
}

pub fn variables(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    for (binary, function) in functions(template) {
        let given = function["Environment"]["Variables"].as_object().into_iter().flatten();
        let given: BTreeSet<String> =
            given.filter(|(name, value)| !value.is_null() && *name != "SECRETS_READ_AT").map(|(name, _)| name.clone()).collect();
        match asked_by(binary, function) {
            Some(asked) if asked == given => {}
            Some(asked) => breaches.push(format!("{binary} reads {asked:?} and is given {given:?}")),
            None => breaches.push(format!("no function is called {binary}")),
        }
    }
    breaches
}

/// The sum with which `doctor` checks the server's limit must contain every sandbox that may hold a connection.
/// `migrate` uses one of the connections that `doctor` reserves for people.
pub fn connections(template: &Value) -> Vec<String> {
    let with_database: Vec<_> =
        functions(template).filter(|(_, one)| !one["Environment"]["Variables"]["DATABASE_SECRET"].is_null()).collect();
    let mut shares: Vec<String> = with_database
        .iter()
        .map(|(_, one)| match &one["ReservedConcurrentExecutions"]["Fn::If"][1] {
            Value::Number(share) => share.to_string(),
            other => format!("${{{}}}", other["Ref"].as_str().unwrap_or("nothing")),
        })
        .collect();
    shares.sort_unstable();
    let mut breaches = Vec::new();
    for (binary, function) in with_database {
        let sum = function.pointer("/Environment/Variables/SANDBOXES/Fn::If/1/Fn::Sub").and_then(Value::as_str).unwrap_or_default();
        let mut parts: Vec<&str> = sum.split('+').collect();
        parts.sort_unstable();
        if parts != shares {
            breaches.push(format!("{binary} counts the sandboxes {sum}, and {shares:?} are reserved"));
        }
    }
    breaches
}

pub fn time_limits(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    for (binary, function) in functions(template) {
        let limit_s = function["Timeout"].as_u64().unwrap_or(u64::MAX);
        let most = match binary {
            "admit" | "webhook" | "orders" => HTTP_API_LIMIT_S - 1,
            "migrate" => LAMBDA_LIMIT_S,
            _ => RUNNER_LIMIT_S,
        };
        if limit_s > most {
            breaches.push(format!("{binary} may run for {limit_s} s, and {most} s is the most"));
        }
        for event in function["Events"].as_object().into_iter().flatten().map(|(_, event)| event) {
            match event["Type"].as_str() {
                Some("SQS") => breaches.extend(mapping(template, binary, limit_s, &event["Properties"])),
                _ if function["EventInvokeConfig"]["MaximumRetryAttempts"] != 0 => {
                    breaches.push(format!("Lambda calls {binary} again after an error; the next schedule does that"));
                }
                _ => {}
            }
        }
    }
    breaches
}

fn mapping(template: &Value, binary: &str, limit_s: u64, event: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    let queue = event["Queue"]["Fn::GetAtt"][0].as_str().unwrap_or_default();
    let queue = &template["Resources"][queue]["Properties"];
    let window_s = event["MaximumBatchingWindowInSeconds"].as_u64().unwrap_or(0);
    if queue["VisibilityTimeout"].as_u64().unwrap_or(30) < limit_s.saturating_mul(6).saturating_add(window_s) {
        breaches.push(format!("{binary}: a message turns visible while it may still be worked on"));
    }
    if queue["RedrivePolicy"]["maxReceiveCount"].as_u64().unwrap_or(0) < 5 {
        breaches.push(format!("{binary}: throttling alone makes dead letters"));
    }
    if event["FunctionResponseTypes"] != json!(["ReportBatchItemFailures"]) {
        breaches.push(format!("{binary}: what it answers about single messages is ignored"));
    }
    let most = &event["ScalingConfig"]["MaximumConcurrency"];
    let most = most["Ref"].as_str().map_or(most, |parameter| &template["Parameters"][parameter]["MinValue"]);
    if most.as_u64().unwrap_or(0) < 2 {
        breaches.push(format!("{binary}: a mapping runs at least two at a time"));
    }
    breaches
}

pub fn queues(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    let all: BTreeSet<&str> = resources(template, "AWS::SQS::Queue").map(|(name, _)| name).collect();
    let targets: BTreeSet<&str> = resources(template, "AWS::SQS::Queue").filter_map(|(_, queue)| dead_letters(queue)).collect();
    for (name, queue) in resources(template, "AWS::SQS::Queue") {
        let properties = &queue["Properties"];
        if properties["SqsManagedSseEnabled"] != true {
            breaches.push(format!("{name} is not encrypted"));
        }
        if !properties["RedrivePolicy"].is_null() {
            if properties["RedrivePolicy"]["maxReceiveCount"].as_u64().unwrap_or(0) < 5 {
                breaches.push(format!("{name}: a few failures of its reader make dead letters"));
            }
            if least(template, &properties["VisibilityTimeout"]).is_none_or(|seconds| seconds < VISIBILITY_MIN_S) {
                breaches.push(format!("{name} may hand a message out again within {VISIBILITY_MIN_S} s"));
            }
        }
        if targets.contains(name) {
            if properties["MessageRetentionPeriod"] != RETENTION_MAX_S {
                breaches.push(format!("{name} holds dead letters for less than SQS can"));
            }
        } else if !dead_letters(queue).is_some_and(|target| all.contains(target)) {
            breaches.push(format!("{name} has no queue for its dead letters"));
        }
    }
    let over_tls = list(&template["Resources"]["QueuesOverTls"]["Properties"]["Queues"]);
    let over_tls: BTreeSet<&str> = over_tls.into_iter().filter_map(|queue| queue["Ref"].as_str()).collect();
    if over_tls != all {
        breaches.push(format!("only {over_tls:?} are spoken to over TLS alone"));
    }
    breaches
}

/// The smallest value that a number may have: for a parameter, its minimum, or its default if that is smaller.
fn least(template: &Value, value: &Value) -> Option<u64> {
    let Some(parameter) = value["Ref"].as_str() else { return value.as_u64() };
    let parameter = &template["Parameters"][parameter];
    Some(parameter["MinValue"].as_u64()?.min(parameter["Default"].as_u64()?))
}

fn dead_letters(queue: &Value) -> Option<&str> {
    queue.pointer("/Properties/RedrivePolicy/deadLetterTargetArn/Fn::GetAtt/0")?.as_str()
}

/// A second stack would overwrite a resource with a fixed name, or could not be created.
pub fn names(template: &Value) -> Vec<String> {
    let of_stack = |value: &Value| {
        value["Ref"] == "AWS::StackName" || value["Fn::Sub"].as_str().is_some_and(|name| name.contains("${AWS::StackName}"))
    };
    let mut breaches = Vec::new();
    for (name, resource) in template["Resources"].as_object().into_iter().flatten() {
        let properties = resource["Properties"].as_object().into_iter().flatten();
        // Name is the name of a resource only for some types.
        let named = properties.filter(|(key, _)| {
            matches!(key.as_str(), "FunctionName" | "QueueName" | "LogGroupName" | "AlarmName" | "TopicName" | "DashboardName" | "RoleName")
                || (*key == "Name" && matches!(resource["Type"].as_str(), Some("AWS::SecretsManager::Secret" | "AWS::Scheduler::Schedule")))
        });
        let refers = |value: &Value| value["Ref"].is_string() || value["Fn::GetAtt"].is_array();
        let fixed = named
            .filter(|(_, value)| !in_production(value).into_iter().all(of_stack) && !refers(value))
            .map(|(key, _)| format!("{name} has a fixed {key}"));
        breaches.extend(fixed);
        for (event, one) in resource["Properties"]["Events"].as_object().into_iter().flatten() {
            if one["Type"] == "ScheduleV2" && !of_stack(&one["Properties"]["Name"]) {
                breaches.push(format!("the schedule {event} of {name} is not named by the stack"));
            }
        }
    }
    breaches
}

pub fn ways_in(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    for (name, route) in resources(template, "AWS::ApiGatewayV2::Route") {
        let properties = &route["Properties"];
        // The forge signs its webhook. The other open routes show no data.
        let is_open =
            properties["RouteKey"]["Fn::Sub"] == "POST /webhooks/${Forge}" || OPEN.iter().any(|key| properties["RouteKey"] == *key);
        let by_mode = json!({"Fn::If": ["GatewayChecksTokens", "JWT", {"Fn::If": ["CallersSign", "AWS_IAM", "NONE"]}]});
        if properties["AuthorizationType"] != by_mode && !is_open {
            breaches.push(format!("{name} needs no authorization"));
        }
    }
    // So in production, the gateway checks no caller only if the functions do.
    let mode = json!({"Ref": "CallersSignInWith"});
    for (name, meaning) in [
        ("IsLocal", json!({"Fn::Equals": [{"Ref": "Stage"}, "local"]})),
        ("FunctionsCheckTokens", json!({"Fn::Equals": [mode, "tokens"]})),
        ("CallersHaveTokens", json!({"Fn::Or": [{"Condition": "GatewayChecksTokens"}, {"Condition": "FunctionsCheckTokens"}]})),
        ("CallersSign", json!({"Fn::And": [{"Condition": "NotLocal"}, {"Fn::Not": [{"Condition": "CallersHaveTokens"}]}]})),
    ] {
        if template["Conditions"][name] != meaning {
            breaches.push(format!("{name} does not mean {meaning}"));
        }
    }
    for name in ["AdmitFunction", "OrdersFunction", "ReadsFunction"] {
        if template["Resources"][name]["Properties"]["Environment"]["Variables"]["CALLERS_SIGN_IN_WITH"] != mode {
            breaches.push(format!("{name} does not know how callers sign in"));
        }
        if resources(template, "AWS::IAM::ManagedPolicy").any(|(_, policy)| policy.to_string().contains(name)) {
            breaches.push(format!("a policy allows calls of {name} without the gateway, so under any name"));
        }
    }
    let guarded: BTreeSet<&str> = list(&template["Rules"]["OnlyLocalTakesSecretsAsParameters"]["Assertions"])
        .into_iter()
        .filter_map(|one| one["Assert"]["Fn::Equals"][0]["Ref"].as_str())
        .collect();
    if guarded != BTreeSet::from(["DatabaseUrl", "DevPrincipal", "ForgeToken", "GitlabToken", "NotifyUrl", "WebhookToken"]) {
        breaches.push(format!("in production only {guarded:?} must be empty"));
    }
    let settings = &template["Resources"]["HttpStage"]["Properties"]["DefaultRouteSettings"];
    if settings["ThrottlingRateLimit"].is_null() || settings["ThrottlingBurstLimit"].is_null() {
        breaches.push("the API is not throttled".to_owned());
    }
    breaches
}

/// The values that a property may have if IsLocal is false.
fn in_production(value: &Value) -> Vec<&Value> {
    match value["Fn::If"].as_array().map(Vec::as_slice) {
        Some([condition, _, otherwise]) if condition == "IsLocal" => in_production(otherwise),
        Some([_, then, otherwise]) => [in_production(then), in_production(otherwise)].concat(),
        _ => vec![value],
    }
}

pub fn descriptions(template: &Value) -> Vec<String> {
    let all = ["Parameters", "Outputs"].into_iter().flat_map(|kind| template[kind].as_object().into_iter().flatten());
    let silent = all.filter(|(_, one)| one["Description"].as_str().is_none_or(|text| text.len() < 12));
    silent.map(|(name, _)| format!("{name} is not described")).collect()
}

pub fn parameter_groups(template: &Value) -> Vec<String> {
    let groups = list(&template["Metadata"]["AWS::CloudFormation::Interface"]["ParameterGroups"]);
    let grouped: Vec<&str> = groups.into_iter().flat_map(|group| list(&group["Parameters"])).filter_map(Value::as_str).collect();
    let names = template["Parameters"].as_object().into_iter().flatten().map(|(name, _)| name.as_str());
    let misplaced = names.filter(|name| grouped.iter().filter(|one| *one == name).count() != 1);
    misplaced.map(|name| format!("{name} must be in exactly one of the ParameterGroups")).collect()
}
