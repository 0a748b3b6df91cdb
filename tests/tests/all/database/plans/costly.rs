//! These tests take too long for `make test`.

use super::*;

/// A plan calls `WHERE path > ''` a range, although it reads the whole table. So this test counts rows.
#[tokio::test]
async fn only_the_listed_statements_read_more_rows_behind_more_history() {
    const WHOLE_RANGE: &str = "SELECT COUNT(*) FROM request_path FORCE INDEX (PRIMARY) WHERE operation_id > ?";
    const ALL_PATHS: &str = "SELECT MAX(recorded_at) FROM value_change WHERE path > '' GROUP BY path";
    /// The smallest tables of the history grow by 50 rows.
    const MORE_ROWS: u64 = 45;
    let mut all = statements::all();
    all.retain(|one| !one.name.starts_with("audit.") && !one.sql.contains("information_schema") && !one.sql.contains(" VALUES ("));
    let texts: Vec<&str> = all.iter().map(|one| one.sql.as_str()).chain([WHOLE_RANGE, ALL_PATHS]).collect();
    let mut counts = Vec::new();
    for history in [HISTORY / 2, HISTORY] {
        let (state, mut session) = behind(history).await;
        counts.push(rows_of_first_pages(&mut session, &texts, &state.cast).await);
    }
    let grows = |at: usize| counts[1][at] >= counts[0][at] + MORE_ROWS;
    assert!(grows(all.len()) && grows(all.len() + 1), "the test must find a range that has all rows");
    let listed = reviewed(GROWING);
    let listed: Vec<&str> =
        listed.lines().filter(|line| !line.starts_with('#')).filter_map(|line| Some(line.split_once(": ")?.0)).collect();
    let mut wrong = String::new();
    for (at, statement) in all.iter().enumerate() {
        if grows(at) && !listed.contains(&statement.name.as_str()) {
            let _ = writeln!(wrong, "{} reads {} rows, and {} behind twice the history", statement.name, counts[0][at], counts[1][at]);
        }
    }
    for name in listed.iter().filter(|name| !all.iter().any(|one| one.name == **name)) {
        let _ = writeln!(wrong, "{name} is listed, but does not exist");
    }
    assert!(wrong.is_empty(), "{wrong}Give each statement a bound, or give the reason in {GROWING}");
}
