//! Each route of the code reaches its function, also after idle weeks.

use std::collections::BTreeSet;

use adapters::http_event;
use lambda_http::{Body, Context, LambdaEvent, Request, Response};
use serde_json::{Value, json};

use super::document::{documents, list, resources, template};
use super::hold;
use super::permissions::rights;

fn text(value: &Value) -> &str {
    value.as_str().or(value["Fn::Sub"].as_str()).unwrap_or_default()
}

/// The code calls each variable part of a path `{id}`.
fn key_of(route: &Value) -> String {
    text(&route["RouteKey"]).split('/').map(|part| if part.starts_with('{') { "{id}" } else { part }).collect::<Vec<_>>().join("/")
}

fn function_of<'t>(template: &'t Value, route: &Value) -> &'t str {
    let integration = text(&route["Target"]).trim_start_matches("integrations/${").trim_end_matches('}');
    text(&template["Resources"][integration]["Properties"]["IntegrationUri"]["Fn::GetAtt"][0])
}

/// Whether an ARN of the API includes this route. A star stands for one part, and at the end for all further parts.
fn includes(arn: &Value, key: &str) -> bool {
    let Some((_, pattern)) = text(arn).split_once("${HttpApi}/") else { return false };
    let call = format!("$default/{}", key.replace(' ', ""));
    let [wanted, given] = [pattern, &call].map(|path| path.split('/').collect::<Vec<_>>());
    let has_all_parts = if pattern.ends_with('*') { given.len() >= wanted.len() } else { given.len() == wanted.len() };
    has_all_parts && wanted.iter().zip(&given).all(|(wanted, given)| *wanted == "*" || wanted == given)
}

fn routes(template: &Value) -> Vec<String> {
    let mut known: BTreeSet<String> = admit::ROUTES.iter().map(|(method, path)| format!("{method} {path} to AdmitFunction")).collect();
    known.insert(format!("POST {} to OrdersFunction", orders::ORDERS_PATH));
    known.insert(format!("POST {} to ReadsFunction", orders::READS_PATH));
    known.insert("POST /webhooks/${Forge} to WebhookFunction".to_owned());
    let for_callers = list(&template["Resources"]["CallerPolicy"]["Properties"]["PolicyDocument"]["Statement"][0]["Resource"]);
    let mut deployed = BTreeSet::new();
    let mut breaches = Vec::new();
    for (_, route) in resources(template, "AWS::ApiGatewayV2::Route") {
        let route = &route["Properties"];
        let key = key_of(route);
        let function = function_of(template, route);
        deployed.insert(format!("{key} to {function}"));
        let mut permissions = resources(template, "AWS::Lambda::Permission").map(|(_, one)| &one["Properties"]);
        if !permissions.any(|one| one["FunctionName"]["Ref"] == function && includes(&one["SourceArn"], &key)) {
            breaches.push(format!("the gateway may not invoke {function} for {key}"));
        }
        if route["AuthorizationType"] != "NONE" && !for_callers.iter().any(|arn| includes(arn, &key)) {
            breaches.push(format!("CallerPolicy does not allow {key}"));
        }
    }
    breaches.extend(documents::differences("template.yaml", "route", &deployed, &known));
    breaches
}

#[test]
fn the_template_has_exactly_the_routes_of_the_code() {
    hold(
        routes,
        &[
            ("/Resources/GetMeRoute", Value::Null),
            ("/Resources/ListHoldsRoute/Properties/RouteKey", json!("POST /holds")),
            ("/Resources/ReadsIntegration/Properties/IntegrationUri/Fn::GetAtt/0", json!("OrdersFunction")),
            ("/Resources/ReadsPermission/Properties/SourceArn", json!("${HttpApi}/*/POST/ops")),
            ("/Resources/CallerPolicy/Properties/PolicyDocument/Statement/0/Resource/0", Value::Null),
        ],
    );
}

/// The answer of a function that replies to each request with its path.
async fn answer(event: &str) -> Result<Value, String> {
    let event = LambdaEvent::new(serde_json::from_str(event).expect("JSON"), Context::default());
    let respond = |request: Request| async move { Ok(Response::new(Body::Text(request.uri().path().to_owned()))) };
    http_event::answer(event, "http-post-ops.json", respond).await.map_err(|error| error.to_string())
}

#[tokio::test]
async fn each_function_for_callers_answers_a_daily_call() {
    let template = template();
    let routes = resources(&template, "AWS::ApiGatewayV2::Route");
    let mut functions: BTreeSet<&str> = routes.map(|(_, route)| function_of(&template, &route["Properties"])).collect();
    // A lost delivery only costs time.
    functions.remove("WebhookFunction");
    let mut called = BTreeSet::new();
    for (name, schedule) in resources(&template, "AWS::Scheduler::Schedule") {
        let target = &schedule["Properties"]["Target"];
        let role = &template["Resources"][text(&target["RoleArn"]["Fn::GetAtt"][0])];
        let allowed = rights(&role["Properties"]["Policies"][0]["PolicyDocument"]);
        assert!(allowed.contains(&("lambda:InvokeFunction".to_owned(), target["Arn"].to_string())), "{name}");
        assert_eq!(schedule["Properties"]["ScheduleExpression"], "rate(1 day)");
        assert_eq!(answer(text(&target["Input"])).await, Ok(json!({ "active": true })));
        called.insert(text(&target["Arn"]["Fn::GetAtt"][0]));
    }
    assert_eq!(called, functions);
}

#[tokio::test]
async fn the_error_for_a_wrong_event_names_a_sample_that_works() {
    for event in ["{}", "null", r#"{"action":"status"}"#] {
        assert!(answer(event).await.is_err_and(|error| error.ends_with("events/http-post-ops.json")), "{event}");
    }
    let answered = answer(&documents::read("events/http-post-ops.json")).await.expect("an answer");
    assert_eq!((&answered["statusCode"], &answered["body"]), (&json!(200), &json!("/ops")));
}
