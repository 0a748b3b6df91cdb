//! Answers CloudFormation for the resource `Migration` of template.yaml.
//!
//! A delete and a rollback never change data. CloudFormation waits for an answer, so errors and the time limit get one too.

use std::time::{Duration, Instant};

use adapters::queue::causes;
use migrations::Owner;
use serde_json::{Value, json};

use crate::{Migrator, with_causes};

/// All attempts together fit into the time that an invocation has after `stop_at`.
const ATTEMPTS: u32 = 3;
const ATTEMPT_LIMIT: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_secs(1);
/// CloudFormation accepts an answer of 4,096 bytes.
const REASON_MAX_BYTES: usize = 1_200;
const TOO_SLOW: &str = "the migration did not end in time, and its last statement may still run; see Upgrade in docs/guides/AWS.md";

/// Whether CloudFormation sent this event.
#[must_use]
pub fn is_request(event: &Value) -> bool {
    event["RequestType"].is_string() && event["ResponseURL"].is_string()
}

/// Prepares the database, sends the result to CloudFormation, and returns it. `migrator` is an error if the function cannot start.
///
/// # Errors
/// Only if CloudFormation did not get the answer.
pub async fn answer(migrator: Result<&Migrator, &str>, request: &Value, stop_at: Instant) -> Result<Value, String> {
    let done = tokio::time::timeout_at(stop_at.into(), Box::pin(prepare(migrator, request))).await;
    let mut answer = json!({
        "Status": "SUCCESS",
        "PhysicalResourceId": request["PhysicalResourceId"].as_str().unwrap_or("none"),
        "StackId": request["StackId"],
        "RequestId": request["RequestId"],
        "LogicalResourceId": request["LogicalResourceId"],
        "Data": { "Address": request["ResourceProperties"]["Address"] },
    });
    if let Err(why) = done.unwrap_or_else(|_| Err(TOO_SLOW.to_owned())) {
        tracing::error!(event = "migration_failed", why);
        answer["Status"] = json!("FAILED");
        answer["Reason"] = why.char_indices().take_while(|(at, _)| *at < REASON_MAX_BYTES).map(|(_, one)| one).collect::<String>().into();
    } else if request["RequestType"] != "Delete" {
        answer["PhysicalResourceId"] = json!(id_of(request));
    }
    // The URL contains a signature, so the error does not show it.
    let unsent = |error: reqwest::Error| format!("CloudFormation got no answer; do the subnets reach S3? {}", causes(&error.without_url()));
    send(request["ResponseURL"].as_str().unwrap_or_default(), &answer).await.map_err(unsent)?;
    Ok(answer)
}

async fn prepare(migrator: Result<&Migrator, &str>, request: &Value) -> Result<(), String> {
    if request["RequestType"] == "Delete" || request["PhysicalResourceId"] == id_of(request) {
        return Ok(());
    }
    // Without the id at the end of its ARN, a stack that is deleted and created again is the same stack.
    let (stack, _) = request["StackId"].as_str().and_then(|arn| arn.rsplit_once('/')).ok_or("the request names no stack")?;
    let users = migrator?.users().await?;
    let database = || users.administrator.clone();
    migrations::create_database(&database()).await.map_err(with_causes)?;
    let is_new = match migrations::owner_of(database()).await.map_err(with_causes)? {
        Owner::Nobody => true,
        Owner::Stack(owner) if owner == stack => false,
        Owner::Stack(other) => return Err(used_by(&other, stack)),
        Owner::Unknown => return Err(used_by("another installation of Muster", stack)),
    };
    let (applied, names) = users.migrate().await?;
    if is_new {
        migrations::set_owner(database(), stack).await.map_err(with_causes)?;
    }
    tracing::info!(event = "migrated", applied = applied.len(), users = names.len());
    Ok(())
}

/// The resource's id names the last request that succeeded. The rollback of a failed update asks for just that, so it has nothing to do,
/// and succeeds even while the database is down.
fn id_of(request: &Value) -> String {
    ["Address", "Schema", "Grants", "SecretsReadAt"].map(|name| request["ResourceProperties"][name].as_str().unwrap_or_default()).join(",")
}

fn used_by(other: &str, stack: &str) -> String {
    let statement = migrations::owner_statement(stack);
    format!("{other} uses this database; give another DatabaseName. To move the database to this stack, run in it: {statement}")
}

async fn send(url: &str, answer: &Value) -> Result<(), reqwest::Error> {
    let client = adapters::http_client::builder().timeout(ATTEMPT_LIMIT).build()?;
    // The URL is signed for a request without a content type.
    let put = || async { client.put(url).body(answer.to_string()).send().await?.error_for_status().map(drop) };
    for _ in 1..ATTEMPTS {
        if put().await.is_ok() {
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
    put().await
}
