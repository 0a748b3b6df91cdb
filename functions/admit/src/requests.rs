//! `GET /requests`, `GET` and `DELETE /requests/{operation_id}`.

use adapters::problem::Problem;
use lambda_http::http::{Response, StatusCode};
use lambda_http::{Body, Request};
use serde_json::json;
use shared::decide::words::asked;
use shared::ids::{OperationId, SubjectId, TargetKey};
use shared::layout::attributes::attributes;
use shared::read::changes::changes;
use shared::read::requests::{self as read, RequestFilter, RequestView};
use shared::read::view::{Listed, Page};
use shared::read::waits::waits_for;
use shared::state::{Action, OperationStatus};
use shared::transactions::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};

use crate::caller::Caller;
use crate::query::{self, Query};
use crate::{AdmitState, answer, problems};

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Result<Response<Body>, Problem> {
    let mut query = Query::of(request, &["subject", "target", "status", "cursor", "limit"]);
    let names: Vec<_> = OperationStatus::ALL.iter().map(|status| status.name()).collect();
    let filter = RequestFilter {
        requested_by: caller.only_own(),
        subject: query.optional("subject", |text| SubjectId::parse(text).map_err(|why| why.to_string())),
        target: query.optional("target", |text| TargetKey::parse(text).map_err(|why| why.to_string())),
        status: query.optional("status", |text| query::state(text, OperationStatus::from_name, &names)),
    };
    let after = query.optional("cursor", |text| OperationId::parse(text).map_err(|why| why.to_string()));
    let page = Page { after, limit: query.limit() };
    query.end()?;
    let Listed { items, next_cursor } = read::requests(&state.store, &filter, &page).await.map_err(|error| problems::store(&error))?;
    answer::json(StatusCode::OK, &json!({ "requests": items, "next_cursor": next_cursor }))
}

pub(crate) async fn show(state: &AdmitState, caller: &Caller, id: &str) -> Result<Response<Body>, Problem> {
    let operation = match (own(state, caller, id).await, OperationId::parse(id)) {
        (Ok(operation), _) => operation,
        (Err(_), Ok(other))
            if read::shares_pair(&state.store, &other, &caller.principal).await.map_err(|error| problems::store(&error))? =>
        {
            other
        }
        (Err(problem), _) => return Err(problem),
    };
    let request = current(state, &operation).await?;
    answer::json(StatusCode::OK, &request)
}

/// Withdraws a request: at once if it waits, otherwise when its batch fails or its failure is closed.
pub(crate) async fn withdraw(state: &AdmitState, caller: &Caller, id: &str) -> Result<Response<Body>, Problem> {
    let operation = own(state, caller, id).await?;
    let transaction = Withdraw { operation: operation.clone(), actor: caller.principal.clone(), ending: WaitingEnd::Withdrawn };
    let outcome = state.store.run(&transaction).await.map_err(|error| problems::store(&error))?;
    let (code, status) = match outcome {
        WithdrawOutcome::Withdrawn => (StatusCode::OK, OperationStatus::Withdrawn),
        WithdrawOutcome::Noted { status } => (StatusCode::ACCEPTED, status),
        WithdrawOutcome::Ended { status } => {
            return Err(problems::REQUEST_ENDED
                .because(format!("the request is {status}, which is final; to undo a merged request, send a revoke or another change"))
                .with("request", json!({ "operation_id": operation, "status": status })));
        }
        WithdrawOutcome::Unknown => return Err(problems::not_found(&format!("request {operation}"))),
        WithdrawOutcome::Preempted => return Err(problems::try_again("the request changed in between")),
    };
    // The request is withdrawn, even if its new state cannot be read.
    let body = match current(state, &operation).await {
        Ok(request) => json!(request),
        Err(_) => json!({ "operation_id": operation, "status": status }),
    };
    answer::json(code, &body)
}

/// The id of a request that this caller may see. Any other request is answered as not found.
async fn own(state: &AdmitState, caller: &Caller, id: &str) -> Result<OperationId, Problem> {
    let missing = || problems::not_found(&format!("request {:?}", id.chars().take(80).collect::<String>()));
    let operation = OperationId::parse(id).map_err(|_| missing())?;
    match read::requester(&state.store, &operation).await.map_err(|error| problems::store(&error))? {
        Some(requester) if caller.may_act_for(&requester) => Ok(operation),
        _ => Err(missing()),
    }
}

async fn current(state: &AdmitState, operation: &OperationId) -> Result<RequestView, Problem> {
    let request = read::request(&state.store, operation).await.map_err(|error| problems::store(&error))?;
    let mut request = request.ok_or_else(|| problems::not_found(&format!("request {operation}")))?;
    let change = changes(&state.store, &[operation]).await.map_err(|error| problems::store(&error))?.pop().map(|(_, change)| change);
    request.changes = Some(asked(&change));
    let granted = change.filter(|_| request.action == Action::Grant);
    request.attributes = granted.and_then(|change| attributes(&change, request.subject_id.as_str(), request.target_key.as_str()));
    request.waits = waits_for(&state.store, &request).await.map_err(|error| problems::store(&error))?;
    Ok(request)
}
