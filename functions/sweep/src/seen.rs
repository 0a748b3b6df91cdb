//! Logs waiting, running and late work. CloudWatch makes metrics from these lines.

use std::time::{Duration, Instant};

use api::ActiveBatch;
use pipeline::forge::Forge;
use shared::StoreError;
use shared::read::operate::status::status;
use shared::read::sweep::rules_files::rules_files;
use shared::store::Store;

/// A failing batch is withdrawn and checked each minute. If it has not ended after this long, it needs a person.
const FAILING_S_MAX: u64 = 30 * 60;
/// The limit is short, because the next sweep can also read the expiry of our token.
const FORGE_LIMIT: Duration = Duration::from_secs(5);

/// Logs one `partition_seen` for each partition, and one `outbox_seen`. Ages are seconds, and 0 if nothing waits or runs.
pub(crate) async fn tell(store: &Store) -> Result<(), StoreError> {
    let seen = status(store).await?;
    for partition in &seen.partitions {
        let behind = seen.behind.iter().find(|behind| behind.partition == partition.partition);
        tracing::info!(
            event = "partition_seen",
            partition = partition.partition,
            waiting = partition.waiting,
            oldest_waiting_s = partition.longest_wait_s,
            oldest_active_s = partition.active_batch.as_ref().map_or(0, |batch| batch.age_s),
            blocked = u64::from(partition.active_batch.as_ref().is_some_and(ActiveBatch::is_blocked)),
            not_applied = partition.not_applied.map_or(0, |backlog| backlog.failed + backlog.not_confirmed),
            oldest_not_applied_s = partition.not_applied.map_or(0, |backlog| backlog.oldest_age_s),
            behind_s = behind.map_or(0, |behind| behind.age_s),
            paused = partition.paused.is_some(),
            frozen = partition.frozen.is_some(),
        );
        if let Some(batch) = &partition.active_batch {
            tracing::info!(event = "batch_seen", partition = partition.partition, batch = %batch.batch_id, step = batch.step.name(), step_age_s = batch.progress_age_s);
        }
        if let Some(batch) = &partition.active_batch
            && let Some(code) = &batch.fail_code
            && batch.progress_age_s > FAILING_S_MAX
        {
            tracing::error!(event = "alarm", alarm = "failing_too_long", batch = %batch.batch_id, code, failing_s = batch.progress_age_s);
        }
    }
    let outbox = seen.outbox;
    tracing::info!(
        event = "outbox_seen",
        undelivered = outbox.undelivered,
        overdue = outbox.overdue,
        lag_s = outbox.lag_s,
        given_up = outbox.given_up
    );
    super::apply::tell_of_revokes(store).await?;
    super::branches::tell_of_lost_revokes(store).await?;
    tell_of_rules(store).await
}

/// Raises an alarm for rules that may differ from their file, well before the grants of their partition stop.
async fn tell_of_rules(store: &Store) -> Result<(), StoreError> {
    for file in rules_files(store).await?.iter().filter(|file| !file.is_awaited()) {
        let partition = file.partition.as_str();
        let unconfirmed_s = file.unconfirmed_s;
        if file.problem.is_some() {
            tracing::error!(event = "alarm", alarm = "rules_file_not_used", partition, unconfirmed_s);
        } else if file.is_overdue() {
            tracing::error!(event = "alarm", alarm = "rules_unconfirmed", partition, unconfirmed_s);
        }
    }
    Ok(())
}

/// Logs one `token_seen`, if there is time and the token expires; 0 days after it has expired.
pub(crate) async fn tell_of_token(forge: &dyn Forge, stop_at: Instant) {
    let left = stop_at.saturating_duration_since(Instant::now()).min(FORGE_LIMIT);
    match tokio::time::timeout(left, forge.token_term()).await {
        Ok(Ok(term)) => {
            if let Some(days_left) = term.days_left {
                tracing::info!(event = "token_seen", days_left = days_left.max(0));
            }
        }
        Ok(Err(error)) => tracing::warn!(event = "token_not_seen", %error),
        Err(_) => tracing::warn!(event = "token_not_seen", error = "no answer in time"),
    }
}
