//! The rules of a partition: which callers may ask for what, and who must approve. All functions here are pure.

mod by_target;
mod closed_folders;
mod gitea;
mod groups;
mod identity;
mod judge;
mod keys;
mod missed_files;
mod missed_targets;
mod parse;
mod pattern;
mod persons;
pub mod rights;
pub mod stored;
mod unmet;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ids::{Principal, SubjectId, TargetKey};
use crate::moment::Span;
use crate::no_target::{NO_TARGET, is_no_target};
use crate::state::Action;
pub use closed_folders::closed_folders;
pub use gitea::gitea_warnings;
pub use groups::{Group, are_enough, group_name};
pub use groups::{group_key, member_of};
pub use identity::{Callers, Identity, Kind};
pub use judge::{Denial, JudgedRequest, Mismatch};
pub use keys::KeyPattern;
pub use missed_files::{Missed, folders_to_compare, missed_files};
pub use pattern::Pattern;
pub use persons::{Persons, UNLINKED};
pub use unmet::{Reach, unmet};

/// The file at the root of the target branch. No request may write it.
pub const FILE: &str = "muster-rules.yaml";
/// If Muster could not confirm the rules for this long, it admits only revokes.
pub const UNCONFIRMED_MAX_S: u32 = 3_600;
/// Stands for the caller's own person in `subjects`.
pub const SELF: &str = "self";
const DECIDE_WITHIN: Span = Span(7 * 86_400);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rules {
    /// They may read everything in the partition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Callers>,
    /// The first rule whose conditions all hold decides.
    pub rules: Vec<Rule>,
}

/// A member that is left out allows the least, except `keys` and `longest`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    pub name: String,
    pub actions: Vec<Action>,
    pub targets: Vec<Pattern>,
    pub callers: Vec<Callers>,
    #[serde(default = "only_self")]
    pub subjects: Vec<Pattern>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<Pattern>,
    /// The values of attributes other than the role.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: BTreeMap<String, Vec<Pattern>>,
    /// The files that a request's own `change` may write.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<Pattern>,
    /// The files among `paths` that the rule does not allow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<Pattern>,
    /// The keys whose single values a request may set or remove. Without any, it may write everything in its files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<KeyPattern>,
    /// The targets that a grant may add through `requires` of a place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requires: Vec<Pattern>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest: Option<Span>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_reason: bool,
    /// The persons among the file's `approvers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<SubjectId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approver_groups: Vec<Group>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approvals: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decide_within: Option<Span>,
    /// How often the accesses of its targets must be confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review_every: Option<Span>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub break_glass: bool,
    /// A change may hold its places.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hold: bool,
    /// The groups of a chat that a message mentions if people must act, each as `NAME:ID` or as one word.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mention: Vec<String>,
}

fn name_in_rules(target: &TargetKey) -> &str {
    if is_no_target(target.as_str()) { NO_TARGET } else { target.as_str() }
}

fn only_self() -> Vec<Pattern> {
    vec![Pattern::new(SELF)]
}

/// Why a request was admitted in a partition with rules, as `operation.clearance` stores it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clearance {
    pub rule: String,
    /// The commit of the rules file.
    pub commit: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_break_glass: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requires: Vec<Pattern>,
}

impl Rule {
    /// The number of approvals that a grant or a change needs.
    pub fn needed(&self) -> u8 {
        match self.approvals {
            Some(approvals) => approvals,
            None if !self.has_approvers() || self.break_glass => 0,
            None => 1,
        }
    }

    pub fn decide_within(&self) -> Span {
        self.decide_within.unwrap_or(DECIDE_WITHIN)
    }

    pub fn has_target(&self, target: &TargetKey) -> bool {
        Pattern::any_name(&self.targets, name_in_rules(target))
    }

    /// A rule for changes without `targets` is stored with the target of a change that names none.
    pub fn names_no_target(&self) -> bool {
        !self.is_for_accesses() && self.targets.iter().all(|target| target.as_str() == NO_TARGET)
    }

    pub fn is_for_accesses(&self) -> bool {
        self.actions.iter().any(|action| *action != Action::Change)
    }

    fn has_approver(&self, identity: &Identity) -> bool {
        self.approvers.iter().any(|approver| identity.is(approver.as_str()))
            || self.approver_groups.iter().any(|group| identity.is_in(group))
    }

    /// Whether Muster knows who asks, so that the requester cannot approve. That is a person, or a program with its own name in `callers`.
    /// An approver can be behind a caller that only `operators` or a group lets in.
    pub fn knows_requester(&self, identity: &Identity) -> bool {
        let names = |callers: &Callers| callers.is_program(identity.is_operator) && callers.include(identity, || false);
        identity.person.is_some() || self.callers.iter().any(names)
    }

