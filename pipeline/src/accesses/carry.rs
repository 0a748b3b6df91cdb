//! Decides what an entry by hand keeps of an earlier access: its expiry, the role that returns then, and its approvals.

use std::collections::BTreeMap;

use model::access_layout::attributes::attributes;
use model::ids::OperationId;
use model::moment::Moment;
use model::request::{Earlier, GrantChange, is_same_attribute};
use model::state::{AccessStatus, HandChange};
use places::Places;
use serde_json::Value;
use shared::read::access::accesses::AccessState;
use shared::read::access::recorded::Recorded;
use shared::transactions::access::adopt::Present;
use shared::transactions::access::by_hand::HandEdit;

use super::compare::{Difference, Finding, of_entry};
use super::past::Past;
use crate::survey::BranchAccess;

/// An entry of the branch, with all that decides about it.
pub(super) struct Found<'f> {
    pub places: &'f Places,
    pub past: &'f Past,
    /// The files of linked names that the branch still has, with their ids.
    pub linked_files: &'f BTreeMap<String, String>,
    pub finding: &'f Finding,
    /// Describes the entry.
    pub change: &'f GrantChange,
}

/// How an entry relates to the stored access of its person.
enum Entry<'f> {
    /// It continues no access.
    New,
    /// The access is in force.
    Edited(&'f Recorded),
    /// One commit had deleted its file, and a later one has added that file at another path.
    Moved(&'f Recorded),
    /// A commit had removed it, and nobody has confirmed that.
    Restored(&'f Recorded),
    /// A commit had removed it, and an operator has confirmed that. So its approvals are gone.
    AddedAgain(&'f Recorded),
}

impl<'f> Found<'f> {
    /// The access that stands for the entry. The error says why it cannot be recorded.
    pub fn present(&self) -> Result<Present, String> {
        let (subject, target) = self.finding.key.clone();
        let from = self.stored().map(|own| AccessState { status: own.row.status, version: own.row.version });
        let change = self.change.clone();
        let mut new = Present { subject, target, operation: OperationId::new(), change, expires_at: None, from, by_hand: None };
        let mut edit = HandEdit { kind: HandChange::Added, by: self.finding.by.clone(), carried_from: None, unreviewed_since: None };

        match self.classify() {
            Entry::New => self.begin(&mut new, &mut edit)?,
            Entry::Edited(old) => {
                edit.kind = self.kind_of_edit(old);
                continue_access(old, &mut new);
            }
            Entry::Moved(old) => {
                // Nobody has edited the entry, so it gets no mark.
                edit.kind = HandChange::Moved;
                edit.by = None;
                keep_approvals(old, &mut edit);
                continue_access(old, &mut new);
            }
            Entry::Restored(old) => {
                edit.kind = if self.is_as_granted(old) { HandChange::Moved } else { HandChange::Changed };
                keep_approvals(old, &mut edit);
                continue_access(old, &mut new);
            }
            Entry::AddedAgain(old) => {
                continue_access(old, &mut new);
                if new.expires_at.is_none() {
                    self.begin(&mut new, &mut edit)?;
                }
            }
        }
        if self.has_returned() {
            edit.kind = HandChange::Returned;
        }

        let is_plain_adoption = edit.kind == HandChange::Added && edit.by.is_none();
        new.by_hand = (!is_plain_adoption).then_some(edit);
        Ok(new)
    }

    fn stored(&self) -> Option<&'f Recorded> {
        self.finding.recorded.as_ref()
    }

    fn classify(&self) -> Entry<'f> {
        let Some(old) = self.stored() else { return Entry::New };
        let is_confirmed = old.row.removed.is_none();

        if old.row.in_force {
            Entry::Edited(old)
        } else if !old.is_absent() {
            Entry::New
        } else if is_overdue(old) && (is_confirmed || self.has_new_role(old)) {
            // An expiry takes only what its grant gave.
            Entry::New
        } else if is_confirmed {
            Entry::AddedAgain(old)
        } else if self.finding.has_moved && old.row.written.is_none() && self.is_as_granted(old) {
            Entry::Moved(old)
        } else {
            Entry::Restored(old)
        }
    }

    /// Whether the entry gives back what Muster has taken away, so that an operator must look at it.
    fn has_returned(&self) -> bool {
        let is_active = self.stored().is_some_and(|old| old.row.in_force && old.row.status == AccessStatus::Active);
        if !is_active && self.past.persons.is_locked_out(&self.finding.key.0) {
            return true;
        }

        if let Some(old) = self.revoked_under_linked_name() {
            return !old.has_expired() || self.finding.may_be_revert;
        }

        let Some(old) = self.stored() else { return false };
        let was_revoked = old.is_revoked() && !old.has_expired();
        if was_revoked || old.row.written == Some(HandChange::Returned) {
            return true;
        }

        // After an expiry, a person may join for good.
        self.finding.may_be_revert && self.undoes_expiry(old)
    }

    /// It counts only if the person has the access under no name, and if that revoke was the last thing that happened.
    fn revoked_under_linked_name(&self) -> Option<&'f Recorded> {
        let mut all = self.past.of_linked_names(&self.finding.key);
        all.extend(self.stored());
        if all.iter().any(|access| access.row.in_force) {
            return None;
        }

        let last = all.into_iter().max_by_key(|access| access.row.updated_at)?;
        let is_linked = last.row.subject_id != self.finding.key.0;
        (is_linked && last.is_revoked()).then_some(last)
    }

    fn undoes_expiry(&self, old: &Recorded) -> bool {
        match self.classify() {
            Entry::New if old.is_absent() => !self.has_new_role(old),
            Entry::New => old.has_expired(),
            Entry::Edited(_) | Entry::Restored(_) => self.has_expired_role(old),
            Entry::Moved(_) | Entry::AddedAgain(_) => false,
        }
    }

    /// A new access continues that of a linked name, or has the expiry of its own file.
    fn begin(&self, new: &mut Present, edit: &mut HandEdit) -> Result<(), String> {
        let own_end = end_in_file(&new.change)?;
        if let Some(old) = self.past.under_linked_name(&self.finding.key) {
            keep_approvals(old, edit);
            continue_access(&self.under_new_name(old), new);

            // A renamed file that has kept its end says nothing new. A copy is a second access, and that end is its own.
            let is_copy = old.granted.writes.files.iter().any(|file| self.linked_files.contains_key(&file.path));
            if !is_copy && end_in_file(&old.granted) == Ok(own_end) {
                return Ok(());
            }
        }
        new.expires_at = own_end.or(new.expires_at);
        Ok(())
    }

    /// The access of a linked name, as it would be stored if the person had always had the name of this entry.
    fn under_new_name(&self, old: &Recorded) -> Recorded {
        let name = &self.finding.key.0;
        let own_file = old.granted.paths().into_iter().find(|path| !self.places.needs_texts() && self.places.is_source(path, None));

        let mut renamed = old.clone();
        renamed.row.subject_id = name.clone();
        renamed.granted.rename_person(old.row.subject_id.as_str(), name.as_str(), own_file);
        renamed
    }

    fn kind_of_edit(&self, old: &Recorded) -> HandChange {
        if old.row.written == Some(HandChange::Added) {
            HandChange::Added
        } else if self.change.listed.is_none() && self.is_as_granted(old) {
            HandChange::Moved
        } else {
            HandChange::Changed
        }
    }

    /// Whether the entry is the granted one, apart from the path of its file.
    fn is_as_granted(&self, old: &Recorded) -> bool {
        let mut moved = old.clone();
        moved.granted.move_file(&old.granted, self.change);

        match (&moved.granted.writes.files[..], &self.change.writes.files[..]) {
            ([granted], [file]) => granted.content == file.content,
            _ => of_entry(self.places, &moved, &BranchAccess::Entries(Box::new(self.change.clone()))) == Difference::Same,
        }
    }

    /// A grant that names no role has given the default one.
    fn has_new_role(&self, old: &Recorded) -> bool {
        match role(old, &old.granted) {
            Some(_) => has_other_role(old, &old.granted, self.change),
            None => old.granted.listed.is_some() && role(old, self.change).is_some() && !self.is_as_granted(old),
        }
    }

    /// Whether the entry has a temporary role again whose time is over.
    fn has_expired_role(&self, old: &Recorded) -> bool {
        let over = cut_short(old).filter(|state| state.expires_at.is_some_and(|end| end <= old.row.now));
        let expired = over.and_then(|state| role(old, &state.granted)).or_else(|| self.past.expired_roles.get(&old.key()).cloned());
        expired.is_some() && expired == role(old, self.change) && has_other_role(old, &old.granted, self.change)
    }
}

