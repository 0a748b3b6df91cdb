//! Decides what an entry by hand keeps of an earlier access: its end, the role that returns then, and its approvals.

use std::collections::BTreeMap;

use model::ids::OperationId;
use model::layout::attributes::attributes;
use model::moment::Moment;
use model::request::{Earlier, GrantChange, is_same_attribute};
use model::rules::Persons;
use model::state::{AccessStatus, HandChange};
use places::Places;
use serde_json::Value;
use shared::StoreError;
use shared::read::access::accesses::AccessState;
use shared::read::access::recorded::{self, Key, Recorded};
use shared::read::persons::{AskedNames, with_lockouts};
use shared::store::Store;
use shared::transactions::access::adopt::Present;
use shared::transactions::access::by_hand::HandEdit;

use super::compare::{Difference, Finding, of_entry};
use super::origins::{Origins, can_continue};
use crate::survey::BranchAccess;

/// What the database knows about the persons of some entries.
pub(super) struct Past<'p> {
    places: &'p Places,
    origins: &'p Origins,
    persons: Persons,
    /// The accesses with an end that these persons have under linked names.
    linked: Vec<Recorded>,
    /// The temporary roles that Muster has taken away last.
    ended_roles: BTreeMap<Key, Value>,
}

impl<'p> Past<'p> {
    pub async fn read(store: &Store, places: &'p Places, origins: &'p Origins, findings: &[&Finding]) -> Result<Self, StoreError> {
        let names = AskedNames::of(findings.iter().map(|one| one.key.0.as_str()));
        let persons = with_lockouts(store, &names).await?;
        let mut wanted = Vec::new();
        let mut ended_roles = BTreeMap::new();
        for Finding { key, recorded, .. } in findings {
            wanted.extend(persons.other_names(&key.0).into_iter().map(|name| (name, key.1.clone())));
            if let Some(own) = recorded
                && own.row.is_restored
                && let Some(role) = recorded::attributes_before(store, &own.row).await?.and_then(|mut before| before.remove("role"))
            {
                ended_roles.insert(key.clone(), role);
            }
        }
        let mut linked = recorded::of_names(store, &wanted).await?;
        linked.retain(|old| old.row.expires_at.is_some() && (!old.row.status.is_reappliable() || old.row.removed.is_some()));
        Ok(Self { places, origins, persons, linked, ended_roles })
    }

    /// The access that stands for an entry. `change` describes the entry. The error says why it cannot be recorded.
    pub fn present(&self, finding: &Finding, change: GrantChange) -> Result<Present, String> {
        let own = finding.recorded.as_ref();
        let in_force = own.filter(|own| own.row.in_force);
        let moved = if in_force.is_none() || self.origins.completes(finding) { self.origin(finding, &change) } else { None };
        let (subject, target) = finding.key.clone();
        let from = own.map(|own| AccessState { status: own.row.status, version: own.row.version });
        let mut new = Present { subject, target, operation: OperationId::new(), change, expires_at: None, from, by_hand: None };
        let mut edit = HandEdit { kind: HandChange::Added, by: finding.by.clone(), carried_from: None, unreviewed_since: None };
        let mut has_returned = moved.or(own).is_some_and(|old| old.is_revoked() || old.row.written == Some(HandChange::Returned));
        let earlier = moved.into_iter().chain(own).find(|old| can_continue(old));
        match earlier {
            Some(old) if old.row.in_force || old.row.removed.is_some() || moved.is_some() => {
                has_returned |= self.brings_back_role(old, &new);
                edit.kind = if self.is_unchanged(old, &new.change) { HandChange::Moved } else { HandChange::Changed };
                if in_force.is_none() || moved.is_some() {
                    edit.carried_from.clone_from(&old.row.granted_by);
                    edit.unreviewed_since = old.row.unreviewed_since;
                } else if old.row.written == Some(HandChange::Added) {
                    edit.kind = HandChange::Added;
                } else if new.change.listed.is_some() {
                    edit.kind = HandChange::Changed;
                }
                continue_access(old, &mut new);
            }
            // An operator has confirmed its removal, so its approvals are gone.
            Some(old) if old.row.expires_at.is_some_and(|end| end <= old.row.now) => has_returned = true,
            Some(old) => continue_access(old, &mut new),
            None => {}
        }
        if in_force.is_none() && edit.carried_from.is_none() && new.expires_at.is_none() {
            if let Some(old) = self.under_linked_name(&finding.key) {
                keep_end(old, &old.granted, old.row.expires_at, &mut new);
            }
            new.expires_at = end_in_file(&new.change)?.or(new.expires_at);
        }
        let was_active = earlier.is_some_and(|old| old.row.status == AccessStatus::Active);
        if has_returned || !was_active && self.persons.is_locked_out(&new.subject) {
            edit.kind = HandChange::Returned;
        }
        let is_plain_adoption = edit.kind == HandChange::Added && edit.by.is_none();
        new.by_hand = (!is_plain_adoption).then_some(edit);
        Ok(new)
    }

