//! Stores the accesses of a part of the branch that the database does not have, for `adopt` and `offboard`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use pipeline::relay::Relay;
use pipeline::survey::{Found, changes};
use serde_json::Value;
use shared::StoreError;
use shared::ids::{OperationId, SubjectId, TargetKey};
use shared::moment::Moment;
use shared::request;
use shared::transactions::adopt::{Adopt, AdoptOutcome, Present};
use shared::transactions::command::Command;

use crate::branch::{Branch, Scope};

/// Accesses of one transaction. There are few, because each may be a file that must be read first.
const AT_ONCE: usize = 200;
/// Another transaction begins only if this much time is left.
const TIME_FOR_ONE: Duration = Duration::from_secs(5);

type Key = (SubjectId, TargetKey);

/// Results for the accesses to adopt.
#[derive(Debug, Default)]
pub struct Adoption {
    pub adopted: usize,
    /// Accesses that changed meanwhile.
    pub preempted: usize,
    /// Accesses for which the time was over, or the forge did not answer.
    pub unreached: usize,
    /// Why this order can never adopt some of the accesses. The keys are these accesses or their targets.
    pub refused: BTreeMap<String, String>,
    /// Targets of other partitions.
    elsewhere: BTreeSet<TargetKey>,
}

/// A dry run only counts. The error says why nothing was written.
pub async fn adopt(
    relay: &Relay,
    scope: &Scope,
    branch: &Branch,
    command: &Command,
    stop_at: Instant,
    done: &mut Adoption,
) -> Result<Result<(), String>, StoreError> {
    let found: Vec<(&Key, &Found)> = branch.without_access().collect();
    if command.dry_run || found.is_empty() {
        done.adopted += found.len();
        return Ok(Ok(()));
    }
    if !branch.is_settled {
        let reason = "the target branch changes faster than it can be read; pause the partition until this is done, and order it again";
        return Ok(Err(reason.to_owned()));
    }
    for (at, chunk) in found.chunks(AT_ONCE).enumerate() {
        if at > 0 && Instant::now() + TIME_FOR_ONE > stop_at {
            done.unreached += chunk.len();
            continue;
        }
        let files: Vec<&Found> = chunk.iter().map(|(_, found)| *found).collect();
        let changes = match changes(&*relay.forge, &scope.project(), &branch.commit, &files).await {
            Ok(changes) => changes,
            Err(error) if at == 0 => return Ok(Err(format!("the files could not be read, so nothing was written: {error}"))),
            Err(_) => {
                done.unreached += chunk.len();
                continue;
            }
        };
        let mut accesses = Vec::with_capacity(chunk.len());
        for ((key, _), change) in chunk.iter().zip(changes) {
            match change.and_then(|change| present(key, change, branch)) {
                Ok(present) => accesses.push(present),
                Err(why) => {
                    done.refused.insert(format!("{} {}", key.0, key.1), format!("{} on {}: {why}", key.0, key.1));
                }
            }
        }
        loop {
            accesses.retain(|one| !done.elsewhere.contains(&one.target));
            if accesses.is_empty() {
                break;
            }
            let (partition, actor) = (scope.partition.key.clone(), command.actor.clone());
            let transaction =
                Adopt { partition, accesses: accesses.clone(), actor, person: command.person.clone(), reason: command.reason.clone() };
            match relay.store.run(&transaction).await? {
                AdoptOutcome::Adopted => done.adopted += accesses.len(),
                AdoptOutcome::Preempted => done.preempted += accesses.len(),
                AdoptOutcome::OtherPartition { target, partition } => {
                    let why =
                        format!("target {target} belongs to partition {partition}, and its accesses are read by that partition's layout");
                    done.refused.insert(target.to_string(), why);
                    done.elsewhere.insert(target);
                    continue;
                }
            }
            break;
        }
    }
    Ok(Ok(()))
}

fn present(key: &Key, change: request::Change, branch: &Branch) -> Result<Present, String> {
    let (subject, target) = key.clone();
    let content = change.files.first().and_then(|file| file.content.as_deref());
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
