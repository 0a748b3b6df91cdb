//! Compares the touched accesses with one commit that a restored database has not seen, and records what that commit has changed.
//!
//! A reader first reads the accesses, and then checks that no other reader has finished this commit. So no later commit is in what it has
//! read, and its writes fail if an access changes afterwards.

use std::collections::BTreeMap;

use model::ids::Principal;
use model::message::restrictions::Expiry;
use model::request::Earlier;
use model::state::{Action, OperationStatus};
use shared::read::access::recorded::{Key, Recorded};
use shared::read::partitions::Partition;
use shared::read::persons::{AskedNames, with_lockouts};
use shared::read::spellings;
use shared::transactions::access::adopt::Present;
use shared::transactions::access::by_hand::Committed;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};
use shared::transactions::values::record_lost;

use super::{ATTEMPTS, Pass, Touched};
use crate::accesses::{AT_ONCE, Difference, Finding, Recorder, compare, compare_own_changes, folded, of_access};
use crate::branch::Moved;
use crate::branch::lost_commits::LostCommit;
use crate::forge::At;
use crate::relay::{EffectError, Relay};
use crate::survey::{BranchAccess, Known, Part, Selection};

/// The entries before the commit.
struct Before<'b> {
    part: &'b Part,
    by_folded_names: BTreeMap<(String, String), &'b BranchAccess>,
}

impl Before<'_> {
    fn entry(&self, finding: &Finding) -> Option<&BranchAccess> {
        self.by_folded_names.get(&folded(&finding.key)).copied()
    }
}

impl<'p> Pass<'p> {
    /// Returns the accesses whose change is not recorded, because a request for them is open.
    pub async fn run_for_lost(
        relay: &'p Relay,
        moved: &'p Moved<'p>,
        partition: &'p Partition,
        touched: &'p Touched,
        lost: &LostCommit<'_>,
    ) -> Result<Vec<Key>, EffectError> {
        if touched.selected.is_empty() {
            return Ok(Vec::new());
        }
        let pass = Self { relay, moved, partition, places: partition.settings.places(), touched };
        let part = pass.selection(&[]).read(moved.project.at(&*relay.forge, lost.before), &Known::new()).await?;
        let before = Before { part: &part, by_folded_names: part.accesses.iter().map(|(key, entry)| (folded(key), entry)).collect() };

        for _ in 0..ATTEMPTS {
            if let Some(postponed) = Box::pin(pass.attempt_lost(lost, &before)).await? {
                return Ok(postponed);
            }
        }
        Err(pass.outrun())
    }

    fn selection<'s>(&'s self, recorded: &'s [Recorded]) -> Selection<'s> {
        Selection { places: &self.places, prefixes: &self.partition.settings.allowed_prefixes, selected: &self.touched.selected, recorded }
    }

    /// `None`: an access has changed since it was read.
    async fn attempt_lost(&self, lost: &LostCommit<'_>, before: &Before<'_>) -> Result<Option<Vec<Key>>, EffectError> {
        let Self { relay, moved, partition, places, touched } = self;
        let store = &relay.store;
        let at = moved.project.at(&*relay.forge, moved.head);

        let (recorded, foreign) = self.stored().await?;
        let mut part = self.selection(&recorded).read(at, &touched.known).await?;
        part.accesses = spellings::as_stored(store, part.accesses).await?;
        let mut findings = compare(store, places, &part, recorded).await?;
        let command = record_lost::command(moved.head);
        if command.is_recorded(store).await? {
            return Ok(Some(Vec::new()));
        }

        let is_concerned = |one: &Finding| before.entry(one) != one.entry.as_ref() || lost.expiry_of(&one.key).is_some();
        findings.retain(|one| is_concerned(one) && !foreign.contains(&one.key.1) && self.is_in_places(one));
        if self.withdraw_outdated(&findings, lost).await? {
            return Ok(None);
        }

        compare_own_changes(at, places, &mut findings).await?;
        for finding in &mut findings {
            finding.by = Some(Committed { commit: lost.commit.id.clone(), author: Some(lost.commit.author.clone()) });
            finding.may_be_revert = super::is_revert(&lost.commit.message);
            if finding.difference == Difference::Same && lost.expiry_of(&finding.key).is_some_and(|expiry| is_shortened(finding, expiry)) {
                finding.difference = Difference::Changed;
            }
        }

        let recorder = Recorder { store, partition, places, command: &command, compared: None, landed_at: Some(lost.landed_at) };
        let is_written = Box::pin(self.write_lost(&recorder, at, &findings, lost, before)).await?;
        let postponed = findings.into_iter().filter(|one| one.difference == Difference::Underway).map(|one| one.key).collect();
        Ok(is_written.then_some(postponed))
    }

