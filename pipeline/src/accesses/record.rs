//! Stores what a comparison has found: new and changed entries, absent ones, and targets with an empty list.

use std::collections::BTreeSet;

use model::ids::{OperationId, TargetKey};
use model::moment::Moment;
use model::state::HandChange;
use places::Places;
use shared::StoreError;
use shared::read::access::comparisons::Comparison;
use shared::read::access::recorded::Key;
use shared::read::partitions::{self, Partition};
use shared::read::persons::names_of;
use shared::read::{spellings, targets};
use shared::store::Store;
use shared::transactions::access::adopt::{Adopt, AdoptOutcome, Present};
use shared::transactions::access::by_hand::{ComparedHead, HandEdit};
use shared::transactions::access::end_absent::{ACCESSES_MAX, Absent, EndAbsent, EndAbsentOutcome};
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_target::SetTarget;

use super::carry::Found;
use super::compare::Finding;
use super::linked;
use super::past::Past;
use crate::contents::file_ids;
use crate::forge::At;
use crate::relay::EffectError;
use crate::survey::{BranchAccess, changes};

/// Accesses of one transaction. There are few, because each may be a file that must be read first.
pub const AT_ONCE: usize = ACCESSES_MAX;

pub struct Recorder<'r> {
    pub store: &'r Store,
    pub partition: &'r Partition,
    pub places: &'r Places,
    /// A dry run stores nothing.
    pub command: &'r Command,
    /// Only the reader of the branch has it.
    pub compared: Option<ComparedHead>,
    /// Only after a restore: when the compared commit came to the branch.
    pub landed_at: Option<Moment>,
}

