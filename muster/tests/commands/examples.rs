//! Runs the examples of the help on the sample demo, on a terminal, and compares what they print with the reviewed snapshots.
//!
//! `make accept ARGS=examples::` writes the snapshots.

mod slow;

use serde_json::Value;

use crate::running::{Done, muster, run};
use crate::samples::Demo;
use muster_tests::World;

/// These need a forge, a provider or a database of the reader. Other tests run them.
const NOT_ON_THE_DEMO: [&str; 9] = ["setup", "serve", "login", "logout", "page", "backup", "migrate", "completions", "man"];
const REQUEST: &str = "4acf1b2e";
const BATCH: &str = " 17 ";
const ON_TERMINAL: &str = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(['sh', '-c', sys.argv[1] + ' </dev/null'])))";

/// What differs between two runs.
const CHANGING: [(&str, &str); 18] = [
    (r"\r", ""),
    // The steps of a batch that a waiting command happens to see.
    (r"(?m)^(WAITING|IN_BATCH)[: ].*\n", ""),
    (r"(?m)^Ended: \d+ of .*\n", ""),
    // The number of records depends on the batches and sweeps that have run.
    (r"in \d+ records", "in N records"),
    (r"127\.0\.0\.1:\d+", "HOST"),
    (r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "WHOLE_ID"),
    (r"\b[0-9a-f]{32,64}\b", "HASH"),
    (r"\b[0-9a-f]{8,12}\b", "ID"),
    (r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d)?( ?(UTC|Z))?", "TIME"),
    (r"(?m)  \d{4}-\d\d-\d\d *$", "  DAY"),
    (r"\b\d+ (s|min|h|d)( \d+ (s|min|h))?\b", "DURATION"),
    (r"(merge_requests|pipelines|jobs)/\d+", "$1/N"),
    (r"([Bb]atch:?) +\d+", "$1 N"),
    (r"(?m)^\d{1,2}  ", "N  "),
    (r"(unblock|accept|abort|requeue|reopen|show|why) \d+\b", "$1 N"),
    (r"(?m)^(muster_)?[A-Za-z0-9_-]{40,}$", "SECRET"),
    (r"(\S) {2,}", "$1  "),
    (r"(?m) +$", ""),
];

/// The names in the lists of a help text.
pub fn listed(help: &str) -> Vec<&str> {
    let lists = help.split("\n\n").filter(|part| part.lines().next().is_some_and(|first| is_heading_of_commands(first.trim_start())));
    let lines = lists.flat_map(str::lines).filter_map(|line| line.strip_prefix("  ")).filter(|line| !line.starts_with(' '));
    lines.filter_map(|line| line.split(' ').next()).filter(|name| *name != "help").collect()
}

fn is_heading_of_commands(line: &str) -> bool {
    ["Start:", "Deploy:", "Access:", "Follow:", "Operate:", "Commands:"].contains(&line)
}

/// Each command that has no commands below it, with its examples, in the order of the help.
async fn examples() -> Vec<(String, Vec<String>)> {
    let mut open = vec![String::new()];
    let mut all = Vec::new();
    while let Some(name) = open.pop() {
        let help = run(muster(&name.split_whitespace().chain(["--help"]).collect::<Vec<_>>())).await.out;
        let below = listed(&help);
        if below.is_empty() {
            let (_, block) = help.rsplit_once("\nExample").unwrap_or_else(|| panic!("{name} has no example"));
            let lines: Vec<String> = block.replace("\\\n    ", "").lines().skip(1).map(|line| line.trim().to_owned()).collect();
            assert!(!lines.is_empty() && lines.iter().all(|line| line.starts_with(&format!("muster {name}"))), "{name}: {lines:?}");
            all.push((name.clone(), lines));
        }
        open.extend(below.iter().rev().map(|word| format!("{name} {word}").trim().to_owned()));
    }
    all
}

/// Runs a script in the demo's checkout, on a terminal without a width.
pub async fn on_terminal(demo: &Demo, script: &str) -> Done {
    let mut terminal = demo.shell(r#"exec python3 -c "$ON_TERMINAL" "$SCRIPT""#);
    terminal.env("ON_TERMINAL", ON_TERMINAL).env("SCRIPT", script).env("NO_COLOR", "1");
    run(terminal).await
}

fn last_eight(id: &Value) -> String {
    id.as_str().map(|id| id[id.len() - 8..].to_owned()).expect("an id")
}

/// Prepares what the example needs, and returns it with the ids of this demo.
async fn prepared(demo: &Demo, name: &str, example: &str) -> String {
    let inbox = async || last_eight(&demo.get("bob", "proposals?view=inbox").await["proposals"][0]["proposal_id"]);
    let with_status = async |status: &str| {
        last_eight(&demo.get("olga", &format!("requests?adopted=false&status={status}")).await["requests"][0]["operation_id"])
    };
    let done = async |script: &str| assert_eq!(run(demo.shell(script)).await.code, Some(0), "{script}");
    // The checkout was made while the samples were landing.
    done("git fetch --quiet && git reset --quiet --hard origin/main").await;
    match name {
        "submit" => done("sed 's/tag: v8/tag: v9/' apps/reports.yaml >new && mv new apps/reports.yaml").await,
        "import" => done("printf 'person,target,action,role\\nben@example.com,wiki,grant,reader\\n' >changes.csv").await,
        "deny" | "withdraw" => done("MUSTER_TOKEN=ann@example.com muster grant ann@example.com billing-db --role reader --for 1h").await,
        _ => {}
    }
    let id = match name {
        "approve" | "deny" | "withdraw" => inbox().await,
        "watch" => with_status("MERGED").await,
        "show" | "why" | "recover" => with_status("FAILED").await,
        _ => String::new(),
    };
    let batches = demo.get("olga", "batches?partition=default&status=SUCCEEDED").await;
    let batch = batches["batches"].as_array().and_then(|all| all.last()?["batch_id"].as_str()).expect("a batch");
    let person = match name {
        "inbox" | "approve" | "deny" => "MUSTER_TOKEN=bob@example.com ",
        "withdraw" => "MUSTER_TOKEN=ann@example.com ",
        _ => "",
    };
    format!("{person}{}", example.replace(REQUEST, &id).replace(BATCH, &format!(" {batch} ")))
}

#[tokio::test]
async fn the_help_is_as_it_was_reviewed() {
    let bare = run(muster(&[])).await;
    assert_eq!((bare.code, listed(&bare.err).len()), (Some(2), 12), "{bare:?}");
    assert_snapshot("help", &format!("$ muster\n{}\n$ muster --help\n{}", bare.err, run(muster(&["--help"])).await.out));
}

fn assert_snapshot(name: &str, text: &str) {
    insta::with_settings!({ filters => CHANGING.to_vec(), omit_expression => true, prepend_module_to_snapshot => false }, {
        insta::assert_snapshot!(name, text);
    });
}
