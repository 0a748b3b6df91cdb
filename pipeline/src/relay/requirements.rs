//! Finds the grants that would add, by `requires`, an access which the rules or the database do not allow.

use model::decide::claim::render::{Expelled, Members, REQUIREMENT_REFUSED};
use model::ids::SubjectId;
use model::rules::Pattern;
use shared::StoreError;
use shared::read::access::accesses;
use shared::read::{rules, spellings, targets};
use shared::store::Store;

/// `learnt`: the rendered changes. An older grant never brings back an access that a newer revoke has ended.
pub(super) async fn refused(store: &Store, learnt: &Members) -> Result<Vec<Expelled>, StoreError> {
    let mut expelled = Vec::new();
    for (operation, change) in learnt {
        let Some(purpose) = change.purpose() else { continue };
        for required in change.implied().iter().filter(|implied| implied.granted.is_some()) {
            let subject = SubjectId::parse(purpose.access.subject.as_str())?;
            let target = spellings::target(store, &required.target).await?;
            let clearance = rules::clearances(store, &[operation]).await?.pop();
            let why = if clearance.is_some_and(|(_, cleared)| !Pattern::any_name(&cleared.requires, target.as_str())) {
                "the rule that allowed this grant does not list that target in \"requires\""
            } else if accesses::revoked_since(store, &subject, &target, operation).await?.is_some() {
                "a newer request has revoked that access"
            } else if targets::target(store, &target).await?.is_some_and(|target| target.closed_at.is_some()) {
                "that target is closed"
            } else {
                continue;
            };
            let reason = format!("the person must also have {target}, but {why}");
            expelled.push(Expelled { operation: operation.clone(), code: REQUIREMENT_REFUSED, reason });
            break;
        }
    }
    Ok(expelled)
}
