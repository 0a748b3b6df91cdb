//! Shows in seconds what takes a real server minutes or months. Muster has no setting for that, so this changes times in the demo's database.

use std::time::Duration;

use anyhow::Result;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts};
use tokio::task::JoinSet;

/// The rule of this target in `files.yaml` asks for a review after 90 days. The story has adopted these accesses.
const AGE_ACCESSES: &str = "UPDATE binding JOIN operation ON operation.operation_id = binding.granted_by_operation_id \
    JOIN binding_history history ON history.subject_id = binding.subject_id AND history.target_key = binding.target_key \
    SET binding.created_at = binding.created_at - INTERVAL 91 DAY, operation.created_at = operation.created_at - INTERVAL 91 DAY, \
        operation.settled_at = operation.settled_at - INTERVAL 91 DAY, history.at = history.at - INTERVAL 91 DAY \
    WHERE binding.target_key = 'billing-db' AND binding.subject_id IN ('bob@example.com', 'dana@example.com', 'hana@example.com')";

/// Muster pauses between two looks at the apply job, to spare a forge's rate limit. The demo's forge has none.
const END_PAUSES: &str = "UPDATE apply_look SET pause_s = 0";
const END_PAUSES_EVERY: Duration = Duration::from_secs(1);

/// Makes the reviews of some adopted accesses due.
pub async fn make_reviews_due(database: &Opts) -> Result<()> {
    run(database, AGE_ACCESSES).await
}

/// Lets each sweep read the results of the apply job, until the returned task is dropped.
#[must_use]
pub fn end_pauses(database: Opts) -> JoinSet<()> {
    let mut task = JoinSet::new();
    task.spawn(async move {
        loop {
            if let Err(error) = run(&database, END_PAUSES).await {
                tracing::debug!("the demo could not end the pauses: {error:#}");
            }
            tokio::time::sleep(END_PAUSES_EVERY).await;
        }
    });
    task
}

async fn run(database: &Opts, statement: &str) -> Result<()> {
    let mut connection = Conn::new(database.clone()).await?;
    connection.query_drop("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED").await?;
    connection.query_drop(statement).await?;
    Ok(connection.disconnect().await?)
}
