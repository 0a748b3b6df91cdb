//! The result that a request wants in the places of a layout. A round computes the edits from the target branch.

use std::collections::BTreeSet;

use places::{Access, Attributes, Wish};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::change::{Change, GrantChange};
use super::purpose::Purpose;
use super::writes::FileEdit;
use crate::ids::{SubjectId, TargetKey};

/// Another access of the same person, which was added or removed together with a request: by `requires`, or under a linked name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Implied {
    pub target: TargetKey,
    /// The grant that describes the added access. `None`: the access was removed.
    pub granted: Option<GrantChange>,
    /// A linked name that a revoke covers. It is stored, so that a later link does not change a batch that is rendered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<SubjectId>,
}

/// A file may have a number as a text, or a role in another letter case.
pub fn is_same_attribute(one: &Value, other: &Value) -> bool {
    let text = |value: &Value| value.as_str().map_or_else(|| edits::rounded(value).to_string(), edits::folded);
    one == other || text(one) == text(other)
}

impl GrantChange {
    /// The files that it has written, or in which it has entries.
    pub fn paths(&self) -> BTreeSet<&str> {
        let edited = self.writes.edits.iter().chain(&self.undo).map(|file| file.path.as_str());
        self.writes.files.iter().map(|file| file.path.as_str()).chain(edited).collect()
    }

    pub fn listed(attributes: Attributes) -> Self {
        Self { listed: Some(attributes), ..Self::default() }
    }

    /// The grant that describes these entries of one access.
    pub fn of_entries(places: &places::Places, entries: &[&places::Entry]) -> Self {
        let removal = |entry: &&places::Entry| Some(FileEdit { path: entry.path.clone(), edit: entry.removal()? });
        Self { undo: entries.iter().filter_map(removal).collect(), ..Self::listed(places.attributes(entries)) }
    }
}

impl Change {
    /// Whether it adds or removes entries by the places of a layout.
    pub fn has_entries(&self) -> bool {
        match self {
            Self::Value(_) => false,
            Self::Grant(grant) => grant.listed.is_some(),
            Self::Revoke(revoke) => revoke.removes_entries,
        }
    }

    pub fn implied(&self) -> &[Implied] {
        match self {
            Self::Value(_) => &[],
            Self::Grant(grant) => &grant.implied,
            Self::Revoke(revoke) => &revoke.implied,
        }
    }

    /// What the places of the layout must show after this change. Every revoke has a wish, whatever its change contains.
    pub fn wish(&self) -> Option<Wish> {
        let (attributes, skips_unreadable) = match self {
            Self::Value(_) => return None,
            Self::Grant(grant) => (Some(grant.listed.clone()?), false),
            Self::Revoke(revoke) => (None, revoke.undoing.is_some_and(|undoing| undoing.is_offboard)),
        };
        Some(Wish { access: self.purpose()?.access.clone(), attributes, skips_unreadable })
    }

    /// Its wish. A revoke has the same wish for each linked name that the places can have.
    pub fn wishes(&self, places: &places::Places) -> Vec<Wish> {
        let Some(wish) = self.wish() else { return Vec::new() };
        let linked = self.revoked_too().filter(|access| places.allows_name(access)).map(|access| Wish { access, ..wish.clone() });
        std::iter::once(wish.clone()).chain(linked).collect()
    }

    /// The linked names that a revoke covers.
    pub fn other_names(&self) -> &[SubjectId] {
        self.purpose_of_revoke().map_or(&[], |purpose| &purpose.other_names)
    }

    /// The access of a revoke under each of these names.
    pub fn revoked_too(&self) -> impl Iterator<Item = Access> {
        self.purpose_of_revoke().into_iter().flat_map(Purpose::linked)
    }

    fn purpose_of_revoke(&self) -> Option<&Purpose> {
        match self {
            Self::Revoke(revoke) => revoke.purpose.as_ref(),
            Self::Value(_) | Self::Grant(_) => None,
        }
    }
}
