//! `GET /holds` and `DELETE /holds/{operation_id}`.

use adapters::Request;
use adapters::problem::Problem;
use http::{Response, StatusCode};
use shared::answers::holds::{Hold, Holds};
use shared::decide::order::Mark;
use shared::read::marks;
use shared::request::check_reason;
use shared::rules::Rule;
use shared::transactions::release_hold::ReleaseHold;

use crate::caller::Caller;
use crate::query::Query;
use crate::sight::Sight;
use crate::{AdmitState, answer, problems};

/// Whether the caller may change the file of a hold, by a rule that is `wanted`.
fn may_change(sight: &Sight<'_>, hold: &Mark, wanted: impl Fn(&Rule) -> bool) -> bool {
    sight.may_change(&hold.partition_key, &hold.target_key, &hold.path, wanted)
}

/// A caller may read the holds that can stop its changes.
fn is_seen(sight: &Sight<'_>, hold: &Mark) -> bool {
    sight.reads_all_of(hold.partition_key.as_str()) || may_change(sight, hold, |_| true)
}

fn listed(holds: &[Mark]) -> Result<Response<String>, Problem> {
    let shown = |hold: &Mark| Hold {
        operation_id: hold.operation_id.to_string(),
        partition: hold.partition_key.to_string(),
        path: hold.path.clone(),
        keys: hold.keys(),
        holder: hold.asked_by.clone(),
        reason: hold.reason.clone(),
        created_at: hold.created_at.to_rfc3339(),
    };
    answer::json(StatusCode::OK, &Holds::<Hold> { holds: holds.iter().map(shown).collect() })
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller) -> Result<Response<String>, Problem> {
    let sight = Sight::of(state, caller).await?;
    let mut holds = marks::holds(&state.store).await.map_err(|error| problems::store(&error))?;
    holds.retain(|hold| is_seen(&sight, hold));
    listed(&holds)
}

/// Operators may release a hold, and so may a caller who may hold all its places.
pub(crate) async fn release(state: &AdmitState, caller: &Caller, id: &str, request: &Request) -> Result<Response<String>, Problem> {
    let mut query = Query::of(request, &["reason"]);
    let reason = query.optional("reason", |text| check_reason("it", text).map(|()| text.to_owned()));
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    let mut holds = marks::holds(&state.store).await.map_err(|error| problems::store(&error))?;
    holds.retain(|hold| hold.operation_id.as_str() == id);
    let first = match holds.first() {
        Some(first) if holds.iter().all(|hold| is_seen(&sight, hold)) => first,
        _ => return Err(problems::not_found("such hold")),
    };
    let may_hold = |hold: &Mark| {
        let has_subject = |rule: &Rule| rule.has_subject(sight.identity.person.as_ref(), &hold.subject_id, &sight.persons);
        may_change(&sight, hold, |rule| rule.hold && has_subject(rule))
    };
    if !sight.identity.is_operator && !holds.iter().all(may_hold) {
        return Err(problems::refused("only operators, and callers whom a rule allows to hold these keys, can release them"));
    }
    let transaction = ReleaseHold { operation: first.operation_id.clone(), actor: caller.principal.clone(), reason };
    caller.run(state, &transaction).await?;
    listed(&holds)
}
