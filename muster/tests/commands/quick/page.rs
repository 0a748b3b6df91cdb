//! Tests the page in a browser, as a person uses it.

use std::process::Stdio;

use local::gitlab::PipelinePlan;
use muster_tests::journey::Journey;
use muster_tests::{World, admit_group, grant, request};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::issuer::Issuer;
use crate::running::{Server, muster, run};
use crate::samples::Demo;

const WAITING: usize = 10_000;
/// The number that one transaction admits.
const AT_ONCE: usize = 500;

#[tokio::test]
#[ignore = "needs Chromium: make page-test"]
async fn a_person_reads_searches_and_pauses() {
    // Only in a new database does the first batch have the number 1.
    let journey = Journey::with_world(World::spare("page").await.with_partition("default").await).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let first = json!({
        "subject_id": "ann@example.com", "target_key": "billing-db", "action": "grant",
        "approval_ref": "<img src=x onerror=document.title='hacked'>",
    });
    journey.world.admitted(request(&first)).await;
    journey.claimed().await;
    let fill_queue = async {
        for from in (0..WAITING).step_by(AT_ONCE) {
            let group = (from..from + AT_ONCE).map(|number| grant(&format!("person-{number}@example.com"), "billing-db"));
            let _ = journey.world.run(&admit_group(group)).await;
        }
    };
    let ((), demo) = tokio::join!(fill_queue, Demo::with_few_sweeps(&journey.world));
    assert_eq!(journey.world.count("merge_batch_request WHERE batch_id IS NULL").await, WAITING as u64);
    let server = Server::start(&journey, &[]).await;
    let empty = Journey::with_world(World::empty().await).await;
    let empty_server = Server::start(&empty, &[]).await;
    let checkout = local::places::checkout();
    let mut clicks = Command::new(checkout.join(".muster/venv/bin/python"));
    clicks.env("PYTHONPATH", checkout.join("local/python")).args(["-m", "browser.page_test"]).args([
        &server.url,
        &demo.server.url,
        &empty_server.url,
    ]);
    clicks.stdin(Stdio::null()).kill_on_drop(true);
    let ended = clicks.status().await.expect("`make page-test` installs Python's playwright");
    assert!(ended.success(), "the page does not do what a person expects: the reason is above");
    assert_eq!(server.end().await, Some(0));
}

const RULES: &str = "rules:
  - {name: fire, actions: grant, targets: prod-db, callers: 'person:cy@example.com', roles: admin, longest: 1h, break_glass: true}
  - {name: prod, actions: grant, targets: prod-db, callers: everyone, roles: [reader, admin], longest: 90d, needs_reason: true,
     approvers: [bob@example.com, dee@example.com]}
  - {name: payroll, actions: grant, targets: payroll, callers: everyone, approvers: bob@example.com}
  - {name: owners, actions: revoke, targets: '*', callers: owners, subjects: '*'}
";

#[tokio::test]
#[ignore = "needs Chromium: make page-test"]
async fn a_person_extends_and_an_owner_reads_and_removes() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let own_file = |target: &str| format!(r#"{{"subject_id": "ann@example.com", "target_key": "{target}", "attributes": {{}}}}"#);
    let wiki = own_file("wiki");
    let of_eve = own_file("prod-db").replace("ann@", "eve@");
    let files = [
        (model::rules::FILE, Some(RULES)),
        ("access/wiki/ann%40example.com.json", Some(wiki.as_str())),
        ("access/prod-db/eve%40example.com.json", Some(of_eve.as_str())),
    ];
    journey.forge.push_as("dora", "main", &files, "Add rules").await.expect("a push");
    journey.world.set_rules(RULES).await;
    let server = with_sign_in(&journey, &issuer).await;
    tell_story("browser.owner_test", server, &issuer).await;
}

async fn with_sign_in(journey: &Journey, issuer: &Issuer) -> Server {
    let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
    Server::start(journey, &[&sign_in[..], &[("OPERATOR_CLAIM", "sub"), ("OPERATOR_VALUE", "olga")]].concat()).await
}

fn token_of(name: &str, issuer: &Issuer) -> String {
    issuer.sign(&json!({ "sub": name, "email": format!("{name}@example.com") }))
}

/// Runs a module of local/python with a token for each person.
async fn tell_story(module: &str, server: Server, issuer: &Issuer) {
    let tokens = ["ann", "bob", "cy", "dee", "olga"].map(|name| (name.to_owned(), json!(token_of(name, issuer))));
    let tokens = Value::Object(tokens.into_iter().collect());
    let checkout = local::places::checkout();
    let mut clicks = Command::new(checkout.join(".muster/venv/bin/python"));
    clicks
        .env("PYTHONPATH", checkout.join("local/python"))
        .args(["-m", module])
        .args([&server.url, &tokens.to_string()])
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let ended = clicks.status().await.expect("`make page-test` installs Python's playwright");
    assert!(ended.success(), "the page does not do what a person expects: the reason is above");
    assert_eq!(server.end().await, Some(0));
}

const TEAM_RULES: &str = "rules:
  - {name: operators, actions: grant, targets: [lab, audit], callers: operators, subjects: '*', roles: '*'}
  - {name: lab, actions: grant, targets: lab, callers: everyone, subjects: '*', roles: ['r*', writer, admin], longest: 30d,
     needs_reason: true, approvers: [bob@example.com, dee@example.com]}
  - {name: audit, actions: grant, targets: audit, callers: everyone, approvers: [bob@example.com, dee@example.com], review_every: 90d}
  - {name: give-up, actions: revoke, targets: '*', callers: everyone}
  - {name: deploy, paths: envs/, callers: operators, hold: true}
  - {name: reviewed, paths: envs/, callers: 'person:ann@example.com', approvers: bob@example.com}
