//! Says for each access how the branch differs from the database. It asks no forge.

use std::collections::{BTreeMap, BTreeSet};

use model::request::{GrantChange, blob_id, is_same_attribute};
use places::{Access, Places, Wish};
use serde_json::Value;
use shared::StoreError;
use shared::read::access::recorded::{self, Key, Recorded};
use shared::store::Store;
use shared::transactions::access::by_hand::Committed;

use crate::survey::{BranchAccess, Part};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Difference {
    Same,
    /// The branch has an entry, and the database has no access in force.
    Unrecorded,
    /// The entry is not the one that was granted.
    Changed,
    /// Nothing of the access is left on the branch.
    Absent,
    /// A part of the grant's own change is missing. A new grant would write it again.
    Incomplete,
    /// The grant's own change does not fit the files any more.
    Misfit {
        reason: String,
    },
    /// A file that Muster cannot read may have its entry.
    Hidden,
    /// A request for it has not ended, so the difference may be the work of that request.
    Underway,
    /// The entries do not show whether the grant holds. [`compare_own_changes`](super::compare_own_changes) decides.
    Undecided,
}

/// An access that the database or the branch has.
#[derive(Debug, Clone)]
pub struct Finding {
    pub key: Key,
    pub recorded: Option<Recorded>,
    pub entry: Option<BranchAccess>,
    pub difference: Difference,
    /// No file has a list of its target, so the list may have moved.
    pub lacks_list: bool,
    /// Only the reader of the branch knows it.
    pub by: Option<Committed>,
    /// `false`: the reader of the branch has seen the commits that can have made the difference, and none is a revert.
    pub may_be_revert: bool,
    /// One of these commits has completed a move of its file.
    pub has_moved: bool,
}

impl Finding {
    /// Whether its entry must be recorded.
    pub fn is_new(&self) -> bool {
        matches!(self.difference, Difference::Unrecorded | Difference::Changed)
    }

    /// Whether the branch has another state than the one in force, whatever is underway.
    pub(crate) fn is_edited(&self, places: &Places) -> bool {
        match (self.recorded.as_ref().filter(|recorded| recorded.row.in_force), &self.entry) {
            (Some(recorded), Some(entry)) => of_entry(places, recorded, entry) != Difference::Same,
            (recorded, entry) => recorded.is_some() || entry.is_some(),
        }
    }
}

pub(crate) fn folded((subject, target): &Key) -> (String, String) {
    (subject.folded(), target.folded())
}

pub(super) fn named((subject, target): &Key) -> Access {
    Access { subject: subject.to_string(), target: target.to_string() }
}

/// Compares the entries of a part, and the `expected` accesses, whose files the part must cover. The result is ordered by target.
///
/// # Errors
/// The database did not answer.
pub async fn compare(store: &Store, places: &Places, part: &Part, expected: Vec<Recorded>) -> Result<Vec<Finding>, StoreError> {
    let mut all: BTreeMap<Key, Option<Recorded>> = expected.into_iter().map(|recorded| (recorded.key(), Some(recorded))).collect();
    let unexpected: Vec<Key> = part.accesses.keys().filter(|key| !all.contains_key(key)).cloned().collect();
    let known = recorded::of_names(store, &unexpected).await?;
    all.extend(unexpected.into_iter().map(|key| (key, None)));
    all.extend(known.into_iter().map(|recorded| (recorded.key(), Some(recorded))));
    let entries: BTreeMap<_, _> = part.accesses.iter().map(|(key, entry)| (folded(key), entry)).collect();
    let lists: BTreeSet<String> = part.targets.iter().map(|target| target.folded()).collect();
    let finding = |(key, recorded): (Key, Option<Recorded>)| {
        let entry = entries.get(&folded(&key)).copied();
        let difference = match &recorded {
            Some(recorded) if recorded.is_underway() => Difference::Underway,
            Some(recorded) if recorded.row.in_force => of_access(places, part, recorded, entry),
            // Its grant was never merged, and the sweep revokes it.
            Some(recorded) if !recorded.row.status.is_reappliable() => Difference::Same,
            _ if part.accesses.contains_key(&key) => Difference::Unrecorded,
            _ => Difference::Same,
        };
        let lacks_list = places.needs_texts()
            && !lists.contains(&key.1.folded())
            && !part.unreadable_paths.iter().any(|path| may_have(places, path, &key));
        Finding { key, recorded, entry: entry.cloned(), difference, lacks_list, by: None, may_be_revert: true, has_moved: false }
    };
    let mut findings: Vec<Finding> = all.into_iter().map(finding).collect();
    findings.sort_by(|one, other| one.key.1.cmp(&other.key.1));
    Ok(findings)
}

