//! Stores the accesses of a part of the branch that the database does not have, for `adopt` and `offboard`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use pipeline::relay::{EffectError, Relay};
use pipeline::survey::{BranchAccess, changes};
use serde_json::Value;
use shared::ids::{OperationId, SubjectId, TargetKey};
use shared::moment::Moment;
use shared::request;
use shared::transactions::adopt::{Adopt, AdoptOutcome, Present};
use shared::transactions::command::Command;

use crate::branch::{Branch, Reader};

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
    /// Targets of other partitions.
    elsewhere: BTreeSet<TargetKey>,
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
            let mut found: Vec<(&Key, &BranchAccess)> = branch.without_access().collect();
            let held = (branch.found.accesses.len() - found.len()).saturating_sub(before - at_start);
            if command.dry_run {
                found.clear();
            }
            // A transaction then locks few targets.
            found.sort_by(|(one, _), (other, _)| one.1.cmp(&other.1));
            self.left = found.len();
            for (at, some) in found.chunks(AT_ONCE).enumerate() {
                if at > 0 && Instant::now() + TIME_FOR_ONE > stop_at {
                    return Ok(None);
                }
                let changed = self.store(relay, reader, &branch, some, command).await?;
                self.left -= some.len() - changed;
                reader.has_progressed |= self.adopted > before;
            }
            tries = if self.adopted > before { 0 } else { tries + 1 };
            if tries == TRIES_MAX && self.left > 0 {
                let cause = if branch.is_settled {
                    "they or their targets changed at each try, or `forget` has not finished for one of the persons"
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
            found.iter().copied().partition(|(key, _)| branch.is_settled || !branch.known.contains_key(*key));
        let files: Vec<&BranchAccess> = certain.iter().map(|(_, found)| *found).collect();
        let mut accesses = Vec::with_capacity(certain.len());
        let changes = changes(reader.scope.project().at(&*relay.forge, &branch.commit), &files).await?;
        for ((key, _), change) in certain.iter().zip(changes) {
            match change.and_then(|change| present(key, change, branch)) {
                Ok(present) => accesses.push(present),
                Err(why) => drop(self.refused.insert(format!("{} {}", key.0, key.1), format!("{} on {}: {why}", key.0, key.1))),
            }
        }
        let partition = reader.scope.partition.key.clone();
        let actor = command.actor.clone();
        let mut transaction = Adopt { partition, accesses, actor, person: command.person.clone(), reason: command.reason.clone() };
        loop {
            transaction.accesses.retain(|one| !self.elsewhere.contains(&one.target));
            let count = transaction.accesses.len();
            match if count == 0 { AdoptOutcome::Adopted } else { relay.store.run(&transaction).await? } {
                AdoptOutcome::Adopted => {
                    self.adopted += count;
                    return Ok(doubtful.len());
                }
                AdoptOutcome::Preempted => return Ok(doubtful.len() + count),
                AdoptOutcome::OtherPartition { target, partition } => {
                    let why =
                        format!("target {target} belongs to partition {partition}, and its accesses are read by that partition's layout");
                    self.refused.insert(target.to_string(), why);
                    self.elsewhere.insert(target);
                }
            }
        }
    }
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
