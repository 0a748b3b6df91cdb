//! Decides what a caller may read and withdraw. Every list and every single read asks this file.
//!
//! A caller sees what it asked for. A person also sees what has them as its subject. An owner sees the targets that they own, a reader the
//! whole partition, and an operator everything.

use adapters::problem::Problem;
use shared::ids::{PartitionKey, SubjectId, TargetKey};
use shared::read::access_list::AccessView;
use shared::read::batches::{BatchView, MemberView};
use shared::read::id_parts::RequestParties;
use shared::read::persons::{AskedNames, persons};
use shared::read::proposal_list::Parties;
use shared::read::proposal_view::ProposalRow;
use shared::read::request_search::Scanned;
use shared::read::requests::RequestView;
use shared::read::rules::{RuleSet, rule_sets};
use shared::read::scope::Scope;
use shared::rules::{Identity, Kind, Persons, Rule};
use shared::state::Action;

use crate::caller::Caller;
use crate::{AdmitState, problems};

/// A caller, and the rules of all partitions.
pub(crate) struct Sight<'c> {
    pub identity: &'c Identity,
    pub rule_sets: Vec<RuleSet>,
    /// The linked names of the caller and of all approvers.
    pub persons: Persons,
}

/// The facts of a request, an access or a proposal that decide who sees it.
pub(crate) struct About<'r> {
    partition: &'r str,
    target: &'r TargetKey,
    subject: &'r SubjectId,
    requested_by: &'r str,
    /// Only of a proposal: the rule whose approvers decide it.
    rule: Option<&'r str>,
}

impl<'r> About<'r> {
    fn new(partition: &'r str, target: &'r TargetKey, subject: &'r SubjectId, requested_by: &'r str) -> Self {
        Self { partition, target, subject, requested_by, rule: None }
    }

    pub fn request(one: &'r RequestView) -> Self {
        Self::new(&one.partition, &one.target_key, &one.subject_id, &one.requested_by)
    }

    pub fn request_parties(one: &'r RequestParties) -> Self {
        Self::new(&one.partition_key, &one.target_key, &one.subject_id, &one.requested_by)
    }

    pub fn scanned(one: &'r Scanned) -> Self {
        Self::new(&one.partition_key, &one.target_key, &one.subject_id, &one.requested_by)
    }

    pub fn access(one: &'r AccessView) -> Self {
        Self::new(&one.partition, &one.target_key, &one.subject_id, &one.requested_by)
    }

    pub fn member(batch: &'r BatchView, one: &'r MemberView) -> Self {
        Self::new(&batch.partition, &one.target_key, &one.subject_id, &one.requested_by)
    }

    pub fn proposal(one: &'r ProposalRow) -> Self {
        Self { rule: Some(&one.rule), ..Self::new(&one.partition, &one.target_key, &one.subject_id, &one.requested_by) }
    }

    pub fn parties(one: &'r Parties) -> Self {
        Self { rule: Some(&one.rule_name), ..Self::new(&one.partition_key, &one.target_key, &one.subject_id, &one.principal) }
    }
}

impl<'c> Sight<'c> {
    pub async fn of(state: &AdmitState, caller: &'c Caller) -> Result<Self, Problem> {
        Self::with_subject(state, caller, None).await
    }

    /// Also knows the linked names of this subject.
    pub async fn with_subject(state: &AdmitState, caller: &'c Caller, subject: Option<&SubjectId>) -> Result<Self, Problem> {
        let rule_sets = rule_sets(&state.store).await.map_err(|error| problems::store(&error))?;
        let parties = caller.identity.person.iter().chain(subject).map(SubjectId::as_str);
        let names = AskedNames::of(rule_sets.iter().flat_map(|set| set.rules.approvers()).chain(parties));
        let persons = persons(&state.store, &names).await.map_err(|error| problems::store(&error))?;
        Ok(Self { identity: &caller.identity, rule_sets, persons })
    }

    /// Needs no read, and therefore knows no owners and no readers.
    pub fn without_rules(caller: &'c Caller) -> Self {
        Self { identity: &caller.identity, rule_sets: Vec::new(), persons: Persons::default() }
    }

    pub fn rule_set(&self, partition: &str) -> Option<&RuleSet> {
        self.rule_sets.iter().find(|set| set.partition.as_str() == partition)
    }

    pub fn rule(&self, partition: &str, name: &str) -> Option<&Rule> {
        self.rule_set(partition)?.rules.named(name)
    }

    pub fn is_reader(&self) -> bool {
        self.rule_sets.iter().any(|set| set.rules.is_reader(self.identity))
    }

    /// Whether any rule names the caller as an approver.
    pub fn is_owner(&self) -> bool {
        self.rule_sets.iter().flat_map(|set| &set.rules.rules).any(|rule| self.approves(rule))
    }

