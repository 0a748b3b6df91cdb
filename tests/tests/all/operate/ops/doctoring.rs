//! doctor: each broken precondition is named.

mod costly;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use adapters::outbound::Cloud;
use adapters::queue::{Queue, SdkConfig};
use api::ops::checks::Check;
use aws_sdk_sqs::config::{BehaviorVersion, Credentials, Region, SharedCredentialsProvider};
use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::response::IntoResponse;
use axum::routing::post;
use local::gitlab::{HookStatus, Knobs, MergeMethod, Webhook};
use local::migrations;
use muster_tests::World;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::lease::connect_without_database;
use muster_tests::proxy::{Harm, Moment};
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::operate::doctor::{self, ServerFacts, judge_affected_rows, judge_server};
use shared::{Store, StoreOptions};

use super::ask;
use super::said::Said;

/// SQL that breaks the schema, SQL that repairs it, the check that must fail, and the words that its problem must contain.
type Sabotage = (&'static str, &'static str, &'static str, &'static str);

const SABOTAGES: &[Sabotage] = &[
    (
        "ALTER TABLE merge_batch DROP KEY uk_active_slot",
        "ALTER TABLE merge_batch ADD UNIQUE KEY uk_active_slot (partition_key, active_slot)",
        "schema.keys",
        "merge_batch.uk_active_slot is missing",
    ),
    (
        "ALTER TABLE merge_batch DROP KEY uk_active_slot, ADD KEY uk_active_slot (partition_key, active_slot)",
        "ALTER TABLE merge_batch DROP KEY uk_active_slot, ADD UNIQUE KEY uk_active_slot (partition_key, active_slot)",
        "schema.keys",
        "merge_batch.uk_active_slot is not unique",
    ),
    (
        "ALTER TABLE merge_batch DROP KEY uk_active_slot, ADD UNIQUE KEY uk_active_slot (partition_key, active_slot, id)",
        "ALTER TABLE merge_batch DROP KEY uk_active_slot, ADD UNIQUE KEY uk_active_slot (partition_key, active_slot)",
        "schema.keys",
        "the columns (partition_key,active_slot,id)",
    ),
    (
        "ALTER TABLE merge_batch MODIFY active_slot TINYINT GENERATED ALWAYS AS (CASE WHEN status IN (1) THEN 1 END) STORED",
        "ALTER TABLE merge_batch MODIFY active_slot TINYINT GENERATED ALWAYS AS (CASE WHEN status IN (1, 4) THEN 1 END) STORED",
        "schema.slot",
        "two batches of one partition may be active",
    ),
    (
        "ALTER TABLE merge_batch DROP CONSTRAINT ck_batch_status",
        "ALTER TABLE merge_batch ADD CONSTRAINT ck_batch_status CHECK (status IN (1, 2, 3, 4))",
        "schema.checks",
        "merge_batch.ck_batch_status is missing",
    ),
    (
        "ALTER TABLE binding MODIFY subject_id VARCHAR(128) CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL",
        "ALTER TABLE binding MODIFY subject_id VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL",
        "schema.columns",
        "binding.subject_id has the collation ascii_general_ci",
    ),
    (
        "ALTER TABLE idempotency_record MODIFY request_key VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL",
        "ALTER TABLE idempotency_record MODIFY request_key VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL",
        "schema.columns",
        "idempotency_record.request_key has the type varchar(64)",
    ),
    (
        "ALTER TABLE merge_batch_request MODIFY rank_at DATETIME NOT NULL",
        "ALTER TABLE merge_batch_request MODIFY rank_at DATETIME(6) NOT NULL",
        "schema.columns",
        "merge_batch_request.rank_at has the type datetime instead of datetime(6)",
    ),
    (
        "ALTER TABLE merge_batch DROP COLUMN step",
        "ALTER TABLE merge_batch ADD COLUMN step VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT 'claimed'",
        "schema.columns",
        "merge_batch.step is missing",
    ),
    (
        "ALTER TABLE merge_batch_request ALTER INDEX idx_waiting_rank /*!80016 INVISIBLE *//*M!100600 IGNORED */",
        "ALTER TABLE merge_batch_request ALTER INDEX idx_waiting_rank /*!80016 VISIBLE *//*M!100600 NOT IGNORED */",
        "schema.keys",
        "merge_batch_request.idx_waiting_rank is invisible",
    ),
    (
        "ALTER TABLE merge_batch_request DROP KEY uk_operation_id",
        "ALTER TABLE merge_batch_request ADD UNIQUE KEY uk_operation_id (operation_id)",
        "schema.keys",
        "merge_batch_request.uk_operation_id is missing",
    ),
    (
        "ALTER TABLE audit_record DROP PRIMARY KEY",
        "ALTER TABLE audit_record ADD PRIMARY KEY (dedup_key)",
        "schema.keys",
        "audit_record.PRIMARY is missing",
    ),
    (
        "ALTER TABLE target ADD CONSTRAINT fk_partition FOREIGN KEY (partition_key) REFERENCES merge_partition (partition_key)",
        "ALTER TABLE target DROP FOREIGN KEY fk_partition",
        "schema.foreign_keys",
        "target has the foreign key fk_partition",
    ),
    (
        "CREATE TRIGGER meddle BEFORE UPDATE ON outbox FOR EACH ROW SET NEW.attempts = 0",
        "DROP TRIGGER meddle",
        "schema.triggers",
        "outbox has the trigger meddle",
    ),
    (
        "ALTER TABLE grant_role ENGINE = MyISAM",
        "ALTER TABLE grant_role ENGINE = InnoDB",
        "schema.tables",
        "grant_role uses the engine MyISAM",
    ),
    (
        "RENAME TABLE request_path TO request_paths",
        "RENAME TABLE request_paths TO request_path",
        "schema.tables",
        "request_path is missing",
    ),
    (
        "UPDATE refinery_schema_history SET version = version + 100",
        "UPDATE refinery_schema_history SET version = version - 100",
        "schema.version",
        "the schema has version 1",
    ),
];

