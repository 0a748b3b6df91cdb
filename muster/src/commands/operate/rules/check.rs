//! `muster rules check`: checks a rules file, and explains a request. It calls no server.

use std::path::{Path, PathBuf};

use api::ops::texts;
use clap::Args;
use model::access_layout::Listing;
use model::rules::{FILE, JudgedRequest, Reach, Rule, Rules, folders_to_compare, missed_files};
use model::state::Action;
use places::Places;
use serde::Serialize;
use serde_json::{Value, json};

use super::example::{Example, Imagined};
use super::warnings::warnings;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::phrases::{counted, form};
use crate::commands::base::places_file::PlacesFile;
use crate::commands::base::survey::PLACES_FILE;
use crate::commands::base::survey::choice::Choice;
use crate::input;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Check {
    /// The rules file, or - for the standard input
    #[arg(default_value = FILE)]
    file: PathBuf,
    /// Compare the rules with the places of this file [default: muster-places.yaml, or else those that `muster init` finds]
    #[arg(long, value_name = "FILE")]
    places: Option<PathBuf>,
    #[command(flatten)]
    example: Example,
}

/// What the rules say about one request.
#[derive(Serialize)]
struct Explanation {
    allowed: bool,
    /// The rules that do not fit, up to the one that decides.
    skipped: Vec<Skipped>,
    #[serde(flatten)]
    decision: Decision,
}

#[derive(Serialize)]
struct Skipped {
    rule: String,
    why: String,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Decision {
    Allowed { rule: String, approvals: u8, approvers: Vec<String>, told: Vec<String> },
    Refused { refusal: String },
}

pub fn check(check: &Check, screen: &Screen) -> Result<(), Failure> {
    let name = check.file.display();
    let imagined = check.example.imagined().map_err(|why| Failure::new(Kind::Usage, why))?;
    let invalid = |problems: Vec<String>| {
        let failure = Failure::new(Kind::No, format!("{name} is not valid:\n  - {}", problems.join("\n  - ")));
        failure.with(json!({ "valid": false, "problems": problems }))
    };
    let rules = Rules::parse(&read(check)?).map_err(invalid)?;
    let (source, reach) = places(check, &rules)?.unzip();
    let missed = missed_in_checkout(check, &rules, reach.as_ref())?;
    if !missed.is_empty() {
        return Err(invalid(missed).then("Correct or remove each of these patterns."));
    }
    let found = warnings(&rules, reach.as_slice());
    let request = imagined.map(|imagined| explained(&rules, &imagined));
    let answer = json!({ "valid": true, "problems": [], "rules": rules.rules.len(), "warnings": found, "request": request });
    screen.answer(&answer, |screen| {
        screen.say(&format!("{name} is valid, and has {}.", counted(rules.rules.len(), "rule")));
        found.iter().for_each(|warning| screen.say(&format!("warning: {warning}")));
        if let Some(source) = source
            && found != warnings(&rules, &[])
        {
            screen.say(&format!("The rules were compared with {source}. `muster doctor` compares them with the settings in force."));
        }
        request.iter().for_each(|request| show(request, screen));
    });
    match request.map(|request| request.decision) {
        Some(Decision::Refused { refusal }) => Err(Failure::new(Kind::No, refusal).shown()),
        _ => Ok(()),
    }
}

impl Check {
    fn folder(&self) -> &Path {
        self.file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
    }
}

/// Outside a checkout, the files are not known.
fn missed_in_checkout(check: &Check, rules: &Rules, reach: Option<&Reach>) -> Result<Vec<String>, Failure> {
    if folders_to_compare(rules).is_empty() || !check.folder().join(".git").exists() {
        return Ok(Vec::new());
    }
    let listed = crate::remote::git(check.folder(), &["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .map_err(|why| Failure::new(Kind::Usage, format!("the rules cannot be compared with the files of the checkout: {why}")))?;
    let files: Vec<String> = listed.split_terminator('\0').map(str::to_owned).collect();
    let of_places = reach.and_then(|reach| reach.places.as_ref()).map(Places::all_patterns).unwrap_or_default();
    Ok(missed_files(rules, &files, &of_places).into_iter().map(|missed| missed.sentence).collect())
}

/// Where the places come from, and the places. `None`: they are not known, or no rule needs them.
fn places(check: &Check, rules: &Rules) -> Result<Option<(String, Reach)>, Failure> {
    let folder = check.folder();
    let beside = folder.join(PLACES_FILE);
    let file = check.places.as_deref().or(beside.exists().then_some(beside.as_path()));
    let needs_places = rules.rules.iter().any(|rule| rule.actions.contains(&Action::Grant) || !rule.except.is_empty());
    let (source, written) = if let Some(file) = file {
        (format!("the places of {}", file.strip_prefix(".").unwrap_or(file).display()), PlacesFile::read(file)?.places)
    } else if needs_places && folder.join(".git").exists() {
        ("the places that `muster init` finds in this checkout".to_owned(), Choice::proposals(folder)?)
    } else {
        return Ok(None);
    };
    if written.is_empty() && check.places.is_none() {
        return Ok(None);
    }
    let Listing { places, .. } = Listing::of_places(Value::Array(written))
        .map_err(|problems| Failure::new(Kind::Usage, format!("{source} are not valid: {}", problems.join("; "))))?;
    // Only the server knows which folders the partitions may change.
    Ok(Some((source, Reach { places: Some(places), allowed_prefixes: vec![String::new()] })))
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

fn explained(rules: &Rules, Imagined { identity, request, now }: &Imagined) -> Explanation {
    let asked = JudgedRequest::of(request, *now);
    let skip = |rule: &Rule| Some(Skipped { rule: rule.name.clone(), why: rules.mismatch(rule, identity, &asked)?.to_string() });
    let skipped = rules.rules.iter().map_while(skip).collect();
    let rule = match rules.judge(identity, &asked) {
        Ok(rule) => rule,
        Err(denial) => return Explanation { allowed: false, skipped, decision: Decision::Refused { refusal: denial.reason } },
    };
    let approvals = if request.action == Action::Revoke { 0 } else { rule.needed() };
    let approvers = if approvals > 0 { texts(rule.approvers_of(identity.name(), &request.subject, asked.persons)) } else { Vec::new() };
    let told = if rule.break_glass { texts(rules.approvers_of_target(&request.target)) } else { Vec::new() };
    Explanation { allowed: true, skipped, decision: Decision::Allowed { rule: rule.name.clone(), approvals, approvers, told } }
}

fn show(request: &Explanation, screen: &Screen) {
    for Skipped { rule, why } in &request.skipped {
        screen.say(&format!("The rule {rule} {why}."));
    }
    let Decision::Allowed { rule, approvals, approvers, told } = &request.decision else { return };
    screen.say(&if !approvers.is_empty() {
        let approve = form(usize::from(*approvals), "approves", "approve");
        format!("The rule {rule} allows the request if {approvals} of these owners {approve}: {}", approvers.join(", "))
    } else if !told.is_empty() {
        format!("The rule {rule} allows the request without approval. Muster tells these owners: {}", told.join(", "))
    } else {
        format!("The rule {rule} allows the request without approval.")
    });
}
