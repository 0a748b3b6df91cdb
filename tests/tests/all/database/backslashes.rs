//! The CHECKs do not depend on the sql_mode of the session that opens their table.

mod slow;

use std::collections::BTreeSet;

use muster_tests::World;
use muster_tests::codes::is_check_violation;
use muster_tests::lease::connect;
use muster_tests::rows::insert;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error};

/// A version of the schema whose CHECKs still contain backslashes.
const BEFORE: i32 = 15;
const TABLES: [&str; 4] = ["merge_partition", "target", "idempotency_record", "operation"];
/// Table, column, and a valid value.
const COLUMNS: [(&str, &str, &str); 8] = [
    ("merge_partition", "partition_key", "ab"),
    ("merge_partition", "path_template", "{subject_id}/{target_key}"),
    ("target", "target_key", "ab"),
    ("idempotency_record", "principal", "ab"),
    ("idempotency_record", "request_key", "ab"),
    ("operation", "operation_id", "01890000-0000-7000-8000-00000000000a"),
    ("operation", "subject_id", "ab"),
    ("operation", "target_key", "ab"),
];

/// Whether the table accepts the row. The row is not kept.
async fn accepts(session: &mut Conn, insert: &str) -> bool {
    let answer = session.query_drop(insert).await;
    session.query_drop("ROLLBACK").await.expect("rolled back");
    match answer {
        Ok(()) => true,
        // The value does not fit into the column's length or character set.
        Err(Error::Server(error)) if is_check_violation(error.code) || [1366, 1406, 3988].contains(&error.code) => false,
        Err(error) => panic!("{insert}: {error}"),
    }
}

/// The valid value with each character of ASCII and some others at its start, in its middle and at its end, and values near the limits.
fn variants(valid: &str) -> Vec<String> {
    let letters = ('\0'..='\u{7f}').chain("\u{80}\u{85}\u{9f}\u{a0}ö\u{17f}\u{212a}\u{200b}\u{2028}\u{2029}\u{3000}😀".chars());
    let head = &valid[..valid.len() - 1];
    let tail = &valid[1..];
    let mut all: Vec<String> = letters.flat_map(|one| [format!("{one}{tail}"), format!("{head}{one}"), format!("{head}{one}b")]).collect();
    all.extend(["", " ", ".", "..", "...", ". ", "a", "\u{200b}", "a \u{85}", "a \u{2028}", "a\r\n", "ö\n"].map(str::to_owned));
    all.extend([valid.to_owned(), format!("{valid}\n"), format!("{valid} "), valid.to_uppercase(), valid.replace('_', "x")]);
    all.extend([64, 65, 128, 129, 255, 256].map(|length| "a".repeat(length)));
    all
}

/// The variants that each column accepts.
async fn accepted(url: &str) -> BTreeSet<(&'static str, &'static str, String)> {
    let mut session = connect(url).await;
    session.query_drop("SET autocommit = 0, NAMES utf8mb4").await.expect("set");
    let mut accepted = BTreeSet::new();
    for (table, column, valid) in COLUMNS {
        for value in variants(valid) {
            let bytes: String = value.bytes().map(|byte| format!("{byte:02x}")).collect();
            if accepts(&mut session, &insert(table, &[(column, &format!("CONVERT(X'{bytes}' USING utf8mb4)"))])).await {
                accepted.insert((table, column, value));
            }
        }
        assert!(accepted.contains(&(table, column, valid.to_owned())), "{table}.{column} refuses {valid}");
    }
    accepted
}

/// The tables that refuse a valid row, after a session with NO_BACKSLASH_ESCAPES has opened them first.
async fn refusing(url: &str) -> Vec<&'static str> {
    let mut other = connect(url).await;
    let mut ours = connect(url).await;
    other.query_drop("SET sql_mode = 'NO_BACKSLASH_ESCAPES'").await.expect("set");
    ours.query_drop("SET autocommit = 0").await.expect("set");
    let mut refusing = Vec::new();
    for table in TABLES {
        // The server keeps several instances of an open table, and chooses one by the number of the connection.
        let mut is_refused = false;
        other.query_drop(format!("FLUSH TABLES {table}")).await.expect("closed");
        other.query_drop(format!("SELECT * FROM {table}")).await.expect("opened");
        other.query_drop("SET sql_mode = DEFAULT, autocommit = 0").await.expect("set");
        for session in [&mut other, &mut ours] {
            is_refused |= !accepts(session, &insert(table, &[])).await;
        }
        other.query_drop(format!("SET sql_mode = 'NO_BACKSLASH_ESCAPES', autocommit = 1; FLUSH TABLES {table}")).await.expect("closed");
        refusing.extend(is_refused.then_some(table));
    }
    refusing
}

#[tokio::test]
async fn no_table_has_a_backslash_in_its_definition() {
    let world = World::empty().await;
    let mut session = world.session().await;
    let mut checks = 0;
    for (table, _) in session.query::<(String, String), _>("SHOW FULL TABLES WHERE table_type = 'BASE TABLE'").await.expect("the tables") {
        let (_, definition): (String, String) =
            session.query_first(format!("SHOW CREATE TABLE {table}")).await.expect("shown").expect("one");
        assert!(!definition.contains('\\'), "NO_BACKSLASH_ESCAPES would change the meaning of {definition}");
        checks += definition.matches(" CHECK ").count();
    }
    assert!(checks > 40, "the search finds only {checks} CHECKs");
}
