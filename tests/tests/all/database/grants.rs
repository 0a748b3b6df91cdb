//! docs/sql/grants.sql: each function works with the rights of its database user, and none has more.

mod costly;
mod rules;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::BatchId;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::reviewed::assert_reviewed;
use muster_tests::{World, admit, block, grant, request, revoke, withdraw};
use pipeline::relay::Relay;
use pipeline::settlement::{PATIENCE, Progress, settle};
use serde_json::{Value, json};
use shared::transactions::admit::AdmitOutcome;
use shared::{Store, StoreOptions};

use crate::http::{ALICE, Api, event, grant_body};

/// Functions with their own user; its name begins with `muster_`.
const USERS: [&str; 5] = ["admit", "claim_round", "settle", "sweep", "ops"];
const PASSWORD: &str = "grants-of-a-test-1";

/// A journey in which each function uses its own database user.
struct Divided {
    journey: Journey,
}

impl Divided {
    async fn new() -> Self {
        Self::of(Journey::new().await).await
    }

    /// Creates users for this database only, with the rights in the document.
    async fn of(journey: Journey) -> Self {
        let database = database(&journey.world).await;
        for user in USERS {
            let name = named(&database, user);
            // An earlier test may have left the user, with rights that are no longer in the document.
            journey.world.sql(&format!("DROP USER IF EXISTS '{name}'@'%'"), ()).await;
            journey.world.sql(&format!("CREATE USER '{name}'@'%' IDENTIFIED BY '{PASSWORD}'"), ()).await;
        }
        for statement in statements().iter().filter(|one| one.starts_with("GRANT") && !one.contains("muster_migrate")) {
            let here = statement.replace("'muster_", &format!("'{}", named(&database, ""))).replace(" muster.", &format!(" {database}."));
            journey.world.sql(&here, ()).await;
        }
        Self { journey }
    }

    async fn url(&self, user: &str) -> String {
        let database = database(&self.journey.world).await;
        let mut url = String::new();
        let _ = self.journey.world.store_with(|options| url.clone_from(&options.url));
        let mut url: reqwest::Url = url.parse().expect("a lease has a URL");
        url.set_username(&named(&database, user)).expect("a user fits into it");
        url.set_password(Some(PASSWORD)).expect("a password fits into it");
        url.into()
    }

    async fn store(&self, user: &str) -> Store {
        let url = self.url(user).await;
        self.journey.world.store_with(|options| options.url = url)
    }

    async fn runner(&self, user: &str) -> Relay {
        let url = self.url(user).await;
        self.journey.runner(|options: &mut StoreOptions| options.url = url)
    }

    async fn admitted(&self, request: model::request::Request) -> model::ids::OperationId {
        match self.store("admit").await.run(&admit(request)).await.expect("admit may do this") {
            AdmitOutcome::Admitted(admission) => admission.operation,
            other => panic!("not admitted: {other:?}"),
        }
    }

    async fn claimed(&self) -> BatchId {
        let answer = claim_round::handle(&self.runner("claim_round").await, json!({}), stop_at()).await.expect("a round answers");
        let answer = serde_json::to_value(answer).expect("JSON");
        assert_eq!(answer["rounds"][0]["outcome"], "claimed", "{answer}");
        serde_json::from_value(answer["rounds"][0]["batch_id"].clone()).expect("a batch id")
    }

    async fn settled(&self, batch: BatchId, wanted: Progress) {
        let runner = self.runner("settle").await;
        until(&format!("{wanted:?}"), async || {
            let progress = settle(&runner, batch, PATIENCE, stop_at()).await.expect("settle may do this");
            assert!(progress == wanted || progress == Progress::Waiting, "the batch came to {progress:?}");
            (progress == wanted).then_some(())
        })
        .await;
    }

    async fn ordered(&self, mut order: Value) -> Value {
        order["actor"] = "operator".into();
        order["reason"] = "a test".into();
        let answer = ops::handle(&self.runner("ops").await, order.clone(), stop_at()).await;
        let answer = answer.unwrap_or_else(|why| panic!("ops may not {order}: {why:?}"));
        assert!(answer["outcome"] == "done" || answer["outcome"] == "already", "{order}: {answer}");
        answer
    }

