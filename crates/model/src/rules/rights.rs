//! Decides who may read or do what. Every route and action asks [`Rights::may`].
//!
//! `table.rs` names the roles for each act. This file finds out whether a caller has a role for an object.

mod about;
mod missing_rule;
mod table;

use super::{Identity, Kind, Persons, Rule};
use crate::ids::{PartitionKey, SubjectId, TargetKey};
use crate::rules::stored::RuleSet;
use crate::secrets::Audience;
use crate::state::Action;
pub use about::{About, ReviewParties};
pub use missing_rule::only_for_operators;
pub use table::{Act, Role};

/// A caller, and the rules of all partitions.
pub struct Rights<'c> {
    pub identity: &'c Identity,
    pub rule_sets: Vec<RuleSet>,
    /// The linked names of the caller and of all approvers.
    pub persons: Persons,
}

impl<'c> Rights<'c> {
    /// Knows only the caller's own linked names.
    pub fn new(identity: &'c Identity, rule_sets: Vec<RuleSet>) -> Self {
        Self { identity, rule_sets, persons: Persons::default() }
    }

    /// As if no partition had rules. It needs no read, and knows no approvers and no readers.
    pub fn without_rules(identity: &'c Identity) -> Self {
        Self::new(identity, Vec::new())
    }

    pub fn may(&self, act: Act, about: &About<'_>) -> bool {
        !self.is_excluded(act, about) && act.roles().iter().any(|role| self.has(*role, about))
    }

    /// The cases in which no role helps.
    fn is_excluded(&self, act: Act, about: &About<'_>) -> bool {
        match act {
            Act::DecideProposal => self.identity.kind != Kind::SignedIn || self.is_party(about),
            Act::EndRole if self.has(Role::Subject, about) && !self.has(Role::Sender, about) => true,
            Act::Review => about.review.is_none_or(|parties| parties.caller_is_subject),
            // The present file may have taken the right away.
            Act::ReadValue | Act::EndHold | Act::EndRole => {
                !self.identity.is_operator && self.set_of(about).is_some_and(|set| set.is_stale)
            }
            _ => false,
        }
    }

    pub fn has(&self, role: Role, about: &About<'_>) -> bool {
        let caller = self.identity;
        let set = self.set_of(about);
        match role {
            Role::Anyone | Role::Caller => true,
            Role::CallerWithoutRules => about.partition.is_some() && set.is_none() && caller.kind != Kind::Job,
            Role::SenderWithoutRules => self.has(Role::CallerWithoutRules, about) && self.has(Role::Sender, about),
            Role::OperatorWithoutRules => self.has(Role::CallerWithoutRules, about) && caller.is_operator,
            Role::CallerOfRule => !self.open_rules(about).is_empty(),
            Role::CallerWithoutApproval => self.file_rules(about).iter().any(|rule| self.changes_alone(rule)),
            Role::WriterOfFile => self.file_rules(about).iter().any(|rule| self.changes_alone(rule) && rule.keys.is_empty()),
            Role::CallerOfHoldRule => self.open_rules(about).iter().any(|rule| rule.hold),
            Role::CallerOfRevokeRule => self.has_revoke_rule(about),
            Role::Holder => self.holds_alone(about),
            Role::Sender => about.requested_by == Some(caller.principal.as_str()),
            Role::Subject => about.subject.is_some_and(|subject| caller.is(subject.as_str())),
            Role::AccountOfSubject => self.account().zip(about.subject).is_some_and(|(own, subject)| own.folded() == subject.folded()),
            Role::Owner => match about.review {
                Some(parties) => parties.caller_is_owner,
                None => self.approved_rules(about).iter().any(|rule| rule.is_for_accesses()),
            },
            Role::ApproverOfTarget => !self.approved_rules(about).is_empty(),
            Role::ApproverOfProposal => {
                set.zip(about.rule).and_then(|(set, name)| set.rules.named(name)).is_some_and(|rule| rule.has_approver(caller))
            }
            Role::ApproverOfFile => self.file_rules(about).iter().any(|rule| rule.has_approver(caller)),
            Role::ApproverOfHold => {
                self.approved_rules(about).iter().any(|rule| self.allows_hold(rule, about) && rule.needed() == 1 && has_reason(rule, about))
            }
            Role::Reader => set.is_some_and(|set| set.rules.is_reader(caller)),
            Role::Operator => caller.is_operator,
            Role::OperatorWithoutOwner => caller.is_operator && about.review.is_some_and(|parties| !parties.owner_can_decide),
        }
    }

    /// Whether the caller has this role for a whole target or partition. It only chooses how a list is read, and what the page offers.
    pub fn has_somewhere(&self, role: Role) -> bool {
        let mut approved = self.rule_sets.iter().flat_map(|set| &set.rules.rules).filter(|rule| rule.has_approver(self.identity));
        match role {
            Role::Owner => approved.any(Rule::is_for_accesses),
            Role::ApproverOfTarget => approved.next().is_some(),
            Role::Reader => self.rule_sets.iter().any(|set| self.has(role, &About::partition(set.partition.as_str()))),
            _ => self.has(role, &About::default()),
        }
    }