/// MySQL can disable a single CHECK, MariaDB all of a session.
const UNENFORCED: Sabotage = (
    "ALTER TABLE operation ALTER CHECK ck_operation_status NOT ENFORCED",
    "ALTER TABLE operation ALTER CHECK ck_operation_status ENFORCED",
    "schema.checks",
    "operation.ck_operation_status is not enforced",
);
const UNENFORCED_IN_SESSION: &str = "check_constraint_checks = 0";

/// A setting of the session, the check that must fail, and the words that its problem must contain.
const SESSIONS: &[(&str, &str, &str)] = &[
    (concat!(shared::isolation_variable!(), " = 'REPEATABLE-READ'"), "session.isolation", "REPEATABLE-READ"),
    ("time_zone = '+02:00'", "session.time_zone", "+02:00"),
    ("sql_mode = ''", "session.sql_mode", "not strict"),
    ("innodb_lock_wait_timeout = 50", "session.lock_wait_timeout", "50 s"),
    ("wait_timeout = 28800", "session.wait_timeout", "28800 s"),
    ("unique_checks = 0", "session.unique_checks", "a second active batch"),
    ("autocommit = 0", "session.autocommit", "returns old data"),
];

/// A migrated database that no other test gets: if a test panics, it stays broken.
struct Patient {
    session: Conn,
    name: String,
    url: String,
}

impl Patient {
    async fn new(what: &str) -> Self {
        let given = local::environment::variable("DATABASE_URL").expect("make test sets DATABASE_URL");
        let (address, _) = given.rsplit_once('/').expect("an address with a database");
        let name = format!("muster_doctor_{what}_{}", std::process::id());
        let mut session = connect_without_database(&given).await;
        session.query_drop(format!("CREATE DATABASE {name} CHARACTER SET utf8mb4")).await.expect("a database can be created");
        let url = format!("{address}/{name}");
        migrations::apply(&url).await.expect("the migrations apply");
        session.query_drop(format!("USE {name}")).await.expect("it is there");
        Self { session, name, url }
    }

    async fn checks(&self, session: &[&str]) -> Vec<Check> {
        let session = session.iter().map(|one| (*one).to_owned()).collect();
        let store = Store::new(StoreOptions { session, ..StoreOptions::new(&self.url) }).expect("a well-formed address");
        doctor::examine(&store).await.expect("the database answers")
    }

    async fn is_mariadb(&self) -> bool {
        let store = Store::new(StoreOptions::new(&self.url)).expect("a well-formed address");
        let version: Option<(String,)> = store.first("SELECT VERSION()", ()).await.expect("the database answers");
        version.is_some_and(|(version,)| version.contains("MariaDB"))
    }

