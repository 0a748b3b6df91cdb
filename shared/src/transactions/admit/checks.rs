//! The checks that requests of several actions must pass. Each action has a module that calls them in the order of its refusals.

mod grant;
mod revoke;
mod value;

use model::decide::access::belongs::others_paths;
use model::decide::admit::wanted::path_problems;
use model::ids::PartitionKey;
use model::input_error::InputError;
use model::no_target::{NO_TARGET, partition_in};
use model::request::{Change, PathRow, Request, Writes};
use model::state::Action;

use super::decide::{Admitted, Cleared};
use super::stored_state::{Access, Partition, StoredState, Target};
use super::{AdmitOutcome, Member, Terms};

/// A list without any access may be a renamed one. An entry of a person with several names may have another one of them now.
fn may_be_renamed(request: &Request, target: &Target, state: &StoredState) -> bool {
    let access = state.accesses.get(&(request.subject.clone(), request.target.clone()));
    let changes_entry = request.change.is_none() && access.is_some_and(Access::is_changeable);
    !target.has_accesses || (changes_entry && state.persons.is_linked(request.subject.as_str()))
}

/// Checks a request, and finds the change that it makes.
pub(super) fn judge<'m>(member: &'m Member, state: &StoredState, terms: Terms) -> Result<Admitted<'m>, AdmitOutcome> {
    let routed = Routed::of(member, state, terms)?;
    match (member.request.action, &member.request.change) {
        (Action::Change, Some(Change::Value(own))) => value::judge(routed, own),
        (Action::Grant, Some(Change::Grant(own))) => grant::judge(routed, Some(own)),
        (Action::Grant, None) => grant::judge(routed, None),
        (Action::Revoke, Some(Change::Revoke(own))) => revoke::judge(routed, Some(own)),
        (Action::Revoke, None) => revoke::judge(routed, None),
        // `Request::parse` returns no such request.
        (Action::Change, None) | (_, Some(_)) => Err(refused(vec!["change is missing, or is for another action".into()])),
    }
}

/// A request with its target and the key of its partition.
struct Routed<'m, 's> {
    member: &'m Member,
    state: &'s StoredState,
    target: &'s Target,
    key: PartitionKey,
    /// The stored access of its subject to its target.
    access: Option<&'s Access>,
}

impl<'m, 's> Routed<'m, 's> {
    fn of(member: &'m Member, state: &'s StoredState, terms: Terms) -> Result<Self, AdmitOutcome> {
        let request = &member.request;
        let Some(target) = state.targets.get(&request.target) else { return Err(AdmitOutcome::UnknownTarget) };
        check_target_of_branch(request, target, state).map_err(|why| refused(vec![why]))?;
        let key = state.route(request, &request.target).map_err(|why| refused(vec![why]))?;
        if target.is_new && terms.strict_targets && state.partitions.contains_key(&key) {
            return Err(AdmitOutcome::UnknownTarget);
        }
        let is_callers_grant = request.action == Action::Grant && member.caller.is_some();
        let has_lists = state.partitions.get(&key).is_some_and(|partition| partition.layout.listing.is_some());
        if terms.doubts_stored_names && is_callers_grant && has_lists && may_be_renamed(request, target, state) {
            return Err(AdmitOutcome::UnknownTarget);
        }
        let access = (request.subject.clone(), request.target.clone());
        if state.changed_while_read.contains(&access) {
            return Err(AdmitOutcome::Preempted);
        }
        Ok(Self { member, state, target, key, access: state.accesses.get(&access) })
    }

    fn check_open_target(&self) -> Result<(), AdmitOutcome> {
        if self.target.is_closed { Err(AdmitOutcome::TargetClosed) } else { Ok(()) }
    }

