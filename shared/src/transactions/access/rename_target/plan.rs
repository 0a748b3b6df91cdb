//! Decides which accesses get the new name, or that the name is taken. It reads nothing.

use std::collections::BTreeMap;

use model::ids::{PartitionKey, SubjectId};
use model::request::{Rename, TargetFile};
use model::state::AccessStatus;

use super::read::{Access, Proposal, Stored};
use super::{RenameTarget, Share};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    ToNewName,
    /// The person has a row under each name. No access is ever deleted, so the row of the new name gets the old one.
    ToOldName,
    /// The access has the new name already, and only its file has moved.
    OnlyPath,
}

/// What happens to one access and to all its rows.
pub(super) struct Step<'s> {
    pub access: &'s Access,
    pub direction: Direction,
    pub rename: Rename,
    pub partition: &'s PartitionKey,
}

pub(super) struct Plan<'s> {
    pub steps: Vec<Step<'s>>,
    /// The open proposals that get the new name.
    pub proposals: Vec<&'s Proposal>,
    /// The ended accesses, the capacity and the closed state go along, too.
    pub takes_target: bool,
    /// More than paths change.
    pub renames: bool,
}

/// What an access of the old target meets under the new name.
enum Meeting<'s> {
    Nothing,
    /// A copy of its entry, or an access that has ended.
    Weaker(&'s Access),
    /// It has ended, and the person has another access there.
    Stronger,
    Clash,
}

impl Access {
    fn has_ended(&self) -> bool {
        self.status.is_reappliable()
    }

    /// Whether Muster has only found its entry. So it is if a file is copied first, and deleted later.
    fn is_only_found(&self) -> bool {
        self.status == AccessStatus::Active && self.is_adopted
    }

    fn meets<'s>(&self, other: Option<&'s Self>) -> Meeting<'s> {
        let Some(other) = other else { return Meeting::Nothing };
        let is_copy = other.is_only_found() && (other.expires_at.is_none() || other.expires_at == self.expires_at);
        let had_entry = !self.has_ended() || self.is_absent;

        if other.has_ended() || (is_copy && had_entry) {
            Meeting::Weaker(other)
        } else if self.has_ended() {
            Meeting::Stronger
        } else {
            Meeting::Clash
        }
    }
}

impl<'s> Plan<'s> {
    /// `None`: the new name is taken.
    pub fn of(order: &'s RenameTarget, stored: &'s Stored) -> Option<Self> {
        let mut plan = Self::of_paths(order, stored);
        if order.rename.from.target == order.rename.to.target {
            return plan.with_same_name(order, stored);
        }
        if is_taken(order, stored) {
            return None;
        }

        plan.takes_target = match &order.share {
            Share::Whole => true,
            Share::Persons { is_last, .. } => *is_last && stored.new.accesses.iter().all(Access::has_ended),
        };
        let old_partition = &stored.old.settings.as_ref()?.partition_key;
        let under_new_name: BTreeMap<&SubjectId, &Access> = stored.new.accesses.iter().map(|access| (&access.subject_id, access)).collect();

        let is_edit = joins_other_target(order, stored);

        for access in &stored.old.accesses {
            let goes_along = order.share.has(&access.subject_id) || (plan.takes_target && access.has_ended());
            if !goes_along {
                continue;
            }
            match access.meets(under_new_name.get(&access.subject_id).copied()) {
                Meeting::Nothing => {}
                Meeting::Weaker(other) => {
                    if other.has_old_path {
                        plan.steps.retain(|step| step.access.subject_id != other.subject_id);
                    }
                    let rename = order.rename.reversed();
                    plan.steps.push(Step { access: other, direction: Direction::ToOldName, rename, partition: old_partition });
                }
                Meeting::Stronger => continue,
                Meeting::Clash => return None,
            }

            let mut rename = order.rename.clone();
            if is_edit && access.is_settled && !access.has_ended() {
                // The comparison then finds a file that no grant has written, and marks it "by hand".
                rename.to.path.clone_from(&rename.from.path);
            }
            plan.steps.push(Step { access, direction: Direction::ToNewName, rename, partition: &order.partition });
        }

        for proposal in &stored.old.proposals {
            let has_twin = stored.new.proposals.iter().any(|other| other.subject_id.folded() == proposal.subject_id.folded());
            if !has_twin && (plan.takes_target || order.share.has(&proposal.subject_id)) {
                plan.proposals.push(proposal);
            }
        }
        plan.renames = plan.takes_target || plan.moved() > 0 || !plan.proposals.is_empty();
        Some(plan)
    }

    /// Only the grants of the new target get the new path.
    pub fn of_paths(order: &'s RenameTarget, stored: &'s Stored) -> Self {
        let Rename { from, to } = &order.rename;
        let rename = Rename { from: TargetFile { target: to.target.clone(), path: from.path.clone() }, to: to.clone() };

        let mut steps = Vec::new();
        if let Some(settings) = &stored.new.settings
            && !stored.is_new_on_other_branch
        {
            for access in stored.new.accesses.iter().filter(|access| access.has_old_path) {
                steps.push(Step { access, direction: Direction::OnlyPath, rename: rename.clone(), partition: &settings.partition_key });
            }
        }
        Self { steps, proposals: Vec::new(), takes_target: false, renames: false }
    }

    /// The target follows its file into another partition. It cannot be in two.
    fn with_same_name(self, order: &'s RenameTarget, stored: &'s Stored) -> Option<Self> {
        if stored.old.settings.as_ref()?.partition_key == order.partition {
            return Some(self);
        }
        if matches!(order.share, Share::Persons { is_last: false, .. }) {
            return None;
        }

        let step = |access| Step { access, direction: Direction::ToNewName, rename: order.rename.clone(), partition: &order.partition };
        let steps = stored.old.accesses.iter().map(step).collect();
        Some(Self { steps, proposals: stored.old.proposals.iter().collect(), takes_target: true, renames: true })
    }

    pub fn count(&self, direction: Direction) -> usize {
        self.steps.iter().filter(|step| step.direction == direction).count()
    }

    /// The number of accesses that get the new name.
    pub fn moved(&self) -> usize {
        self.count(Direction::ToNewName)
    }
}

impl Share {
    fn has(&self, person: &SubjectId) -> bool {
        match self {
            Self::Whole => true,
            Self::Persons { names, .. } => names.contains(&person.folded()),
        }
    }
}

/// Whether the own file of a person has gone to another target, and is no part of a renamed folder. Nobody has approved that access.
fn joins_other_target(order: &RenameTarget, stored: &Stored) -> bool {
    let Share::Persons { is_last, is_own_file: true, .. } = &order.share else { return false };
    let is_stranger = |access: &Access| !access.has_ended() && !access.was_renamed && !order.share.has(&access.subject_id);
    !is_last || stored.new.accesses.iter().any(is_stranger)
}

/// A first grant that waits under the new name does not take it: its caller may have known the new name before Muster did.
fn is_taken(order: &RenameTarget, stored: &Stored) -> bool {
    let Some(settings) = &stored.new.settings else { return false };
    let mut unended = stored.new.accesses.iter().filter(|access| !access.has_ended());

    if stored.is_new_on_other_branch {
        return true;
    }
    if settings.partition_key != order.partition {
        return unended.next().is_some();
    }
    order.share == Share::Whole && unended.any(|access| access.status != AccessStatus::Applying && !access.is_only_found())
}
