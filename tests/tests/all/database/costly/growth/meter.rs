//! Counts what the database does for a piece of work.

use shared::Store;

#[derive(Debug, Clone, Copy)]
pub struct Cost {
    pub rows: u64,
    pub statements: u64,
}

/// `work` must use this store, which has one connection.
pub async fn cost(store: &Store, work: impl Future) -> Cost {
    let connection = async || store.first::<u64>("SELECT CONNECTION_ID()", ()).await.expect("an id");
    let first = connection().await;
    let before = so_far(store).await;
    Box::pin(work).await;
    let after = so_far(store).await;
    assert_eq!(connection().await, first, "the counters belong to one connection");
    // One statement has read the counters.
    Cost { rows: after.rows - before.rows, statements: after.statements - before.statements - 1 }
}

async fn so_far(store: &Store) -> Cost {
    let sql = "SHOW SESSION STATUS WHERE Variable_name LIKE 'Handler_read%' OR Variable_name = 'Questions'";
    let counters = store.rows::<(String, u64)>(sql, ()).await.expect("the counters");
    let sum = |start: &str| counters.iter().filter(|(name, _)| name.starts_with(start)).map(|(_, count)| count).sum();
    Cost { rows: sum("Handler_read"), statements: sum("Questions") }
}