    async fn end(mut self) {
        self.session.query_drop(format!("DROP DATABASE {}", self.name)).await.expect("it can be dropped");
    }
}

/// All failed checks, except the durability of the server, which tests do not need.
fn wrong(checks: &[Check]) -> Vec<(&str, &str)> {
    checks
        .iter()
        .filter(|check| check.is_wrong() && check.name != "server.durable")
        .map(|check| (check.name.as_str(), check.problem.as_deref().expect("a problem")))
        .collect()
}

#[tokio::test]
async fn an_added_key_is_a_defect_only_if_it_is_unique() {
    let mut patient = Patient::new("added").await;
    let add = "ALTER TABLE merge_batch ADD UNIQUE KEY added (partition_key), ADD KEY harmless (status)";
    patient.session.query_drop(add).await.expect("the keys are added");

    let checks = patient.checks(&[]).await;

    let found = wrong(&checks);
    assert!(matches!(found[..], [("schema.keys", text)] if text.contains("merge_batch.added must not be unique")), "{found:?}");
    patient.end().await;
}

fn check<'a>(answer: &'a Value, name: &str) -> &'a Value {
    let checks = answer["doctor"]["checks"].as_array().expect("checks");
    checks.iter().find(|one| one["name"] == name).unwrap_or_else(|| panic!("no check {name}: {answer}"))
}

#[tokio::test]
async fn the_doctor_checks_the_forge_and_writes_nothing() {
    let journey = Journey::new().await;
    let before = journey.world.snapshot().await;
    let answer = ask(&journey, json!({ "action": "doctor" })).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
    for name in ["schema.slot", "session.affected_rows", "server.writable", "queue.events", "queue.mr-status"] {
        assert_eq!(check(&answer, name)["ok"], true, "{answer}");
    }
    let forge = check(&answer, "forge.default").clone();
    assert_eq!(journey.world.snapshot().await, before, "the doctor wrote something");
    journey.world.sql("UPDATE merge_partition SET project_id = 8", ()).await;
    let answer = ask(&journey, json!({ "action": "doctor" })).await;
    assert!(answer.to_string().contains("was set up for the id 8"), "{answer}");
    journey.world.sql("UPDATE merge_partition SET project = 'acme/nowhere'", ()).await;
    let answer = ask(&journey, json!({ "action": "doctor" })).await;
    let lost = check(&answer, "forge.default");
    assert_eq!((&lost["ok"], &answer["doctor"]["healthy"]), (&json!(false), &json!(false)), "{answer}");
    assert_ne!(lost, &forge);
    assert!(lost["problem"].as_str().expect("a problem").contains("acme/nowhere"), "{answer}");
    journey.world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    let answer = ask(&journey, json!({ "action": "doctor" })).await;
    assert!(!answer.to_string().contains("forge.default"), "{answer}");
}

#[test]
fn every_wrong_setting_of_the_server_is_reported() {
    let right = ServerFacts {
        version: "8.0.19".into(),
        isolation: "READ-COMMITTED".into(),
        time_zone: "+00:00".into(),
        sql_mode: "STRICT_ALL_TABLES".into(),
        lock_wait_timeout: 3,
        wait_timeout: 10,
        unique_checks: 1,
        read_only: 0,
        log_bin: 1,
        binlog_format: "ROW".into(),
        autocommit: 1,
        flush_log: 1,
        max_connections: 100,
        max_prepared_stmt_count: 16_382,
    };
    assert_eq!(wrong(&judge_server(&right)), []);
    let mut said = Said::default();
    for (done, facts, name) in [
        ("MySQL 8.0.15", ServerFacts { version: "8.0.15".into(), ..right.clone() }, "server.version"),
        ("read_only = 1", ServerFacts { read_only: 1, ..right.clone() }, "server.writable"),
        ("binlog_format = 'STATEMENT'", ServerFacts { binlog_format: "STATEMENT".into(), ..right.clone() }, "server.binlog_format"),
        ("innodb_flush_log_at_trx_commit = 2", ServerFacts { flush_log: 2, ..right.clone() }, "server.durable"),
    ] {
        let checks = judge_server(&facts);
        let failed: Vec<&Check> = checks.iter().filter(|check| check.is_wrong()).collect();
        assert!(matches!(failed[..], [check] if check.name == name), "{done}: {failed:?}");
        said.add(done, name, failed[0].problem.as_deref().expect("a problem"));
    }
    let untested = judge_server(&ServerFacts { version: "8.0.18".into(), ..right }).into_iter().find(|check| check.ok.is_none());
    let untested = untested.expect("a warning");
    said.add("MySQL 8.0.18 (only a warning)", &untested.name, untested.problem.as_deref().expect("a problem"));
    let found_rows = judge_affected_rows(1);
    said.add("client_found_rows", &found_rows.name, found_rows.problem.as_deref().expect("a problem"));
    said.assert_is_written("The server");
}

