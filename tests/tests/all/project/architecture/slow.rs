//! Runs the transactions, and compares their transitions with the table.

use super::*;

/// Visits every state that the transactions can reach for one access, and runs every transaction in it. No transaction
/// may make a transition that is not in the table. Each transition in the table must be made by the named transaction,
/// through the named statement.
#[tokio::test]
async fn the_transactions_make_the_transitions_of_the_table_and_no_other() {
    let seen: Transitions = explore::all_transitions().await;
    if is_accepting() {
        return assert_reviewed(document::FILE, |text| accept::accepted(text, &seen));
    }
    let table = table();
    let written: BTreeSet<Edge> = table.iter().map(edge).collect();
    assert_eq!(written.len(), table.len(), "a row of the table is there twice");
    let made: BTreeSet<Edge> = seen.keys().cloned().collect();
    let undocumented: Vec<_> = made.difference(&written).collect();
    let unmade: Vec<_> = written.difference(&made).collect();
    assert!(undocumented.is_empty(), "made by a transaction, and missing in TRANSITIONS.md: {undocumented:#?}");
    assert!(unmade.is_empty(), "in TRANSITIONS.md, and made by no transaction: {unmade:#?}");
    for row in &table {
        let statements = &seen[&edge(row)];
        assert!(statements.contains(&row.statement), "{row:?} was made by {statements:#?}");
    }
}