    /// A request that a pipeline convicts, alone in its batch.
    async fn failed(&self, subject: &str) -> model::ids::OperationId {
        self.journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
        let operation = self.admitted(grant(subject, "db")).await;
        let batch = self.claimed().await;
        self.settled(batch, Progress::Failed).await;
        assert_eq!(self.journey.status_of(&operation).await, "FAILED");
        self.journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(600)));
        operation
    }

    /// Results of `doctor` as the user of `ops`, by the names of its checks.
    async fn examined(&self) -> BTreeMap<String, (Value, String)> {
        let url = self.url("ops").await;
        let runner = self.journey.runner(|options| *options = StoreOptions::new(url));
        let answer = ops::handle(&runner, json!({"action": "doctor"}), stop_at()).await.expect("ops may ask");
        let checks = answer["doctor"]["checks"].as_array().expect("checks").clone();
        let result = |check: &Value| (check["ok"].clone(), check["problem"].as_str().unwrap_or_default().to_owned());
        checks.iter().map(|check| (check["name"].as_str().expect("a name").to_owned(), result(check))).collect()
    }
}

async fn database(world: &World) -> String {
    world.scalar("SELECT DATABASE()", ()).await
}

/// Users belong to the server, so each database of the tests has its own; a name may have 32 characters.
fn named(database: &str, user: &str) -> String {
    format!("{}_{user}", database.replace("muster_test", "g"))
}

/// The document's statements, without its comments.
fn statements() -> Vec<String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/sql/grants.sql");
    let text = fs::read_to_string(path).expect("the document is there");
    let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with("--")).collect();
    lines.join("\n").split(';').map(|one| one.trim().to_owned()).filter(|one| !one.is_empty()).collect()
}

#[tokio::test]
async fn three_database_users_admit_claim_and_merge_a_request() {
    let all = Divided::new().await;
    all.ordered(json!({"action": "set_target", "target_key": "db", "partition": "default", "capacity": 3})).await;
    let granted = all.admitted(grant("alice", "db")).await;
    let batch = all.claimed().await;
    all.settled(batch, Progress::Succeeded).await;
    assert_eq!(all.journey.status_of(&granted).await, "MERGED");
    let revoked = all.admitted(revoke("alice", "db")).await;
    let batch = all.claimed().await;
    all.settled(batch, Progress::Succeeded).await;
    assert_eq!(all.journey.status_of(&revoked).await, "MERGED");
    let waiting = all.admitted(grant("bob", "db")).await;
    let ended = all.store("admit").await.run(&withdraw(&waiting)).await;
    assert!(ended.is_ok(), "{ended:?}");
    assert_eq!(all.journey.status_of(&waiting).await, "WITHDRAWN");
    for user in USERS {
        let seen = shared::read::operate::status::status(&all.store(user).await).await;
        assert!(seen.is_ok(), "{user} may not read the status: {seen:?}");
    }
    all.journey.world.assert_invariants().await;
}

#[tokio::test]
async fn each_reader_of_the_branch_can_rename_a_target() {
    let all = Divided::new().await;
    let path = |name: &str| format!("access/{name}/ann.json");
    all.admitted(grant("ann", "db")).await;
    all.settled(all.claimed().await, Progress::Succeeded).await;
    let text = crate::places::file(&all.journey, &path("db"));

    let mut name = "db";
    for user in ["claim_round", "settle", "sweep", "ops"] {
        let (from, to) = (path(name), path(user));
        all.journey
            .forge
            .push_as("dora", "main", &[(from.as_str(), None), (to.as_str(), Some(text.as_str()))], "Rename")
            .await
            .expect("a push");
        pipeline::branch::follow_all(&all.runner(user).await).await;
        assert_eq!(all.journey.world.count(&format!("binding WHERE target_key = '{user}' AND status = 2")).await, 1);
        name = user;
    }
    assert_eq!(all.journey.world.count("operation").await, 1);
}

