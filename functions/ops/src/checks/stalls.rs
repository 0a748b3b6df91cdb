//! The checks of `doctor` for work that does not continue without an operator, or is late.

use api::ops::checks::Check;
use api::waits::Wait;
use api::{ActiveBatch, Behind, PartitionStatus};
use model::codes;
use shared::read::operate::status::status;
use shared::read::operate::why;
use shared::read::settle::events;
use shared::{Store, StoreError, outbox};

/// One passed check for each partition without a problem, else one failed check for each problem.
pub async fn examine(store: &Store) -> Result<Vec<Check>, StoreError> {
    let status = status(store).await?;
    let mut checks: Vec<Check> = status.behind.iter().map(of_reading).collect();
    for partition in status.partitions {
        let name = format!("work.{}", partition.partition);
        let mut problems = Vec::new();
        if let Some(batch) = &partition.active_batch {
            problems.extend(of_batch(store, batch).await?);
        }
        problems.extend(of_revokes(&partition));
        if problems.is_empty() && partition.closed_at.is_none() {
            checks.push(Check::passed(&name));
        }
        checks.extend(problems.into_iter().map(|(problem, todo)| Check::failed(&name, problem, todo)));
    }
    if let Some(why) = events::refusal(store).await? {
        let todo = "repair the receiver, or correct its address and its key; Muster sends each event again for a day";
        checks.push(Check::warning("events", format!("events wait for a receiver: {why}"), todo));
    }
    Ok(checks)
}

fn of_reading(behind: &Behind) -> Check {
    let name = format!("reading.{}", behind.partition);
    if behind.age_s < Behind::LATE_S {
        return Check::warning(name, behind.to_string(), "wait; Muster reads the rest by itself");
    }
    Check::failed(
        name,
        behind.to_string(),
        "remove the cause on the forge, and Muster reads the rest by itself; see docs/RUNBOOK.md#branch-behind",
    )
}

/// The problem, and what to do.
async fn of_batch(store: &Store, batch: &ActiveBatch) -> Result<Option<(String, String)>, StoreError> {
    let id = batch.batch_id;
    Ok(match Wait::of_batch(batch) {
        Wait::Operator { .. } => {
            let cause = codes::with_code(batch.code.as_deref(), None).unwrap_or_default();
            let todo = format!("read `muster why {id}`, which names the cause and the orders that end the block");
            Some((format!("batch {id} is BLOCKED: {cause}"), todo))
        }
        // A batch that fails because it could not be opened is still reported.
        Wait::Opening { .. } | Wait::Withdrawal if batch.cannot_open => {
            let opening = why::pending(store, id).await?.into_iter().filter(|effect| effect.kind == outbox::kind::OPEN_MERGE_REQUEST);
            let todo = "remove the cause on the forge; Muster tries again by itself";
            let problem = |error| format!("Muster cannot commit or open batch {id} on the forge: {error}");
            opening.filter_map(|effect| effect.last_error).next_back().map(|error| (problem(error), todo.to_owned()))
        }
        _ => None,
    })
}

fn of_revokes(partition: &PartitionStatus) -> Option<(String, String)> {
    let failed = partition.revokes.failed;
    let todo = "`muster list --status FAILED` shows them, and `muster why ID` the cause; remove it, and Muster tries them again; \
                one with the code round_died waits until you recover it";
    (failed > 0).then(|| (format!("FAILED revokes: {failed}; their accesses still exist"), todo.to_owned()))
}
