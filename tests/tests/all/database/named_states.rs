//! The SQL of the product names each state with `sql!`.

use muster_tests::statements;

const STATE_COLUMNS: [&str; 10] =
    ["status", "from_status", "to_status", "action", "outcome", "fail_cause", "trigger_kind", "state", "verdict", "kind"];

/// The places where a text compares a state column with a number, or assigns one to it.
fn numbered_states(text: &str) -> Vec<String> {
    let spaced: String = text.chars().map(|c| if "(),;\"\\=<>!".contains(c) { format!(" {c} ") } else { c.to_string() }).collect();
    let words: Vec<&str> = spaced.split_whitespace().filter(|word| *word != "\\").collect();
    let is_number = |word: &&str| word.parse::<u8>().is_ok();
    let has_number = |after: &[&str]| match after {
        ["IN", "(", list @ ..] | ["NOT", "IN", "(", list @ ..] => list.iter().take_while(|word| **word != ")").any(is_number),
        ["WHEN", cases @ ..] => cases.iter().take_while(|word| **word != "END").any(is_number),
        ["=" | "<" | ">" | "!" | "BETWEEN", rest @ ..] => rest.iter().find(|word| !["=", ">"].contains(word)).is_some_and(is_number),
        _ => false,
    };
    let is_state = |word: &str| word.rsplit('.').next().is_some_and(|column| STATE_COLUMNS.contains(&column));
    let found = (0..words.len()).filter(|at| is_state(words[*at]) && has_number(&words[at + 1..]));
    found.map(|at| words[at..words.len().min(at + 8)].join(" ")).collect()
}

#[test]
fn no_statement_compares_a_state_with_a_number() {
    let mut found = Vec::new();
    for (file, source) in statements::sources().iter().filter(|(file, _)| !file.ends_with("tests.rs")) {
        let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or(source);
        found.extend(numbered_states(product).into_iter().map(|place| format!("{file}: {place}")));
    }
    assert!(found.is_empty(), "name these states with sql!: {found:#?}");
}

#[test]
fn each_form_of_a_numbered_state_is_found() {
    for text in ["o.status = 1", "(action<>3)", "status NOT IN ({A::B}, \\\n 4)", "CASE o.status WHEN {A::B} THEN 1 END", "state <=> 2\""] {
        assert_eq!(numbered_states(text).len(), 1, "{text}");
    }
    assert!(numbered_states("status = {A::B} AND version = 1 AND status IN (?, ?) LIMIT 1").is_empty());
}

/// Outside `sql!`, a name would reach the server.
#[test]
fn every_name_in_a_statement_is_replaced() {
    let has_name = |sql: &str| shared::sql::NAMES.iter().any(|(name, _)| sql.contains(name));
    let found: Vec<String> = statements::all().into_iter().filter(|one| has_name(&one.sql)).map(|one| one.name).collect();
    assert!(found.is_empty(), "{found:#?}");
}
