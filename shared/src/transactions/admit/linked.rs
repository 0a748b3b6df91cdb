//! The linked names of callers and subjects. A caller's grant or revoke gets the name of its subject that the target uses.
//!
//! Guard: the links that were read still exist.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use model::decide::access::typed_name::meant;
use model::decide::access::used_name::{fitting, takes_as_typed};
use model::ids::{OperationId, SubjectId, TargetKey};
use model::request::Request;
use model::request::subject::without_secret_items;
use model::state::{AccessStatus, Action};
use places::{Access, Places};

use super::Member;
use super::stored_state::StoredState;
use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::persons::{AskedNames, add_persons, persons_in};
use crate::read::spellings::TARGET;
use crate::sql::sql;
use crate::tx::{Trip, Tx};

const FIND_UNENDED_ACCESS: &str = sql!(
    "/* admit.find_unended_access_of_name */ SELECT binding.subject_id FROM spelling FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = spelling.spelled AND binding.target_key = ? \
    WHERE spelling.kind = {Spelling::Subject} AND spelling.folded = ? AND binding.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed})"
);

/// Accesses that the branch has or had, from a target on in the order of names. Targets of one place usually have similar names.
const READ_EXAMPLES_FROM: &str = "/* admit.read_examples_from */ \
    SELECT near.subject_id, near.target_key FROM (SELECT subject_id, target_key FROM binding FORCE INDEX (idx_target_subject) \
        WHERE target_key >= ? AND granted_by_operation_id IS NOT NULL ORDER BY target_key, subject_id LIMIT 200) AS near \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = near.target_key WHERE target.partition_key = ?";

/// As [`READ_EXAMPLES_FROM`], for the targets before it.
const READ_EXAMPLES_BEFORE: &str = "/* admit.read_examples_before */ \
    SELECT near.subject_id, near.target_key FROM (SELECT subject_id, target_key FROM binding FORCE INDEX (idx_target_subject) \
        WHERE target_key < ? AND granted_by_operation_id IS NOT NULL ORDER BY target_key DESC, subject_id DESC LIMIT 200) AS near \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = near.target_key WHERE target.partition_key = ?";

/// The names of the callers and of their subjects. Muster's own requests name their accesses exactly.
pub(super) fn parties(members: &[Member]) -> AskedNames {
    let of_callers = members.iter().filter_map(|member| Some([member.caller.as_ref()?.name(), member.request.subject.as_str()]));
    let for_accesses = members.iter().filter(|member| member.caller.is_some() && member.request.change.is_none());
    let logins: Vec<SubjectId> = for_accesses.flat_map(|member| meant(member.request.subject.as_str())).collect();
    AskedNames::of(of_callers.flatten().chain(logins.iter().map(SubjectId::as_str)))
}

/// A link that is new after the read only gives rights, and a decision checks the links again. So only links that were read need a guard.
pub(super) fn guard(state: &StoredState) -> Option<Statement> {
    (!state.persons.is_empty()).then(|| AskedNames::default().expect_as_read(&state.persons))
}

/// A rule that needs several approvals must have that many persons, so the links of its approvers count, too.
pub(super) async fn read_approvers(tx: &mut Tx<'_>, members: &[Member], state: &mut StoredState) -> Result<(), StoreError> {
    let rules = state.rules.values().flat_map(|set| &set.rules.rules).filter(|rule| rule.needed() > 1);
    let of_members = rules.filter(|rule| members.iter().any(|member| member.caller.is_some() && rule.has_target(&member.request.target)));
    let approvers = AskedNames::of(of_members.flat_map(|rule| &rule.approvers).map(SubjectId::as_str));
    if approvers.is_empty() {
        return Ok(());
    }
    add_persons(tx, &approvers, &mut state.persons).await
}

/// The members with the names that their targets use.
pub(super) struct Renamed<'m> {
    pub members: Cow<'m, [Member]>,
    /// The grants for which Muster cannot choose a name, each with the reason.
    pub unclear: BTreeMap<OperationId, String>,
    /// The folded names and targets that were chosen because they had an access.
    with_access: BTreeSet<(String, String)>,
}

impl Renamed<'_> {
    /// The accesses that have ended since their names were chosen. The reader of the branch may have given them to a linked name.
    pub fn ended_accesses(&self, state: &StoredState) -> Vec<(SubjectId, TargetKey)> {
        let ended = state.accesses.iter().filter(|(_, access)| matches!(access.status, AccessStatus::Rejected | AccessStatus::Closed));
        ended
            .map(|(names, _)| names)
            .filter(|(name, target)| self.with_access.contains(&(name.folded(), target.folded())))
            .cloned()
            .collect()
    }
}

pub(super) async fn with_used_names<'m>(tx: &mut Tx<'_>, members: &'m [Member], state: &StoredState) -> Result<Renamed<'m>, StoreError> {
    let mut renamed = Renamed { members: Cow::Borrowed(members), unclear: BTreeMap::new(), with_access: BTreeSet::new() };
    for (at, Member { request, caller, operation, .. }) in members.iter().enumerate() {
        if let Some(subject) = subject_without_secrets(request, state)? {
            renamed.members.to_mut()[at].request = request.spelled(subject, request.target.clone());
        }
        // A request's own change has its names in its text.
        let subject = request.subject.as_str();
        if caller.is_none() || request.change.is_some() || !state.persons.is_linked(subject) && meant(subject).is_empty() {
            continue;
        }
        match &used_names(tx, request, state, &mut renamed.with_access).await?[..] {
            // The person could approve a grant for a login that is not linked.
            [name] if request.action == Action::Grant && is_only_in_link(name, subject, state) => {
                let reason = format!("{subject} is not linked to the login {name} itself; an operator runs `muster link {subject} {name}`");
                renamed.unclear.insert(operation.clone(), reason);
            }
            [name] if *name != request.subject => {
                renamed.members.to_mut()[at].request = request.spelled(name.clone(), request.target.clone());
            }
            names @ [_, _, ..] if request.action == Action::Grant => {
                let names = names.iter().map(SubjectId::as_str).collect::<Vec<_>>().join(" or ");
                let reason =
                    format!("Muster cannot tell which name of {} the target {} uses; ask for {names}", request.subject, request.target);
                renamed.unclear.insert(operation.clone(), reason);
            }
            _ => {}
        }
    }
    Ok(renamed)
}

