//! plan: shows the requests that the next round would claim, and their changes on the target branch. Writes nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use api::ops::orders;
use api::ops::rounds::{PlanAnswer, PlanView, PlannedChanges, PlannedFiles, PlannedRejection, PlannedRequest};
use model::decide::claim::claim_set::Candidate;
use model::decide::claim::render::{Expelled, Members, Rendered};
use model::decide::claim::words::{asked, words};
use model::decide::values::secrets::SecretFiles;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::request::Change;
use model::secrets::Audience;
use pipeline::forge::ProjectRef;
use pipeline::relay::{Draft, DraftScope, EffectError, Relay};
use shared::read::claim::changes;
use shared::read::claim::plan::{Plan, plan};
use shared::read::operate::status::waiting_in;
use shared::read::partitions::unknown_partition;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};

/// Time for all calls to the forge together.
const FORGE_LIMIT: Duration = Duration::from_secs(20);

pub async fn show(relay: &Relay, event: Event) -> Answered {
    let order: orders::Plan = event.read()?;
    let key = valid("partition", PartitionKey::parse(order.partition))?;
    let plan = plan(&relay.store, &key).await?.ok_or_else(|| Halt::refused(unknown_partition(&key)))?;
    let chosen: Vec<&OperationId> = plan.seen.chosen.members.iter().map(|one| &one.operation).collect();
    let members = changes::changes(&relay.store, &chosen).await?;
    // A round does not read all waiting requests: if holds wait, it reads only them.
    let waiting = waiting_in(&relay.store, key.as_str()).await?;
    let changes = match tokio::time::timeout(FORGE_LIMIT, changes(relay, &plan, members.clone())).await {
        Ok(Ok(changes)) => changes,
        Ok(Err(EffectError::Store(error))) => return Err(error.into()),
        Ok(Err(EffectError::Forge(error))) => Some(PlannedChanges::Unknown { unknown: error.to_string() }),
        Err(_) => {
            Some(PlannedChanges::Unknown { unknown: format!("the forge did not answer within {} s; ask again", FORGE_LIMIT.as_secs()) })
        }
    };
    Ok(OpsAnswer::done(&PlanAnswer { plan: shown(&plan, waiting, &members, changes) }))
}

fn shown(plan: &Plan, waiting: usize, members: &Members, changes: Option<PlannedChanges>) -> PlanView {
    let changes_of: BTreeMap<&OperationId, &Change> = members.iter().map(|(operation, change)| (operation, change)).collect();
    let row = |one: &Candidate| {
        let change = changes_of.get(&one.operation);
        PlannedRequest {
            operation_id: one.operation.to_string(),
            files: change.map(|change| change.writes().paths().len()),
            changes: asked(change.copied(), &plan.partition.settings.secrets),
            bytes: one.bytes,
            waited_s: one.waited_s,
        }
    };
    PlanView {
        partition: plan.partition.key.to_string(),
        outcome: outcome(plan).to_owned(),
        frozen: plan.frozen.clone(),
        batch_id: plan.holder,
        suspect_of: plan.seen.chosen.suspect_of.map(BatchId),
        // A round can claim requests between the two reads.
        waiting: waiting.max(plan.seen.candidates.len()),
        bytes: plan.seen.chosen.members.iter().map(|one| one.bytes).sum(),
        members: plan.seen.chosen.members.iter().map(row).collect(),
        changes,
    }
}

/// The outcome that a scheduled round would return now.
fn outcome(plan: &Plan) -> &'static str {
    if plan.partition.pause_in_force().is_some() && !plan.passes {
        "paused"
    } else if plan.holder.is_some() {
        "slot_occupied"
    } else if plan.seen.chosen.members.is_empty() {
        "nothing_to_claim"
    } else if !plan.passes {
        "paused"
    } else if plan.is_held_back {
        "held_back"
    } else {
        "would_claim"
    }
}

/// Renders the members on the current target branch.
async fn changes(relay: &Relay, plan: &Plan, mut members: Members) -> Result<Option<PlannedChanges>, EffectError> {
    if members.is_empty() {
        return Ok(None);
    }
    let settings = &plan.partition.settings;
    let project = ProjectRef::of(settings);
    let start_sha = relay.forge.target_head(&project).await?;
    let places = settings.places();
    let scope = DraftScope {
        batch: None,
        partition: &plan.partition.key,
        project: &project,
        places: &places,
        allowed_prefixes: &settings.allowed_prefixes,
        secrets: &settings.secrets,
        gives_up: false,
    };
    let Draft { base, rendered, .. } = Box::pin(relay.draft(&scope, &start_sha, &mut members)).await?;
    let secrets = SecretFiles::of_batch(&members, &base, &rendered.files, &settings.secrets).read_by(Audience::Trusted);
    Ok(Some(PlannedChanges::Rendered(summary(start_sha, &rendered, &secrets))))
}

fn summary(start_sha: String, rendered: &Rendered, secrets: &SecretFiles) -> PlannedFiles {
    let paths = |wanted: fn(bool, bool) -> bool| -> Vec<String> {
        let those = rendered.files.iter().filter(|file| wanted(file.content.is_some(), file.exists));
        those.map(|file| file.path.clone()).collect()
    };
    let rejection = |one: &Expelled| PlannedRejection {
        operation_id: one.operation.to_string(),
        code: one.code.to_owned(),
        reason: one.reason.clone(),
    };
    PlannedFiles {
        start_sha,
        created: paths(|is_written, exists| is_written && !exists),
        updated: paths(|is_written, exists| is_written && exists),
        deleted: paths(|is_written, _| !is_written),
        words: words(&rendered.files, secrets),
        rejected: rendered.expelled.iter().map(rejection).collect(),
    }
}
