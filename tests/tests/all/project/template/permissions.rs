//! Least privilege: a role's rights follow from its function's variables, and no right applies to all resources.

use std::collections::{BTreeMap, BTreeSet};

use adapters::function::SECRETS;
use serde_json::{Value, json};

use super::document::{SecretsOf, documents, functions, list, resolved, resources};

/// Actions of EC2 that Lambda needs to put a function into a VPC, on resources that do not exist yet; a second statement
/// of the same policy denies them to the function's code.
const REASONED_STAR: &str = "VpcInterfaces";

/// Policies of every role besides its own statements: the condition and the policy.
const MANAGED: [(&str, &str); 3] = [("InVpc", REASONED_STAR), ("WithTracing", "Traces"), ("WithSecretsKey", "SecretsKeyUse")];

/// Actions that AWS allows only for all resources; operators need them to read logs and metrics.
const WITHOUT_RESOURCE: [&str; 3] = ["logs:GetQueryResults", "logs:StopQuery", "cloudwatch:GetMetricData"];

/// Instructions of docs/RUNBOOK.md for an operator, in its words; the necessary action; and its resource.
const TOLD: &[(&str, &str, &str)] = &[
    ("--function-name muster-ops", "lambda:InvokeFunction", "OpsFunction"),
    ("--function-name muster-sweep", "lambda:InvokeFunction", "SweepFunction"),
    ("call `migrate` for both", "lambda:InvokeFunction", "MigrateFunction"),
    ("its reserved concurrency 0", "lambda:GetFunctionConcurrency", "SweepFunction"),
    ("start-message-move-task --source-arn ARN of muster-mr-status-dead", "sqs:StartMessageMoveTask", "MrStatusDeadLetters"),
    ("start-message-move-task --source-arn ARN of muster-mr-status-dead", "sqs:SendMessage", "MrStatusQueue"),
    ("purge the queue", "sqs:PurgeQueue", "MrStatusDeadLetters"),
    ("After the fix, `start-message-move-task`", "sqs:StartMessageMoveTask", "EventsDeadLetters"),
    ("After the fix, `start-message-move-task`", "sqs:SendMessage", "NoticesQueue"),
    ("After the fix, `start-message-move-task`", "sqs:SendMessage", "ProgramQueue"),
    ("In Logs Insights", "logs:StartQuery", "FunctionLogs"),
    ("In Logs Insights", "logs:GetQueryResults", "*"),
    ("The access log (`/aws/vendedlogs/muster-api`)", "logs:StartQuery", "ApiLogs"),
    ("by its metric `Throttles`", "cloudwatch:GetMetricData", "*"),
];

/// One action on one resource, the latter as its JSON text.
type Right = (String, String);

fn only_if(condition: &str, name: &str) -> Value {
    json!({"Fn::If": [condition, {"Ref": name}, {"Ref": "AWS::NoValue"}]})
}

pub fn roles(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    let mut taken = BTreeMap::new();
    for (binary, function) in functions(template) {
        let Some(role) = function.pointer("/Role/Fn::GetAtt/0").and_then(Value::as_str) else {
            breaches.push(format!("{binary} has no role of its own"));
            continue;
        };
        if taken.insert(role, binary).is_some_and(|other| other != binary) {
            breaches.push(format!("{role} serves more than one binary"));
        }
        let policies = list(&template["Resources"][role]["Properties"]["Policies"]);
        for secrets in SecretsOf::BOTH {
            let allowed: BTreeSet<Right> = policies.iter().flat_map(|one| rights(&resolved(&one["PolicyDocument"], secrets))).collect();
            let needed = needed_by(template, binary, &resolved(function, secrets));
            breaches.extend(allowed.difference(&needed).map(|(action, on)| format!("{binary} does not need {action} on {on}")));
            breaches.extend(needed.difference(&allowed).map(|(action, on)| format!("{binary} is not allowed {action} on {on}")));
        }
        let properties = &template["Resources"][role]["Properties"];
        let managed: BTreeSet<String> = list(&properties["ManagedPolicyArns"]).into_iter().map(ToString::to_string).collect();
        let wanted: BTreeSet<String> = MANAGED.iter().map(|(condition, policy)| only_if(condition, policy).to_string()).collect();
        if managed != wanted {
            breaches.push(format!("{role} takes other policies than {wanted:?}: {managed:?}"));
        }
        if properties["PermissionsBoundary"] != only_if("WithBoundary", "PermissionsBoundary") {
            breaches.push(format!("{role} is not bounded by the parameter PermissionsBoundary"));
        }
    }
    for (name, policy) in resources(template, "AWS::IAM::ManagedPolicy") {
        let statements = list(&policy["Properties"]["PolicyDocument"]["Statement"]);
        let everything = |effect| statements.iter().filter(move |one| one["Effect"] == effect && one["Resource"] == "*");
        let denied: Vec<&Value> = everything("Deny").flat_map(|one| list(&one["Action"])).collect();
        for action in everything("Allow").flat_map(|one| list(&one["Action"])) {
            let is_reasoned = match name {
                REASONED_STAR => denied.contains(&action),
                "Traces" => action.as_str().is_some_and(|action| action.starts_with("xray:Put")),
                "OperatorPolicy" => action.as_str().is_some_and(|action| WITHOUT_RESOURCE.contains(&action)),
                _ => false,
            };
            if !is_reasoned {
                breaches.push(format!("{name} allows {action} on everything"));
            }
        }
    }
    breaches
}

