//! The locks of commands in a database with a history.

use super::*;

#[tokio::test]
async fn a_history_does_not_increase_the_number_of_locked_rows() {
    // One command of each transaction, except those that process the history: their work grows with it, up to the limit of a transaction.
    let mut transactions = BTreeSet::from(["purge", "purge_dated", "purge_contents"]);
    let commands: Vec<Command> = Command::ALL.iter().copied().filter(|command| transactions.insert(command.transaction_name())).collect();
    locks_no_more_behind(HISTORY, &commands).await;
}
