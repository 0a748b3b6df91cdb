//! `muster doctor` and `audit`.

use api::ops::checks::{AuditReport, Check, DoctorAnswer, Findings};
use api::ops::orders;

use super::confirm::Done;
use super::orders::{Audit, Signed};
use super::send::{ask, order};
use super::words::{counted, form, quoted, sentences};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::access::drift::{show_differing, show_unrecorded};
use crate::screen::Screen;

/// Runs the checks, and prints nothing.
pub async fn examine(client: &Client) -> Result<Answer<DoctorAnswer>, Failure> {
    ask(client, &orders::Doctor {}).await
}

pub async fn doctor(client: &Client, screen: &Screen) -> Done {
    let mut answered = examine(client).await?;
    let of_sign_in = super::sign_in::examine(client).await;
    if !of_sign_in.is_empty() {
        let mut checks = [answered.typed.doctor.checks.clone(), of_sign_in].concat();
        checks.sort_by_key(|check| (!check.is_wrong(), check.ok, check.problem.is_none()));
        answered.update(|answer| answer.doctor = Findings::of(checks));
    }
    answered.print(screen, |answer, screen| {
        if screen.is_terminal() { show_problems(&answer.doctor, screen) } else { list_checks(&answer.doctor.checks, screen) }
    });
    let found = &answered.typed.doctor;
    if found.healthy {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("{} found a problem", counted(found.wrong, "check"))).shown())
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

pub async fn audit(client: &Client, Audit { newest, after, before_batch, dry_run }: Audit, screen: &Screen) -> Done {
    let signed = Signed { reason: "audit by an operator".to_owned(), dry_run };
    let answered = order(client, &orders::Audit { newest, after, before_batch }, &signed).await?;
    answered.print(screen, |report, screen| show_audit(report, dry_run, screen));
    let AuditReport { breaches, accesses, .. } = &answered.typed;
    let why = if !breaches.is_empty() {
        "invariants are broken; docs/RUNBOOK.md says what to do"
    } else if !accesses.differing.is_empty() || !accesses.without_access.is_empty() {
        "the accesses and the target branch differ; `muster drift` compares all of them"
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::No, why).shown())
}

fn show_audit(report: &AuditReport, is_dry_run: bool, screen: &Screen) {
    match report.breaches.len() {
        0 => screen.say(&format!("All {} hold.", counted(report.checked, "invariant"))),
        broken => screen.say(&format!("{broken} of {} {} broken.", counted(report.checked, "invariant"), form(broken, "is", "are"))),
    }
    for breach in &report.breaches {
        let more = if breach.more { ", and more" } else { "" };
        screen.say(&format!("{} {}: {}{more}", breach.invariant, breach.sentence, breach.ids.join(", ")));
    }
    match report.paused.as_deref() {
        None | Some([]) => {}
        Some(paused) if is_dry_run => screen.say(&format!("Without --dry-run, the audit pauses {}.", quoted(paused))),
        Some(paused) => screen.say(&format!("Paused {}. After the repair, run `muster resume --partition NAME`.", quoted(paused))),
    }
    let found = &report.accesses;
    if (found.looked_at as u64) < found.active {
        screen.say(&format!("The audit compares only some of the {} accesses. `muster drift` compares all.", found.active));
    }
    show_differing(found.looked_at, found.differing.len(), &found.differing, screen);
    found.without_access.iter().for_each(|(partition, unrecorded)| show_unrecorded(partition, unrecorded, screen));
    sentences("not checked", &report.forge.unasked, screen);
    sentences("not checked", &found.unasked, screen);
    if let Some(next) = &report.next {
        screen.say(&format!("More requests remain to be checked: muster audit --after {next}"));
    }
}