/// `None`: the subject has no secret.
fn subject_without_secrets(request: &Request, state: &StoredState) -> Result<Option<SubjectId>, StoreError> {
    if request.action != Action::Change {
        return Ok(None);
    }
    let partition = state.route(request, &stored_target(request, state)?).ok();
    Ok(partition.and_then(|key| without_secret_items(request, state.secrets(&key))))
}

/// The name under which the person has the access, or else the names that fit the target's places.
async fn used_names(
    tx: &mut Tx<'_>,
    request: &Request,
    state: &StoredState,
    with_access: &mut BTreeSet<(String, String)>,
) -> Result<Vec<SubjectId>, StoreError> {
    let target = stored_target(request, state)?;
    let Some((key, partition)) = state.route(request, &target).ok().and_then(|key| state.partitions.get_key_value(&key)) else {
        return Ok(Vec::new());
    };
    let logins = meant(request.subject.as_str());
    let mut names = candidates(tx, &request.subject, &logins, state).await?;

    let mut trip = Trip::default();
    let examples_from = trip.read::<(SubjectId, TargetKey)>(READ_EXAMPLES_FROM, (&target, key));
    let examples_before = trip.read(READ_EXAMPLES_BEFORE, (&target, key));
    let accesses: Vec<_> = names.iter().map(|name| trip.read(FIND_UNENDED_ACCESS, (&target, name.folded()))).collect();
    let mut answers = tx.look(trip).await?;

    for (name, access) in names.iter().zip(accesses) {
        if answers.exists(access)? {
            if logins.len() < 2 || *name == request.subject {
                with_access.insert((name.folded(), target.folded()));
                return Ok(vec![name.clone()]);
            }
            break;
        }
    }

    let places = partition.layout.places();
    names.retain(|name| places.allows_name(&Access { subject: name.to_string(), target: target.to_string() }));
    let mut near = answers.take(examples_from)?;
    near.extend(answers.take(examples_before)?);
    let examples = examples(&places, &target, &near);
    // `@web` can be a team: a place says so by `not_persons`, or a target has that name.
    let is_team = |login: &SubjectId| {
        let is_target = near.iter().any(|(_, other)| other.folded() == login.folded());
        !state.persons.is_linked(request.subject.as_str()) && (is_target || !names.contains(&request.subject))
    };
    let asked = match &logins[..] {
        [] => &request.subject,
        [login] if is_team(login) => return Ok(Vec::new()),
        _ if takes_as_typed(&request.subject, &examples) => &request.subject,
        [login] => login,
        _ => return Ok(logins),
    };
    Ok(match &fitting(asked, &names, &examples)[..] {
        [] if names.contains(asked) => vec![asked.clone()],
        [] => names.clone(),
        found => found.iter().copied().cloned().collect(),
    })
}

/// The subject, the `logins` that it contains, and the names that are linked to these. A link of release 0.3.0 can have `@owl42` without
/// `owl42`. That login counts too, unless it is linked to another person.
async fn candidates(tx: &mut Tx<'_>, subject: &SubjectId, logins: &[SubjectId], state: &StoredState) -> Result<Vec<SubjectId>, StoreError> {
    let mut names = state.persons.names_of(subject);
    if names.len() == 1 {
        names.extend(logins.iter().flat_map(|login| state.persons.names_of(login)));
    }
    let mut more: Vec<SubjectId> = names.iter().flat_map(|name| meant(name.as_str())).collect();
    let mut seen: BTreeSet<String> = names.iter().map(SubjectId::folded).collect();
    more.retain(|login| seen.insert(login.folded()));
    if !more.is_empty() {
        let others = persons_in(tx, &AskedNames::of(more.iter().map(SubjectId::as_str))).await?;
        names.extend(more.into_iter().filter(|login| !others.is_linked(login.as_str())));
    }
    Ok(names)
}

/// Whether the subject has a link such as `@owl42`, but none to this name.
fn is_only_in_link(name: &SubjectId, subject: &str, state: &StoredState) -> bool {
    state.persons.is_linked(subject) && !state.persons.are_one(subject, name.as_str())
}

fn stored_target(request: &Request, state: &StoredState) -> Result<TargetKey, StoreError> {
    let is_exact = state.targets.get(&request.target).is_some_and(|target| !target.is_new);
    match state.spellings.of_name(TARGET, request.target.folded()).next() {
        Some(first) if !is_exact => Ok(TargetKey::parse(first)?),
        _ => Ok(request.target.clone()),
    }
}

/// The names that the target has. For an empty target: those of other targets with the same places.
fn examples(places: &Places, target: &TargetKey, near: &[(SubjectId, TargetKey)]) -> Vec<SubjectId> {
    let has_own = near.iter().any(|(_, other)| other == target);
    let is_example = |other: &TargetKey| if has_own { other == target } else { places.have_same_places(target.as_str(), other.as_str()) };
    near.iter().filter(|(_, other)| is_example(other)).map(|(subject, _)| subject.clone()).collect()
}
