//! `guarantees/TABLE.md`: what ensures each sentence, and which test fails without it.
//!
//! The table is made from `tests/guarantees.yaml` and `tests/mutants.yaml`; every name in them must exist in the code.
//! `docs/internals/GUARANTEES.md` has the main promises for users.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use local::mutants::{self, Mutant};
use muster_tests::World;
use muster_tests::existing::Existing;
use muster_tests::reviewed::{assert_reviewed, reviewed};
use muster_tests::statements;
use serde_json::Value;

const TABLE: &str = "tests/tests/all/project/guarantees/TABLE.md";
const PAGE: &str = "docs/internals/GUARANTEES.md";
const LIST: &str = include_str!("../../../guarantees.yaml");
const HEAD: &str = "\
# All guarantees

This page lists what Muster guarantees: the invariants, the rules for batches and the locking rules.

- *Held by* names the guarded transactions or the keys of the schema that enforce a guarantee.
- *Shown by* names the tests of the guarantee.
- *Without it* names mutants in `tests/mutants.yaml`. A mutant is our own code without one guard. The tests must fail with it.
  `make mutants` runs all of them. An *equivalent* mutant behaves like the original, so no test can fail with it.

[ARCHITECTURE.md](../../../../../ARCHITECTURE.md#words) explains the words, such as slot, gate and mark.

`make accept` writes this page from `tests/guarantees.yaml`. Change that file, not this page.
";

#[derive(Debug)]
struct Row {
    says: String,
    how: String,
    by: Vec<String>,
    tests: Vec<String>,
    mutants: Vec<String>,
    /// Why there is no mutant.
    instead: Option<String>,
}

fn sections() -> Vec<(String, Vec<Row>)> {
    let list: Value = serde_saphyr::from_str(LIST).expect("a list of sections");
    let text = |value: &Value| value.as_str().unwrap_or_else(|| panic!("no text: {value}")).to_owned();
    let texts = |value: &Value| value.as_array().unwrap_or_else(|| panic!("no list: {value}")).iter().map(text).collect();
    let row = |row: &Value| Row {
        says: text(&row["says"]),
        how: text(&row["how"]),
        by: texts(&row["by"]),
        tests: texts(&row["tests"]),
        mutants: texts(&row["mutants"]),
        instead: row["instead"].as_str().map(str::to_owned),
    };
    let section = |section: &Value| (text(&section["about"]), section["rows"].as_array().expect("rows").iter().map(row).collect());
    list.as_array().expect("sections").iter().map(section).collect()
}

/// Every name that a row may give in `by`.
async fn holders() -> BTreeSet<String> {
    let transactions = statements::sources().into_iter().flat_map(|(_, source)| {
        let names: Vec<String> =
            source.split("const NAME: &'static str = \"").skip(1).filter_map(|rest| rest.split('"').next().map(str::to_owned)).collect();
        names
    });
    let world = World::empty().await;
    let keys: Vec<String> =
        world.rows("SELECT DISTINCT CONCAT(index_name) FROM information_schema.statistics WHERE table_schema = DATABASE()", ()).await;
    transactions.chain(keys).collect()
}

#[tokio::test]
async fn every_name_in_the_guarantees_exists() {
    let tests = Existing::read();
    let holders = holders().await;
    let mutants: BTreeSet<String> = mutants::all().expect("the list is of its form").into_iter().map(|one| one.id).collect();
    let mut wrong = Vec::new();
    for (_, rows) in sections() {
        for row in rows {
            wrong.extend(
                row.by.iter().filter(|name| !holders.contains(*name)).map(|name| format!("no transaction or key {name}: {}", row.says)),
            );
            wrong.extend(row.tests.iter().filter(|name| !tests.has(name)).map(|name| format!("no test {name}: {}", row.says)));
            wrong.extend(row.mutants.iter().filter(|id| !mutants.contains(*id)).map(|id| format!("no mutant {id}: {}", row.says)));
            if row.tests.is_empty() || row.by.is_empty() {
                wrong.push(format!("no transaction, key or test is named: {}", row.says));
            }
            if row.mutants.is_empty() != row.instead.is_some() {
                wrong.push(format!("give either its mutants or why it has none: {}", row.says));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

fn table(mutants: &[Mutant]) -> String {
    let code = |names: &[String]| names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join("<br>");
    let mut text = String::new();
    for (about, rows) in sections() {
        let _ = write!(text, "\n## {about}\n\n| guarantee | how | held by | shown by | without it |\n|---|---|---|---|---|\n");
        for row in rows {
            let without: Vec<String> = row
                .mutants
                .iter()
                .filter_map(|id| mutants.iter().find(|one| one.id == *id))
                .map(|one| one.id.clone() + if one.equivalent.is_some() { " (equivalent)" } else { "" })
                .collect();
            let without = row.instead.unwrap_or_else(|| code(&without));
            let _ = writeln!(text, "| {} | {} | {} | {} | {without} |", row.says, row.how, code(&row.by), code(&row.tests));
        }
    }
    text
}

#[test]
fn the_document_lists_the_guarantees() {
    let mutants = mutants::all().expect("the list is of its form");
    let made = format!("{HEAD}{}", table(&mutants));
    assert_reviewed(TABLE, |_| made);
}

#[test]
fn each_promise_of_the_page_names_the_test_of_a_guarantee() {
    let tests: Vec<String> = sections().into_iter().flat_map(|(_, rows)| rows).flat_map(|row| row.tests).collect();
    let page = reviewed(PAGE);
    let tables = page.split("| promise | mechanism | test |\n").skip(1);
    let rows: Vec<&str> = tables.flat_map(|table| table.lines().skip(1).take_while(|line| line.starts_with('|'))).collect();

    let is_shown = |row: &str| tests.iter().filter_map(|test| test.rsplit("::").next()).any(|name| row.ends_with(&format!("`{name}` |")));
    let wrong: Vec<&&str> = rows.iter().filter(|row| !is_shown(row)).collect();
    assert!(rows.len() > 15 && wrong.is_empty(), "{wrong:#?}");

    for test in tests.iter().filter(|test| rows.iter().any(|row| test.rsplit("::").next() == row.rsplit('`').nth(1))) {
        let is_in = |module: &str| test.split("::").any(|name| name == module);
        let is_run = !is_in("slow") && (is_in("quick") || !is_in("e2e") && !is_in("costly"));
        assert!(is_run, "`make test` must run {test}: move it into a module named quick");
    }
}