    /// As [`Self::has_somewhere`], for any role of this act.
    pub fn may_somewhere(&self, act: Act) -> bool {
        act.roles().iter().any(|role| self.has_somewhere(*role))
    }

    pub fn sees(&self, about: &About<'_>) -> bool {
        self.may(Act::ReadRequest, about)
    }

    pub fn reads_values(&self, partition: &PartitionKey, target: &TargetKey, path: &str) -> bool {
        self.may(Act::ReadValue, &About::file(partition, target, path))
    }

    /// Which values the caller gets, if it may read the file. Any target counts, because all targets change the same file.
    pub fn audience(&self, partition: &str, path: &str) -> Audience {
        if self.may(Act::ReadAnyValue, &About::partition(partition).in_file(path)) { Audience::Trusted } else { Audience::Wide }
    }

    pub fn reads_all_of(&self, partition: &str) -> bool {
        self.may(Act::ReadPartition, &About::partition(partition))
    }

    pub fn operates(&self) -> bool {
        self.may(Act::Operate, &About::default())
    }

    pub fn rule_set(&self, partition: &str) -> Option<&RuleSet> {
        self.rule_sets.iter().find(|set| set.partition.as_str() == partition)
    }

    /// Without a claim for persons, the principal is the name under which a caller has accesses. A job can influence its principal.
    pub fn account(&self) -> Option<SubjectId> {
        if self.identity.kind == Kind::Job {
            return None;
        }
        SubjectId::parse(self.identity.principal.as_str()).ok()
    }

    /// Whether the caller is the requester or the subject of a proposal, under any name.
    pub fn is_party(&self, about: &About<'_>) -> bool {
        [Role::Sender, Role::Subject, Role::AccountOfSubject].into_iter().any(|role| self.has(role, about))
            || about.requester.or(about.requested_by).is_some_and(|name| self.identity.is(name))
    }

    fn set_of(&self, about: &About<'_>) -> Option<&RuleSet> {
        self.rule_set(about.partition?)
    }

    /// The rules that name the caller for the action, the target and the file, in their order.
    fn open_rules(&self, about: &About<'_>) -> Vec<&Rule> {
        let (Some(set), Some(action), Some(target)) = (self.set_of(about), about.action, about.target) else { return Vec::new() };
        set.rules.open_to(self.identity, action, target).filter(|rule| about.path.is_none_or(|path| rule.has_path(path))).collect()
    }

    /// The rules for the action and the file. Without a target, those of all targets.
    fn file_rules(&self, about: &About<'_>) -> Vec<&Rule> {
        let rules = self.set_of(about).into_iter().flat_map(|set| &set.rules.rules);
        rules.filter(|rule| is_for_file(rule, about) && about.target.is_none_or(|target| rule.has_target(target))).collect()
    }

    /// `callers: owners` does not count, because it depends on a target.
    fn changes_alone(&self, rule: &Rule) -> bool {
        rule.needed() == 0 && !rule.break_glass && rule.callers.iter().any(|callers| callers.include(self.identity, || false))
    }

    /// The rules for the target that name the caller as an approver.
    fn approved_rules(&self, about: &About<'_>) -> Vec<&Rule> {
        let (Some(set), Some(target)) = (self.set_of(about), about.target) else { return Vec::new() };
        set.rules_of(target).into_iter().filter(|rule| rule.has_approver(self.identity)).collect()
    }

    /// As at an admission, the first rule that fits decides. A break-glass request has its own first rule.
    fn holds_alone(&self, about: &About<'_>) -> bool {
        let open = self.open_rules(about);
        let first = |is_break_glass| open.iter().find(|rule| rule.break_glass == is_break_glass && self.allows_hold(rule, about));
        [false, true].into_iter().filter_map(first).any(|rule| rule.needed() == 0 && has_reason(rule, about))
    }

    fn allows_hold(&self, rule: &Rule, about: &About<'_>) -> bool {
        rule.hold && self.is_for_subject(rule, about) && is_for_file(rule, about) && rule.has_places(about.places)
    }

    fn has_revoke_rule(&self, about: &About<'_>) -> bool {
        let revoke = About { action: Some(Action::Revoke), ..*about };
        self.open_rules(&revoke).iter().any(|rule| self.is_for_subject(rule, &revoke))
    }

    fn is_for_subject(&self, rule: &Rule, about: &About<'_>) -> bool {
        about.subject.is_some_and(|subject| rule.has_subject(self.identity.person.as_ref(), subject, &self.persons))
    }
}

fn is_for_file(rule: &Rule, about: &About<'_>) -> bool {
    about.action.is_some_and(|action| rule.actions.contains(&action)) && about.path.is_some_and(|path| rule.has_path(path))
}

fn has_reason(rule: &Rule, about: &About<'_>) -> bool {
    about.has_reason || !(rule.needs_reason || rule.break_glass)
}
