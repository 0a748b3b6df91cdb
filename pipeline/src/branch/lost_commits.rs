//! Records the commits that a restored database has not seen, one after the other and each with its own time.
//!
//! This happens before the position moves. Each step can be repeated, and the audit log says which commits are done.

mod own_commit;
mod passed_holds;

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{ClaimToken, OperationId, Principal};
use model::message::restrictions::{Expiry, MarkedFile};
use model::moment::Moment;
use model::paths::is_allowed;
use shared::StoreError;
use shared::read::access::recorded::{self, Key};
use shared::read::installation::seal_key;
use shared::read::marks;
use shared::read::partitions::Partition;
use shared::store::Store;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};
use shared::transactions::values::record_lost::{self, Gaps, PostponedAccess, RecordLost, RecordLostOutcome, UnappliedExpiry};

use self::own_commit::OwnCommit;
use super::line::Line;
use super::lost_batches::LostTokens;
use super::moves::PATH_BYTES_MAX;
use super::{ChangedFile, Moved, accesses, may_last, partitions_of, values};
use crate::forge::{Commit, FileDifference, ForgeError};
use crate::relay::{EffectError, Relay};

/// A commit that was the head of the branch.
pub(super) struct LostCommit<'l> {
    pub commit: &'l Commit,
    /// The head before it.
    pub before: &'l str,
    /// The head of the branch now.
    pub head: &'l str,
    pub landed_at: Moment,
    /// `None`: the forge does not show that it brings a batch of Muster.
    pub own: Option<OwnCommit>,
}

impl LostCommit<'_> {
    pub fn expiry_of(&self, (subject, target): &Key) -> Option<&Expiry> {
        self.own.as_ref()?.restrictions.expiry_of(subject, target)
    }
}

/// The commits came after `read_at`, and before `now`.
pub(super) async fn record(
    relay: &Relay,
    moved: &Moved<'_>,
    squashed: &LostTokens,
    read_at: Moment,
    now: Moment,
) -> Result<(), EffectError> {
    let partitions = partitions_of(&relay.store, moved.project).await?;
    let line = Line::of(moved);
    let mut step = Moved { commits: moved.commits.clone(), batches: moved.batches.clone(), own: moved.own.clone(), ..*moved };
    let mut landed_at = if moved.from.is_some() { read_at } else { Moment::EPOCH };

    for (number, commit) in line.newest_first().into_iter().rev().enumerate() {
        // A date has whole seconds, and a person's clock can be wrong.
        landed_at = landed_at.plus_us(1).max(commit.committed_at.filter(|date| *date <= now).unwrap_or(Moment::EPOCH));
        if moved.batch_of(&commit.id).is_some() || record_lost::command(&commit.id).is_recorded(&relay.store).await? {
            continue;
        }

        let lost = LostCommit { commit, before: line.id(number), head: moved.head, landed_at, own: None };
        step.from = Some(lost.before);
        step.head = &commit.id;
        let token = own_commit::token(&relay.store, commit, &moved.commits).await?.or(squashed.get(&commit.id).copied());
        match Box::pin(record_one(relay, &step, moved.from, &partitions, lost, token)).await {
            // After a few other errors, the position would move past the commits.
            Err(EffectError::Forge(error)) if may_last(&error) => return Err(unfinished(commit, &error.to_string())),
            result => result?,
        }
    }
    Ok(())
}

fn unfinished(commit: &Commit, cause: &str) -> EffectError {
    ForgeError::Busy { detail: format!("commit {:.8} is not recorded yet: {cause}", commit.id) }.into()
}

