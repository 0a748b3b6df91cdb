//! Finds the grants whose target was renamed after their admission, and which the rules of the new name do not allow.

use model::decide::render::{Expelled, Members};
use model::ids::{OperationId, PartitionKey, TargetKey};
use model::rules::{FILE, Rules};
use model::state::Action;
use shared::StoreError;
use shared::read::access::renames;
use shared::read::rules::{self, RenamedGrant};
use shared::store::Store;

use super::{EffectError, Relay};
use crate::contents::{file_ids, texts};
use crate::forge::{At, PathQuery};

const NOT_ALLOWED: &str = "renamed_target_refused";

pub(super) async fn refused(relay: &Relay, at: At<'_>, partition: &PartitionKey, members: &Members) -> Result<Vec<Expelled>, EffectError> {
    let grants: Vec<&OperationId> = members.iter().filter(|(_, change)| change.as_grant().is_some()).map(|(id, _)| id).collect();
    let renamed = if grants.is_empty() { Vec::new() } else { rules::renamed_grants(&relay.store, &grants).await? };
    if renamed.is_empty() {
        return Ok(Vec::new());
    }
    let Some(stored) = rules::rule_sets(&relay.store).await?.into_iter().find(|set| set.partition == *partition) else {
        return Ok(Vec::new());
    };

    // The commit that renames a file often corrects the rules, too. The stored rules may not have that yet.
    let newest = rules_at(at).await?;
    let present = newest.as_ref().unwrap_or(&stored.rules);

    let mut expelled = Vec::new();
    for grant in renamed {
        if let Some(why) = objection(present, &grant) {
            let reason = format!("{} was renamed to {}, and {why}; ask again for the new name", grant.first_target, grant.target);
            expelled.push(Expelled { operation: grant.operation, code: NOT_ALLOWED, reason });
        }
    }
    Ok(expelled)
}

/// Tells the new name to each rejected request that was sent for the old one.
pub(super) async fn add_new_names(store: &Store, members: &Members, expelled: &mut [Expelled]) -> Result<(), StoreError> {
    for rejected in expelled {
        let member = members.iter().find(|(operation, _)| *operation == rejected.operation);
        let Some(purpose) = member.and_then(|(_, change)| change.purpose()) else { continue };
        let target = TargetKey::parse(purpose.access.target.as_str())?;
        if let Some(rename) = renames::in_words(store, &target).await? {
            rejected.reason = format!("{rename}; {}", rejected.reason);
        }
    }
    Ok(())
}

/// `None`: the commit has no valid rules file.
async fn rules_at(at: At<'_>) -> Result<Option<Rules>, EffectError> {
    let found = file_ids(at, &[PathQuery { path: FILE.to_owned(), hash: false }]).await?;
    let text = texts(at, &Vec::from_iter(found)).await?.pop().and_then(Result::ok);
    Ok(text.and_then(|text| Rules::parse(&text).ok()))
}

/// Muster does not keep the caller's token. So only the rule that has allowed the grant can allow it for the new name.
fn objection(rules: &Rules, grant: &RenamedGrant) -> Option<String> {
    let cleared = &grant.clearance;
    for rule in &rules.rules {
        if !rule.actions.contains(&Action::Grant) || !rule.has_target(&grant.target) {
            continue;
        }

        let is_own = rule.name == cleared.rule;
        let is_first_to_decide = !rule.has_target(&grant.first_target) && rule.break_glass == cleared.is_break_glass;
        if (is_own || is_first_to_decide) && usize::from(rule.needed()) > cleared.approvers.len() {
            return Some(format!("the rule {} needs more approvals there", rule.name));
        }
        if is_own {
            return None;
        }
    }
    Some(format!("the rule {} is not for that target", cleared.rule))
}