#[tokio::test]
async fn settle_records_required_accesses_and_ops_offboards_with_their_rights() {
    let all = Divided::new().await;
    let files = [("access/org.yaml", Some("[]\n")), ("access/teams/db.yaml", Some("[]\n"))];
    all.journey.forge.push_as("dora", "main", &files, "Our teams").await.expect("a push");
    let places = json!([
        { "path": "access/org.yaml", "at": [], "target": "org" },
        { "path": "access/teams/{target_key}.yaml", "at": [], "requires": "org" },
    ]);
    all.ordered(json!({"action": "set_partition", "partition": "default", "places": places})).await;
    for (request, target, status) in [(grant("ann", "db"), "org", "ACTIVE"), (revoke("ann", "org"), "db", "REVOKING")] {
        all.admitted(request).await;
        all.settled(all.claimed().await, Progress::Succeeded).await;
        assert_eq!(all.journey.binding_of("ann", target).await, status);
    }
    all.admitted(grant("ben", "db")).await;
    let answer = all.ordered(json!({"action": "offboard", "subject_id": "ben"})).await;
    assert_eq!((&answer["requests"][0]["target_key"], &answer["refused"]), (&json!("db"), &json!([])), "{answer}");
}

#[tokio::test]
async fn failures_operator_actions_and_sweeps_have_their_rights() {
    let all = Divided::new().await;

    all.journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    let culprit = all.admitted(grant("mallory", "db")).await;
    let batch = all.claimed().await;
    all.settled(batch, Progress::Failed).await;
    assert_eq!(all.journey.status_of(&culprit).await, "FAILED");

    all.journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(600)));
    all.admitted(grant("alice", "db")).await;
    let batch = all.claimed().await;
    all.ordered(json!({"action": "requeue", "batch_id": batch})).await;
    all.ordered(json!({"action": "pause", "partition": "default"})).await;
    all.ordered(json!({"action": "resume", "partition": "default"})).await;

    // The sweep rejects expired requests, revokes expired accesses, and purges old rows.
    all.journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    let body = json!({"subject_id": "carol", "target_key": "db", "action": "grant", "expires_at": "2099-01-01T00:00:00Z"});
    all.admitted(request(&body)).await;
    let batch = all.claimed().await;
    all.settled(batch, Progress::Succeeded).await;
    all.journey.world.sql("UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6) WHERE subject_id = 'carol'", ()).await;
    all.journey.world.sql("UPDATE outbox SET delivered_at = '2000-01-01' WHERE delivered_at IS NOT NULL", ()).await;
    let report = sweep::handle(&all.runner("sweep").await, json!({}), stop_at()).await.expect("a sweep answers");
    let report = serde_json::to_value(report).expect("JSON");
    assert_eq!(report["problems"], json!([]), "{report}");
    assert_eq!(report["expiry_revokes"], 1, "{report}");
    assert!(report["purged_rows"].as_u64() > Some(0), "{report}");
    all.journey.world.sql("UPDATE idempotency_record SET expires_at = '2000-01-01'", ()).await;
    all.ordered(json!({"action": "purge"})).await;
    // The invariants are not checked here, because the events that they need were made old and purged.
}

#[tokio::test]
async fn no_function_can_change_the_schema_or_the_history() {
    const FORBIDDEN: [&str; 9] = [
        "DELETE FROM audit_record",
        "DELETE FROM binding_history",
        "DELETE FROM operation",
        "DELETE FROM binding",
        "DELETE FROM merge_batch",
        "DELETE FROM merge_partition",
        "DELETE FROM target",
        "DROP TABLE outbox",
        "ALTER TABLE merge_batch DROP KEY uk_active_slot",
    ];
    let all = Divided::new().await;
    for user in USERS {
        let store = all.store(user).await;
        for statement in FORBIDDEN {
            let answer = store.rows::<mysql_async::Row>(statement, ()).await;
            let error = format!("{:?}", answer.err());
            assert!(error.contains("1142"), "{user} may {statement}: {error}");
        }
        // A right of one function is not given to another.
        let mine = match user {
            "claim_round" => "INSERT INTO merge_partition (partition_key) VALUES ('x')",
            "ops" => "DELETE FROM merge_tally",
            "settle" | "sweep" => "INSERT INTO merge_batch (partition_key) VALUES ('x')",
            _ => "UPDATE merge_batch SET status = 2",
        };
        let error = format!("{:?}", store.rows::<mysql_async::Row>(mine, ()).await.err());
        assert!(error.contains("1142"), "{user} may {mine}: {error}");
    }
}