async fn record_one(
    relay: &Relay,
    step: &Moved<'_>,
    position: Option<&str>,
    partitions: &[Partition],
    mut lost: LostCommit<'_>,
    token: Option<ClaimToken>,
) -> Result<(), EffectError> {
    let store = &relay.store;
    if let Some(token) = token {
        lost.own = match own_commit::find(relay, step, partitions, &lost, token, &seal_key(store).await?).await {
            Err(ForgeError::NotFound { .. } | ForgeError::Refused { .. }) => None,
            own => own?,
        };
    }

    let mut gaps = Gaps { is_unconfirmed: token.is_some() && lost.own.is_none(), ..Gaps::default() };
    // Without a complete list, the commits of others may be older than the backup.
    if lost.own.is_some() || step.is_complete {
        match Box::pin(record_files(relay, step, position, partitions, &lost, &mut gaps)).await {
            // The forge will never give these files. The comparison with the head then finds edits by hand.
            Err(EffectError::Forge(error @ (ForgeError::NotFound { .. } | ForgeError::Refused { .. }))) => {
                let skipped = format!("the files of this commit ({error})");
                super::read::tell_of_skipped(store, step.project, step.from, step.head, &skipped).await?;
            }
            result => result?,
        }
    }

    let is_its_partition = |partition: &&Partition| lost.own.as_ref().is_none_or(|own| own.partition == partition.key);
    let Some(partition) = partitions.iter().find(is_its_partition) else { return Ok(()) };
    let named = lost.own.iter().flat_map(|own| &own.restrictions.files);
    let allowed = named.filter(|file| file.path.len() <= PATH_BYTES_MAX && is_allowed(&file.path, &partition.settings.allowed_prefixes));
    let each_once: BTreeMap<_, _> = allowed.map(|file| ((&file.request, &file.path), file)).collect();
    let is_sealed = lost.own.as_ref().is_some_and(|own| own.restrictions.count.is_some());
    let files = replace_known_requests(store, each_once.into_values().cloned().collect(), is_sealed).await?;

    if let Some(own) = &lost.own {
        gaps.lacks_trailers = !own.restrictions.is_complete();
        gaps.expiries = unapplied_expiries(store, own).await?;
    }
    let transaction =
        RecordLost { partition: partition.key.clone(), commit: lost.commit.id.clone(), landed_at: lost.landed_at, files, gaps };
    if store.run(&transaction).await? == RecordLostOutcome::Recorded || record_lost::command(step.head).is_recorded(store).await? {
        return Ok(());
    }
    Err(unfinished(lost.commit, "another change of its files came first"))
}

async fn record_files(
    relay: &Relay,
    step: &Moved<'_>,
    position: Option<&str>,
    partitions: &[Partition],
    lost: &LostCommit<'_>,
    gaps: &mut Gaps,
) -> Result<(), EffectError> {
    let mut differences = relay.forge.changed_files(step.project, lost.before, step.head).await?;
    // The steps after the move of the position find moved files. Here, a move would look like a removal.
    let may_move = differences.iter().any(|file| file.before.is_none()) && differences.iter().any(|file| file.after.is_none());
    if may_move && lost.own.is_none() {
        return Ok(());
    }
    differences.retain(|file| file.path.len() <= PATH_BYTES_MAX);

    let paths: BTreeSet<&str> = differences.iter().map(|file| file.path.as_str()).collect();
    if let Some(position) = position {
        Box::pin(values::record_lost(relay, step, position, partitions, &paths, lost)).await?;
    }
    gaps.passed_holds = Box::pin(passed_holds::find(relay, step, partitions, &paths, lost)).await?;

    let changed = |file: &FileDifference| ChangedFile {
        path: file.path.clone(),
        blob_id: file.after.clone(),
        earlier_blob_id: file.before.clone(),
        commit: step.head.to_owned(),
        author: Some(lost.commit.author.clone()),
    };
    let files: Vec<ChangedFile> = differences.iter().map(changed).collect();
    let postponed = Box::pin(accesses::record_lost(relay, step, partitions, &files, lost)).await?;
    gaps.postponed = postponed.into_iter().map(|(subject_id, target_key)| PostponedAccess { subject_id, target_key }).collect();
    Ok(())
}

/// An access misses its expiry if it ends earlier, if a request for it is underway, or if its entry is outside the places.
async fn unapplied_expiries(store: &Store, own: &OwnCommit) -> Result<Vec<UnappliedExpiry>, StoreError> {
    let mut unapplied = Vec::new();
    for Expiry { subject, target, until, .. } in &own.restrictions.expiries {
        let stored = recorded::of_names(store, &[(subject.clone(), target.clone())]).await?;
        if !stored.iter().any(|access| access.row.in_force && access.row.expires_at == Some(*until)) {
            unapplied.push(UnappliedExpiry { subject_id: subject.clone(), target_key: target.clone(), expires_at: until.to_rfc3339() });
        }
    }
    Ok(unapplied)
}

/// A request that waits in the backup has landed since. Its record gets a new id. Only a sealed trailer may withdraw it.
async fn replace_known_requests(store: &Store, mut files: Vec<MarkedFile>, is_sealed: bool) -> Result<Vec<MarkedFile>, StoreError> {
    let requests: BTreeSet<OperationId> = files.iter().map(|file| file.request.clone()).collect();
    for request in requests {
        if marks::admitted_at(store, &request).await?.is_none() {
            continue;
        }
        if is_sealed {
            let _ = store.run(&Withdraw { operation: request.clone(), actor: Principal::branch(), ending: WaitingEnd::Withdrawn }).await?;
        }
        let new = OperationId::new();
        for file in files.iter_mut().filter(|file| file.request == request) {
            file.request = new.clone();
        }
    }
    Ok(files)
}