#[tokio::test]
async fn the_doctor_can_check_a_read_only_server() {
    let world = World::new().await;
    let read_only = "/*!80016 transaction_read_only *//*M!100600 tx_read_only */ = 1".to_owned();
    let checks = doctor::examine(&world.store_with(|options| options.session = vec![read_only])).await.expect("the other checks are made");
    let probed = checks.iter().find(|check| check.name == "session.affected_rows").expect("a check");
    assert!(probed.ok.is_none() && probed.problem.is_some(), "{probed:?}");
}

#[tokio::test]
async fn the_doctor_finds_a_proxy_that_loses_the_count_of_changed_rows() {
    let world = World::new().await;
    let (store, _proxy) = world.store_harmed(Moment::RowCount, Harm::NoRowCount, u32::MAX, |_| {}).await;
    let checks = doctor::examine(&store).await.expect("the database answers");
    let probed = checks.iter().find(|check| check.name == "session.affected_rows").expect("a check");
    assert!(probed.is_wrong() && probed.todo.as_ref().is_some_and(|todo| todo.contains("RDS Proxy")), "{probed:?}");
}

/// A change of the forge, and a word that its problem must contain.
type ForgeSabotage = (&'static str, fn(&mut Knobs), &'static str);

const FORGE: &[ForgeSabotage] = &[
    ("merge_method: ff", |knobs| knobs.project.merge_method = MergeMethod::Ff, "merge method is ff"),
    ("archived: true", |knobs| knobs.project.archived = true, "archived"),
    ("may_merge: false", |knobs| knobs.project.may_merge = false, "protected"),
    ("token_scopes: [read_api]", |knobs| knobs.project.token_scopes = vec!["read_api".into()], "not `api`"),
    ("pipelines_must_succeed: false", |knobs| knobs.project.pipelines_must_succeed = false, "\"Pipelines must succeed\" is off"),
    ("webhook_status: disabled", |knobs| knobs.webhook_status = HookStatus::Disabled, "disabled Muster's webhook"),
    ("token_expires_at: 2020-01-01", |knobs| knobs.project.token_expires_at = Some("2020-01-01".into()), "expires on 2020-01-01"),
];

#[tokio::test]
async fn every_wrong_setting_of_the_forge_is_reported() {
    let journey = Journey::new().await;
    // The port is closed, and there are no events to send.
    journey.forge.set_webhook(Some(Webhook { url: "http://127.0.0.1:9/webhooks/gitlab".into(), secret: "none".into() }));
    let mut said = Said::default();
    let problems = async || -> Vec<String> {
        let answer = ask(&journey, json!({ "action": "doctor" })).await;
        let checks = answer["doctor"]["checks"].as_array().expect("checks").clone();
        let of_forge = checks.iter().filter(|check| check["name"] == "forge.default");
        of_forge.filter_map(|check| check["problem"].as_str().map(str::to_owned)).collect()
    };
    assert_eq!(problems().await, Vec::<String>::new());
    for (done, sabotage, word) in FORGE {
        journey.forge.set_knobs(sabotage);
        let found = problems().await;
        assert!(matches!(&found[..], [one] if one.contains(word)), "{done}: {found:?}");
        // The number of days since then changes each day.
        let stable = found[0].split(", in -").next().unwrap_or_default();
        said.add(done, "forge.default", stable);
        journey.forge.set_knobs(|knobs| *knobs = Knobs::default());
        assert_eq!(problems().await, Vec::<String>::new(), "{done} is repaired");
    }
    said.assert_is_written("The forge");
}

