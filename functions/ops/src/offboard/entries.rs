//! The first step of `offboard` in a partition: finds the person's entries on the target branch, and adopts them.

use std::collections::BTreeSet;
use std::time::Instant;

use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::ids::SubjectId;
use shared::read::accesses::unended;
use shared::read::partitions::Partition;
use shared::transactions::command::Command;

use super::{Report, listed_revoke};
use crate::adoption::Adoption;
use crate::branch::{Cursor, Scope};

/// Finds and adopts the entries of all names of the person. Returns where to continue, if the time is over.
pub(super) async fn read_branch(
    relay: &Relay,
    partition: &Partition,
    names: &[SubjectId],
    mut cursor: Cursor,
    command: &Command,
    stop_at: Instant,
    report: &mut Report,
) -> Result<Option<Cursor>, StoreError> {
    for (names_done, name) in names.iter().enumerate().skip(cursor.names_done) {
        let of_name = Scope { subject: Some(name.clone()), ..Scope::of(partition.clone()) };
        if let Some(mut next) = read_entries(relay, &of_name, std::mem::take(&mut cursor), command, stop_at, report).await? {
            next.names_done = names_done;
            return Ok(Some(next));
        }
    }
    Ok(None)
}

/// As [`read_branch`], for one name.
async fn read_entries(
    relay: &Relay,
    scope: &Scope,
    cursor: Cursor,
    command: &Command,
    stop_at: Instant,
    report: &mut Report,
) -> Result<Option<Cursor>, StoreError> {
    let key = &scope.partition.key;
    let mut reader = scope.reader(cursor, Some(stop_at));
    let mut adoption = Adoption::default();
    reader.has_progressed = report.has_progressed;
    loop {
        match adoption.next_part(relay, &mut reader, command, stop_at).await {
            Ok(Some(branch)) => {
                report.add(key, &branch);
                reader.pass(&branch);
            }
            Ok(None) => break,
            Err(EffectError::Store(error)) => return Err(error),
            // The work before may have taken the time for this call. The next order begins with it.
            Err(EffectError::Forge(error)) if error.is_transient() && reader.has_progressed && Instant::now() > stop_at => break,
            // The recorded accesses are revoked nevertheless.
            Err(EffectError::Forge(error)) => {
                report.refuse_branch(key, &error);
                return Ok(None);
            }
        }
    }
    report.has_progressed = true;
    report.refused.extend(adoption.refused.into_values());
    if command.dry_run {
        let recorded =
            unended(&relay.store, scope.subject.as_ref().ok_or_else(|| StoreError::corrupt("an offboarding without a person"))?).await?;
        let listed = report.entries.iter().filter(|entry| entry.partition == key.as_str()).map(|entry| entry.target_key.as_str());
        let unrecorded: BTreeSet<&str> = listed.filter(|target| recorded.iter().all(|access| access.target.as_str() != *target)).collect();
        let revokes = unrecorded.into_iter().map(|target| listed_revoke(key, target, None));
        report.requests.extend(revokes.filter(|revoke| !report.requests.contains(revoke)).collect::<Vec<_>>());
    }
    Ok(reader.cursor().cloned())
}
