//! Finds checks that stop merges although nobody has named them.

use api::ops::checks::Check;
use model::state::BatchStatus;
use pipeline::ci::has_ci;
use pipeline::forge::{CheckResult, Forge, ForgeResult, ProjectRef};
use pipeline::relay::Relay;
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::settle::batches::batches;
use shared::read::view::Page;

use super::PREFLIGHT_LIMIT;

/// It finds nothing if the forge does not answer. The preflight reports that.
pub(super) async fn check(relay: &Relay, partition: &Partition) -> Result<Option<Check>, StoreError> {
    let project = ProjectRef::of(&partition.settings);
    if project.ignores_checks() {
        return Ok(None);
    }

    let last = batches(&relay.store, Some(&partition.key), Some(BatchStatus::Succeeded), &Page { after: None, limit: 1 }).await?;
    let merged_head = last.items.first().and_then(|batch| batch.head_sha.as_deref());
    let found = tokio::time::timeout(PREFLIGHT_LIMIT, on_forge(&*relay.forge, partition, &project, merged_head)).await;
    Ok(found.ok().and_then(Result::ok).flatten())
}

async fn on_forge(forge: &dyn Forge, partition: &Partition, project: &ProjectRef, merged_head: Option<&str>) -> ForgeResult<Option<Check>> {
    let name = format!("forge.{}", partition.key);
    let set = format!("muster partition set {} -m REASON", partition.key);
    let declare = format!("To merge also over a red check, run `{set} --no-checks`");

    // Where the forge merges, the whole pipeline decides.
    if let Some(head) = merged_head
        && !forge.has_auto_merge()
        && let Some(red) = forge.branch_checks(project, head).await?.iter().find(|check| check.result == CheckResult::Failed)
    {
        let risk = format!("the check {} is red in the last merged batch, and a red check stops a merge", red.name);
        return Ok(Some(Check::warning(name, risk, format!("repair or remove that check. {declare}"))));
    }

    if project.expects_no_ci() && has_ci(project.at(forge, &forge.target_head(project).await?)).await? {
        let risk = "the partition was set up without a CI, but the repository has one; a batch waits only a minute for its first check";
        let todo = format!("let the forge require the checks, and run `{set} --set required_checks=null`. {declare}");
        return Ok(Some(Check::warning(name, risk, todo)));
    }
    Ok(None)
}