impl Recorder<'_> {
    /// For each finding that [is new](Finding::is_new): its access, or why it cannot be recorded.
    pub async fn presents(&self, at: At<'_>, new: &[&Finding]) -> Result<Vec<Result<Present, String>>, EffectError> {
        let entries: Vec<&BranchAccess> = new.iter().filter_map(|one| one.entry.as_ref()).collect();
        let changes = changes(at, &entries).await?;
        let past = Past::read(self.store, new).await?;
        let linked_files = &file_ids(at, &past.linked_paths()).await?;
        Ok(new
            .iter()
            .zip(changes)
            .map(|(finding, change)| Found { places: self.places, past: &past, linked_files, finding, change: &change? }.present())
            .collect())
    }

    /// The new entries whose person has a grant with an end in a batch, under a linked name. If that batch is merged but not settled, the
    /// entry may be that of the grant with a new name.
    pub async fn beside_open_grants(&self, new: &[&Finding]) -> Result<BTreeSet<Key>, StoreError> {
        let past = Past::read(self.store, new).await?;
        let unknown = new.iter().filter(|finding| !finding.recorded.as_ref().is_some_and(|own| own.row.in_force));
        Ok(unknown.map(|finding| finding.key.clone()).filter(|key| past.has_open_grant_with_end(key)).collect())
    }

    /// Stores all of at most [`AT_ONCE`] accesses, or none. `false`: something has changed since it was read.
    pub async fn store(&self, accesses: Vec<Present>) -> Result<bool, StoreError> {
        if accesses.is_empty() || self.command.dry_run {
            return Ok(true);
        }
        let Command { actor, person, reason, .. } = self.command.clone();
        let partition = self.partition.key.clone();
        let partition_version = Some(self.version_of_settings().await?);
        let transaction = Adopt {
            partition,
            partition_version,
            accesses,
            actor,
            person,
            reason,
            compared: self.compared.clone(),
            landed_at: self.landed_at,
        };
        Ok(self.store.run(&transaction).await? == AdoptOutcome::Adopted)
    }

    /// The newest version of the partition that is known to have these settings. A pause or new rules also raise the version, and must not
    /// stop an adoption.
    async fn version_of_settings(&self) -> Result<u64, StoreError> {
        let read = self.partition;
        Ok(match partitions::partition(self.store, &read.key).await? {
            Some(now) if now.settings == read.settings => now.version,
            Some(_) | None => read.version,
        })
    }

    /// Ends at most [`AT_ONCE`] absent accesses. Returns those that have ended; the others have changed since they were read.
    pub async fn end<'f>(&self, absent: &[&'f Finding]) -> Result<Vec<&'f Finding>, StoreError> {
        self.end_as(absent, ending).await
    }

    /// As [`Self::end`], for entries that Muster itself has removed. Nobody needs to confirm that.
    pub(crate) async fn end_revoked<'f>(&self, absent: &[&'f Finding]) -> Result<Vec<&'f Finding>, StoreError> {
        let revoked = |finding: &Finding| {
            // After an expiry, a person may join again by hand.
            let end = finding.recorded.as_ref()?.row.expires_at;
            let is_revoked = end.is_none() || end > self.landed_at;
            Some(Absent { by_hand: None, is_revoked, ..ending(finding)? })
        };
        self.end_as(absent, revoked).await
    }

    async fn end_as<'f>(
        &self,
        absent: &[&'f Finding],
        ending: impl Fn(&Finding) -> Option<Absent>,
    ) -> Result<Vec<&'f Finding>, StoreError> {
        if absent.is_empty() || self.command.dry_run {
            return Ok(absent.to_vec());
        }
        let (findings, accesses): (Vec<&Finding>, Vec<Absent>) = absent.iter().filter_map(|one| Some((*one, ending(one)?))).unzip();
        let Command { actor, person, reason, .. } = self.command.clone();
        let transaction = EndAbsent {
            partition: self.partition.key.clone(),
            accesses,
            actor,
            person,
            reason,
            compared: self.compared.clone(),
            landed_at: self.landed_at,
        };
        let EndAbsentOutcome::Ended { revokes } = self.store.run(&transaction).await? else { return Ok(Vec::new()) };
        let all = findings.into_iter().zip(&transaction.accesses);
        let ended: Vec<&Finding> = all.filter_map(|(finding, access)| revokes.contains(&access.operation).then_some(finding)).collect();
        for finding in &ended {
            // A `link` since the comparison has not seen this access end.
            if finding.recorded.as_ref().is_some_and(|old| old.row.expires_at.is_some()) {
                Box::pin(linked::bring_back(
                    self.store,
                    &names_of(self.store, &finding.key.0).await?,
                    finding.recorded.as_ref(),
                    self.command,
                ))
                .await?;
            }
        }
        Ok(ended)
    }

    /// Returns whether the target is new. A target of another partition stays there.
    pub async fn create_target(&self, target: &TargetKey) -> Result<bool, StoreError> {
        if targets::target(self.store, &spellings::target(self.store, target).await?).await?.is_some() {
            return Ok(false);
        }
        let transaction = SetTarget {
            target: target.clone(),
            partition: Some(self.partition.key.clone()),
            capacity: None,
            closed: None,
            only_if_absent: true,
            command: self.command.causing("set_target", &self.command.reason),
        };
        Ok(matches!(self.store.run(&transaction).await?, CommandOutcome::Done { .. } | CommandOutcome::WouldDo { .. }))
    }
}

/// Asks the reader of the branch for these comparisons, after a delay.
pub(crate) async fn note_due(store: &Store, comparisons: &[Comparison], delay_s: u32) -> Result<(), StoreError> {
    for some in comparisons.chunks(AT_ONCE) {
        store.run(&NoteComparison::Due { comparisons: some.to_vec(), delay_s }).await?;
    }
    Ok(())
}

fn ending(finding: &Finding) -> Option<Absent> {
    let (subject, target) = finding.key.clone();
    let row = &finding.recorded.as_ref()?.row;
    let granted_by = row.granted_by.clone()?;
    let kind = if finding.lacks_list { HandChange::ListRemoved } else { HandChange::Removed };
    // A commit gets an author only if it has made this edit.
    let is_by_hand = !row.is_implied || finding.by.as_ref().is_some_and(|by| by.author.is_some());
    let by_hand = is_by_hand.then(|| HandEdit { kind, by: finding.by.clone(), carried_from: None, unreviewed_since: None });
    Some(Absent { subject, target, granted_by, operation: OperationId::new(), by_hand, is_revoked: false })
}