/// The attributes of a correct queue.
fn attributes() -> BTreeMap<&'static str, &'static str> {
    BTreeMap::from([
        ("RedrivePolicy", r#"{"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:000000000000:dead","maxReceiveCount":5}"#),
        ("VisibilityTimeout", "360"),
        ("MessageRetentionPeriod", "345600"),
    ])
}

/// Answers to GetQueueAttributes, by the name of the queue.
type Queues = Arc<Mutex<BTreeMap<&'static str, BTreeMap<&'static str, &'static str>>>>;

async fn answer_attributes(State(queues): State<Queues>, body: Bytes) -> impl IntoResponse {
    let asked: Value = serde_json::from_slice(&body).expect("the client speaks JSON");
    let name = asked["QueueUrl"].as_str().and_then(|url| url.rsplit('/').next()).expect("a queue").to_owned();
    let attributes = queues.lock().expect("no holder panics").get(name.as_str()).cloned();
    ([("content-type", "application/x-amz-json-1.0")], json!({ "Attributes": attributes }).to_string())
}

#[tokio::test]
async fn every_wrong_setting_of_a_queue_is_reported() {
    let queues = Queues::new(Mutex::new(["events", "mr-status", "notices", "program"].map(|name| (name, attributes())).into()));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let endpoint = format!("http://{}", listener.local_addr().expect("an address"));
    let sqs = Router::new().fallback(post(answer_attributes)).with_state(queues.clone());
    tokio::spawn(async move { axum::serve(listener, sqs).await });
    let config = SdkConfig::builder()
        .behavior_version(BehaviorVersion::v2026_01_12())
        .credentials_provider(SharedCredentialsProvider::new(Credentials::new("test", "test", None, None, "test")))
        .region(Region::new("eu-west-1"))
        .endpoint_url(&endpoint)
        .build();
    let queue = |name: &str| Queue::with_config(format!("{endpoint}/000000000000/{name}"), &config);
    let journey = Journey::new().await;
    let Relay { store, forge, .. } = journey.runner(|_| {});
    let cloud = Cloud::new(queue("events"), "claim-round").telling(Some(queue("notices")), Some(queue("program")));
    let relay = Relay { store, forge, outbound: Arc::new(cloud.examining(queue("mr-status"))) };
    let wrong_queues = async || -> Vec<(String, String)> {
        let answer = ops::handle(&relay, json!({ "action": "doctor" }), stop_at()).await.expect("the database answers");
        let checks = answer["doctor"]["checks"].as_array().expect("checks").clone();
        let text = |one: &Value| one.as_str().map(|text| text.replace(&endpoint, "https://sqs.example"));
        let of_queues = checks.iter().filter(|check| check["name"].as_str().is_some_and(|name| name.starts_with("queue.")));
        of_queues.filter_map(|check| Some((text(&check["name"])?, text(&check["problem"])?))).collect()
    };
    assert_eq!(wrong_queues().await, []);
    let mut said = Said::default();
    for (name, attribute, value, word) in [
        ("events", "RedrivePolicy", None, "no dead-letter queue"),
        ("events", "VisibilityTimeout", Some("29"), "again after 29 s"),
        ("mr-status", "RedrivePolicy", None, "no dead-letter queue"),
        ("mr-status", "VisibilityTimeout", Some("359"), "again after 359 s"),
        ("mr-status", "MessageRetentionPeriod", Some("3600"), "deletes a message after 3600 s"),
        ("notices", "RedrivePolicy", None, "no dead-letter queue"),
        ("program", "VisibilityTimeout", Some("269"), "again after 269 s"),
    ] {
        let mut broken = attributes();
        broken.remove(attribute);
        broken.extend(value.map(|value| (attribute, value)));
        queues.lock().expect("no holder panics").insert(name, broken);
        let found = wrong_queues().await;
        assert!(
            matches!(&found[..], [(by, problem)] if *by == format!("queue.{name}") && problem.contains(word)),
            "{attribute}: {found:?}"
        );
        said.add(&format!("{name}: {attribute} = {}", value.unwrap_or("none")), &found[0].0, &found[0].1);
        queues.lock().expect("no holder panics").insert(name, attributes());
    }
    assert_eq!(wrong_queues().await, []);
    said.assert_is_written("The queues");
    for (count, warned) in [("0", vec![]), ("2", vec!["queue.events", "queue.mr-status"])] {
        queues.lock().expect("no holder panics").insert("dead", BTreeMap::from([("ApproximateNumberOfMessages", count)]));
        let found = wrong_queues().await;
        assert_eq!(found.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(), warned);
        assert!(found.iter().all(|(_, problem)| problem.ends_with("the dead-letter queue has 2")), "{found:?}");
    }
}