/// Records never change, except the names of persons, which `forget` replaces, and the name of a renamed target.
#[tokio::test]
async fn only_ops_can_change_names_in_audit_records() {
    const NAMES: [&str; 7] = [
        "audit_record.actor",
        "audit_record.after_state",
        "audit_record.before_state",
        "audit_record.person",
        "audit_record.reason",
        "binding_history.actor",
        "binding_history.subject_id",
    ];
    let all = Divided::new().await;
    let columns = "SELECT CONCAT(table_name), CONCAT(column_name) FROM information_schema.columns \
        WHERE table_schema = DATABASE() AND table_name IN ('audit_record', 'binding_history') \
            AND extra NOT LIKE 'VIRTUAL%' ORDER BY table_name, column_name";
    let columns: Vec<(String, String)> = all.journey.world.rows(columns, ()).await;
    assert_eq!(columns.len(), 20, "{columns:?}");
    for user in USERS {
        let store = all.store(user).await;
        let mut allowed = Vec::new();
        for (table, column) in &columns {
            let statement: &'static str = format!("UPDATE {table} SET {column} = {column} WHERE FALSE").leak();
            match store.rows::<mysql_async::Row>(statement, ()).await {
                Ok(_) => allowed.push(format!("{table}.{column}")),
                Err(error) => assert!(error.missing_right().is_some(), "{user}: {error:?}"),
            }
        }
        let mut wanted: Vec<&str> = if user == "ops" { NAMES.into() } else { Vec::new() };
        if user != "admit" {
            wanted.push("binding_history.target_key");
        }
        assert_eq!(allowed, wanted, "{user}");
    }
}

#[tokio::test]
async fn an_outdated_installation_gets_the_name_of_the_missing_grant() {
    let all = Divided::new().await;
    let world = &all.journey.world;
    let ended = all.admitted(grant("zara", "db")).await;
    let _ = world.run(&withdraw(&ended)).await;
    world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6)", ()).await;
    let database = database(world).await;
    let user = named(&database, "ops");
    world.sql(&format!("REVOKE UPDATE (subject_id, actor) ON {database}.binding_history FROM '{user}'@'%'"), ()).await;
    let before = world.snapshot().await;
    let order = json!({"action": "forget", "subject_id": "zara", "actor": "operator", "reason": "has left"});
    let answer = ops::handle(&all.runner("ops").await, order, stop_at()).await.expect("an answer");
    let reason = answer["reason"].as_str().expect("a reason");
    assert!(reason.contains("binding_history") && reason.contains("docs/sql/grants.sql"), "{answer}");
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn the_database_user_of_admit_can_serve_every_route() {
    let all = Divided::new().await;
    let api = Api::on(all.store("admit").await);
    let waiting = api.grant(ALICE, "alice").await;
    let items = json!({ "requests": [
        { "idempotency_key": "b-1", "subject_id": "bob", "target_key": "db", "action": "grant" },
        { "idempotency_key": "b-2", "subject_id": "carol", "target_key": "other", "action": "grant" },
    ]});
    let batch = api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&items.to_string()))).await;
    let each: Vec<&Value> = batch.body["results"].as_array().expect("results").iter().map(|one| &one["http_status"]).collect();
    assert_eq!(each, [201, 201], "{batch:?}");
    assert_eq!(api.post(ALICE, "alice", &grant_body("alice")).await.status, 200, "a replay");
    assert_eq!(api.delete(ALICE, &format!("/requests/{waiting}")).await.status, 200);
    let hold = json!({ "subject_id": "shop", "target_key": "db", "action": "change", "hold": true,
        "change": { "edits": [{ "path": "access/shop.yaml", "at": ["tag"], "set": "v1" }] } });
    // The second change deletes the mark of the first one. The round below notes the head for the second one.
    for key in ["hold-1", "hold-2"] {
        let id = api.post(ALICE, key, &hold).await.text("operation_id");
        for route in ["holds", "requests"] {
            assert_eq!(api.delete(ALICE, &format!("/{route}/{id}")).await.status, 200, "{route}");
        }
    }

    all.journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    let culprit = api.grant(ALICE, "mallory").await;
    all.journey.world.sql("DELETE FROM merge_batch_request WHERE operation_id <> ?", (&culprit,)).await;
    let claimed = all.claimed().await;
    all.settled(claimed, Progress::Failed).await;
    for path in ["/requests", "/requests?status=FAILED", "/accesses", "/accesses?at=2026-01-01", "/batches", "/status", "/history"] {
        assert_eq!(api.get(ALICE, path).await.status, 200, "{path}");
    }
    for path in [format!("/requests/{culprit}"), format!("/batches/{claimed}")] {
        assert_eq!(api.get(ALICE, &path).await.status, 200, "{path}");
    }
    // The sweep closes a FAILED request after this note.
    assert_eq!(api.delete(ALICE, &format!("/requests/{culprit}")).await.status, 202);
    let report = sweep::handle(&all.runner("sweep").await, json!({}), stop_at()).await.expect("a sweep answers");
    assert_eq!(report.closed_requests, 1, "{report:?}");
}