    /// As [`Self::knows_requester`], for a proposal, which does not keep the claims of its sender.
    pub fn knows_sender(&self, principal: &Principal, requester: Option<&SubjectId>, is_operator: bool) -> bool {
        let sender = Identity { kind: Kind::Token, person: requester.cloned(), is_operator, ..Identity::named(principal.clone()) };
        let may_name = |callers: &Callers| matches!(callers, Callers::Claims(_)) && callers.is_program(is_operator);
        self.knows_requester(&sender) || self.callers.iter().any(may_name)
    }

    pub fn has_approvers(&self) -> bool {
        self.listed_approvers().next().is_some()
    }

    /// The persons, then the groups.
    pub fn listed_approvers(&self) -> impl Iterator<Item = &SubjectId> {
        self.approvers.iter().chain(self.approver_groups.iter().map(Group::listed))
    }

    /// Whether one of the groups that a decision has stored is an approver.
    pub fn has_group_of(&self, member_of: Option<&str>) -> bool {
        member_of.is_some_and(|keys| self.approver_groups.iter().any(|group| keys.contains(&group.key())))
    }

    /// Whom to ask for a decision: [`Self::named_approvers_of`], then the groups.
    pub fn approvers_of(&self, requester: &str, subject: &SubjectId, persons: &Persons) -> Vec<&SubjectId> {
        let mut approvers = self.named_approvers_of(requester, subject, persons);
        approvers.extend(self.approver_groups.iter().map(Group::listed));
        approvers
    }

    /// The named persons who may decide: each once, and neither the requester nor the subject.
    pub fn named_approvers_of(&self, requester: &str, subject: &SubjectId, persons: &Persons) -> Vec<&SubjectId> {
        let mut seen = BTreeSet::from([persons.main_name(requester), persons.main_name(subject.as_str())]);
        self.approvers
            .iter()
            .filter(|approver| !persons.is_locked_out(approver) && seen.insert(persons.main_name(approver.as_str())))
            .collect()
    }

    pub fn clearance(&self, commit: &str, approvers: Vec<String>) -> Clearance {
        let rule = self.name.clone();
        let commit = commit.to_owned();
        Clearance { rule, commit, approvers, is_break_glass: self.break_glass, requires: self.requires.clone() }
    }
}

impl Rules {
    pub fn named(&self, name: &str) -> Option<&Rule> {
        self.rules.iter().find(|rule| rule.name == name)
    }

    /// The rules for the accesses of this target. Their approvers are its owners.
    fn for_accesses_of(&self, target: &TargetKey) -> Vec<&Rule> {
        self.rules.iter().filter(|rule| rule.is_for_accesses() && rule.has_target(target)).collect()
    }

    /// Persons and groups.
    pub fn owners(&self, target: &TargetKey) -> Vec<&SubjectId> {
        distinct(self.for_accesses_of(target).into_iter().flat_map(Rule::listed_approvers))
    }

    /// The approvers of all rules for this target.
    pub fn approvers_of_target(&self, target: &TargetKey) -> Vec<&SubjectId> {
        distinct(self.rules.iter().filter(|rule| rule.has_target(target)).flat_map(Rule::listed_approvers))
    }

    /// The persons whom any rule names as approvers.
    pub fn approvers(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().flat_map(|rule| &rule.approvers).map(SubjectId::as_str)
    }

    pub fn has_reviews(&self) -> bool {
        self.rules.iter().any(|rule| rule.review_every.is_some())
    }

    fn is_reader(&self, identity: &Identity) -> bool {
        self.readers.iter().any(|readers| readers.include(identity, || false))
    }

    /// The rules that let this caller ask for this action on this target, if the request also meets their other conditions.
    pub fn open_to<'r>(&'r self, identity: &Identity, action: Action, target: &TargetKey) -> impl Iterator<Item = &'r Rule> + use<'r> {
        let is_open =
            |rule: &&Rule| rule.actions.contains(&action) && rule.has_target(target) && self.names(rule, identity, action, target);
        self.rules.iter().filter(is_open).collect::<Vec<_>>().into_iter()
    }

    /// An approver of files gets no right over accesses through `callers: owners`.
    fn names(&self, rule: &Rule, identity: &Identity, action: Action, target: &TargetKey) -> bool {
        let makes_owner = |other: &Rule| {
            (action == Action::Change || other.is_for_accesses()) && other.has_target(target) && other.has_approver(identity)
        };
        rule.callers.iter().any(|callers| callers.include(identity, || self.rules.iter().any(makes_owner)))
    }
}

pub fn distinct<'p>(persons: impl Iterator<Item = &'p SubjectId>) -> Vec<&'p SubjectId> {
    let mut seen = BTreeSet::new();
    persons.filter(|person| seen.insert(person.folded())).collect()
}
