//! The object of an act.

use edits::Edit;

use crate::ids::{PartitionKey, SubjectId, TargetKey};
use crate::state::Action;

/// The facts of an object that decide who may read or change it. A role that depends on a missing fact fits no caller.
/// The default is the whole installation.
#[derive(Debug, Clone, Copy, Default)]
pub struct About<'o> {
    pub partition: Option<&'o str>,
    pub target: Option<&'o TargetKey>,
    pub action: Option<Action>,
    pub path: Option<&'o str>,
    /// Only of a hold: its keys, unless it has the whole file.
    pub places: Option<&'o [Edit]>,
    pub subject: Option<&'o SubjectId>,
    /// The principal that has sent the request.
    pub requested_by: Option<&'o str>,
    /// Only of a proposal: the person who has sent it.
    pub requester: Option<&'o str>,
    /// Only of a proposal: the rule whose approvers decide it.
    pub rule: Option<&'o str>,
    /// The caller says why.
    pub has_reason: bool,
    pub review: Option<ReviewParties>,
}

/// Who the persons of a review are. A review reads that itself, because it also counts earlier names of an account, and lock-outs.
#[derive(Debug, Clone, Copy)]
pub struct ReviewParties {
    pub caller_is_subject: bool,
    pub caller_is_owner: bool,
    /// An owner is neither the subject nor locked out.
    pub owner_can_decide: bool,
}

impl<'o> About<'o> {
    pub fn partition(partition: &'o str) -> Self {
        Self { partition: Some(partition), ..Self::default() }
    }

    pub fn target(partition: &'o str, target: &'o TargetKey) -> Self {
        Self { target: Some(target), ..Self::partition(partition) }
    }

    pub fn file(partition: &'o PartitionKey, target: &'o TargetKey, path: &'o str) -> Self {
        Self::target(partition.as_str(), target).in_file(path)
    }

    /// One file of this change.
    pub fn in_file(self, path: &'o str) -> Self {
        Self { action: Some(Action::Change), path: Some(path), ..self }
    }

    pub fn sent(partition: &'o str, target: &'o TargetKey, subject: &'o SubjectId, requested_by: &'o str) -> Self {
        Self { subject: Some(subject), requested_by: Some(requested_by), ..Self::target(partition, target) }
    }
}
