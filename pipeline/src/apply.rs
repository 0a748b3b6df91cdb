//! Finds out whether merged requests have taken effect, from the checks on the target branch.
//!
//! A round stores the files of its members. The sweep then looks at the checks of each partition with open requests. A look reads a few
//! commits, and each of its calls lengthens the pause before the next one. So a job that is broken for weeks costs few calls.

mod look;
mod schedule;

use std::collections::BTreeSet;
use std::time::Instant;

use deploys::recording;
use model::decide::claim::render::{Members, Rendered};
use model::decide::values::apply::expected_of;
use model::decide::values::changed::ValueChange;
use model::files::BaseFiles;
use model::ids::OperationId;
use model::state::{ApplyStatus, Trigger};
use shared::StoreError;
use shared::read::partitions::partition;
use shared::read::settle::batch::Batch;
use shared::read::values::apply::{self, Backlog};
use shared::read::values::{Branches, Present};
use shared::transactions::values::expect_apply::{ExpectApply, ExpectedMember};
use shared::transactions::values::record_apply::RecordApply;

use crate::relay::{EffectError, Relay};
use look::Look;

/// Stores the files of the members that a check applies. It runs before the batch's commit, so no merge can miss it.
pub(crate) async fn expect(
    relay: &Relay,
    batch: &Batch,
    members: &Members,
    base: &BaseFiles,
    rendered: &Rendered,
) -> Result<(), StoreError> {
    let entries = partition(&relay.store, &batch.partition).await?.map(|found| found.settings.apply_checks).unwrap_or_default();
    if entries.is_empty() {
        return Ok(());
    }

    let repeating = repeating_members(relay, batch, members, base, rendered).await?;
    let mut transaction = ExpectApply { batch: batch.id, members: Vec::new() };
    for (operation, expected, digest) in expected_of(&batch.layout.places(), members, base, rendered, &batch.secrets) {
        let Some(check) = expected.checks(&entries).pop_first() else { continue };

        // A job that runs again changes nothing, so no check reports on it. The checks of its first run count.
        let commit =
            if repeating.contains(&operation) { apply::commit_with_digest(&relay.store, &batch.partition, &digest).await? } else { None };
        transaction.members.push(ExpectedMember { operation, expected, digest, check, commit });
    }

    if transaction.members.is_empty() { Ok(()) } else { relay.store.run(&transaction).await }
}

/// The members that change nothing, and whose values are still those that a request has set.
///
/// If a person has brought an earlier value back, the checks of its first deploy say nothing about the present.
async fn repeating_members<'r>(
    relay: &Relay,
    batch: &Batch,
    members: &Members,
    base: &BaseFiles,
    rendered: &'r Rendered,
) -> Result<BTreeSet<&'r OperationId>, StoreError> {
    if rendered.idle.is_empty() {
        return Ok(BTreeSet::new());
    }

    let mut unchanged = recording::of_batch(&batch.layout.places(), members, base, rendered, &batch.secrets);
    unchanged.retain(ValueChange::changes_nothing);

    let keys: BTreeSet<(&str, &str)> = unchanged.iter().map(|change| (change.path.as_str(), change.key.as_str())).collect();
    let branches = Branches::read(&relay.store).await?;
    let present = Present::of_keys(&relay.store, &branches, &keys).await?;

    let is_set_by_request = |change: &ValueChange| {
        let newest = present.get(branches.of(&batch.partition), &change.path, &change.key);
        newest.is_some_and(|newest| newest.operation_id.is_some() && newest.new == change.new)
    };
    let repeats = |operation: &&OperationId| unchanged.iter().filter(|change| change.operation == **operation).all(is_set_by_request);
    Ok(rendered.idle.iter().map(|idle| &idle.operation).filter(repeats).collect())
}

/// Looks at the checks of a partition, if its pause is over. Returns the number of requests that have changed.
///
/// # Errors
/// The database did not answer, or contradicts itself. Without an answer of the forge, only the time limit is applied.
pub async fn look(relay: &Relay, backlog: &Backlog, until: Instant) -> Result<usize, StoreError> {
    let key = &backlog.partition_key;
    let last = apply::last_look(&relay.store, key).await?;
    let is_budget_low = relay.budget_forbids(Trigger::FollowUp).await?.is_some();
    if last.as_ref().is_some_and(|last| last.age_s < schedule::pause_s(last, backlog, is_budget_low)) {
        return Ok(0);
    }

    let Some(settings) = partition(&relay.store, key).await?.map(|found| found.settings) else { return Ok(0) };
    let limit_s = settings.limits.apply_limit_s;
    let rows = apply::open_rows(&relay.store, key, limit_s, schedule::page(backlog.count())).await?;
    let applied = apply::watched_rows(&relay.store, key, limit_s, schedule::page(backlog.watched)).await?;
    let progress = last.and_then(|last| serde_json::from_str(&last.progress).ok()).unwrap_or_default();

    let timely = relay.within(until);
    let forge = &*timely.forge;
    let calls_before = forge.calls();
    let mut look = Look::new(forge, &settings, rows, applied, progress);
    match Box::pin(look.read(&timely)).await {
        Ok(()) => {}
        Err(EffectError::Forge(error)) => tracing::warn!(event = "apply_checks_not_read", partition = %key, %error),
        Err(EffectError::Store(error)) => return Err(error),
    }

    let pause_s = schedule::pause_after(forge.calls().saturating_sub(calls_before));
    let progress = serde_json::json!(look.progress).to_string();
    let transaction = RecordApply { partition: key.clone(), requests: look.changes(), progress, pause_s };
    let changed = relay.store.run(&transaction).await?;
    tell_of_undone_revokes(relay, &transaction).await?;
    Ok(changed)
}

/// A replaced revoke is final, so it never becomes overdue. It raises its alarm once.
async fn tell_of_undone_revokes(relay: &Relay, recorded: &RecordApply) -> Result<(), StoreError> {
    let mut replaced = Vec::new();
    for judged in &recorded.requests {
        if judged.state.as_ref().is_some_and(|(verdict, _)| verdict.status == ApplyStatus::Replaced) {
            replaced.push(&judged.operation);
        }
    }

    let partition = recorded.partition.as_str();
    for operation in apply::undone_revokes(&relay.store, &replaced).await? {
        tracing::error!(event = "alarm", alarm = "revoke_not_applied", partition, %operation, revokes = 1);
    }
    Ok(())
}