    /// The file may have moved between the merge of a grant and its settlement. The entry then shows that grant.
    /// But the batch may not have merged. So the grant does not count if the entry also fits an access that has been in force.
    fn origin(&self, finding: &Finding, found: &GrantChange) -> Option<&Recorded> {
        let origin = self.origins.of(&finding.key)?;
        // A file that has moved away and back may have had no access at the other path. Its end is then still at this path.
        let left_behind = finding.recorded.as_ref().filter(|own| own.row.removed.is_some() && own.row.expires_at.is_some());
        let before = if origin.stored.row.in_force { Some(&origin.stored) } else { left_behind };
        let is_as_stored = before.is_some_and(|old| self.is_unchanged(old, found));
        Some(origin.in_batch.as_ref().filter(|merged| !is_as_stored && self.is_unchanged(merged, found)).unwrap_or(&origin.stored))
    }

    fn under_linked_name(&self, (subject, target): &Key) -> Option<&Recorded> {
        let is_same =
            |old: &&Recorded| old.row.target_key == *target && self.persons.are_one(old.row.subject_id.as_str(), subject.as_str());
        self.linked.iter().filter(is_same).min_by_key(|old| old.row.expires_at)
    }

    /// Whether the entry is the granted one, apart from the path of its file.
    fn is_unchanged(&self, old: &Recorded, found: &GrantChange) -> bool {
        let mut moved = old.clone();
        moved.granted.move_file(&old.granted, found);
        match (&moved.granted.writes.files[..], &found.writes.files[..]) {
            ([granted], [file]) => granted.content == file.content,
            _ => of_entry(self.places, &moved, &BranchAccess::Entries(Box::new(found.clone()))) == Difference::Same,
        }
    }

    /// Whether the entry has a temporary role again whose time is over.
    fn brings_back_role(&self, old: &Recorded, new: &Present) -> bool {
        let over = cut_short(old).filter(|state| state.expires_at.is_some_and(|end| end <= old.row.now));
        let ended = over.and_then(|state| role(old, &state.granted)).or_else(|| self.ended_roles.get(&old.key()).cloned());
        ended.is_some() && ended == role(old, &new.change) && has_other_role(old, &old.granted, &new.change)
    }
}

fn role(of: &Recorded, granted: &GrantChange) -> Option<Value> {
    attributes(granted, of.row.subject_id.as_str(), of.row.target_key.as_str())?.remove("role")
}

fn has_other_role(of: &Recorded, granted: &GrantChange, found: &GrantChange) -> bool {
    role(of, granted).zip(role(of, found)).is_some_and(|(one, other)| !is_same_attribute(&one, &other))
}

fn cut_short(old: &Recorded) -> Option<&Earlier> {
    if old.row.is_adopted { old.granted.cut_short() } else { None }
}

/// Muster knows no order of roles, so no earlier role returns over one that a person has chosen. If a person brings the temporary role
/// back, it has its end again.
fn continue_access(old: &Recorded, new: &mut Present) {
    let running = cut_short(old).filter(|state| state.expires_at.is_some_and(|end| end > old.row.now));
    let (granted, end) = running.map_or((&old.granted, old.row.expires_at), |state| (&state.granted, state.expires_at));
    match end.and_then(|end| granted.last_after(end)) {
        Some(last) if has_other_role(old, granted, &new.change) => {
            new.expires_at = last.expires_at;
            new.change.earlier = Some(Box::new(Earlier::of(granted, end)));
        }
        _ => keep_end(old, granted, end, new),
    }
}

/// The attributes that a person has changed also stay after the end.
fn keep_end(old: &Recorded, granted: &GrantChange, end: Option<Moment>, new: &mut Present) {
    new.expires_at = end;
    let is_same_name = old.row.subject_id == new.subject;
    // An earlier state with its own files or edits has the old name in them, so it cannot return under another one.
    let returning = granted.earlier.clone().filter(|earlier| granted.is_temporary && (is_same_name || earlier.granted.listed.is_some()));
    let Some(mut earlier) = returning else { return };
    earlier.granted.move_file(&old.granted, &new.change);
    if is_same_name && let (Some(returns), Some(given), Some(found)) = (&mut earlier.granted.listed, &granted.listed, &new.change.listed) {
        let edited = found.iter().filter(|(name, now)| given.get(*name).is_none_or(|value| !is_same_attribute(value, now)));
        returns.extend(edited.map(|(name, now)| (name.clone(), now.clone())));
    }
    new.change.is_temporary = true;
    new.change.earlier = Some(earlier);
}

/// The end in a file that Muster wrote, for example before its database was lost.
fn end_in_file(found: &GrantChange) -> Result<Option<Moment>, String> {
    let Some(content) = found.writes.files.first().and_then(|file| file.content.as_deref()) else { return Ok(None) };
    let file: Value = serde_json::from_str(content).unwrap_or_default();
    match file.get("expires_at") {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Moment::parse(text).map(Some).map_err(|why| format!("expires_at of its file {why}")),
        Some(other) => Err(format!("expires_at of its file is {other}, and no text with a time")),
    }
}
