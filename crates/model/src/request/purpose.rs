//! Facts about a grant or a revoke that a round needs besides the change. They are read with the change, and are not stored in it.

use places::{Access, Attributes};

use super::change::{Change, GrantChange};
use super::writes::FileEdit;
use crate::access_layout::attributes::is_own_file;
use crate::ids::SubjectId;

/// The access that a grant or a revoke is for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Purpose {
    pub access: Access,
    /// The edits of an entry that something else needs: another access of the person, or the state before a temporary grant.
    pub shared: Vec<FileEdit>,
    /// The linked names of the person. A revoke removes their entries too, and a grant adds no entry beside them.
    pub other_names: Vec<SubjectId>,
    /// Of a grant that changes an access: the attributes that its entry should have until then.
    pub replaced: Option<Attributes>,
    /// Of a grant: an earlier batch may have put it on the branch. If not, an equal entry is a person's.
    pub may_have_landed: bool,
}

/// How a revoke undoes its grant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Undoing {
    /// The file of the entry must exist: the target is not closed, and the grant was merged or a person may have written the entry.
    pub needs_file: bool,
    /// An offboard has asked for it. So it removes what it can, and the offboard reports what cannot be read.
    pub is_offboard: bool,
}

impl Purpose {
    pub fn of(access: Access) -> Self {
        Self { access, shared: Vec::new(), other_names: Vec::new(), replaced: None, may_have_landed: true }
    }

    /// The access under each of the other names.
    pub fn linked(&self) -> impl Iterator<Item = Access> {
        self.other_names.iter().map(|name| Access { subject: name.to_string(), target: self.access.target.clone() })
    }

    /// The access under its own name, then under the others.
    pub fn under_all_names(&self) -> impl Iterator<Item = Access> {
        std::iter::once(self.access.clone()).chain(self.linked())
    }
}

impl Change {
    pub fn purpose(&self) -> Option<&Purpose> {
        match self {
            Self::Value(_) => None,
            Self::Grant(grant) => grant.purpose.as_ref(),
            Self::Revoke(revoke) => revoke.purpose.as_ref(),
        }
    }
}

impl GrantChange {
    /// Its purpose, if this is a caller's temporary grant that names its files and edits.
    pub fn own_temporary(&self) -> Option<&Purpose> {
        if self.is_temporary && !self.is_restore && self.listed.is_none() { self.purpose.as_ref() } else { None }
    }

    /// Its access under each linked name, if the layout adds its entry. A caller's own change has the name that the caller wants.
    pub fn linked_accesses(&self) -> Vec<Access> {
        let Some(purpose) = &self.purpose else { return Vec::new() };
        if purpose.other_names.is_empty() || self.is_restore || purpose.replaced.is_some() {
            return Vec::new();
        }

        let writes_own_file = self.writes.files.iter().any(|file| is_own_file(file, &purpose.access));
        if self.listed.is_some() || writes_own_file { purpose.linked().collect() } else { Vec::new() }
    }
}
