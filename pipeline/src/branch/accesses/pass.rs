//! Compares the touched accesses of one partition with the head, and records the differences.
//!
//! A reader notes its head, reads the database, and then asks the forge whether that is still the head. So no newer merge is in what it
//! has read. Its writes fail if another reader has noted another head since, so an older head is never written after a newer one.

mod lost;

use std::collections::BTreeSet;

use model::ids::{Principal, TargetKey};
use places::Places;
use shared::read::access::recorded::{self, Recorded};
use shared::read::partitions::Partition;
use shared::read::{spellings, targets};
use shared::transactions::access::by_hand::ComparedHead;
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::command::Command;
use shared::{BoxFuture, StoreError};

use super::pending::Pending;
use super::touched::Touched;
use super::{authors, postponed};
use crate::accesses::{AT_ONCE, Difference, Finding, Recorder, compare, compare_own_changes};
use crate::branch::Moved;
use crate::forge::{At, ForgeError};
use crate::relay::{EffectError, Relay};
use crate::survey::Selection;

const ATTEMPTS: usize = 4;
/// Pause before the next comparison, if the database refuses each attempt. It does so during `forget`, for example.
const RETRY_S: u32 = 30;

pub(super) struct Pass<'p> {
    relay: &'p Relay,
    moved: &'p Moved<'p>,
    partition: &'p Partition,
    places: Places,
    touched: &'p Touched,
}

enum Attempt {
    Done,
    /// The newer head may have moved files, which must be carried first.
    NewerHead,
    /// An access, a target or the noted head has changed.
    Preempted,
}

