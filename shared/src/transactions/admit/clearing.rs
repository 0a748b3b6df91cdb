//! Applies the rules of the partition to a caller's request: it may enter, needs approval, or is refused.

use std::borrow::Cow;

use model::ids::PartitionKey;
use model::moment::Moment;
use model::request::Request;
use model::rules::rights::{About, Act, Rights, only_for_operators};
use model::rules::{Identity, JudgedRequest, Rule};
use model::state::Action;

use super::decide::Cleared;
use super::stored_state::StoredState;
use super::{AdmitOutcome, Member};

#[derive(Debug)]
pub(super) enum Clearing {
    Enters(Cleared),
    NeedsApproval(Box<Rule>),
}

/// It comes before all other checks, so that a refused caller learns nothing about the access.
pub(super) fn clear(member: &Member, state: &StoredState, now: Moment) -> Result<Clearing, AdmitOutcome> {
    super::lockouts::check(member, state)?;
    if let Some(path) = member.forbidden_file.as_deref() {
        return Err(AdmitOutcome::not_allowed(format!("the change depends on a value of {path}, which you may not read")));
    }

    let request = &member.request;
    let Some(identity) = &member.caller else {
        return Ok(Clearing::Enters(Cleared { requester: request.ordered_by.clone(), clearance: None }));
    };
    let requester = identity.person.clone();
    let routed = state.route(request, &request.target).ok();
    let key = routed.as_ref().or(state.targets.get(&request.target).map(|target| &target.partition));
    let Some(set) = key.and_then(|key| state.rules.get(key)) else {
        check_without_rules(identity, request, key, state)?;
        return Ok(Clearing::Enters(Cleared { requester, clearance: None }));
    };
    if state.partitions.get(&set.partition).is_some_and(|partition| partition.is_closed) {
        return Err(AdmitOutcome::PartitionClosed { partition: set.partition.clone() });
    }
    if set.is_awaited() {
        let reason = format!(
            "the partition {} has no rules yet, and accepts no request until its branch has a valid {}",
            set.partition,
            model::rules::FILE
        );
        return Err(AdmitOutcome::not_allowed(reason));
    }
    if set.is_stale && request.action != Action::Revoke {
        return Err(AdmitOutcome::RulesStale);
    }
    // The guard of the admission covers only the links that it has read itself.
    let other_names = requester.as_ref().map(|person| state.persons.other_names(person)).unwrap_or_default();
    let mut identity = Cow::Borrowed(&**identity);
    if identity.other_names != other_names {
        identity.to_mut().other_names = other_names;
    }
    let asked = JudgedRequest { request, now, persons: &state.persons };
    let rule =
        set.rules.judge(&identity, &asked).map_err(|denial| AdmitOutcome::NotAllowed { reason: denial.reason, code: denial.code })?;
    if request.action == Action::Grant
        && let Some(reason) = set.missed_target(rule, request.target.as_str())
    {
        return Err(AdmitOutcome::not_allowed(reason));
    }
    if request.action == Action::Revoke || rule.needed() == 0 {
        return Ok(Clearing::Enters(Cleared { requester, clearance: Some(rule.clearance(&set.commit_sha, Vec::new())) }));
    }
    Ok(Clearing::NeedsApproval(Box::new(rule.clone())))
}

/// `key`: the partition of the request, which may not exist.
fn check_without_rules(
    identity: &Identity,
    request: &Request,
    key: Option<&PartitionKey>,
    state: &StoredState,
) -> Result<(), AdmitOutcome> {
    let stored = key.and_then(|key| state.partitions.get_key_value(key));
    // The rules were turned off between two reads.
    if stored.is_some_and(|(_, partition)| partition.has_rules) {
        return Err(AdmitOutcome::Preempted);
    }

    let about = About::target(key.map_or("", |key| key.as_str()), &request.target);
    if !Rights::without_rules(identity).may(Act::Ask, &about) {
        return Err(AdmitOutcome::not_allowed("a job's own token can be used only in a partition with rules".into()));
    }

    // A later check refuses a request without a partition. Its target may be in a file of another partition that is not read yet.
    let Some((key, _)) = stored else { return Ok(()) };
    if request.action != Action::Change && !Rights::without_rules(identity).may(Act::AskForAccess, &about) {
        return Err(AdmitOutcome::not_allowed(only_for_operators(key, identity, request)));
    }
    Ok(())
}