    /// The partition, if it is open and the request is within its limits.
    fn accepting_partition(&self) -> Result<&'s Partition, AdmitOutcome> {
        let partition = self.state.partitions.get(&self.key).ok_or(AdmitOutcome::PartitionNotConfigured)?;
        if partition.is_closed {
            return Err(AdmitOutcome::PartitionClosed { partition: self.key.clone() });
        }
        if !self.member.is_operator {
            within_limits(self.member, &self.key, partition, self.state)?;
        }
        Ok(partition)
    }

    /// The paths must be valid, be allowed, and belong to no other access.
    fn check_paths(&self, writes: &Writes, partition: &Partition) -> Result<(), AdmitOutcome> {
        let Self { member, state, .. } = self;
        let request = &member.request;
        let mut problems = path_problems(request, writes, &partition.allowed_prefixes);
        if request.change.is_some() && !member.is_operator {
            problems.extend(others_paths(request, writes, &partition.layout, &state.neighbours));
        }
        if problems.is_empty() { Ok(()) } else { Err(refused(problems)) }
    }

    /// The refusal if the state of the access does not allow the request.
    fn held(&self) -> AdmitOutcome {
        AdmitOutcome::BindingHeld { status: self.access.map(|one| one.status), operation: self.access.map(|one| one.operation.clone()) }
    }

    fn admitted(self, change: Change, partition: &Partition) -> Admitted<'m> {
        Admitted {
            member: self.member,
            partition: self.key,
            paths: path_rows(&change, partition),
            change,
            from: self.access.cloned(),
            asks_round: false,
            turn: 0,
            adopted: None,
            position: None,
            cleared: Cleared::default(),
        }
    }
}

/// A branch has one target for changes that name none. A second one would get past its numbers, and past an operator who has closed it.
fn check_target_of_branch(request: &Request, target: &Target, state: &StoredState) -> Result<(), String> {
    let asked = &request.asked.as_deref().unwrap_or(request).target;
    let Some(named) = partition_in(asked.as_str()) else { return Ok(()) };
    if named != target.partition || request.action != Action::Change {
        return Err(format!("the target {asked} is only for changes, and only while it is in the partition {named}"));
    }
    if !target.is_new {
        return Ok(());
    }
    let siblings = state.siblings_of(&request.target);
    let default = state.targets.iter().find(|(key, _)| key.as_str() == NO_TARGET).map(|(_, default)| &default.partition);
    if siblings.iter().any(|one| Some(&one.key) == default) {
        return Err(format!("the target {NO_TARGET} selects the branch of {named}; leave out the partition, and send that target_key"));
    }
    match siblings.iter().min_by_key(|one| one.position) {
        Some(first) if first.key != named => {
            Err(format!("name the partition {}, which is the first one on the branch of {named}", first.key))
        }
        _ => Ok(()),
    }
}

fn refused(problems: Vec<String>) -> AdmitOutcome {
    AdmitOutcome::PathRefused { problems }
}

fn refused_input(InputError { code, field, sentence, .. }: InputError) -> AdmitOutcome {
    match field {
        Some(field) => AdmitOutcome::FieldRefused { code, field, sentence },
        None => refused(vec![sentence]),
    }
}

fn path_rows(change: &Change, partition: &Partition) -> Vec<PathRow> {
    change.path_rows(|path| partition.layout.has_entries_in(path))
}

/// Checks the partition's limits for callers who are not operators. Revokes have no limit.
fn within_limits(member: &Member, key: &PartitionKey, partition: &Partition, state: &StoredState) -> Result<(), AdmitOutcome> {
    let priority = u64::from(member.request.priority);
    let most = partition.priority_max;
    if priority > most {
        let problem = format!("priority {priority} is for operators; in this partition a caller may give 0 to {most}");
        return Err(refused_input(InputError::invalid("priority", problem)));
    }
    let waiting = state.backlogs.get(&(member.principal.clone(), key.clone())).map_or(0, |backlog| backlog.waiting);
    if member.request.action != Action::Revoke && waiting >= partition.waiting_max {
        return Err(AdmitOutcome::TooManyWaiting { waiting_max: partition.waiting_max });
    }
    Ok(())
}