impl<'p> Pass<'p> {
    pub fn run(
        relay: &'p Relay,
        moved: &'p Moved<'p>,
        partition: &'p Partition,
        touched: &'p Touched,
    ) -> BoxFuture<'p, Result<(), EffectError>> {
        Box::pin(async move {
            if touched.selected.is_empty() {
                return Ok(());
            }
            Self { relay, moved, partition, places: partition.settings.places(), touched }.repeat().await
        })
    }

    async fn repeat(&self) -> Result<(), EffectError> {
        for _ in 0..ATTEMPTS {
            match self.attempt().await? {
                Attempt::Done => return Ok(()),
                Attempt::NewerHead => return Err(self.outrun()),
                Attempt::Preempted => {}
            }
        }

        // A new read has the new settings. Only a `forget` can refuse that read, too.
        let store = &self.relay.store;
        if spellings::being_forgotten(store, 1).await?.is_empty() {
            return Err(self.outrun());
        }
        tracing::warn!(event = "entries_not_recorded", partition = %self.partition.key, error = "the accesses have changed at each attempt");
        let targets = self.touched.selected.iter().map(|(target, _)| target.clone()).collect();
        Ok(postponed::compare_later(store, self.partition, targets, RETRY_S).await?)
    }

    /// The read must begin again.
    fn outrun(&self) -> EffectError {
        ForgeError::Busy {
            detail: format!("the branch {} or its settings have changed while its entries were read", self.moved.project.target_branch),
        }
        .into()
    }

    async fn attempt(&self) -> Result<Attempt, EffectError> {
        let Self { relay, moved, partition, places, touched } = self;
        let store = &relay.store;
        let Moved { project, head, .. } = **moved;
        let at = project.at(&*relay.forge, head);
        let compared = ComparedHead { project: project.path.clone(), branch: project.target_branch.clone(), head: head.to_owned() };
        store.run(&NoteComparison::Begun(compared.clone())).await?;

        let (recorded, foreign) = self.stored().await?;
        let selection =
            Selection { places, prefixes: &partition.settings.allowed_prefixes, selected: &touched.selected, recorded: &recorded };
        let mut part = selection.read(at, &touched.known).await?;
        part.accesses = spellings::as_stored(store, part.accesses).await?;

        let mut findings = compare(store, places, &part, recorded.clone()).await?;
        findings.retain(|one| !foreign.contains(&one.key.1) && self.is_in_places(one));
        compare_own_changes(at, places, &mut findings).await?;
        findings.retain(|one| one.is_new() || matches!(one.difference, Difference::Absent | Difference::Underway));
        self.add_commits(&mut findings);

        let command = Command::new("adopt", Principal::branch(), format!("found on the target branch at commit {head}"));
        let recorder = Recorder { store, partition, places, command: &command, compared: Some(compared.clone()), landed_at: None };
        let mut pending = Box::pin(Pending::find(&recorder, at, moved, &part, &findings)).await?;
        postponed::take_own_work(store, moved, partition, places, &mut findings).await?;

        if !findings.is_empty() || !pending.findings.is_empty() {
            if touched.has_new_commits() {
                let edited = findings.iter_mut().chain(&mut pending.findings).collect();
                Box::pin(authors::find(at, moved, touched, &selection, edited)).await?;
            }
            let newest = relay.forge.target_head(project).await?;
            if newest != head {
                return Ok(Attempt::NewerHead);
            }
        }

        if !Box::pin(pending.note(&recorder, &compared)).await? {
            return Ok(Attempt::Preempted);
        }
        let with_entry: BTreeSet<String> = part.accesses.keys().map(|(_, target)| target.folded()).collect();
        for target in &part.targets {
            if !with_entry.contains(&target.folded()) {
                recorder.create_target(target).await?;
            }
        }
        write(&recorder, at, &findings).await
    }

    /// Adds what the new commits say about each difference.
    fn add_commits(&self, findings: &mut [Finding]) {
        let Self { moved, places, touched, .. } = self;
        let knows_commits = moved.is_complete && touched.has_new_commits() && !moved.commits.is_empty();
        let may_be_revert = !knows_commits || moved.commits.iter().any(|commit| is_revert(&commit.message));

        let is_new = |commit: &String| moved.commits.iter().any(|listed| listed.id == *commit);
        let arrived: BTreeSet<&str> =
            touched.arrivals.iter().filter(|file| is_new(&file.commit_sha)).map(|file| file.to.as_str()).collect();

        for finding in findings {
            finding.has_moved = finding.entry.as_ref().is_some_and(|entry| entry.paths().iter().any(|path| arrived.contains(path)));
            finding.by = touched.commit_of(&finding.key.1, Some(&finding.key.0));
            finding.may_be_revert = may_be_revert;
            let ending = finding.recorded.as_ref().filter(|own| finding.difference == Difference::Absent && own.row.expires_at.is_some());
            finding.lacks_list |= ending.is_some_and(|own| touched.still_names(places, own));
        }
    }

    /// The stored accesses among the touched ones, and the touched targets that belong to other partitions.
    async fn stored(&self) -> Result<(Vec<Recorded>, BTreeSet<TargetKey>), StoreError> {
        let store = &self.relay.store;
        let mut whole = Vec::new();
        let mut single = Vec::new();
        for (target, person) in &self.touched.selected {
            let target = spellings::target(store, target).await?;
            match person {
                Some(person) => single.push((person.clone(), target)),
                None => whole.push(target),
            }
        }
        let all: Vec<&TargetKey> = whole.iter().chain(single.iter().map(|(_, target)| target)).collect();
        let mut owners = targets::partitions_of(store, &all).await?;
        owners.retain(|(_, owner)| *owner != self.partition.key);
        let mut recorded = recorded::of_targets(store, &whole).await?;
        recorded.extend(recorded::of_names(store, &single).await?);
        Ok((recorded, owners.into_iter().map(|(target, _)| target).collect()))
    }

    /// A commit in the places says nothing about a grant that has written elsewhere.
    fn is_in_places(&self, finding: &Finding) -> bool {
        let Some(recorded) = finding.recorded.as_ref().filter(|recorded| recorded.row.in_force) else { return true };
        finding.is_new() || recorded.granted.paths().iter().all(|path| self.places.is_source(path, None))
    }
}

/// Git and the forges write these words. A squash puts a mark before them.
fn is_revert(message: &str) -> bool {
    let mut lines = message.lines().map(|line| line.trim_start_matches(['*', '-', ' ']).to_lowercase());
    lines.any(|line| line.starts_with("revert") || line.starts_with("this reverts"))
}

/// New entries come first, so that an entry under a linked name finds the expiry of the removed one.
async fn write(recorder: &Recorder<'_>, at: At<'_>, findings: &[Finding]) -> Result<Attempt, EffectError> {
    let partition = &recorder.partition.key;
    let (new, absent): (Vec<&Finding>, Vec<&Finding>) = findings.iter().partition(|one| one.is_new());

    for some in new.chunks(AT_ONCE) {
        let accesses: Vec<_> = recorder.presents(at, some).await?.into_iter().flatten().collect();
        if accesses.len() < some.len() {
            tracing::warn!(event = "entries_not_recorded", %partition, error = "a file is not valid; `muster adopt` names it");
        }
        let returned: Vec<_> = accesses.iter().filter(|access| access.has_returned()).map(|access| access.operation.clone()).collect();
        if !recorder.store(accesses).await? {
            return Ok(Attempt::Preempted);
        }
        for operation in returned {
            tracing::error!(event = "alarm", alarm = "entry_returned", %partition, %operation);
        }
    }

    for some in absent.chunks(AT_ONCE) {
        if recorder.end(some).await?.len() < some.len() {
            return Ok(Attempt::Preempted);
        }
    }
    Ok(Attempt::Done)
}
