//! `muster rules check`: checks a rules file, and explains a request. It calls no server.

use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};
use shared::rules::{FILE, JudgedRequest, Rule, Rules, gitea_warnings};
use shared::state::Action;

use super::example::{Example, Imagined};
use super::warnings::warnings;
use crate::client::failure::{Failure, Kind};
use crate::commands::look::{names, text};
use crate::commands::paged::items;
use crate::input;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Check {
    /// The rules file, or - for the standard input
    #[arg(default_value = FILE)]
    file: PathBuf,
    #[command(flatten)]
    example: Example,
}

pub fn check(check: &Check, screen: &Screen) -> Result<(), Failure> {
    let name = check.file.display();
    let imagined = check.example.imagined().map_err(|why| Failure::new(Kind::Usage, why))?;
    let rules = match Rules::parse(&read(check)?) {
        Ok(rules) => rules,
        Err(problems) => {
            let failure = Failure::new(Kind::No, format!("{name} is not valid:\n  - {}", problems.join("\n  - ")));
            return Err(failure.with(json!({ "valid": false, "problems": problems })));
        }
    };
    let of_groups = gitea_warnings(rules.groups()).into_iter().map(|risk| format!("if people sign in at Gitea, {risk}"));
    let (warnings, request) =
        (warnings(&rules).into_iter().chain(of_groups).collect::<Vec<_>>(), imagined.map(|imagined| explained(&rules, &imagined)));
    let answer = json!({ "valid": true, "problems": [], "rules": rules.rules.len(), "warnings": warnings, "request": request });
    screen.answer(&answer, |screen| {
        screen.say(&format!("{name} is valid. Rules: {}", rules.rules.len()));
        warnings.iter().for_each(|warning| screen.say(&format!("warning: {warning}")));
        request.iter().for_each(|request| show(request, screen));
    });
    match request.as_ref().and_then(|request| request["refusal"].as_str()) {
        Some(refusal) => Err(Failure::new(Kind::No, refusal).shown()),
        None => Ok(()),
    }
}

fn read(check: &Check) -> Result<String, Failure> {
    let wrong = |why: String| Failure::new(Kind::Usage, format!("{}: {why}", check.file.display()));
    let text = input::unicode(&check.file).map_err(wrong)?;
    // The server reads only UTF-8, so a file in UTF-16 must not pass.
    if std::fs::read(&check.file).is_ok_and(|bytes| bytes.contains(&0)) {
        return Err(wrong("the file is in UTF-16; save it as UTF-8".to_owned()));
    }
    Ok(text)
}

/// The rules that do not fit, up to the one that decides, and the decision.
fn explained(rules: &Rules, Imagined { identity, request, now }: &Imagined) -> Value {
    let asked = JudgedRequest::of(request, *now);
    let skip = |rule: &Rule| Some(json!({ "rule": rule.name, "why": rules.mismatch(rule, identity, &asked)?.to_string() }));
    let skipped: Vec<Value> = rules.rules.iter().map_while(skip).collect();
    match rules.judge(identity, &asked) {
        Err(refusal) => json!({ "allowed": false, "skipped": skipped, "refusal": refusal }),
        Ok(rule) => {
            let approvals = if request.action == Action::Revoke { 0 } else { rule.needed() };
            let approvers = if approvals > 0 { rule.approvers_of(identity.name(), &request.subject) } else { Vec::new() };
            let told = if rule.break_glass { rules.owners(&request.target) } else { Vec::new() };
            json!({ "allowed": true, "skipped": skipped, "rule": rule.name, "approvals": approvals, "approvers": approvers, "told": told })
        }
    }
}

fn show(request: &Value, screen: &Screen) {
    for skipped in items(&request["skipped"]) {
        screen.say(&format!("The rule {} {}.", text(&skipped["rule"]), text(&skipped["why"])));
    }
    let Some(rule) = request["rule"].as_str() else { return };
    screen.say(&match (names(&request["approvers"]), names(&request["told"])) {
        (Some(approvers), _) => {
            format!("The rule {rule} allows the request if {} of these owners approve: {approvers}", request["approvals"])
        }
        (None, Some(owners)) => format!("The rule {rule} allows the request without approval. Muster tells these owners: {owners}"),
        (None, None) => format!("The rule {rule} allows the request without approval."),
    });
}