#[tokio::test]
async fn admit_stores_the_key_of_a_second_revoke_and_ops_purges_it() {
    let all = Divided::new().await;
    all.admitted(grant("leaver", "db")).await;
    all.settled(all.claimed().await, Progress::Succeeded).await;
    let api = Api::on(all.store("admit").await);
    let body = json!({ "subject_id": "leaver", "target_key": "db", "action": "revoke" });
    for (key, status) in [("first", 201), ("second", 200)] {
        assert_eq!(api.post(ALICE, key, &body).await.status, status, "{key}");
    }
    all.settled(all.claimed().await, Progress::Succeeded).await;
    assert_eq!(api.post(ALICE, "second", &body).await.text("status"), "MERGED");

    all.journey.world.sql("UPDATE revoke_key SET expires_at = '2000-01-01'", ()).await;
    all.ordered(json!({"action": "purge"})).await;
    assert_eq!(all.journey.world.count("revoke_key").await, 0);
}

#[tokio::test]
async fn the_database_user_of_settle_can_settle_a_hint() {
    let all = Divided::new().await;
    let granted = all.admitted(grant("alice", "db")).await;
    all.claimed().await;
    let branch = all.journey.forge.merge_requests()[0].source_branch.clone();
    let runner = all.runner("settle").await;
    until("MERGED", async || {
        let hint = json!({"v": 1, "project_id": 7, "mr_iid": 1, "source_branch": branch}).to_string();
        let event = json!({"Records": [{"messageId": "one", "body": hint, "attributes": {}, "messageAttributes": {}}]});
        let answer = settle::handle(&runner, event, stop_at()).await.expect("an SQS event is answered");
        assert!(answer.batch_item_failures.is_empty(), "settle may not settle: {answer:?}");
        (all.journey.status_of(&granted).await == "MERGED").then_some(())
    })
    .await;
}

