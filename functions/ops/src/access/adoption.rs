//! Stores the accesses of a part of the branch that the database does not have, for `adopt` and `offboard`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::ops::branch::AccessName;
use model::moment::Moment;
use pipeline::accesses::{AT_ONCE, Difference, Finding};
use pipeline::relay::{EffectError, Relay};
use shared::read::access::recorded::Key;
use shared::transactions::command::Command;

use crate::access::branch::{Branch, Reader};
use crate::access::clashes::{self, Owners};
use crate::access::differing;

/// Another transaction begins only if this much time is left.
const TIME_FOR_ONE: Duration = Duration::from_secs(5);
/// Most tries in a row that store nothing. A try fails if, for example, the adoption of another partition stores the same person first.
const TRIES_MAX: u32 = 8;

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
    /// The folded names of the persons whose returned entries the order accepts.
    pub taken_back: BTreeSet<String>,
    /// The returned entries of other persons.
    pub returned: BTreeMap<Key, AccessName>,
    pub lost_ends: BTreeMap<Key, Moment>,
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
            let mut found: Vec<&Finding> = branch.findings.iter().filter(|one| one.is_new()).collect();
            // A revoke removes an entry with any role.
            found.retain(|one| reader.scope.person.is_none() || one.difference == Difference::Unrecorded);
            for (target, other) in &elsewhere {
                // `offboard` also reads the other partition.
                let stays_unrecorded = reader.scope.person.is_none() && found.iter().any(|one| one.key.1 == *target);
                if other.is_clash || stays_unrecorded {
                    self.refused.insert(target.to_string(), other.in_words(target, &partition.key));
                }
            }
            found.retain(|one| !elsewhere.contains_key(&one.key.1));
            let own = branch.found.accesses.keys().filter(|key| !elsewhere.contains_key(&key.1)).count();
            let held = own.saturating_sub(found.len() + before - at_start);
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
        found: &[&Finding],
        command: &Command,
    ) -> Result<usize, EffectError> {
        let (certain, doubtful): (Vec<&Finding>, Vec<_>) = found.iter().copied().partition(|one| command.dry_run || branch.is_certain(one));
        let scope = reader.scope;
        let recorder = scope.recorder(relay, command);
        let presents = recorder.presents(scope.project().at(&*relay.forge, &branch.commit), &certain).await?;
        let too_early = if scope.person.is_none() { recorder.beside_open_grants(&certain).await? } else { BTreeSet::new() };
        let mut accesses = Vec::with_capacity(certain.len());
        for (finding, present) in certain.into_iter().zip(presents) {
            match present {
                Ok(_) if too_early.contains(&finding.key) => {
                    self.refuse(&finding.key, "a grant for a linked name is in a batch; run `muster adopt` again when it has ended");
                }
                // `offboard` records an entry only to revoke it.
                Ok(present) if present.has_returned() && scope.person.is_none() && !self.takes_back(finding) => {
                    self.leave_returned(finding)
                }
                Ok(present) => {
                    self.lost_ends.extend(present.change.cut_short().and_then(|state| Some((finding.key.clone(), state.expires_at?))));
                    self.planned.extend(command.dry_run.then(|| finding.key.clone()));
                    accesses.push(present);
                }
                Err(why) => self.refuse(&finding.key, &why),
            }
        }
        let count = accesses.len();
        if !recorder.store(accesses).await? {
            return Ok(doubtful.len() + count);
        }
        self.adopted += count;
        Ok(doubtful.len())
    }

    pub fn takes_back(&self, finding: &Finding) -> bool {
        self.taken_back.contains(&finding.key.0.folded())
    }

    pub fn leave_returned(&mut self, finding: &Finding) {
        let why = "this access had ended, or the person was offboarded; remove it with `muster revoke`, or keep it with";
        self.refuse(&finding.key, &format!("{why} `muster adopt --take-back {}`", finding.key.0));
        self.returned.insert(finding.key.clone(), differing::name(finding));
    }

    pub fn refuse(&mut self, (subject, target): &Key, why: &str) {
        self.refused.insert(format!("{subject} {target}"), format!("{subject} on {target}: {why}"));
    }
}
