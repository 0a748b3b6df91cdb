//! `muster serve --demo --samples` shows what the guides promise.

use std::time::Duration;

use muster_tests::World;
use muster_tests::deadline::until;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use crate::running::{Server, command_of, muster, run};

/// The samples take several seconds, and each look costs a call.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Of the only file that a check applies.
const PAY_HISTORY: &str = "values/history?path=apps/production/pay.yaml";

pub struct Demo {
    pub server: Server,
    /// What the demo has printed after its address.
    printed: Vec<String>,
    /// It has the demo's files, and a checkout of its repository.
    cache: TempDir,
    pub database: String,
}

impl Demo {
    /// As [`Self::start`], and waits until Muster has read the results of the apply job.
    pub async fn with_apply_results(world: &World) -> Self {
        let demo = Self::start(world).await;
        until("the results of the apply job", async || {
            let history = demo.get("olga", PAY_HISTORY).await;
            let changes = history["changes"].as_array().expect("a list");
            if changes.iter().all(|one| one["apply"]["status"] != "PENDING" && one["apply"]["status"] != "FAILED") {
                return Some(());
            }
            tokio::time::sleep(LOOK_EVERY).await;
            None
        })
        .await;
        demo
    }

    /// Starts the demo on a new database beside that of the world.
    pub async fn start(world: &World) -> Self {
        Self::with_settings(world, &[]).await
    }

    /// For a test that needs no result of the apply job. Each look at that job starts Git several times.
    pub async fn with_few_sweeps(world: &World) -> Self {
        Self::with_settings(world, &[("SWEEP_EVERY_S", "60")]).await
    }

    async fn with_settings(world: &World, settings: &[(&str, &str)]) -> Self {
        let beside: String = world.scalar("SELECT CONCAT(DATABASE())", ()).await;
        let name = format!("{beside}_samples");
        world.sql(&format!("DROP DATABASE IF EXISTS {name}"), ()).await;
        world.sql(&format!("CREATE DATABASE {name} CHARACTER SET utf8mb4"), ()).await;
        let cache = TempDir::new().expect("a folder");
        let mut command = muster(&["serve", "--demo", "--samples", "--database", &world.url().replace(&beside, &name)]);
        command.env("MUSTER_CACHE", cache.path()).envs(settings.iter().copied());
        let mut server = Server::of(command).await;
        let mut printed = Vec::<String>::new();
        while printed.last().is_none_or(|line| !line.starts_with("Press Ctrl-C")) {
            printed.push(server.next_line().await);
        }
        let demo = Self { server, printed, cache, database: name };
        let mut clone = Command::new("git");
        clone.args(["clone", "--quiet", demo.repository()]).arg(demo.cache.path().join("checkout"));
        assert_eq!(run(clone).await.code, Some(0));
        demo
    }

    /// A script in the checkout, whose `muster` calls this demo.
    pub fn shell(&self, script: &str) -> Command {
        let programs = std::path::Path::new(env!("CARGO_BIN_EXE_muster")).parent().expect("a folder");
        let mut shell = command_of("/bin/sh", &["-ec", script]);
        shell.env("PATH", format!("{}:{}", programs.display(), local::environment::variable("PATH").unwrap_or_default()));
        shell.env("MUSTER_URL", &self.server.url).current_dir(self.cache.path().join("checkout"));
        shell
    }

    /// Waits until all requests have ended, and returns them.
    pub async fn until_idle(&self) -> Vec<Value> {
        until("the end of all requests", async || {
            let all = self.get("olga", "requests?adopted=false").await["requests"].as_array().expect("a list").clone();
            if all.iter().all(|one| one["status"] != "WAITING" && one["status"] != "IN_BATCH") {
                return Some(all);
            }
            tokio::time::sleep(LOOK_EVERY).await;
            None
        })
        .await
    }

