//! Reads what the table of rights needs to know about a caller, and turns its answers into the scopes of lists. It decides nothing.

use std::ops::Deref;

use adapters::problem::Problem;
use model::ids::{SubjectId, TargetKey};
pub(crate) use model::rules::rights::{About, Act, Rights, Role};
use shared::read::persons::{AskedNames, with_lockouts};
use shared::read::rules::rule_sets;
use shared::read::scope::Scope;

use crate::AdmitState;
use crate::caller::Caller;
use crate::web::problems;

/// The rights of a caller by the stored rules.
pub(crate) struct Sight<'c>(Rights<'c>);

impl<'c> Deref for Sight<'c> {
    type Target = Rights<'c>;

    fn deref(&self) -> &Rights<'c> {
        &self.0
    }
}

impl<'c> Sight<'c> {
    pub async fn of(state: &AdmitState, caller: &'c Caller) -> Result<Self, Problem> {
        Self::with_subject(state, caller, None).await
    }

    /// Also knows the linked names of this subject.
    pub async fn with_subject(state: &AdmitState, caller: &'c Caller, subject: Option<&SubjectId>) -> Result<Self, Problem> {
        let rule_sets = rule_sets(&state.store).await.map_err(problems::store)?;
        let parties = caller.identity.person.iter().chain(subject).map(SubjectId::as_str);
        let names = AskedNames::of(rule_sets.iter().flat_map(|set| set.rules.approvers()).chain(parties));
        let persons = with_lockouts(&state.store, &names).await.map_err(problems::store)?;
        Ok(Self(Rights { identity: &caller.identity, rule_sets, persons }))
    }

    /// [`Act::ReadRequest`] for a list; `None`: all. Rules name targets by patterns, so an approver's list must be about one target.
    pub fn scope_of_requests(&self, target: Option<&TargetKey>) -> Option<Scope> {
        if self.may(Act::ReadTarget, &About::default()) {
            return None;
        }
        let partitions = self.rule_sets.iter().map(|set| &set.partition);
        let open = partitions.filter(|partition| self.may(Act::ReadTarget, &About { target, ..About::partition(partition.as_str()) }));
        Some(Scope { partitions: open.cloned().collect(), ..self.own_scope() })
    }

    /// [`Role::Sender`] and [`Role::Subject`] for a list.
    pub fn own_scope(&self) -> Scope {
        Scope { requested_by: self.identity.principal.clone(), subjects: self.identity.names().cloned().collect(), partitions: Vec::new() }
    }

    pub fn scope_of_accesses(&self, target: Option<&TargetKey>) -> Option<Scope> {
        let mut scope = self.scope_of_requests(target)?;
        scope.subjects.extend(self.account());
        Some(scope)
    }
}
