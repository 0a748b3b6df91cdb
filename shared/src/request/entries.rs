//! The result that a request wants in the places of a layout. A round computes the edits from the target branch.

use places::{Attributes, Wish};
use serde::{Deserialize, Serialize};

use super::change::{Change, GrantChange};
use super::writes::FileEdit;
use crate::ids::TargetKey;

/// Another access of the same person, which `requires` added or removed together with a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Implied {
    pub target: TargetKey,
    /// The grant that describes the added access. `None`: the access was removed.
    pub granted: Option<GrantChange>,
}

impl GrantChange {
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
}
