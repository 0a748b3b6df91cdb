//! `migrate` answers each request of CloudFormation, and only a deployment changes the database.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::http::{HeaderMap, StatusCode};
use axum::routing::put;
use migrate::{Migrator, deployment};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::migrating::Deployment;

const ENOUGH: Duration = Duration::from_secs(900);
const ID: &str = "a,39,,";

fn request(kind: &str, stack: &str) -> Value {
    json!({ "RequestType": kind, "StackId": format!("arn:stack/{stack}"), "ResourceProperties": { "Schema": "39", "Address": "a" } })
}

/// What CloudFormation gets, after it has refused this number of attempts: success, or the reason of the failure.
async fn received(migrator: Result<&Migrator, &str>, mut request: Value, time: Duration, refused: usize) -> Result<(), String> {
    let answers = Arc::new(Mutex::new(Vec::<Value>::new()));
    let kept = Arc::clone(&answers);
    let receive = move |headers: HeaderMap, body: String| async move {
        assert!(!headers.contains_key("content-type") && body.len() <= 4_096);
        let mut kept = kept.lock().expect("not poisoned");
        kept.push(serde_json::from_str(&body).expect("JSON"));
        if kept.len() > refused { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    request["ResponseURL"] = json!(format!("http://{}/", listener.local_addr().expect("bound")));
    tokio::spawn(async { axum::serve(listener, axum::Router::new().route("/", put(receive))).await });
    deployment::answer(migrator, &request, Instant::now() + time).await.expect("the answer arrives");
    let answer = answers.lock().expect("not poisoned")[refused].clone();
    assert_eq!((&answer["StackId"], &answer["Data"]["Address"]), (&request["StackId"], &json!("a")));
    let is_failed_create = request["RequestType"] == "Create" && answer["Status"] == "FAILED";
    assert_eq!(answer["PhysicalResourceId"], if is_failed_create { "none" } else { ID });
    if answer["Status"] == "SUCCESS" { Ok(()) } else { Err(answer["Reason"].as_str().expect("a reason").to_owned()) }
}

#[tokio::test]
async fn a_stack_shares_its_database_with_no_other() {
    let deployment = Deployment::new().await;
    let Deployment { world, database, migrator, .. } = &deployment;
    let deploy = async |kind, stack| received(Ok(migrator), request(kind, stack), ENOUGH, 0).await;
    assert_eq!(deploy("Create", "muster/1").await, Ok(()));

    let why = deploy("Create", "staging/2").await.expect_err("another stack");
    assert!(why.starts_with("arn:stack/muster uses this database"), "{why}");

    // A later release adds a migration and a right. Then this release creates the stack again.
    let user = deployment.user("admit");
    world.sql(&format!("INSERT INTO {database}.refinery_schema_history VALUES (999, 'later', '2030-01-01T00:00:00Z', '1')"), ()).await;
    world.sql(&format!("GRANT TRIGGER ON {database}.operation TO {user}"), ()).await;
    assert_eq!(deploy("Create", "muster/3").await, Ok(()));
    let later_rights = "SELECT COUNT(*) FROM mysql.tables_priv WHERE user = ? AND FIND_IN_SET('Trigger', table_priv)";
    assert_eq!(world.scalar::<u64>(later_rights, (user,)).await, 1);

    world.sql(&format!("ALTER TABLE {database}.refinery_schema_history COMMENT ''"), ()).await;
    let columns = "partition_key, project, target_branch, path_template, allowed_prefixes";
    world.sql(&format!("INSERT INTO {database}.merge_partition ({columns}) SELECT {columns} FROM merge_partition"), ()).await;
    let why = deploy("Create", "staging/4").await.expect_err("it has a partition");
    let (_, advice) = why.split_once("run in it: ALTER TABLE ").expect("advice");
    world.sql(&format!("ALTER TABLE {database}.{advice}"), ()).await;
    assert_eq!(deploy("Create", "staging/5").await, Ok(()));
    world.sql(&format!("DROP DATABASE {database}"), ()).await;
}

#[tokio::test]
async fn a_delete_and_a_rollback_need_no_database() {
    let mut rollback = request("Update", "muster/1");
    rollback["PhysicalResourceId"] = json!(ID);
    let mut update = rollback.clone();
    update["ResourceProperties"]["Schema"] = json!("40");
    let mut delete = update.clone();
    delete["RequestType"] = json!("Delete");
    for (request, result) in [(update, Err("no settings".to_owned())), (rollback, Ok(())), (delete, Ok(()))] {
        assert_eq!(received(Err("no settings"), request, ENOUGH, 0).await, result);
    }
}

#[tokio::test]
async fn a_long_error_arrives_although_the_first_attempt_is_refused() {
    let why = received(Err(&"ä".repeat(5_000)), request("Create", "muster/1"), ENOUGH, 1).await;
    assert_eq!(why, Err("ä".repeat(600)));
}

#[tokio::test]
async fn a_silent_database_is_reported_before_the_function_ends() {
    let deployment = Deployment::new().await;
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    deployment.secrets.hold("muster/migrate", &format!("mysql://a:b@{}/{}", silent.local_addr().expect("bound"), deployment.database));
    let why = received(Ok(&deployment.migrator), request("Create", "muster/1"), Duration::from_millis(100), 0).await;
    assert!(why.expect_err("no answer").contains("did not end in time"));
}
