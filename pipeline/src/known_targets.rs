//! Stores which targets the files of a partition have, so that an admission can refuse a mistyped one before an owner is asked.

use model::rules::stored::RuleSet;
use shared::StoreError;
use shared::read::partitions::{Partition, partitions};
use shared::read::rules::rule_sets;
use shared::store::Store;
use shared::transactions::sweep::note_targets::NoteTargets;

use crate::branch::stored_head;
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};
use crate::survey::{Only, Survey};

/// Each admission reads the list, so a longer one is not stored.
const LIST_BYTES_MAX: usize = 256 * 1024;

/// Reads the targets of each partition with approvals again, if its branch or its settings have changed.
///
/// # Errors
/// The database did not answer, or contradicts itself.
pub async fn refresh(relay: &Relay) -> Result<(), StoreError> {
    let sets = rule_sets(&relay.store).await?;
    for partition in partitions(&relay.store).await?.iter().filter(|partition| partition.closed_at.is_none()) {
        let Some(set) = sets.iter().find(|set| set.partition == partition.key) else { continue };
        // An old list could refuse a real target. Without a list, the round rejects a wrong one.
        let (source, targets) = match read(relay, partition, set).await {
            Err(EffectError::Store(error)) => return Err(error),
            read => read.unwrap_or_default(),
        };
        if source != set.targets_source {
            relay.store.run(&NoteTargets { partition: set.partition.clone(), read_version: set.version, source, targets }).await?;
        }
    }
    Ok(())
}

/// Drops the lists of these partitions, because they lack the new name of a target. The next sweep reads them again.
pub(crate) async fn forget(store: &Store, partitions: &[Partition]) -> Result<(), EffectError> {
    for set in rule_sets(store).await? {
        if set.targets_source.is_none() || partitions.iter().all(|partition| partition.key != set.partition) {
            continue;
        }
        if !store.run(&NoteTargets { partition: set.partition.clone(), read_version: set.version, source: None, targets: None }).await? {
            return Err(ForgeError::Busy { detail: format!("the rules of {} have changed during a rename", set.partition) }.into());
        }
    }
    Ok(())
}

/// The source and the list, as [`NoteTargets`] takes them.
async fn read(relay: &Relay, partition: &Partition, set: &RuleSet) -> Result<(Option<String>, Option<String>), EffectError> {
    let needs_approvals = set.rules.rules.iter().any(|rule| rule.needed() > 0);
    let listing = partition.settings.listing.as_ref().filter(|listing| needs_approvals && !listing.places.accepts_new_targets());
    let Some(listing) = listing else { return Ok((None, None)) };
    let project = ProjectRef::of(&partition.settings);
    let commit = stored_head(relay, &project).await?;
    let source = Some(format!("{commit} {}", partition.version));
    if source == set.targets_source {
        return Ok((source, None));
    }
    let only = Only { prefixes: &partition.settings.allowed_prefixes, ..Only::default() };
    let survey = Survey::begin(project.at(&*relay.forge, &commit), &listing.places, only).await?;
    let list = survey.possible_targets().map(|names| names.fold("\n".to_owned(), |list, name| list + name + "\n"));
    Ok((source, list.filter(|list| list.len() <= LIST_BYTES_MAX)))
}