pub fn operators(template: &Value) -> Vec<String> {
    let runbook = documents::read("docs/RUNBOOK.md").split_whitespace().collect::<Vec<_>>().join(" ");
    let allowed: BTreeSet<Right> = rights(&template["Resources"]["OperatorPolicy"]["Properties"]["PolicyDocument"]).into_iter().collect();
    let mut breaches = Vec::new();
    for (words, action, resource) in TOLD {
        if !runbook.contains(words) {
            breaches.push(format!("docs/RUNBOOK.md does not say {words:?} any more: bring the table TOLD of this test up to it"));
        }
        let on = if *resource == "*" { json!("*") } else { json!({"Fn::GetAtt": [resource, "Arn"]}) };
        if !allowed.contains(&((*action).to_owned(), on.to_string())) {
            breaches.push(format!("the runbook says {words:?}, and operators may not {action} on {resource}"));
        }
    }
    breaches
}

/// A function's rights follow from its variables: its logs, its queues, the function that it starts.
fn needed_by(template: &Value, binary: &str, function: &Value) -> BTreeSet<Right> {
    let variables = &function["Environment"]["Variables"];
    let arn = |resource: &str| json!({"Fn::GetAtt": [resource, "Arn"]}).to_string();
    let mut needed = BTreeSet::new();
    for action in ["logs:CreateLogStream", "logs:PutLogEvents"] {
        needed.insert((action.to_owned(), arn("FunctionLogs")));
    }
    if let Some(queue) = variables["SOURCE_QUEUE_URL"]["Ref"].as_str() {
        needed.insert(("sqs:ChangeMessageVisibility".to_owned(), arn(queue)));
    }
    for variable in ["MR_STATUS_QUEUE_URL", "EVENTS_QUEUE_URL", "NOTICES_QUEUE_URL", "PROGRAM_QUEUE_URL"] {
        if let Some(queue) = variables[variable]["Ref"].as_str() {
            // The webhook sends hints, claim-round sends reminders, and the action `doctor` reads the attributes of all queues.
            if binary != "ops" || variable != "MR_STATUS_QUEUE_URL" {
                needed.insert(("sqs:SendMessage".to_owned(), arn(queue)));
            }
            if matches!(binary, "ops" | "orders") {
                let dead_letters = &template["Resources"][queue]["Properties"]["RedrivePolicy"]["deadLetterTargetArn"];
                needed.extend([arn(queue), dead_letters.to_string()].map(|on| ("sqs:GetQueueAttributes".to_owned(), on)));
            }
        }
    }
    let mut secrets: Vec<Value> = SECRETS.iter().map(|(_, variable)| variables[variable].clone()).collect();
    if !variables["SECRET_NAME"].is_null() {
        secrets.extend(secrets_of_migrate(template, variables));
    }
    needed.extend(secrets.iter().filter_map(secret_arn).map(|on| ("secretsmanager:GetSecretValue".to_owned(), on)));
    if let Some(name) = variables["CLAIM_ROUND_FUNCTION"]["Fn::Sub"].as_str() {
        let on = json!({"Fn::Sub": format!("arn:${{AWS::Partition}}:lambda:${{AWS::Region}}:${{AWS::AccountId}}:function:{name}")});
        needed.insert(("lambda:InvokeFunction".to_owned(), on.to_string()));
    }
    for (_, event) in function["Events"].as_object().into_iter().flatten() {
        if let Some(queue) = event.pointer("/Properties/Queue/Fn::GetAtt/0").and_then(Value::as_str) {
            for action in ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"] {
                needed.insert((action.to_owned(), arn(queue)));
            }
        }
    }
    needed
}

/// References to the secrets of the administrator, and of all users that `migrate` creates.
fn secrets_of_migrate(template: &Value, variables: &Value) -> Vec<Value> {
    let users = migrations::roles().into_iter().map(|role| role.trim_start_matches("muster_").replace('_', "-"));
    let Some(prefix) = variables["SECRET_NAME"]["Fn::Sub"].as_str() else {
        return users.chain(["migrate".to_owned()]).map(|user| json!({"Fn::Sub": format!("${{SecretName}}/{user}")})).collect();
    };
    let names: Vec<Value> = users.map(|user| json!({"Fn::Sub": format!("{prefix}/{user}")})).collect();
    let generated = resources(template, "AWS::SecretsManager::Secret").filter(|(_, one)| names.contains(&one["Properties"]["Name"]));
    generated.map(|(name, _)| json!({"Ref": name})).chain([variables["DATABASE_ADMIN_SECRET"].clone()]).collect()
}

/// How a policy names the secret of this reference.
pub fn secret_arn(reference: &Value) -> Option<String> {
    let secret = reference["Ref"].as_str().or(reference["Fn::Sub"].as_str())?.split('#').next()?;
    let arn = if secret.starts_with("${SecretName}") {
        json!({"Fn::Sub": format!("arn:${{AWS::Partition}}:secretsmanager:${{AWS::Region}}:${{AWS::AccountId}}:secret:{secret}-??????")})
    } else if secret == "${DatabaseAdminSecret}" {
        json!({"Ref": "DatabaseAdminSecret"})
    } else {
        json!({"Fn::GetAtt": [secret.trim_matches(['$', '{', '}']), "Id"]})
    };
    Some(arn.to_string())
}

pub fn rights(policy: &Value) -> Vec<Right> {
    let allowing = list(&policy["Statement"]).into_iter().filter(|one| one["Effect"] == "Allow");
    allowing
        .flat_map(|one| {
            let on = list(&one["Resource"]);
            let actions = list(&one["Action"]);
            let pair = |action: &Value, on: &Value| (action.as_str().unwrap_or_default().to_owned(), on.to_string());
            actions.iter().flat_map(|action| on.iter().map(move |on| pair(action, on))).collect::<Vec<_>>()
        })
        .collect()
}