#[tokio::test]
async fn doctor_passes_with_the_rights_of_ops() {
    let all = Divided::new().await;
    let well = all.examined().await;
    let wrong: Vec<_> = well.iter().filter(|(name, (ok, _))| *ok == false && *name != "server.durable").collect();
    assert!(wrong.is_empty(), "{wrong:?}");
    assert_eq!(well["session.affected_rows"].0, true);
    let (ok, why) = &well["schema.triggers"];
    assert!(ok.is_null() && why.contains("cannot see triggers"), "{ok} {why}");
    // With the right to see triggers, the check passes.
    let journey = &all.journey;
    let seen = ops::handle(&journey.relay, json!({"action": "doctor"}), stop_at()).await.expect("an answer");
    let triggers = seen["doctor"]["checks"].as_array().expect("checks").iter().find(|check| check["name"] == "schema.triggers").cloned();
    assert_eq!(triggers.expect("a check")["ok"], true, "{seen}");
}

/// The rights of each user on each table, as the table of RIGHTS.md.
fn table_of(statements: &[String]) -> String {
    let mut rights: BTreeMap<String, BTreeMap<&str, BTreeSet<String>>> = BTreeMap::new();
    for statement in statements.iter().filter(|one| one.starts_with("GRANT") && !one.contains("muster_migrate")) {
        let (what, rest) = statement.trim_start_matches("GRANT ").split_once(" ON muster.").expect("GRANT … ON muster.…");
        let (table, to) = rest.split_once(" TO ").expect("… TO …");
        let table = if table == "*" { "*every table*".to_owned() } else { format!("`{table}`") };
        for user in USERS.into_iter().filter(|user| to.contains(&format!("'muster_{user}'"))) {
            let of_user = rights.entry(table.clone()).or_default().entry(user).or_default();
            // The columns of a right are in brackets behind it.
            let mut right = String::new();
            for part in what.split(", ") {
                right += part;
                if right.contains('(') == right.contains(')') {
                    of_user.insert(std::mem::take(&mut right).to_lowercase());
                } else {
                    right += ", ";
                }
            }
        }
    }
    let row = |cells: Vec<String>| format!("| {} |\n", cells.join(" | "));
    let mut text = row([vec!["table".to_owned()], USERS.map(|user| format!("`muster_{user}`")).to_vec()].concat());
    text += &format!("|{}\n", "---|".repeat(USERS.len() + 1));
    for (table, users) in &rights {
        let cell = |user: &str| users.get(user).map(|all| all.iter().cloned().collect::<Vec<_>>().join(", ")).unwrap_or_default();
        text += &row([vec![table.clone()], USERS.map(cell).to_vec()].concat());
    }
    text
}

#[test]
fn the_document_has_the_table_of_all_rights() {
    assert_reviewed("tests/tests/all/database/RIGHTS.md", |page| {
        let head = table_of(&[]);
        let (before, rest) = page.split_once(&head).expect("a table with a column for each user");
        let rows: usize = rest.split_inclusive('\n').take_while(|line| line.starts_with('|')).map(str::len).sum();
        format!("{before}{}{}", table_of(&statements()), &rest[rows..])
    });
}

/// The server runs `init_connect` only for users without administrator rights.
#[tokio::test]
async fn text_is_stored_unchanged_if_the_server_gives_each_session_another_character_set() {
    let divided = Divided::new().await;
    let world = &divided.journey.world;
    let user = named(&database(world).await, "admit");
    // The setting belongs to the whole server, so it acts only on the user of this test.
    let latin1 = ["character_set_client", "character_set_connection", "character_set_results"]
        .map(|name| format!("{name} = IF(USER() LIKE '{user}@%', 'latin1', @@{name})"));
    world.sql(&format!("SET GLOBAL init_connect = \"SET @was_run = 1, {}\"", latin1.join(", ")), ()).await;
    let store = divided.store("admit").await;
    let seen = store.first::<(Option<u8>, String)>("/* test.text */ SELECT @was_run, 'ö'", ()).await;
    let admitted = store.run(&admit(grant("jörg", "db"))).await;
    world.sql("SET GLOBAL init_connect = ''", ()).await;
    assert!(matches!(admitted, Ok(AdmitOutcome::Admitted(_))), "{admitted:?}");
    assert_eq!(seen.expect("an answer"), Some((Some(1), "ö".to_owned())));
    assert_eq!(world.scalar::<String>("SELECT subject_id FROM operation", ()).await, "jörg");
}