fn is_overdue(old: &Recorded) -> bool {
    old.row.expires_at.is_some_and(|end| end <= old.row.now)
}

/// The removal of the earlier entry then needs no confirmation.
fn keep_approvals(old: &Recorded, edit: &mut HandEdit) {
    edit.carried_from.clone_from(&old.row.granted_by);
    edit.unreviewed_since = old.row.unreviewed_since;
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

/// The temporary state that a person has replaced, if its time is not over.
pub(super) fn interrupted(old: &Recorded) -> Option<&Earlier> {
    cut_short(old).filter(|state| state.expires_at.is_some_and(|end| end > old.row.now))
}

/// Muster knows no order of roles, so no earlier role returns over one that a person has chosen. If a person brings the temporary role
/// back, it has its end again.
fn continue_access(old: &Recorded, new: &mut Present) {
    let (granted, end) = interrupted(old).map_or((&old.granted, old.row.expires_at), |state| (&state.granted, state.expires_at));
    match end.and_then(|end| granted.last_after(end)) {
        Some(last) if has_other_role(old, granted, &new.change) => {
            let mut replaced = Earlier::of(granted, end);
            replaced.granted.move_file(&old.granted, &new.change);
            new.expires_at = last.expires_at;
            new.change.earlier = Some(Box::new(replaced));
        }
        _ => keep_end(old, granted, end, new),
    }
}

/// The attributes that a person has changed also stay after the end.
fn keep_end(old: &Recorded, granted: &GrantChange, end: Option<Moment>, new: &mut Present) {
    new.expires_at = end;
    if !granted.is_temporary {
        return;
    }

    let Some(mut earlier) = granted.earlier.clone() else { return };
    earlier.granted.move_file(&old.granted, &new.change);
    if let (Some(returns), Some(given), Some(found)) = (&mut earlier.granted.listed, &granted.listed, &new.change.listed) {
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
