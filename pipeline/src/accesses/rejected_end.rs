//! Looks at a target after a round has rejected the end of one of its accesses. A person's commit may be the cause, and then further
//! rejections must not take away the role that should return.

use std::collections::BTreeSet;

use model::ids::{OperationId, SubjectId, TargetKey};
use shared::read::access::comparisons::Comparison;
use shared::read::access::recorded;
use shared::read::{partitions, targets};
use shared::transactions::access::note_comparison::NoteComparison;

use super::{Difference, Finding, compare};
use crate::branch::follow;
use crate::forge::ProjectRef;
use crate::relay::{EffectError, Relay};
use crate::survey::{Known, Selection};

/// The persons whose entry is not as granted, cannot be read, or is in a missing file. The next read of the branch records the changed
/// entries.
///
/// # Errors
/// The database or the forge did not answer.
pub async fn edited_persons(relay: &Relay, target: &TargetKey) -> Result<BTreeSet<SubjectId>, EffectError> {
    let store = &relay.store;
    let Some(home) = targets::home(store, target).await? else { return Ok(BTreeSet::new()) };
    let Some(partition) = partitions::partition(store, &home).await?.filter(|one| one.closed_at.is_none()) else {
        return Ok(BTreeSet::new());
    };
    let project = ProjectRef::of(&partition.settings);
    let head = follow(relay, &project).await?;
    let places = partition.settings.places();
    let selected = BTreeSet::from([(target.clone(), None)]);
    let recorded = recorded::of_targets(store, std::slice::from_ref(target)).await?;
    let selection = Selection { places: &places, prefixes: &partition.settings.allowed_prefixes, selected: &selected, recorded: &recorded };
    let part = selection.read(project.at(&*relay.forge, &head), &Known::new()).await?;
    let mut findings = compare(store, &places, &part, recorded).await?;
    // An operator closes a target to say that its file does not come back.
    let is_open = targets::target(store, target).await?.is_some_and(|target| target.closed_at.is_none());
    let may_come_back = |finding: &Finding| finding.difference == Difference::Absent && finding.lacks_list && is_open;
    findings.retain(|finding| matches!(finding.difference, Difference::Changed | Difference::Hidden) || may_come_back(finding));
    if findings.iter().any(|one| one.difference == Difference::Changed) {
        store.run(&NoteComparison::Due { comparisons: vec![Comparison::of(OperationId::new(), home, target.clone())], delay_s: 0 }).await?;
    }
    Ok(findings.into_iter().map(|one| one.key.0).collect())
}
