//! Records the entries that commits of others have added, changed, moved or removed.

mod authors;
mod pass;
mod pending;
mod postponed;
mod touched;

use model::moment::Moment;
use shared::read::access::comparisons;
use shared::read::access::recorded::Key;
use shared::read::partitions::Partition;
use shared::read::targets;
use shared::transactions::access::by_hand::Committed;
use shared::transactions::access::note_comparison::NoteComparison;

use self::pass::Pass;
use self::touched::Touched;
use super::lost_commits::LostCommit;
use super::{ChangedFile, Moved, partitions_of};
use crate::relay::{EffectError, Relay};
use crate::survey::{Only, Survey};

/// A second call for the same files records nothing.
pub(super) async fn record(relay: &Relay, moved: &Moved<'_>, partitions: &[Partition], files: &[ChangedFile]) -> Result<(), EffectError> {
    for partition in partitions {
        let touched = Touched::by_files(relay, moved, partition, partitions, files).await?;
        Pass::run(relay, moved, partition, &touched).await?;
    }
    Ok(())
}

/// Records what one commit has done, after a restore. `moved` has only that commit. Returns the accesses that an open request has kept from it.
pub(super) async fn record_lost(
    relay: &Relay,
    moved: &Moved<'_>,
    partitions: &[Partition],
    files: &[ChangedFile],
    lost: &LostCommit<'_>,
) -> Result<Vec<Key>, EffectError> {
    let mut postponed = Vec::new();
    for partition in partitions {
        let mut touched = Touched::by_files(relay, moved, partition, partitions, files).await?;
        // A grant that only sets an expiry changes no file.
        for expiry in lost.own.iter().filter(|own| own.partition == partition.key).flat_map(|own| &own.restrictions.expiries) {
            touched.add((expiry.target.clone(), Some(expiry.subject.clone())), Committed { commit: moved.head.to_owned(), author: None });
        }
        postponed.extend(Box::pin(Pass::run_for_lost(relay, moved, partition, &touched, lost)).await?);
    }
    Ok(postponed)
}

/// The changed files are unknown, so each target becomes due. What a branch has at its first read is no edit, and `adopt` records it.
pub(super) async fn record_all(relay: &Relay, moved: &Moved<'_>, partitions: &[Partition]) -> Result<(), EffectError> {
    if moved.from.is_none() {
        return Ok(());
    }
    // The stored targets need no forge, so they become due also if it fails.
    let mut result = Ok(());
    for partition in partitions {
        let places = partition.settings.places();
        let only = Only { prefixes: &partition.settings.allowed_prefixes, ..Only::default() };
        let mut all = match Survey::begin(moved.project.at(&*relay.forge, moved.head), &places, only).await {
            Ok(survey) => survey.targets(),
            Err(error) => {
                result = Err(EffectError::Forge(error));
                Default::default()
            }
        };
        all.extend(targets::all_of(&relay.store, &partition.key).await?);
        postponed::compare_later(&relay.store, partition, all, 0).await?;
    }
    result
}

/// Makes the comparisons that were due at `read_at`, before the forge was asked for the head.
pub(super) async fn record_due(relay: &Relay, moved: &Moved<'_>, read_at: Moment) -> Result<(), EffectError> {
    let store = &relay.store;
    let due = comparisons::due(store, &moved.project.path, &moved.project.target_branch, Some(read_at)).await?;
    if due.is_empty() {
        return Ok(());
    }

    let subjects = comparisons::subjects(store, &due).await?;
    for partition in partitions_of(store, moved.project).await? {
        let mut touched = Touched::default();
        for comparison in due.iter().filter(|comparison| comparison.partition_key == partition.key) {
            let target = &comparison.target_key;
            touched.add((target.clone(), None), Committed { commit: moved.head.to_owned(), author: None });
            if let (Some(person), Some(commit)) = (subjects.get(&comparison.operation_id), &comparison.commit_sha) {
                touched.note_commit(target, person, Committed { commit: commit.clone(), author: comparison.author.clone() });
            }
        }
        Pass::run(relay, moved, &partition, &touched).await?;
    }

    store.run(&NoteComparison::Made { comparisons: due, read_at: Some(read_at) }).await?;
    Ok(())
}
