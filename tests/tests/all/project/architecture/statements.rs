//! The SQL texts that write a state, and the guarded transactions that run them.

use std::collections::BTreeSet;

use muster_tests::statements::{self, Statement};

const TRANSACTIONS: &str = "shared/src/transactions/";
/// The table of each state machine.
const MACHINES: [(&str, &str); 3] = [("operation", "operation"), ("binding", "binding"), ("merge_batch", "batch")];

/// Whether the statement inserts a request, an access or a batch, or assigns its status.
pub fn writes_a_state(statement: &Statement) -> bool {
    machine(statement).is_some()
}

/// The state machine that the statement writes: `operation`, `binding` or `batch`.
pub fn machine(statement: &Statement) -> Option<&'static str> {
    let (_, sql) = statement.sql.split_once("*/").expect("a text opens with its name");
    let words: Vec<&str> = sql.split_whitespace().collect();
    let of = |word: &&str| MACHINES.iter().find(|(table, _)| table == word).map(|(_, machine)| *machine);
    if let ["INSERT", "INTO", table, ..] = words[..] {
        return of(&table);
    }
    if words.first() != Some(&"UPDATE") {
        return None;
    }
    let condition = words.iter().position(|word| *word == "WHERE").unwrap_or(words.len());
    // The last SET: a column of a JSON_TABLE has a CHARACTER SET.
    let set = words[..condition].iter().rposition(|word| *word == "SET").expect("an UPDATE sets something");
    let assigns = words[set..condition].windows(2).any(|pair| pair[0].rsplit('.').next() == Some("status") && pair[1] == "=");
    if assigns { words[..set].iter().find_map(of) } else { None }
}

/// Every SQL text of a guarded transaction.
pub fn all() -> Vec<Statement> {
    let found: Vec<Statement> = statements::all().into_iter().filter(|one| one.file.starts_with(TRANSACTIONS)).collect();
    assert!(found.len() > 80, "only {} statements were found in {TRANSACTIONS}", found.len());
    found
}

/// Names of all guarded transactions.
pub fn transactions() -> BTreeSet<String> {
    let sources = statements::sources();
    sources
        .iter()
        .filter(|(file, _)| file.starts_with(TRANSACTIONS))
        .flat_map(|(_, source)| source.split("const NAME: &'static str = \"").skip(1).filter_map(|rest| rest.split('"').next()))
        .map(str::to_owned)
        .collect()
}

/// MySQL 9.6 refuses that with error 1292. The server of the tests takes it.
#[test]
fn no_statement_casts_the_result_of_nullif_to_a_time() {
    for Statement { name, sql, .. } in statements::all() {
        let mut types = sql.split("CAST(NULLIF(").skip(1).filter_map(|cast| cast.split(" AS ").nth(1));
        assert!(!types.any(|to| to.starts_with("DATE") || to.starts_with("TIME")), "{name}: cast the text inside an IF");
    }
}