    /// A request that is open in the backup must not land again, or over a later commit of Muster. Returns whether one has ended.
    async fn withdraw_outdated(&self, findings: &[Finding], lost: &LostCommit<'_>) -> Result<bool, EffectError> {
        let needless = Box::pin(self.needless_revokes(findings, lost)).await?;
        let mut has_withdrawn = false;
        for finding in findings {
            let Some(Recorded { row, .. }) = finding.recorded.as_ref().filter(|recorded| recorded.is_underway()) else { continue };
            let is_waiting = row.last_status == OperationStatus::Waiting;
            let is_done_by_muster =
                lost.own.as_ref().is_some_and(|own| own.has_request(&row.last_request) || row.is_expiring && is_waiting);
            let is_outdated = is_done_by_muster || needless.contains(&finding.key);
            let has_work_left = row.last_action == Action::Revoke && finding.entry.is_some();
            if is_outdated && !has_work_left {
                let transaction =
                    Withdraw { operation: row.last_request.clone(), actor: Principal::branch(), ending: WaitingEnd::Withdrawn };
                let _ = self.relay.store.run(&transaction).await?;
                has_withdrawn |= is_waiting;
            }
        }
        Ok(has_withdrawn)
    }

    /// The accesses with a waiting revoke whose work this commit has done, and no later one has undone. That revoke would hide when they ended.
    async fn needless_revokes(&self, findings: &[Finding], lost: &LostCommit<'_>) -> Result<Vec<Key>, EffectError> {
        let has_waiting_revoke =
            |old: &Recorded| old.row.in_force && old.row.last_action == Action::Revoke && old.row.last_status == OperationStatus::Waiting;
        let removed = findings.iter().filter(|one| one.entry.is_none() && one.recorded.as_ref().is_some_and(has_waiting_revoke));
        let mut keys: Vec<Key> = removed.map(|one| one.key.clone()).collect();
        if keys.is_empty() {
            return Ok(keys);
        }

        let now = self.selection(&[]).read(self.moved.project.at(&*self.relay.forge, lost.head), &Known::new()).await?;
        keys.retain(|key| now.unreadable_paths.is_empty() && now.accesses.keys().all(|present| folded(present) != folded(key)));
        Ok(keys)
    }

    async fn write_lost(
        &self,
        recorder: &Recorder<'_>,
        at: At<'_>,
        findings: &[Finding],
        lost: &LostCommit<'_>,
        before: &Before<'_>,
    ) -> Result<bool, EffectError> {
        let is_by_hand = !lost.own.as_ref().is_some_and(|own| own.is_fully_known);

        let new: Vec<&Finding> = findings.iter().filter(|one| one.is_new()).collect();
        for some in new.chunks(AT_ONCE) {
            let persons = with_lockouts(recorder.store, &AskedNames::of(some.iter().map(|one| one.key.0.as_str()))).await?;
            let mut accesses = Vec::new();
            for (finding, access) in some.iter().zip(recorder.presents(at, some).await?) {
                // The comparison with the head reports a file that is not valid.
                let Ok(mut access) = access else { continue };
                if let Some(expiry) = lost.expiry_of(&finding.key) {
                    shorten(&mut access, expiry, self.replaced(finding, before));
                }
                // Muster may grant again what it has revoked.
                let is_in_force = finding.recorded.as_ref().is_some_and(|old| old.row.in_force);
                let needs_look = access.has_returned() && (is_in_force || persons.is_locked_out(&access.subject));
                if !is_by_hand && !needs_look {
                    access.by_hand = None;
                }
                accesses.push(access);
            }
            let returned: Vec<_> = accesses.iter().filter(|access| access.has_returned()).map(|access| access.operation.clone()).collect();
            if !recorder.store(accesses).await? {
                return Ok(false);
            }
            for operation in returned {
                tracing::error!(event = "alarm", alarm = "entry_returned", partition = %self.partition.key, %operation);
            }
        }

        let absent: Vec<&Finding> = findings.iter().filter(|one| one.difference == Difference::Absent).collect();
        for some in absent.chunks(AT_ONCE) {
            let ended = if is_by_hand { recorder.end(some).await? } else { recorder.end_revoked(some).await? };
            if ended.len() < some.len() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The access in force, if the branch had it as the database has it. No other role may return.
    fn replaced<'f>(&self, finding: &'f Finding, before: &Before<'_>) -> Option<&'f Recorded> {
        let old = finding.recorded.as_ref().filter(|old| old.row.in_force)?;
        let difference = of_access(&self.places, before.part, old, Some(before.entry(finding)?));
        matches!(difference, Difference::Same | Difference::Undecided).then_some(old)
    }
}

fn is_shortened(finding: &Finding, expiry: &Expiry) -> bool {
    let in_force = finding.recorded.as_ref().filter(|old| old.row.in_force && finding.entry.is_some());
    in_force.is_some_and(|old| old.row.expires_at.is_none_or(|end| expiry.until < end))
}

/// A trailer never makes an access longer.
fn shorten(access: &mut Present, expiry: &Expiry, replaced: Option<&Recorded>) {
    if access.expires_at.is_some_and(|end| end < expiry.until) {
        return;
    }
    access.expires_at = Some(expiry.until);
    let returning = replaced.filter(|_| expiry.is_temporary);
    access.change.is_temporary = returning.is_some();
    access.change.earlier = returning.map(|old| Box::new(Earlier::of(&old.granted, old.row.expires_at)));
}
