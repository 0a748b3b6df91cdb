//! Runs the server's checks of the installation, and shows their results.

use api::ops::checks::{Check, DoctorAnswer, Findings};
use api::ops::orders;

use super::phrases::counted;
use super::send_order::ask;
use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::screen::Screen;

/// Runs the checks, and prints nothing.
pub async fn examine(client: &Client) -> Result<Answer<DoctorAnswer>, Failure> {
    ask(client, &orders::Doctor::default()).await
}

fn state(check: &Check) -> &'static str {
    match check.ok {
        Some(true) if check.problem.is_some() => "warning",
        Some(true) => "ok",
        Some(false) => "wrong",
        None => "not checked",
    }
}

/// A row for each check.
pub fn list_checks(checks: &[Check], screen: &Screen) {
    let row = |check: &Check| {
        let words: Vec<&str> = check.problem.iter().chain(&check.todo).map(String::as_str).collect();
        [state(check).to_owned(), check.name.clone(), words.join("; ")]
    };
    screen.table(&["", "CHECK", "PROBLEM"], checks.iter().map(row));
}

/// Each problem with its advice, and the number of the other checks.
pub fn show_problems(found: &Findings, screen: &Screen) {
    let mut passed = 0;
    for check in &found.checks {
        let Some(problem) = &check.problem else {
            passed += 1;
            continue;
        };
        screen.state(&format!("{}: {}: {problem}", state(check), check.name));
        check.todo.iter().for_each(|todo| screen.say(&format!("  → {todo}")));
    }
    if passed == found.checks.len() {
        screen.say(&format!("All {} passed.", counted(passed, "check")));
    } else {
        screen.say(&format!("{} passed.", counted(passed, "other check")));
    }
}
