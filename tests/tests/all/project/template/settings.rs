//! Compares docs/reference/SETTINGS.md with the variables that the code reads, the template's parameters, and a partition's settings.

use std::collections::BTreeSet;

use model::settings::limits::Limits;
use serde_json::Value;

use super::document::{documents, functions, sources};
use super::rules::asked_by;

const DOCUMENT: &str = "docs/reference/SETTINGS.md";

/// The rows of the table under a heading. Each cell is the list of its words in backticks.
fn rows(heading: &str) -> Vec<Vec<Vec<String>>> {
    let text = documents::read(DOCUMENT);
    let below = text.lines().skip_while(|line| *line != heading).skip(1).take_while(|line| !line.starts_with("## "));
    let quoted = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect();
    below.filter_map(|line| line.strip_prefix('|')).skip(2).map(|row| row.split('|').map(quoted).collect()).collect()
}

fn column(rows: &[Vec<Vec<String>>], at: usize) -> BTreeSet<String> {
    rows.iter().flat_map(|row| row[at].clone()).collect()
}

/// A breach, unless the row of `name` has `default` in the column after that of the name.
fn wrong_default(rows: &[Vec<Vec<String>>], at: usize, name: &str, default: &str) -> Option<String> {
    let row = rows.iter().find(|row| row[at].iter().any(|one| one == name))?;
    (!row[at + 1].iter().any(|one| one == default)).then(|| format!("{DOCUMENT} must give {name} the default `{default}`"))
}

/// The texts that a source gives as the first argument to one of these calls.
fn arguments<'s>(source: &'s str, calls: &'s [&str]) -> impl Iterator<Item = &'s str> {
    calls.iter().flat_map(|call| source.split(call).skip(1)).filter_map(|rest| rest.strip_prefix('"')?.split('"').next())
}

fn variables(template: &Value) -> BTreeSet<String> {
    let mut names: BTreeSet<String> = functions(template).filter_map(|(binary, function)| asked_by(binary, function)).flatten().collect();
    // These calls also find the variables of `muster serve`, and those that are read only if another one is set.
    for source in sources() {
        let read = arguments(&source, &["self.get(", "self.seconds(", ".optional(", ".number(", ".lookup)("]);
        names.extend(read.filter(|name| name.starts_with(|one: char| one.is_ascii_uppercase())).map(str::to_owned));
    }
    names
}

pub fn of_a_deployment(template: &Value) -> Vec<String> {
    let rows = ["## Settings of a deployment", "## Settings of AWS", "## Settings of popular targets"].map(rows).concat();
    let parameters = template["Parameters"].as_object().expect("there are parameters");
    let mut breaches = documents::differences(DOCUMENT, "variable", &column(&rows, 0), &variables(template));
    breaches.extend(documents::differences(DOCUMENT, "parameter", &column(&rows, 1), &parameters.keys().cloned().collect()));
    for (name, parameter) in parameters {
        let default = parameter["Default"].as_str().map_or_else(|| parameter["Default"].to_string(), str::to_owned);
        // The page of the events lists the default of NotifyEvents.
        if !default.is_empty() && name != "NotifyEvents" {
            breaches.extend(wrong_default(&rows, 1, name, &default));
        }
    }
    breaches
}

#[test]
fn every_setting_of_a_partition_is_documented_with_its_default() {
    let rows = rows("## Settings of a partition");
    let source = documents::read("functions/ops/src/settings/partitions.rs");
    let (_, reader) = source.split_once("fn wish_from(").expect("the function that reads the settings");
    let (reader, _) = reader.split_once("fn limits(").expect("the function after it");
    let members = reader.split("order.").skip(1).filter_map(|rest| rest.split([',', '.', ')', ' ']).next());
    // That member has the limits.
    let fields = members.filter(|name| *name != "settings");
    let known = fields.chain(Limits::NAMES.iter().copied()).map(str::to_owned).collect();
    let mut breaches = documents::differences(DOCUMENT, "setting", &column(&rows, 0), &known);
    let defaults = Limits::NAMES.iter().zip(Limits::default().values());
    breaches.extend(defaults.filter_map(|(name, default)| wrong_default(&rows, 0, name, &default.to_string())));
    assert_eq!(breaches, Vec::<String>::new());
}

#[test]
fn the_reference_lists_the_regions_whose_certificates_muster_has() {
    let bundle = documents::read("adapters/certificates/rds.pem");
    let known: BTreeSet<&str> = bundle.lines().filter_map(|line| line.strip_prefix("Amazon RDS ")?.split(' ').next()).collect();
    let reference = documents::read("docs/reference/STACK.md");
    let rows = reference.lines().skip_while(|line| *line != "| area | regions |").skip(2).map_while(|row| row.split('|').nth(2));
    assert_eq!(rows.flat_map(|regions| regions.trim().split(", ")).collect::<BTreeSet<_>>(), known);
}