    /// `forget` is refused until Muster has deleted the branches of the batches, which it does after six minutes.
    pub async fn let_six_minutes_pass(&self, world: &World) {
        let outbox = format!("{}.outbox", self.database);
        until("the last effect", async || {
            world.sql(&format!("UPDATE {outbox} SET due_at = created_at WHERE delivered_at IS NULL AND kind = 'delete_branch'"), ()).await;
            (world.count(&format!("{outbox} WHERE delivered_at IS NULL")).await == 0).then_some(())
        })
        .await;
    }

    fn repository(&self) -> &str {
        self.printed.iter().find_map(|line| line.strip_prefix("  Muster merges requests into ")).expect("a folder")
    }

    pub async fn get(&self, person: &str, path: &str) -> Value {
        let asked = reqwest::Client::new().get(format!("{}/{path}", self.server.url)).bearer_auth(format!("{person}@example.com"));
        asked.send().await.expect("an answer").json().await.expect("JSON")
    }

    /// A file on the target branch.
    async fn file(&self, path: &str) -> String {
        let mut git = Command::new("git");
        git.args(["--git-dir", self.repository(), "show", &format!("main:{path}")]);
        run(git).await.out
    }
}

#[tokio::test]
async fn the_samples_show_teams_rules_a_proposal_a_deploy_a_rollback_and_a_bad_change() {
    let world = World::empty().await;
    let demo = Demo::with_apply_results(&world).await;
    let requests = demo.until_idle().await;
    let (merged, others): (Vec<_>, Vec<_>) = requests.iter().partition(|one| one["status"] == "MERGED");
    assert_eq!((merged.len(), others.len()), (23, 1), "{others:#?}");

    // The bad change has shared its first batch with others, and its requester reads the error of the CI.
    let bad = demo.get("ann", &format!("requests/{}", others[0]["operation_id"].as_str().expect("an id"))).await;
    assert_eq!(bad["failed_job"]["lines"], json!(["apps/reports.yaml: the role superuser is forbidden"]), "{bad:#}");
    let batches = demo.get("olga", "batches?partition=apps").await;
    let mut all = batches["batches"].as_array().expect("a list").iter();
    assert!(all.any(|batch| batch["code"] == "pipeline_failed" && batch["member_count"] == 6), "{batches:#}");
    assert!(demo.file("apps/shop.yaml").await.contains("tag: v41  # set by the deploy job"));
    assert!(demo.file("apps/reports.yaml").await.contains("role: reader"));
    let holds = demo.get("olga", "holds").await["holds"].take();
    assert!(holds.as_array().map(Vec::len) == Some(1) && holds[0]["path"] == "apps/search.yaml", "{holds:#}");

    let pay = demo.get("ann", PAY_HISTORY).await;
    let row = |one: &Value| json!([one["old"], one["new"], one["by"], one["apply"]["status"]]);
    let rows: Vec<Value> = pay["changes"].as_array().expect("a list").iter().map(row).collect();
    assert_eq!(json!(rows), json!([["v6", "v5", "olga@example.com", "APPLIED"], ["v5", "v6", "ann@example.com", "REPLACED"]]), "{pay:#}");

    let mut rollbacks: Vec<&Value> = requests.iter().filter(|one| one["is_rollback"] == true).map(|one| &one["summary"][0]).collect();
    rollbacks.sort_by_key(|line| line["name"].as_str());
    assert_eq!(json!(rollbacks), json!([{ "name": "pay · production", "change": "v6 → v5" }, { "name": "search", "change": "v17 → v16" }]));

    let media = requests.iter().find(|one| one["subject_id"] == "media-staging").expect("a deploy of media");
    let batch = demo.get("ann", &format!("batches/{}", media["batch_id"].as_str().expect("a batch"))).await;
    let member = batch["members"].as_array().into_iter().flatten().find(|one| one["subject_id"] == "media-staging");
    let summary = json!([{ "name": "media · dev, staging", "change": "1.4.0 → 1.5.0" }]);
    assert_eq!([&media["summary"], &member.expect("a member")["summary"]], [&summary, &summary]);
    let plan = demo.get("olga", "values/rollback?path=apps/production/cart.yaml").await;
    assert_eq!(plan["approval"], json!({ "needed": 0, "approvers": [] }), "{plan:#}");
    assert_eq!(demo.get("ann", "values/rollback?path=apps/production/cart.yaml").await["approval"], Value::Null, "no rule lets her hold");

    let cart = &demo.get("ann", "values?search=cart").await["rows"][0];
    let values = [&cart["folders"], &cart["values"][0]["value"], &cart["values"][1]["value"]];
    assert_eq!(json!(values), json!([["staging", "production"], "v13", "v12"]), "{cart:#}");

    let team = demo.file("teams/warehouse.yaml").await;
    assert!(team.contains("dana@example.com: writer") && !team.contains("emil@"), "{team}");
    let open = demo.get("bob", "proposals?view=inbox").await["proposals"].clone();
    assert_eq!(open.as_array().map(Vec::len), Some(1), "{open:#}");
    let path = format!("proposals/{}", open[0]["proposal_id"].as_str().expect("an id"));
    assert_eq!(demo.get("bob", &path).await["current"]["attributes"], json!({ "role": "reader" }), "Ann's access is adopted");

    for (person, is_operator, may_decide) in [("ann", false, false), ("bob", false, true), ("olga", true, false)] {
        assert_eq!(demo.get(person, "me").await["is_operator"], is_operator, "{person}");
        assert_eq!(demo.get(person, &path).await["may_decide"], may_decide, "{person}");
    }
    assert_eq!(demo.get("eve", "me").await["status"], 401);
    let foreign = reqwest::Client::new().get(format!("{}/me", demo.server.url)).header("origin", "https://example.com");
    assert_eq!(foreign.bearer_auth("bob@example.com").send().await.expect("an answer").status(), 403);

    assert_eq!(demo.get("bob", "reviews").await["reviews"][0]["may_decide"], true);

    let commands: Vec<_> = demo.printed.iter().filter_map(|line| line.split_once(" muster ")).collect();
    assert_eq!(commands.len(), 6, "{:#?}", demo.printed);
    for (variable, words) in commands {
        let mut command = muster(&[vec!["--url", demo.server.url.as_str()], words.split(' ').collect()].concat());
        command.envs(variable.trim().split_once('=')).current_dir(local::places::checkout());
        let done = run(command).await;
        assert!(done.code == Some(0) && !done.out.is_empty(), "{words}: {done:?}");
    }
    assert!(demo.file("teams/billing-db.yaml").await.contains("alice@example.com: reader"));
    assert!(demo.file("apps/shop.yaml").await.contains("tag: v42"));
    assert_eq!(demo.server.end().await, Some(0));
}