    pub fn approves(&self, rule: &Rule) -> bool {
        rule.approvers.iter().any(|approver| self.identity.is(approver.as_str()))
    }

    pub fn reads_all_of(&self, partition: &str) -> bool {
        self.identity.is_operator || self.rule_set(partition).is_some_and(|set| set.rules.is_reader(self.identity))
    }

    pub fn owns(&self, partition: &str, target: &TargetKey) -> bool {
        self.rule_set(partition).is_some_and(|set| set.rules.is_owner(self.identity, target))
    }

    /// Whether the caller may change this file, by a rule that is `wanted`.
    pub fn may_change(&self, partition: &PartitionKey, target: &TargetKey, path: &str, wanted: impl Fn(&Rule) -> bool) -> bool {
        let Some(set) = self.rule_set(partition.as_str()) else { return self.identity.kind != Kind::Job };
        set.rules.open_to_path(self.identity, target, path).any(wanted)
    }

    /// A caller reads the history of the files whose changes it may ask for or approve.
    pub fn reads_values(&self, partition: &PartitionKey, target: &TargetKey, path: &str) -> bool {
        let set = self.rule_set(partition.as_str());
        if set.is_some_and(|set| set.is_stale) {
            return self.identity.is_operator;
        }
        self.reads_all_of(partition.as_str())
            || self.may_change(partition, target, path, |_| true)
            || set.is_some_and(|set| set.rules.for_path(target, path).any(|rule| self.approves(rule)))
    }

    pub fn sees(&self, about: &About<'_>) -> bool {
        self.has_sent(about.requested_by) || self.is_concerned(about)
    }

    /// Whether the caller has sent it, or is its subject.
    pub fn is_own(&self, about: &About<'_>) -> bool {
        self.has_sent(about.requested_by) || self.identity.is(about.subject.as_str())
    }

    /// Whether the caller may also read the stored access behind something that it sees. With rules, it is not enough to have sent a request.
    pub fn sees_access(&self, about: &About<'_>) -> bool {
        let is_own = || self.principal_as_subject().is_some_and(|name| name.folded() == about.subject.folded());
        self.rule_set(about.partition).is_none() || self.is_concerned(about) || is_own()
    }

    pub fn has_sent(&self, requested_by: &str) -> bool {
        self.identity.principal.as_str() == requested_by
    }

    fn is_concerned(&self, about: &About<'_>) -> bool {
        self.reads_all_of(about.partition)
            || self.identity.is(about.subject.as_str())
            || self.owns(about.partition, about.target)
            || about.rule.and_then(|name| self.rule(about.partition, name)).is_some_and(|rule| self.approves(rule))
    }

    /// Without a claim for persons, the principal is the name under which a caller has accesses. A job can influence its principal.
    fn principal_as_subject(&self) -> Option<SubjectId> {
        if self.identity.kind == Kind::Job {
            return None;
        }
        SubjectId::parse(self.identity.principal.as_str()).ok()
    }

    /// [`Self::sees`] for a list; `None`: all. Rules name targets by patterns, so an owner's list must be about one target.
    pub fn scope_of_requests(&self, target: Option<&TargetKey>) -> Option<Scope> {
        let is_open = |partition: &str| self.reads_all_of(partition) || target.is_some_and(|target| self.owns(partition, target));
        (!self.identity.is_operator).then(|| Scope {
            partitions: self.rule_sets.iter().map(|set| &set.partition).filter(|partition| is_open(partition.as_str())).cloned().collect(),
            ..self.own_scope()
        })
    }

    /// [`Self::is_own`] for a list.
    pub fn own_scope(&self) -> Scope {
        Scope { requested_by: self.identity.principal.clone(), subjects: self.identity.names().cloned().collect(), partitions: Vec::new() }
    }

    pub fn scope_of_accesses(&self, target: Option<&TargetKey>) -> Option<Scope> {
        let mut scope = self.scope_of_requests(target)?;
        scope.subjects.extend(self.principal_as_subject());
        Some(scope)
    }

    /// The error says why not.
    pub fn may_withdraw_request(&self, request: &RequestView) -> Result<(), &'static str> {
        if self.identity.is_operator {
            Ok(())
        } else if !self.has_sent(&request.requested_by) {
            Err("only the caller who sent a request and operators can withdraw it")
        } else if request.action == Action::Revoke && self.rule_set(&request.partition).is_some() {
            // A second revoke is answered with the first one. So one caller's revoke may also stand for that of an owner.
            Err("in a partition with rules, only operators can withdraw a revoke; ask for the access again after the revoke is merged")
        } else {
            Ok(())
        }
    }

    pub fn may_withdraw_proposal(&self, proposal: &ProposalRow) -> bool {
        self.identity.is_operator || self.has_sent(&proposal.requested_by) || self.identity.is(proposal.subject_id.as_str())
    }
}