fn may_have(places: &Places, path: &str, access: &Key) -> bool {
    places.is_source(path, Some(&Wish { access: named(access), attributes: None, skips_unreadable: false }))
}

pub(crate) fn of_access(places: &Places, part: &Part, recorded: &Recorded, entry: Option<&BranchAccess>) -> Difference {
    let granted = &recorded.granted;
    let difference = match entry {
        Some(entry) => of_entry(places, recorded, entry),
        None if granted.listed.is_some() => Difference::Absent,
        None => Difference::Undecided,
    };
    let may_hide = |path: &String| match entry {
        Some(entry) => granted.paths().contains(path.as_str()) && !entry.paths().contains(path.as_str()),
        None => may_have(places, path, &recorded.key()),
    };
    let is_in_places = || granted.listed.is_some() || granted.paths().iter().any(|path| places.is_source(path, None));
    if difference != Difference::Same && part.unreadable_paths.iter().any(may_hide) && is_in_places() {
        return Difference::Hidden;
    }
    difference
}

pub(super) fn of_entry(places: &Places, recorded: &Recorded, entry: &BranchAccess) -> Difference {
    let writes = &recorded.granted.writes;
    match (entry, &writes.files[..]) {
        (BranchAccess::Entries(found), _) => of_attributes(places, recorded, found),
        (BranchAccess::File { path, blob_id: found }, [file]) if writes.edits.is_empty() && file.path == *path => {
            let is_same = file.content.as_deref().is_some_and(|content| blob_id(content) == *found);
            if is_same { Difference::Same } else { Difference::Changed }
        }
        (BranchAccess::File { .. }, _) => Difference::Undecided,
    }
}

/// A request may name only some attributes, and also some that the entry does not show.
fn of_attributes(places: &Places, recorded: &Recorded, found: &GrantChange) -> Difference {
    let granted = &recorded.granted;
    let (Some(given), Some(present)) = (&granted.listed, &found.listed) else { return Difference::Undecided };
    if given == present {
        return Difference::Same;
    }
    let has_other_value = given.iter().any(|(name, value)| present.get(name).is_some_and(|now| !is_same_attribute(value, now)));
    let has_other_role =
        !given.contains_key("role") && present.get("role").is_some_and(|now| !is_unnamed_role(places, recorded, found, now));
    if recorded.row.is_adopted || has_other_value || has_other_role {
        return Difference::Changed;
    }
    if given.iter().all(|(name, value)| value.is_null() || present.contains_key(name)) { Difference::Same } else { Difference::Undecided }
}

/// Whether a grant that names no role has given this one: the role of the earlier entry, the default, or that of the list which it chose.
fn is_unnamed_role(places: &Places, recorded: &Recorded, found: &GrantChange, role: &Value) -> bool {
    let granted = &recorded.granted;
    let kept = granted.earlier.as_ref().and_then(|earlier| earlier.granted.listed.as_ref()?.get("role").cloned());
    match kept.or_else(|| places.default_role(&named(&recorded.key())).map(Value::from)) {
        Some(expected) => is_same_attribute(&expected, role),
        None => granted.undo.is_empty() || granted.undo == found.undo,
    }
}
