//! Compares some accesses with the target branch, for the audit and `doctor`.

use pipeline::accesses::{Finding, compare, compare_own_changes};
use pipeline::relay::{EffectError, Relay};
use pipeline::survey::{Known, Selection};
use shared::read::access::accesses;
use shared::read::access::recorded::{self, Key};

use crate::access::branch::Scope;

/// The findings for those of these accesses that are still in force.
pub async fn compared(relay: &Relay, scope: &Scope, keys: &[Key]) -> Result<Vec<Finding>, EffectError> {
    let store = &relay.store;
    let places = &scope.places;
    let selected = keys.iter().map(|(subject, target)| (target.clone(), Some(subject.clone()))).collect();
    let recorded = recorded::of_names(store, keys).await?;
    let project = scope.project();
    let head = relay.forge.target_head(&project).await?;
    let at = project.at(&*relay.forge, &head);
    let selection = Selection { places, prefixes: &scope.partition.settings.allowed_prefixes, selected: &selected, recorded: &recorded };
    let part = selection.read(at, &Known::new()).await?;
    let mut findings = compare(store, places, &part, recorded).await?;
    compare_own_changes(at, places, &mut findings).await?;
    // A request shows in its access before it changes a file.
    let now = accesses::states(store, keys.iter().map(|(subject, target)| (subject, target))).await?;
    findings.retain(|one| {
        one.recorded.as_ref().zip(now.get(&one.key)).is_some_and(|(read, now)| read.row.in_force && read.row.version == now.version)
    });
    Ok(findings)
}
