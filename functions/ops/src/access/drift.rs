//! drift: lists the differences between the accesses of a partition and its target branch. Changes nothing.

use std::collections::BTreeMap;
use std::time::Instant;

use api::ops::branch::{AccessName, Counted, DifferingAccess, DriftAnswer, DriftView};
use api::ops::orders;
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::partitions::{Partition, partitions};

use crate::access::branch::{self, Branch, Cursor, Scope, Wanted};
use crate::access::clashes::{self, Owners};
use crate::access::differing::{described, is_removed, is_without_access, name, unconfirmed};
use crate::answer::{Answered, OpsAnswer, Shown};
use crate::event::Event;

/// Accesses of one kind that an answer lists.
const SHOWN_MAX: usize = 500;
/// Partitions that one audit checks.
const PARTITIONS_MAX: usize = 3;

fn add<Access>(counted: &mut Counted<Access>, access: Access) {
    counted.count += 1;
    if counted.count <= SHOWN_MAX {
        counted.accesses.push(access);
    }
}

/// Adds the accesses on the branch that are not recorded, or not confirmed.
fn add_unrecorded(counted: &mut Counted<AccessName>, branch: &Branch) {
    branch.findings.iter().filter(|one| is_without_access(one)).for_each(|one| add(counted, name(one)));
}

pub async fn drift(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let order: orders::Drift = event.read()?;
    let cursor = branch::after(order.after.as_deref())?;
    let scope = Wanted::of(order.partition, order.target_key)?.scope(relay).await?;
    let mut reader = scope.full_reader(relay, cursor, stop_at).await?;
    let mut differing = Counted::default();
    let mut without_access = Counted::default();
    let mut unreadable = Shown::default();
    let mut looked_at = 0;
    let reading = async {
        while let Some(branch) = reader.read(relay).await? {
            for finding in branch.findings.iter().filter(|one| scope.has(one)) {
                let difference = described(finding);
                let is_in_force = finding.recorded.as_ref().is_some_and(|recorded| recorded.row.in_force);
                looked_at += usize::from(difference.is_some() || is_in_force && !is_without_access(finding));
                difference.into_iter().for_each(|one| add(&mut differing, one));
            }
            add_unrecorded(&mut without_access, &branch);
            for (target, other) in clashes::of_part(&relay.store, &scope.partition, &branch, &Owners::new()).await? {
                if other.is_clash {
                    unreadable.extend([other.in_words(&target, &scope.partition.key)]);
                }
            }
            unreadable.extend(branch.found.unreadable.iter().map(ToString::to_string));
            reader.pass(&branch);
        }
        Ok(())
    };
    let result = reading.await;
    reader.check(result)?;
    let drift = DriftView {
        partition: scope.partition.key.to_string(),
        target_key: scope.target.as_ref().map(ToString::to_string),
        accesses: looked_at,
        is_whole: reader.cursor().is_none(),
        next: branch::next(reader.cursor()),
        differing,
        without_access,
        unreadable: unreadable.sentences(),
        unmatched: reader.unmatched(),
    };
    Ok(OpsAnswer::done(&DriftAnswer { drift }))
}

/// The accesses on the branch for which the database has none, by partition. Each hour other partitions are read. Also returns a sentence
/// for each partition with a branch that could not be read whole. Adds the unconfirmed removals to `removed`.
pub async fn of_some(
    relay: &Relay,
    hour: u64,
    until: Instant,
    removed: &mut Vec<DifferingAccess>,
) -> Result<(BTreeMap<String, Counted<AccessName>>, Vec<String>), StoreError> {
    let mut open: Vec<Partition> = partitions(&relay.store).await?.into_iter().filter(|partition| partition.closed_at.is_none()).collect();
    let first = hour * PARTITIONS_MAX as u64 % open.len().max(1) as u64;
    open.rotate_left(usize::try_from(first).unwrap_or_default());
    let mut found = BTreeMap::new();
    let mut unasked = Vec::new();
    for scope in open.into_iter().take(PARTITIONS_MAX).map(Scope::of) {
        let key = &scope.partition.key;
        let mut unrecorded = Counted::default();
        match tokio::time::timeout_at(until.into(), read_unrecorded(relay, &scope, &mut unrecorded, removed)).await {
            Ok(Err(EffectError::Store(error))) => return Err(error),
            Ok(read) => unasked.extend(read.err().map(|error| format!("the branch of {key}: {error}"))),
            Err(_) => unasked.push(format!("the branch of {key}: the forge did not answer in time; `muster drift` reads all of it")),
        }
        if unrecorded.count > 0 {
            found.insert(key.to_string(), unrecorded);
        }
    }
    Ok((found, unasked))
}

async fn read_unrecorded(
    relay: &Relay,
    scope: &Scope,
    found: &mut Counted<AccessName>,
    removed: &mut Vec<DifferingAccess>,
) -> Result<(), EffectError> {
    let mut reader = scope.reader(Cursor::default(), None);
    reader.expected = scope.targets(relay).await?;
    while let Some(branch) = reader.read(relay).await? {
        add_unrecorded(found, &branch);
        let room = SHOWN_MAX.saturating_sub(removed.len());
        removed.extend(branch.findings.iter().filter(|one| unconfirmed(one).is_some() && is_removed(one)).filter_map(described).take(room));
        reader.pass(&branch);
    }
    Ok(())
}
