//! The doctor's checks of the rules: they are on where people sign in, current, possible to meet, and protected by the fence.

use api::ops::checks::Check;
use model::ids::PartitionKey;
use model::rules::{FILE, gitea_warnings};
use shared::StoreError;
use shared::read::operate::doctor::fence::{ADD_FENCE, is_fenced};
use shared::read::partitions::partitions;
use shared::read::rules::rule_sets;
use shared::read::siblings;
use shared::read::sweep::rules_files::{RulesFile, rules_files};
use shared::store::Store;

use crate::settings::rules::unmet_on_branch;

pub async fn examine(store: &Store, has_sign_in: bool) -> Result<Vec<Check>, StoreError> {
    let files = rules_files(store).await?;
    let mut checks: Vec<Check> = files.iter().map(judge).collect();
    checks.extend(unmet_rules(store).await?);
    if !files.is_empty() {
        let problem = "the database has no fence, so an older version of Muster would admit requests without checking the rules";
        checks.push(if is_fenced(store).await? {
            Check::passed("schema.fence")
        } else {
            Check::failed("schema.fence", problem, ADD_FENCE)
        });
    }
    if has_sign_in {
        let open = partitions(store).await?.into_iter().filter(|one| one.closed_at.is_none()).map(|one| one.key);
        checks.extend(open.filter(|key| files.iter().all(|file| file.partition != *key)).map(|key| without_rules(&key)));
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

fn without_rules(partition: &PartitionKey) -> Check {
    Check::warning(
        format!("rules.{partition}"),
        "the partition has no rules, so each person who can sign in may grant and revoke every access",
        format!("commit {FILE} to the target branch, and run `muster rules on --partition {partition}`"),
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
