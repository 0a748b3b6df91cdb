//! The result that a request wants in the places of a layout. A round computes the edits from the target branch.

use places::{Access, Attributes, Wish};
use serde::{Deserialize, Serialize};

use super::change::{Change, FileEdit};
use crate::ids::TargetKey;

/// The wanted entries of an access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entries {
    /// The person is listed with these attributes.
    Listed(Attributes),
    Removed,
}

/// Another access of the same person, which `requires` added or removed together with a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Implied {
    pub target: TargetKey,
    /// The grant that describes the added access. `None`: the access was removed.
    pub granted: Option<Change>,
}

/// Facts about a request and its access that a round needs besides the change. They are read with the change, and are not stored in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Purpose {
    pub access: Access,
    pub kind: PurposeKind,
    /// The edits of an entry that something else needs: another access of the person, or the state before a temporary grant.
    pub shared: Vec<FileEdit>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PurposeKind {
    Grant,
    /// A grant by which Muster restores the earlier state of an access.
    Restore,
    /// A request with the action `change`. It has no access, and is never undone.
    Values,
    /// A revoke with a change that its caller sent.
    OwnRevoke,
    /// A revoke with a change that Muster derived from the grant.
    Undo {
        /// The file of the entry must exist: the grant was merged, and the target is not closed.
        needs_file: bool,
        /// An offboard has asked for it. So it removes what it can, and the offboard reports what cannot be read.
        is_offboard: bool,
    },
}

impl Change {
    pub fn listed(attributes: Attributes) -> Self {
        Self { entries: Some(Entries::Listed(attributes)), ..Self::default() }
    }

    /// The grant that describes these entries of one access.
    pub fn of_entries(places: &places::Places, entries: &[&places::Entry]) -> Self {
        let removal = |entry: &&places::Entry| Some(FileEdit { path: entry.path.clone(), edit: entry.removal()? });
        Self { undo: entries.iter().filter_map(removal).collect(), ..Self::listed(places.attributes(entries)) }
    }

    /// The attributes, if this is a grant in the places of a layout.
    pub fn listed_attributes(&self) -> Option<&Attributes> {
        match &self.entries {
            Some(Entries::Listed(attributes)) => Some(attributes),
            Some(Entries::Removed) | None => None,
        }
    }

    /// Whether its request has the action `change`.
    pub fn sets_values(&self) -> bool {
        self.purpose.as_ref().is_some_and(|purpose| purpose.kind == PurposeKind::Values)
    }

    /// Its purpose, if this is a temporary grant that names its files and edits.
    pub fn own_temporary(&self) -> Option<&Purpose> {
        self.purpose.as_ref().filter(|purpose| purpose.kind == PurposeKind::Grant && self.is_temporary && self.entries.is_none())
    }

    /// What the places of the layout must show after this change. Every revoke has a wish, whatever its change contains.
    pub fn wish(&self) -> Option<Wish> {
        let Purpose { access, kind, .. } = self.purpose.as_ref()?;
        let attributes = match kind {
            PurposeKind::Grant | PurposeKind::Restore => Some(self.listed_attributes()?.clone()),
            PurposeKind::OwnRevoke | PurposeKind::Undo { .. } => None,
            PurposeKind::Values => return None,
        };
        Some(Wish { access: access.clone(), attributes, skips_unreadable: matches!(kind, PurposeKind::Undo { is_offboard: true, .. }) })
    }
}
