//! A server that accepts no connection, or has a full disk: the caller gets a fault, and nothing is left open.

use muster_tests::deadline::within;
use muster_tests::probes::{At, Pause};
use muster_tests::steps::{Step, Steps};
use muster_tests::*;
use serde_json::{Value, json};
use shared::{Store, StoreError, StoreOptions};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use crate::http::{ALICE, Api, grant_body};

const INSERT_A: &str = "/* test.insert_a */ INSERT INTO audit_record (dedup_key, action, actor) VALUES ('a', 'test', 'test')";
const INSERT_B: &str = "/* test.insert_b */ INSERT INTO audit_record (dedup_key, action, actor) VALUES ('b', 'test', 'test')";
const PASSWORD: &str = "few-of-a-test-1";
/// The whole packet that a full server sends instead of its greeting.
const TOO_MANY_CONNECTIONS: &[u8] = b"\x17\0\0\0\xff\x10\x04Too many connections";

#[tokio::test]
async fn a_transaction_succeeds_once_a_connection_is_free_again() {
    let world = World::new().await;
    let database: String = world.scalar("SELECT DATABASE()", ()).await;
    let user = format!("{database}_few");
    // An earlier test that was killed may have left it.
    world.sql(&format!("DROP USER IF EXISTS '{user}'@'%'"), ()).await;
    world.sql(&format!("CREATE USER '{user}'@'%' IDENTIFIED BY '{PASSWORD}' WITH MAX_USER_CONNECTIONS 1"), ()).await;
    world.sql(&format!("GRANT SELECT, INSERT ON {database}.* TO '{user}'@'%'"), ()).await;
    let (_, address) = world.url().split_once('@').expect("a URL with a user");
    let url = format!("mysql://{user}:{PASSWORD}@{address}");
    let pause = Pause::new("steps", At::BeforeCommit);
    let store = world.store_with(|options| {
        options.url = url;
        options.connections = 2;
        options.probe = Some(pause.clone());
    });
    let holding = tokio::spawn({
        let store = store.clone();
        async move { store.run(&Steps(vec![Step::Write(INSERT_A)])).await }
    });
    pause.reached().await;
    let error = store.run(&Steps(vec![Step::Write(INSERT_B)])).await.expect_err("its one connection is in use");
    assert!(matches!(error, StoreError::Unreachable(_)) && error.is_fault() && error.is_outage(), "{error:?}");
    pause.release();
    assert_eq!(holding.await.expect("no panic").expect("committed"), ["written"]);
    assert_eq!(store.run(&Steps(vec![Step::Write(INSERT_B)])).await.expect("committed"), ["written"]);
    let recorded: Vec<String> = world.rows("SELECT dedup_key FROM audit_record ORDER BY dedup_key", ()).await;
    assert_eq!(recorded, ["a", "b"]);
    world.sql(&format!("DROP USER '{user}'@'%'"), ()).await;
}

#[tokio::test]
async fn a_server_without_free_connections_is_a_fault_after_three_tries() {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    let full = tokio::spawn(async move {
        for _ in 0..3 {
            let (mut client, _) = listener.accept().await.expect("a client");
            client.write_all(TOO_MANY_CONNECTIONS).await.expect("the client listens");
        }
    });
    let store = Store::new(StoreOptions::new(format!("mysql://root@127.0.0.1:{port}/x"))).expect("a right address");
    let error = within("the answer", store.run(&Steps(vec![]))).await.expect_err("the server is full");
    assert!(matches!(error, StoreError::Unreachable(_)) && error.is_fault(), "{error:?}");
    within("the three tries", full).await.expect("it was asked three times");
}

#[tokio::test]
async fn a_full_disk_is_named_to_the_caller_and_by_doctor() {
    let journey = journey::Journey::new().await;
    let (store, _proxy) = journey.world.store_harmed(proxy::Moment::Statement(1), proxy::Harm::Refused(1114), 1, |_| {}).await;
    let relay = pipeline::relay::Relay { store: store.clone(), ..journey.runner(|_| {}) };
    let is_well = async |mut event: Value| {
        event["action"] = json!("doctor");
        let answer = ops::handle(&relay, event, journey::stop_at()).await.expect("an answer");
        let check = answer["doctor"]["checks"].as_array().expect("a list").iter().find(|check| check["name"] == "server.disk");
        check.expect("the check")["ok"] == true
    };
    let api = Api::on(store);
    let refused = api.post(ALICE, "ann", &grant_body("ann")).await;
    assert!(
        refused.status == 503 && refused.text("detail").contains("disk is full") && refused.header("retry-after").is_some(),
        "{refused:?}"
    );
    assert!(!is_well(json!({})).await && !is_well(json!({ "free_disk_mb": 60 })).await && is_well(json!({ "free_disk_mb": 900 })).await);
    api.grant(ALICE, "ann").await;
}