#[tokio::test]
async fn the_demo_names_the_receiver_that_it_ignores() {
    let world = World::new().await;
    let receiver = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", receiver.local_addr().expect("an address"));

    let demo = Demo::with_settings(&world, &[("EVENTS_URL", &url), ("SWEEP_EVERY_S", "60")]).await;
    let ignored: Vec<&String> = demo.printed.iter().filter(|line| line.contains("The demo ignores")).collect();
    assert!(matches!(ignored[..], [line] if line.contains("EVENTS_URL")), "{:?}", demo.printed);
}

#[tokio::test]
async fn the_demo_refuses_a_file_of_settings() {
    let refused = run(muster(&["serve", "--demo", "--config", "muster.toml"])).await;
    assert!(refused.code == Some(2) && refused.err.contains("leave out --config"), "{refused:?}");
}

#[tokio::test]
async fn the_samples_need_the_demo_and_a_new_database() {
    let without_demo = run(muster(&["serve", "--samples"])).await;
    assert!(without_demo.code == Some(2) && without_demo.err.contains("--demo"), "{without_demo:?}");
    let world = World::new().await;
    let cache = TempDir::new().expect("a folder");
    let mut command = muster(&["serve", "--demo", "--samples", "--database", world.url()]);
    command.env("MUSTER_CACHE", cache.path());
    let refused = run(command).await;
    assert!(refused.code != Some(0) && refused.err.contains("need a new database"), "{refused:?}");
}
