//! The doctor's checks of the rules: they are on where people sign in, current, and possible to meet.

use std::collections::BTreeSet;

use api::ops::checks::Check;
use model::ids::{PartitionKey, Principal};
use model::rules::{FILE, gitea_warnings};
use model::state::Action;
use shared::StoreError;
use shared::read::admit::requests::{RequestFilter, requests};
use shared::read::partitions::partitions;
use shared::read::rules::rule_sets;
use shared::read::siblings;
use shared::read::sweep::rules_files::{RulesFile, rules_files};
use shared::read::view::Page;
use shared::store::Store;

use crate::settings::rules::unmet_on_branch;

/// The requests among which the doctor looks for grants.
const NEWEST_REQUESTS: u32 = 200;

pub async fn examine(store: &Store, has_sign_in: bool) -> Result<Vec<Check>, StoreError> {
    let files = rules_files(store).await?;
    let mut checks: Vec<Check> = files.iter().map(judge).collect();
    checks.extend(unmet_rules(store).await?);
    let open = partitions(store).await?.into_iter().filter(|one| one.closed_at.is_none()).map(|one| one.key);
    for key in open.filter(|key| files.iter().all(|file| file.partition != *key)) {
        let senders = senders_of_grants(store, &key).await?;
        if has_sign_in || !files.is_empty() || !senders.is_empty() {
            checks.push(without_rules(&key, &senders));
        }
    }
    Ok(checks)
}

/// The partitions of a branch share their rules, so only the first one reports them.
async fn unmet_rules(store: &Store) -> Result<Vec<Check>, StoreError> {
    let mut checks = Vec::new();
    let mut examined = Vec::new();
    for set in rule_sets(store).await? {
        if set.is_awaited() || examined.contains(&set.partition) {
            continue;
        }
        examined.extend(siblings::keys(store, &set.partition).await?);
        for why in unmet_on_branch(store, &set.partition, &set.rules).await? {
            checks.push(Check::warning(format!("rules.{}", set.partition), why, format!("the rules are in {FILE} on the target branch")));
        }
    }
    Ok(checks)
}

/// Warns of these groups, and of those in the rules, if a user of Gitea can create them.
pub async fn open_groups(store: &Store, groups: &[String]) -> Result<Vec<Check>, StoreError> {
    let sets = rule_sets(store).await?;
    let warnings = gitea_warnings(groups.iter().map(String::as_str).chain(sets.iter().flat_map(|set| set.rules.groups())));
    Ok(warnings.into_iter().map(|risk| Check::warning("sign_in.groups", risk, format!("correct OPERATOR_VALUE or {FILE}"))).collect())
}

/// The callers who have sent the newest grants of the partition. Muster does not store whether they were operators.
async fn senders_of_grants(store: &Store, partition: &PartitionKey) -> Result<BTreeSet<String>, StoreError> {
    let filter = RequestFilter { without_adopted: true, ..RequestFilter::default() };
    let newest = requests(store, &filter, &Page { after: None, limit: NEWEST_REQUESTS }).await?.items;
    let grants = newest.into_iter().filter(|request| request.action == Action::Grant && request.partition == partition.as_str());
    let is_muster = |name: &str| name == Principal::muster().as_str() || name.starts_with("muster:");
    // The names of the server's own machine are those of operators.
    Ok(grants.map(|grant| grant.requested_by).filter(|name| !is_muster(name) && !name.ends_with("@localhost")).collect())
}

fn without_rules(partition: &PartitionKey, senders: &BTreeSet<String>) -> Check {
    let mut problem = "the partition has no rules, so each caller may change its values, and only operators grant and revoke".to_owned();
    if !senders.is_empty() {
        let names = Vec::from_iter(senders.iter().map(String::as_str)).join(", ");
        problem += &format!("; these callers have sent grants, and each one that is no operator needs a rule: {names}");
    }
    Check::warning(
        format!("rules.{partition}"),
        problem,
        format!("commit {FILE} to the target branch, and run `muster rules on --partition {partition} -m REASON`"),
    )
}

fn judge(file: &RulesFile) -> Check {
    let name = format!("rules.{}", file.partition);
    match &file.problem {
        problem if file.is_awaited() => Check::warning(
            name,
            format!("the partition accepts no request until it has rules: {}", problem.as_deref().unwrap_or("its branch is not read yet")),
            format!("commit {FILE} to the target branch; `muster setup --team` in its checkout writes one"),
        ),
        Some(problem) => Check::failed(
            name,
            format!("Muster keeps the last valid rules, and stops grants an hour after their last confirmation: {problem}"),
            format!("correct {FILE} on the target branch; `muster rules check` validates it"),
        ),
        None if file.is_overdue() => Check::failed(
            name,
            format!("Muster has not confirmed {FILE} for {} minutes, and stops grants after an hour", file.unconfirmed_s / 60),
            "check that sweeps run and that the forge answers",
        ),
        None => Check::passed(name),
    }
}
