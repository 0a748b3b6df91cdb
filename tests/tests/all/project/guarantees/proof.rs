//! Shows the record of `make proof` as a table.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde_json::{Value, json};

const HEAD: &str = "
## The last long runs

Each result is that of the commit beside it. So its counts can differ from those above, which describe the present code.

";
const COLUMNS: &str = "| part of `make proof` | what it tries | result | commit |\n|---|---|---|---|\n";
/// The parts that the page for users shows.
const MAIN_PARTS: [&str; 5] = ["mutants", "crash-matrix", "histories", "histories-gitea", "failover"];
/// Each part of `local/python/proof.py`, and what it tries.
const PARTS: &[(&str, &str)] = &[
    ("mutants", "the code without each of its guards"),
    ("faults", "a fault at each statement"),
    ("deaths", "a killed process at each statement"),
    ("interleavings", "a second command at each statement"),
    ("crash-matrix", "a killed function at each call of the forge or a queue"),
    ("storm", "many rounds, admissions and settlements at once"),
    ("soak", "random transactions, compared with a model"),
    ("fuzz", "generated inputs for the readers of Git packs and of files"),
    ("renames", "each kind of move in each state of an access or a key"),
    ("histories", "a random team on the stand-in for GitLab"),
    ("histories-gitea", "a random team on a real Gitea"),
    ("close-races", "a close during a merge, on the stand-in for GitLab"),
    ("gitea-races", "a close or a lost connection during a merge, on a real Gitea"),
    ("review-races", "an objection of a code owner just before a merge"),
    ("failover", "the loss of the primary database server"),
    ("crowd", "thousands of requests for one file"),
    ("plans", "query plans and locks behind a long history"),
    ("growth", "rows and calls with a longer history and a larger repository"),
    ("slow", "the end-to-end tests and the slow tests"),
    ("mariadb", "the tests of the database on MariaDB 10.11"),
    ("oldest-mysql", "the main tests of the database on MySQL 8.0.19"),
    ("release", "the previous release beside the new binary"),
    ("stack-update", "updates of stacks on a stand-in for AWS"),
    ("local", "the commands of the README, and the sample events"),
    ("tutorial", "the tutorial on a real Gitea"),
    ("jobs", "the deploy jobs for GitHub Actions and GitLab CI"),
    ("package", "the build of the release archive"),
];

pub(super) fn table(record: &str) -> String {
    format!("{HEAD}{COLUMNS}{}", rows(record))
}

pub(super) fn main_parts(record: &str) -> String {
    let mut text = COLUMNS.to_owned();
    for row in rows(record).lines() {
        if MAIN_PARTS.iter().any(|part| row.starts_with(&format!("| `{part}` |"))) {
            let _ = writeln!(text, "{row}");
        }
    }
    text
}

fn rows(record: &str) -> String {
    let mut runs: BTreeMap<String, Value> = serde_json::from_str(record).expect("the record of make proof");
    let mut text = String::new();
    for &(part, tries) in PARTS {
        let whole = runs.remove(part).map_or_else(|| " | no run is recorded | none".to_owned(), |run| scope_and_result(&run));
        let _ = writeln!(text, "| `{part}` | {tries}{whole} |");
        if let Some(run) = runs.remove(&format!("{part}, partly")) {
            let _ = writeln!(text, "| `{part}` | the same{} |", scope_and_result(&run));
        }
    }
    assert!(runs.is_empty(), "describe these parts in PARTS: {:?}", runs.keys());
    text
}

fn scope_and_result(run: &Value) -> String {
    let counts: Vec<&str> = run["counts"].as_array().expect("counts").iter().filter_map(Value::as_str).collect();
    let result = match run["passed"].as_bool() {
        Some(true) if counts.is_empty() => "passed".to_owned(),
        Some(true) => counts.join("<br>"),
        _ => "**failed**".to_owned(),
    };
    let scope = run["scope"].as_str().expect("a scope");
    let separator = if scope.is_empty() { "" } else { "; " };
    let rerun = if run["is_rerun"] == true { "**a rerun after a failed run:** " } else { "" };
    format!("{separator}{scope} | {rerun}{result} | {}", run["commit"].as_str().expect("a commit"))
}

#[test]
fn a_missing_failed_partial_or_repeated_run_is_shown_as_such() {
    let record = json!({
        "faults": { "commit": "a1", "passed": true, "counts": ["9 faults"], "scope": "", "is_rerun": true },
        "faults, partly": { "commit": "b2", "passed": false, "counts": [], "scope": "only new commands" },
    });
    let shown = table(&record.to_string());
    let expected = "\
| `faults` | a fault at each statement | **a rerun after a failed run:** 9 faults | a1 |
| `faults` | the same; only new commands | **failed** | b2 |
| `deaths` | a killed process at each statement | no run is recorded | none |
";
    assert!(shown.contains(expected), "{shown}");
}
