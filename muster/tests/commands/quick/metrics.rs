//! `GET /metrics`, and the alert rules that read it.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use adapters::telemetry::METRICS;
use admit::bearer::tokens::Token;
use local::apt::{self, Source, Suite};
use local::gitlab::PipelinePlan;
use local::places::checkout;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::{block, grant};
use reqwest::{Client, Method};
use serde_json::Value;

use crate::running::{Server, muster, run};

const SCRAPER: &str = "the-token-of-the-scraper";
/// These alarms watch services of AWS, not Muster.
const ONLY_ON_AWS: [&str; 9] = [
    "database-connections",
    "database-cpu",
    "database-memory",
    "database-storage",
    "events-dead-letters",
    "function-throttles",
    "events-delayed",
    "hints-delayed",
    "mr-status-dead-letters",
];
/// conda-forge's Prometheus has no promtool.
const PROMETHEUS: Source = Source { name: "promtool", folder: "prometheus", suite: Suite::Debian("bookworm"), wanted: &["prometheus"] };

fn fetched_promtool() -> PathBuf {
    apt::fetch(&PROMETHEUS).expect("promtool on PATH, or from Debian").join("usr/bin/promtool")
}

async fn call(server: &Server, method: Method, path: &str, token: &str) -> (u16, String) {
    let answer = Client::new().request(method, format!("{}{path}", server.url)).bearer_auth(token).send().await.expect("an answer");
    (answer.status().as_u16(), answer.text().await.expect("text"))
}

/// The metrics of a server after an audit, and after a sweep that has seen a BLOCKED batch: every metric has a value then.
async fn all_metrics() -> String {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3600)));
    journey.world.admitted(grant("alice@example.com", "billing-db")).await;
    let _ = journey.world.run(&block(journey.claimed().await)).await;
    // Metrics must not depend on the log level, or on the recorder for CloudWatch.
    let server = Server::start(&journey, &[("RUST_LOG", "error"), ("METRICS_NAMESPACE", "Muster/test")]).await;
    let audit = server.run(&["audit"]).await;
    assert_eq!(audit.code, Some(0), "{audit:?}");
    let swept = async || Some(call(&server, Method::GET, "/metrics", "").await.1).filter(|text| text.contains("muster_sweep_duration"));
    let text = until("the end of a sweep", swept).await;
    assert_eq!(server.end().await, Some(0));
    text
}

fn read(path: &str) -> String {
    std::fs::read_to_string(checkout().join(path)).expect("the file is there")
}

fn names(text: &str) -> BTreeSet<&str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| word.starts_with("muster_")).collect()
}

#[tokio::test]
async fn metrics_rules_alarms_and_documents_agree() {
    let text = all_metrics().await;
    for sample in [r#"muster_partition_blocked{partition="default"} 1"#, r#"muster_http_responses_total{status="2xx"} 1"#] {
        assert!(text.lines().any(|line| line == sample), "no {sample} in {text}");
    }
    assert!(!text.contains("alice") && !text.contains("billing-db"), "{text}");
    let exported = names(&text);
    assert!(METRICS.iter().all(|metric| exported.contains(metric.prometheus.name)), "{text}");
    assert_eq!(names(&read("docs/reference/METRICS.md")), exported);

    let rules: Value = serde_saphyr::from_str(&read("prometheus/alerts.yaml")).expect("YAML");
    let template = read("template.yaml");
    let mut sections = BTreeSet::from(ONLY_ON_AWS);
    for rule in rules["groups"][0]["rules"].as_array().expect("rules") {
        let expression = rule["expr"].as_str().expect("an expression");
        assert!(names(expression).is_subset(&exported), "{expression}");
        let section = rule["annotations"]["runbook"].as_str().and_then(|link| link.strip_prefix("docs/RUNBOOK.md#")).expect("a link");
        assert_eq!(rule["alert"].as_str().map(str::to_lowercase), Some(format!("muster{}", section.replace('-', ""))));
        assert!(sections.insert(section), "{section} has two rules, or is only for AWS");
        // An alarm that compares one of Muster's metrics with a threshold must have the same metric and threshold here.
        let alarm = template.split_once(&format!("#{section}\"\n      Namespace: !Sub Muster/")).map(|(_, alarm)| alarm);
        let property = |name: &str| alarm?.lines().find_map(|line| line.trim().strip_prefix(name));
        if let (Some(name), Some(threshold)) = (property("MetricName: "), property("Threshold: ")) {
            let metric = METRICS.iter().find(|metric| metric.name == name).expect("a metric of the list");
            assert!(expression.contains(metric.prometheus.name), "{section} does not read {name}");
            let is_same = expression.ends_with(&format!(" {threshold}")) || threshold == "1" && expression.contains(") > 0\n");
            assert!(is_same, "{section} has the threshold {threshold} on AWS");
        }
    }
    let runbook = read("docs/RUNBOOK.md");
    let documented = runbook.lines().filter_map(|line| line.strip_prefix("## ")).filter(|heading| !heading.contains(' '));
    assert_eq!(documented.collect::<BTreeSet<_>>(), sections, "each section needs a rule in prometheus/alerts.yaml");
}

#[tokio::test]
async fn the_token_of_a_scraper_reads_the_metrics_and_nothing_else() {
    const CALLER: &str = "the-token-of-a-caller";
    let journey = Journey::new().await;
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("muster.toml");
    std::fs::write(&file, Token::of("ci", CALLER).to_toml()).expect("it can be written");
    let file = file.to_str().expect("text");
    let server = Server::start(&journey, &[("MUSTER_CONFIG", file), ("METRICS_TOKEN", SCRAPER)]).await;
    for (token, status) in [(SCRAPER, 200), (CALLER, 200), ("another", 401), ("", 401)] {
        assert_eq!(call(&server, Method::GET, "/metrics", token).await.0, status, "{token:?}");
    }
    for (method, path) in [(Method::POST, "/requests"), (Method::POST, "/ops"), (Method::GET, "/accesses")] {
        assert_eq!(call(&server, method, path, SCRAPER).await.0, 401, "{path}");
    }
    for (token, problem) in [(CALLER, "METRICS_TOKEN is also an API token"), ("short", "METRICS_TOKEN is not valid")] {
        let mut command = muster(&["serve", "--config", file]);
        command.env("METRICS_TOKEN", token);
        let refused = run(command).await;
        assert!(refused.code == Some(2) && refused.err.contains(problem), "{refused:?}");
    }
}

#[tokio::test]
#[ignore = "it needs promtool: make check-alerts"]
async fn promtool_accepts_the_rules_their_cases_and_the_metrics() {
    let program = local::environment::program("promtool").unwrap_or_else(fetched_promtool);
    let promtool = |words: &[&str], input: Stdio| {
        let done = Command::new(&program).args(words).current_dir(checkout().join("prometheus")).stdin(input).output().expect("it starts");
        assert!(done.status.success(), "promtool {words:?}:\n{}", String::from_utf8_lossy(&[done.stdout, done.stderr].concat()));
    };
    promtool(&["check", "rules", "alerts.yaml"], Stdio::null());
    promtool(&["test", "rules", "alerts.test.yaml"], Stdio::null());
    let scraped = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&scraped, all_metrics().await).expect("it can be written");
    promtool(&["check", "metrics"], File::open(&scraped).expect("it is there").into());
}
