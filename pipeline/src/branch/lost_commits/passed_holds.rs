//! Finds the holds whose values a lost commit of Muster has changed, or held again.
//!
//! Git does not say whether a person has released such a hold. So it stays in force, and an operator decides.

use std::collections::BTreeSet;

use deploys::recording::in_base;
use model::decide::values::Kept;
use model::decide::values::order::Stage;
use model::ids::OperationId;
use shared::read::marks;
use shared::read::partitions::Partition;

use super::LostCommit;
use crate::branch::Moved;
use crate::past::Contents;
use crate::relay::{EffectError, Relay};

pub(super) async fn find(
    relay: &Relay,
    step: &Moved<'_>,
    partitions: &[Partition],
    paths: &BTreeSet<&str>,
    lost: &LostCommit<'_>,
) -> Result<BTreeSet<OperationId>, EffectError> {
    let mut passed = BTreeSet::new();
    let Some(own) = &lost.own else { return Ok(passed) };
    let Some(partition) = partitions.iter().find(|partition| partition.key == own.partition) else { return Ok(passed) };
    let places = partition.settings.places();

    let mut holds = marks::of_paths(&relay.store, paths).await?;
    // Grants and revokes ignore holds.
    holds.retain(|hold| {
        hold.holds && hold.stage() == Stage::Landed && hold.partition_key == own.partition && !places.is_source(&hold.path, None)
    });
    if holds.is_empty() {
        return Ok(passed);
    }

    let mut contents = Contents::new(&*relay.forge, step.project);
    let held: Vec<String> = holds.iter().map(|hold| hold.path.clone()).collect();
    contents.read_texts(lost.before, &held).await?;
    contents.read_texts(step.head, &held).await?;
    for hold in holds {
        let is_changed = hold.places.as_ref().is_none_or(|keys| {
            let read = |commit: &str| {
                in_base(&places, &contents.as_base(commit, &hold.path), &hold.path, &Vec::from_iter(keys), &partition.settings.secrets)
            };
            let is_key = |place: &edits::Edit| place.action == edits::Action::Unset;
            let mut sides = keys.iter().zip(read(lost.before).into_iter().zip(read(step.head)));
            sides.any(|(place, (old, new))| is_key(place) && old != Kept::Unknown && new != Kept::Unknown && old != new)
        });
        if is_changed || hold.each_place().any(|place| own.restrictions.change_of(&hold.path, place).is_some()) {
            passed.insert(hold.operation_id);
        }
    }
    Ok(passed)
}
