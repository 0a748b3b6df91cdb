//! `GET /holds` and `DELETE /holds/{operation_id}`.

use adapters::Request;
use adapters::problem::Problem;
use api::holds::{Hold, Holds};
use deploys::summary::name_of_keys;
use http::{Response, StatusCode};
use model::decide::values::order::Mark;
use model::ids::OperationId;
use model::request::check_reason;
use pipeline::service_layouts::ServiceLayouts;
use shared::read::marks;
use shared::store::Store;
use shared::transactions::values::release_hold::ReleaseHold;

use super::inherited::kept_overrides;
use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{About, Act, Sight};
use crate::web::query::Query;
use crate::web::{answer, problems};

/// Whether the caller can end this hold in all its files, if it gives a reason.
pub(crate) fn may_release(sight: &Sight<'_>, hold: &Mark, all: &[Mark]) -> bool {
    let mut own = all.iter().filter(|mark| mark.operation_id == hold.operation_id);
    own.all(|mark| sight.may(Act::EndHold, &About { has_reason: true, ..About::hold(mark) }))
}

async fn listed(store: &Store, sight: &Sight<'_>, holds: &[Mark]) -> Result<Vec<Hold>, Problem> {
    let layouts = ServiceLayouts::read(store).await.map_err(problems::store)?;
    let shown = |hold: &Mark| Hold {
        operation_id: hold.operation_id.to_string(),
        partition: hold.partition_key.to_string(),
        path: hold.path.clone(),
        keys: hold.keys(),
        name: name_of_keys(layouts.of(hold.partition_key.as_str()), &hold.path, &hold.keys()),
        holder: hold.asked_by.clone(),
        reason: hold.reason.clone(),
        created_at: hold.created_at.to_rfc3339(),
        target_key: hold.target_key.to_string(),
        may_release: may_release(sight, hold, holds),
        has_failed: hold.is_failed_hold(),
        overrides: Vec::new(),
    };
    let readable = holds.iter().filter(|hold| sight.may(Act::ReadHold, &About::hold(hold)));
    Ok(readable.map(shown).collect())
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller) -> Result<Response<String>, Problem> {
    let sight = Sight::of(state, caller).await?;
    let holds = marks::holds(&state.store).await.map_err(problems::store)?;
    answer::json(StatusCode::OK, &Holds { holds: listed(&state.store, &sight, &holds).await? })
}

pub(crate) async fn release(state: &AdmitState, caller: &Caller, id: &str, request: &Request) -> Result<Response<String>, Problem> {
    let mut query = Query::of(request, &["reason"]);
    let reason = query.optional("reason", |text| check_reason("it", text).map(|()| text.to_owned()));
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    let Ok(operation) = OperationId::parse(id) else { return Err(problems::not_found("such hold")) };
    let holds = marks::holds_of(&state.store, &operation).await.map_err(problems::store)?;
    let first = match holds.first() {
        Some(first) if holds.iter().all(|hold| sight.may(Act::ReadHold, &About::hold(hold))) => first,
        _ => return Err(problems::not_found("such hold")),
    };
    let may_end = |has_reason| holds.iter().all(|hold| sight.may(Act::EndHold, &About { has_reason, ..About::hold(hold) }));
    if !may_end(reason.as_ref().is_some_and(|text| !text.trim().is_empty())) {
        return Err(problems::refused(if may_end(true) {
            "the rule for this hold needs a reason; say why you release it (query: reason, command line: --reason)"
        } else if sight.rule_set(first.partition_key.as_str()).is_none() {
            "another caller holds these keys, and the partition has no rules; ask that caller or an operator to release them"
        } else if sight.rule_set(first.partition_key.as_str()).is_some_and(|set| set.is_stale) {
            "Muster cannot confirm the rules now, so only an operator can release these keys"
        } else {
            "no rule lets you hold these keys without an approval, so you cannot release them; ask an operator, or a person who can \
             approve such a hold alone"
        }));
    }

    let mut released = listed(&state.store, &sight, &holds).await?;
    for (shown, hold) in released.iter_mut().zip(&holds) {
        shown.overrides = kept_overrides(&state.store, &sight, hold).await.map_err(problems::store)?;
    }
    let transaction = ReleaseHold { operation, actor: caller.principal.clone(), reason };
    caller.run(state, &transaction).await?;
    answer::json(StatusCode::OK, &Holds { holds: released })
}
