//! Stores the accesses of a part of the branch that the database does not have, for `adopt` and `offboard`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use model::ids::{OperationId, SubjectId, TargetKey};
use model::moment::Moment;
use model::request;
use pipeline::relay::{EffectError, Relay};
use pipeline::survey::{BranchAccess, changes};
use serde_json::Value;
use shared::read::partitions::{self, Partition};
use shared::transactions::access::adopt::{Adopt, AdoptOutcome, Present};
use shared::transactions::command::Command;

use crate::branch::{Branch, Reader};
use crate::clashes::{self, Owners};
use crate::ends;

/// Accesses of one transaction. There are few, because each may be a file that must be read first.
const AT_ONCE: usize = 200;
/// Another transaction begins only if this much time is left.
const TIME_FOR_ONE: Duration = Duration::from_secs(5);
/// Most tries in a row that store nothing. A try fails if, for example, the adoption of another partition stores the same person first.
const TRIES_MAX: u32 = 8;

type Key = (SubjectId, TargetKey);

/// Results for the accesses to adopt.
#[derive(Debug, Default)]
pub struct Adoption {
    pub adopted: usize,
    /// Accesses on the branch that the database had already.
    pub held: usize,
    /// Accesses of the part at the cursor that are not stored yet.
    pub left: usize,
    /// Why this order cannot adopt some of the accesses. The keys are these accesses or their targets.
    pub refused: BTreeMap<String, String>,
    /// Of a dry run: the accesses that it would have stored. The caller takes them after each part.
    pub planned: Vec<Key>,
    /// Of a dry run: the targets that it would have stored for other partitions.
    pub planned_targets: Owners,
}

impl Adoption {
    /// Reads the part at the cursor, and stores its accesses; a dry run stores none. If some have changed meanwhile, it reads the part again.
    /// `None`: all parts are done, or the time is over.
    pub async fn next_part(
        &mut self,
        relay: &Relay,
        reader: &mut Reader<'_>,
        command: &Command,
        stop_at: Instant,
    ) -> Result<Option<Branch>, EffectError> {
        let at_start = self.adopted;
        let mut tries = 0;
        while let Some(branch) = reader.read(relay).await? {
            let before = self.adopted;
            let partition = &reader.scope.partition;
            let elsewhere = clashes::of_part(&relay.store, partition, &branch, &self.planned_targets).await?;
            let mut found: Vec<(&Key, &BranchAccess)> = branch.without_access().collect();
            for (target, other) in &elsewhere {
                // `offboard` also reads the other partition.
                let stays_unrecorded = reader.scope.person.is_none() && found.iter().any(|(key, _)| key.1 == *target);
                if other.is_clash || stays_unrecorded {
                    self.refused.insert(target.to_string(), other.in_words(target, &partition.key));
                }
            }
            found.retain(|(key, _)| !elsewhere.contains_key(&key.1));
            let own = branch.found.accesses.keys().filter(|key| !elsewhere.contains_key(&key.1)).count();
            let held = (own - found.len()).saturating_sub(before - at_start);
            // A transaction then locks few targets.
            found.sort_by(|(one, _), (other, _)| one.1.cmp(&other.1));
            self.left = found.len();
            for (at, some) in found.chunks(AT_ONCE).enumerate() {
                if at > 0 && Instant::now() + TIME_FOR_ONE > stop_at {
                    if !command.dry_run {
                        return Ok(None);
                    }
                    // The next order of a dry run would begin this part again.
                    let why = format!("the dry run had no time to check {} more accesses", std::mem::take(&mut self.left));
                    self.refused.insert(format!("{:?}", branch.found.last), why);
                    break;
                }
                let changed = self.store(relay, reader, &branch, some, command).await?;
                self.left -= some.len() - changed;
                reader.has_progressed |= self.adopted > before;
            }
            tries = if self.adopted > before { 0 } else { tries + 1 };
            if tries == TRIES_MAX && self.left > 0 {
                let cause = if branch.is_settled {
                    "their partition has changed, they or their targets changed at each try, or `forget` has not finished for one of the persons"
                } else {
                    "the target branch changes faster than it can be read; pause the partition until this is done"
                };
                let why = format!("{} accesses were not stored, so run the command again: {cause}", std::mem::take(&mut self.left));
                self.refused.insert(format!("{:?}", branch.found.last), why);
            }
            if self.left == 0 {
                self.held += held;
                return Ok(Some(branch));
            }
        }
        Ok(None)
    }

    /// Stores the accesses in one transaction. Returns how many of them must be read again.
    async fn store(
        &mut self,
        relay: &Relay,
        reader: &Reader<'_>,
        branch: &Branch,
        found: &[(&Key, &BranchAccess)],
        command: &Command,
    ) -> Result<usize, EffectError> {
        let (certain, doubtful): (Vec<(&Key, &BranchAccess)>, Vec<_>) =
            found.iter().copied().partition(|(key, _)| command.dry_run || branch.is_settled || !branch.known.contains_key(*key));
        let files: Vec<&BranchAccess> = certain.iter().map(|(_, found)| *found).collect();
        let mut accesses = Vec::with_capacity(certain.len());
        let changes = changes(reader.scope.project().at(&*relay.forge, &branch.commit), &files).await?;
        for ((key, _), change) in certain.iter().zip(changes) {
            match change.and_then(|change| present(key, change, branch)) {
                Ok(present) => accesses.push(present),
                Err(why) => drop(self.refused.insert(format!("{} {}", key.0, key.1), format!("{} on {}: {why}", key.0, key.1))),
            }
        }
        let count = accesses.len();
        if command.dry_run {
            self.planned.extend(accesses.into_iter().map(|one| (one.subject, one.target)));
        } else if count > 0 {
            ends::inherit(&relay.store, &mut accesses).await?;
            let partition = reader.scope.partition.key.clone();
            let partition_version = Some(version_of_settings(relay, &reader.scope.partition).await?);
            let actor = command.actor.clone();
            let transaction =
                Adopt { partition, partition_version, accesses, actor, person: command.person.clone(), reason: command.reason.clone() };
            match relay.store.run(&transaction).await? {
                AdoptOutcome::Adopted => {}
                AdoptOutcome::Preempted | AdoptOutcome::OtherPartition { .. } => return Ok(doubtful.len() + count),
            }
        }
        self.adopted += count;
        Ok(doubtful.len())
    }
}

/// The newest version of the partition that is known to have these settings. A pause or new rules also raise the version, and must not
/// stop an adoption.
async fn version_of_settings(relay: &Relay, read: &Partition) -> Result<u64, EffectError> {
    Ok(match partitions::partition(&relay.store, &read.key).await? {
        Some(now) if now.settings == read.settings => now.version,
        Some(_) | None => read.version,
    })
}

fn present(key: &Key, change: request::GrantChange, branch: &Branch) -> Result<Present, String> {
    let (subject, target) = key.clone();
    let content = change.writes.files.first().and_then(|file| file.content.as_deref());
    let expires_at = content.map_or(Ok(None), expiry_in)?;
    Ok(Present { subject, target, operation: OperationId::new(), change, expires_at, from: branch.known.get(key).cloned() })
}

/// The expiry in a file that Muster wrote, for example before its database was lost.
fn expiry_in(content: &str) -> Result<Option<Moment>, String> {
    let file: Value = serde_json::from_str(content).unwrap_or_default();
    match file.get("expires_at") {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Moment::parse(text).map(Some).map_err(|why| format!("expires_at of its file {why}")),
        Some(other) => Err(format!("expires_at of its file is {other}, and no text with a time")),
    }
}