";
const LAYOUT: &str = "environments: [staging, prod]
services:
  - files: ['envs/base/{service}/values.yaml', 'envs/{environment}/{service}/values.yaml']
";

#[tokio::test]
#[ignore = "needs Chromium: make page-test"]
async fn a_person_reads_what_the_server_knows_of_deploys_and_roles() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "envs/"]'"#, ()).await;
    let mut files = vec![(model::rules::FILE.to_owned(), TEAM_RULES), (model::paths::SERVICES_FILE.to_owned(), LAYOUT)];
    for service in ["cart", "pay", "search", "shop"] {
        let texts = [("base", "image:\n  tag: 1.0.0\n"), ("staging", "image:\n  tag: 1.2.0\n"), ("prod", "replicas: 5\n")];
        files.extend(texts.map(|(folder, text)| (format!("envs/{folder}/{service}/values.yaml"), text)));
    }
    let mail = "envs/prod/mail/values.yaml";
    files.push((mail.to_owned(), "image:\n  tag: 2.0.0\n"));
    let files: Vec<_> = files.iter().map(|(path, text)| (path.as_str(), Some(*text))).collect();
    journey.forge.push_as("otto", "main", &files, "Add the services").await.expect("a push");
    journey.world.set_rules(TEAM_RULES).await;

    let server = with_sign_in(&journey, &issuer).await;
    let operate = async |line: &str| {
        let mut command = muster(&line.split(' ').chain(["--url", &server.url]).collect::<Vec<_>>());
        command.current_dir("/").env("MUSTER_TOKEN", token_of("olga", &issuer));
        let done = run(command).await;
        assert_eq!(done.code, Some(0), "{line}: {done:?}");
    };
    operate("adopt -m setup").await;
    journey.forge.push_as("dora", "main", &[(mail, Some("image:\n  tag: 2.0.1-hotfix\n"))], "Repair mail").await.expect("a push");
    operate("adopt -m hotfix").await;
    for (name, target) in [("ann", "lab"), ("eve", "lab"), ("fay", "audit"), ("gus", "audit")] {
        operate(&format!("grant {name}@example.com {target} --role writer --wait")).await;
    }
    journey.world.sql("UPDATE operation SET settled_at = '2020-01-01' WHERE target_key = 'audit'", ()).await;
    journey.world.sql("UPDATE binding SET confirmed_at = '2020-01-01' WHERE target_key = 'audit'", ()).await;

    tell_story("browser.team_test", server, &issuer).await;
}

/// The address that `muster page` prints, and its process.
async fn own_page(server: &Server) -> (String, tokio::process::Child) {
    let mut command = muster(&["--url", &server.url, "page"]);
    let mut process = command.stdout(Stdio::piped()).spawn().expect("the binary starts");
    let mut lines = BufReader::new(process.stdout.take().expect("a pipe")).lines();
    let first = muster_tests::deadline::within("the page's address", lines.next_line()).await.expect("text").expect("a line");
    (first.strip_prefix("Open ").expect("an address").to_owned(), process)
}

#[tokio::test]
async fn the_local_page_works_only_with_its_secret_address() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let (url, _process) = own_page(&server).await;
    let client = reqwest::Client::new();
    let page = client.get(&url).send().await.expect("an answer");
    assert!(page.headers()["content-security-policy"].to_str().expect("text").contains("connect-src 'self'"));
    assert!(page.text().await.expect("text").contains("<title>Muster</title>"));
    let status: Value = client.get(format!("{url}status")).send().await.expect("an answer").json().await.expect("JSON");
    assert_eq!(status["partitions"][0]["partition"], "default", "{status}");
    let found: Value =
        client.get(format!("{url}batches?partition=default&limit=5")).send().await.expect("an answer").json().await.expect("JSON");
    assert_eq!(found["batches"], json!([]), "{found}");
    let order = client.post(format!("{url}ops")).json(&json!({ "action": "pause", "partition": "default", "reason": "a freeze" }));
    let paused: Value = order.send().await.expect("an answer").json().await.expect("JSON");
    assert_eq!(paused["outcome"], "done", "{paused}");
    let body = json!({ "subject_id": "ann@example.com", "target_key": "billing-db", "action": "grant" });
    let asked = client.post(format!("{url}requests")).header("idempotency-key", "page-1").json(&body);
    let asked: Value = asked.send().await.expect("an answer").json().await.expect("JSON");
    let withdrawn = client.delete(format!("{url}requests/{}", asked["operation_id"].as_str().expect("an id")));
    let withdrawn: Value = withdrawn.send().await.expect("an answer").json().await.expect("JSON");
    assert_eq!(withdrawn["status"], "WITHDRAWN", "{withdrawn}");
    let table = client.get(format!("{url}accesses?target=billing-db&format=csv")).send().await.expect("an answer");
    assert!(table.text().await.expect("text").contains("\"subject_id\",\"target_key\","));
    let missing = client.get(format!("{url}batches/7")).send().await.expect("an answer");
    assert_eq!(missing.status().as_u16(), 404);
    // Refused: a caller without the secret address, and a page of another site with it.
    let root = url.split('/').take(3).collect::<Vec<_>>().join("/");
    assert_eq!(client.get(format!("{root}/status")).send().await.expect("an answer").status().as_u16(), 404);
    let foreign = client.get(format!("{url}status")).header("origin", "https://example.com").send().await.expect("an answer");
    assert_eq!(foreign.status().as_u16(), 403);
}
