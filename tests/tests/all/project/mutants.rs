//! Checks the list of mutants against the code and the tests. `make mutants` tries all of them.

mod slow;

use std::collections::BTreeMap;
use std::process::Command;

use local::mutants::{self, Mutant, MutantSite};
use muster_tests::World;
use muster_tests::existing::Existing;
use muster_tests::mutated::Change;
use muster_tests::statements;
use mysql_async::prelude::Queryable;

/// Mutants of SQL that are tried here, each with the first of its killers: one for each kind of guard.
const TRIED_HERE: [&str; 5] = ["S-claim-row-unclaimed", "S-succeed-blocked", "S-begin-fail-once", "S-admit-seat-free", "S-deliver-lease"];

fn change(mutant: &Mutant) -> Option<Change> {
    let MutantSite::Statement(statement) = mutant.place() else { return None };
    Some(Change { statement: statement.to_owned(), text: mutant.text.clone(), replacement: mutant.replacement.clone() })
}

#[test]
fn every_mutant_changes_a_text_that_occurs_once() {
    let statements: BTreeMap<String, String> = statements::all().into_iter().map(|one| (one.name, one.sql)).collect();
    let mut wrong = Vec::new();
    let all = mutants::all().expect("the list is of its form");
    let mut files: BTreeMap<&str, Vec<&Mutant>> = BTreeMap::new();
    for mutant in &all {
        match mutant.place() {
            MutantSite::Statement(name) => {
                let times = statements.get(name).map_or(0, |sql| sql.matches(&mutant.text).count());
                if times != 1 {
                    wrong.push(format!("{}: its text stands {times} times in {name}", mutant.id));
                }
            }
            MutantSite::File { path, .. } => files.entry(path).or_default().push(mutant),
        }
    }
    for (path, mutants) in files {
        if mutants::crate_root_of(path).is_none() {
            wrong.push(format!("{}: CRATE_ROOTS of local/src/mutants/copy.rs lacks the crate of {path}", mutants[0].id));
        }
        match std::fs::read_to_string(local::places::checkout().join(path)) {
            Ok(source) => wrong.extend(mutants::woven_into(&source, &mutants).err().map(|why| why.to_string())),
            Err(_) => wrong.push(format!("{}: there is no {path}", mutants[0].id)),
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_killer_is_a_test() {
    let tests = Existing::read();
    let all = mutants::all().expect("the list is of its form");
    let missing: Vec<(&str, &str)> = all
        .iter()
        .flat_map(|mutant| mutant.killers.iter().map(|killer| (mutant.id.as_str(), killer.as_str())))
        .filter(|(_, killer)| !tests.has(killer))
        .collect();
    assert!(missing.is_empty(), "{missing:#?}");
}

/// A type that implements `Guarded`.
struct Transaction<'s> {
    type_name: &'s str,
    file: &'s str,
    source: &'s str,
    /// Its `impl` blocks.
    code: String,
}

fn transactions(sources: &[(String, String)]) -> Vec<Transaction<'_>> {
    let mut found = Vec::new();
    for (file, source) in sources {
        let blocks: Vec<&str> = source.split("\nimpl").skip(1).filter_map(|rest| rest.split("\n}\n").next()).collect();
        for (_, rest) in blocks.iter().filter_map(|block| block.lines().next()?.split_once(" Guarded for ")) {
            let type_name = words(rest).next().expect("a type");
            let is_own = |block: &&str| block.lines().take(1).flat_map(words).any(|word| word == type_name);
            found.push(Transaction { type_name, file, source, code: blocks.iter().copied().filter(is_own).collect() });
        }
    }
    found
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

impl Transaction<'_> {
    /// Whether the mutant changes its code, a statement that its code names, or a statement that is named after it.
    fn is_changed_by(&self, mutant: &Mutant) -> bool {
        match mutant.place() {
            MutantSite::File { path, within } => path == self.file && self.code.contains(within.unwrap_or(&mutant.text)),
            MutantSite::Statement(name) => {
                let prefix = name.split('.').next().unwrap_or(name);
                let before = self.source.split_once(&format!("/* {name} */")).map(|(before, _)| before);
                let constant = before.and_then(|before| words(before.rsplit_once("const ")?.1).next());
                self.code.contains(&format!("const NAME: &'static str = \"{prefix}\";"))
                    || words(&self.code).any(|word| Some(word) == constant)
            }
        }
    }
}

#[test]
fn every_transaction_has_a_mutant_with_a_killer() {
    let all = mutants::all().expect("the list is of its form");
    let sources = statements::sources();
    let transactions = transactions(&sources);
    assert!(transactions.len() >= 38, "only {} transactions were found", transactions.len());
    let has_mutant = |one: &Transaction<'_>| all.iter().any(|mutant| !mutant.killers.is_empty() && one.is_changed_by(mutant));
    let without: Vec<_> = transactions.iter().filter(|one| !has_mutant(one)).map(|one| (one.type_name, one.file)).collect();
    assert!(without.is_empty(), "add a mutant for each of these to tests/mutants.yaml: {without:#?}");
}

/// If the server refused a mutant, every test would fail with it and show nothing.
#[tokio::test]
async fn every_sql_mutant_is_valid_sql() {
    let statements: BTreeMap<String, String> = statements::all().into_iter().map(|one| (one.name, one.sql)).collect();
    let world = World::new().await;
    let mut session = world.session().await;
    for mutant in mutants::all().expect("the list is of its form") {
        let Some(change) = change(&mutant) else { continue };
        let original = &statements[&change.statement];
        let mutated = change.of(original);
        let prepared = session.prep(&mutated).await.unwrap_or_else(|why| panic!("{}: {why}: {mutated}", mutant.id));
        let as_before = session.prep(original).await.expect("a statement of ours").num_params();
        assert_eq!(prepared.num_params(), as_before, "{}: the code gives {as_before} parameters", mutant.id);
        session.close(prepared).await.expect("a statement can be closed");
    }
}

/// Runs one test of this binary, in its own process, with a mutant.
fn passes(test: &str, mutant: Option<&str>) -> bool {
    let mut run = Command::new(std::env::current_exe().expect("this test has a binary"));
    run.args(["--exact", test]);
    match mutant {
        Some(id) => run.env(mutants::VARIABLE, id),
        None => run.env_remove(mutants::VARIABLE),
    };
    let ended = run.output().expect("a test can be started");
    let output = String::from_utf8_lossy(&ended.stdout);
    assert!(output.contains("running 1 test"), "{test} is no test: {output}");
    ended.status.success()
}
