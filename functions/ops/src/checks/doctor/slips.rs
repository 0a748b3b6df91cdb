//! The doctor's search for slips in the rules and places that are in force. A slip leaves open what its pattern should close.

use std::time::Instant;

use api::ops::checks::Check;
use model::rules::FILE;
use model::rules::stored::RuleSet;
use model::slips::in_places;
use pipeline::forge::{Forge, ForgeResult, ProjectRef};
use pipeline::relay::Relay;
use pipeline::rules_file::{self, RulesOnBranch};
use shared::StoreError;
use shared::read::partitions::{Partition, partitions};
use shared::read::rules::rule_sets;
use shared::read::siblings;

use super::persons::first_of;

pub(super) async fn examine(relay: &Relay, until: Instant) -> Result<Vec<Check>, StoreError> {
    let mut open = partitions(&relay.store).await?;
    open.retain(|one| one.closed_at.is_none());
    let mut checks: Vec<Check> = open.iter().filter_map(of_places).collect();

    // The partitions of a branch share their rules, so only the first one reports them.
    let mut examined = Vec::new();
    for set in rule_sets(&relay.store).await? {
        let Some(partition) = open.iter().find(|one| one.key == set.partition) else { continue };
        if set.is_awaited() || examined.contains(&set.partition) {
            continue;
        }
        let keys = siblings::keys(&relay.store, &set.partition).await?;
        let branch = open.iter().filter(|one| keys.contains(&one.key));
        let paths_of_places: Vec<String> = branch.flat_map(|one| one.settings.places().all_patterns()).collect();
        examined.extend(keys);

        let search = Box::pin(of_rules(&*relay.forge, partition, &set, &paths_of_places));
        checks.extend(match tokio::time::timeout_at(until.into(), search).await {
            Ok(Ok(found)) => found,
            Ok(Err(error)) => vec![unseen(partition, &error.to_string())],
            Err(_) => vec![unseen(partition, "the time limit has passed")],
        });
    }
    Ok(checks)
}

fn name(partition: &Partition) -> String {
    format!("patterns.{}", partition.key)
}

fn unseen(partition: &Partition, cause: &str) -> Check {
    let problem = format!("Muster has not compared the rules with the files: {cause}");
    Check::unseen(name(partition), problem, "run `muster rules check` in a checkout")
}

fn of_places(partition: &Partition) -> Option<Check> {
    let slips = in_places(&partition.settings.listing.as_ref()?.written);
    if slips.is_empty() {
        return None;
    }
    let todo = format!("correct the places, and store them with `muster partition set {} --places FILE -m REASON`", partition.key);
    Some(Check::failed(name(partition), format!("the places have a slip: {}", first_of(&slips)), todo))
}

async fn of_rules(forge: &dyn Forge, partition: &Partition, set: &RuleSet, paths_of_places: &[String]) -> ForgeResult<Vec<Check>> {
    let project = ProjectRef::of(&partition.settings);
    let head = forge.target_head(&project).await?;

    // A sweep does not parse a file again while it has the stored content. A problem that a sweep has found has its own check.
    if set.problem.is_none()
        && let RulesOnBranch::Unusable(problems) = rules_file::read(project.at(forge, &head), None).await?
    {
        let problem = format!("the stored rules stay in force, but {FILE} is not valid: {}", first_of(&problems));
        let todo = format!("correct {FILE} on the target branch; `muster rules check` validates it");
        return Ok(vec![Check::failed(name(partition), problem, todo)]);
    }

    let todo = format!("correct or remove this pattern in {FILE} on the target branch");
    let missed = rules_file::missed(project.at(forge, &head), &set.rules, paths_of_places).await?;
    let sentences = missed.into_iter().map(|missed| missed.sentence).chain(set.missed_targets());
    Ok(sentences.map(|sentence| Check::failed(name(partition), sentence, &todo)).collect())
}
