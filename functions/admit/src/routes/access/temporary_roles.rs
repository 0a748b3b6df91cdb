//! `DELETE /temporary-roles/{operation_id}`: lets the earlier role return now. Muster sends the grant that it would send at the expiry.

use adapters::Request;
use adapters::problem::Problem;
use model::ids::{OperationId, Principal, RequestKey, SubjectId};
use model::request::{self, check_reason};
use model::state::Action;
use shared::StoreError;
use shared::read::access::access_list::{AccessFilter, AccessView, accesses};
use shared::read::access::temporary_role::{GrantInForce, grant_in_force};
use shared::read::view::Page;
use shared::store::Store;
use shared::transactions::admit::{Admission, AdmitOutcome, Member, Terms, admit_one};

use crate::AdmitState;
use crate::admission::outcomes::{Accepted, answer_for};
use crate::admission::post_request;
use crate::caller::sight::{Act, Sight};
use crate::caller::{Caller, redact};
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

const USUAL_REASON: &str = "the temporary role is no longer needed";
const NO_RIGHT: &str =
    "only the caller who has asked for a temporary role can end it early, or an owner or an operator who is not its subject";

pub(crate) async fn end(state: &AdmitState, caller: &Caller, id: &str, http: &Request) -> Answered {
    let mut query = Query::of(http, &["reason"]);
    let reason = query.optional("reason", |text| check_reason("it", text).map(|()| text.trim().to_owned()));
    query.end()?;

    let sight = Sight::of(state, caller).await?;
    let found = find(&state.store, id).await.map_err(problems::store)?;
    let Some((grant, access)) = found.filter(|(_, access)| sight.sees(&access.about())) else {
        return Err(problems::NOT_FOUND.because("no access that you may see has this grant now; read the access again"));
    };
    if !sight.may(Act::EndRole, &access.about_temporary_role()) {
        return Err(problems::refused(NO_RIGHT));
    }

    let outcome = if let Some((operation, status, since)) = grant.ending() {
        AdmitOutcome::Replayed(Admission::new(operation, status, since.to_rfc3339()))
    } else {
        let reason = reason.filter(|text| !text.is_empty()).unwrap_or_else(|| USUAL_REASON.to_owned());
        let member = returning(&grant, &access, caller, reason)?;
        let terms = Terms { strict_targets: true, ..state.admissions.terms() };
        Box::pin(admit_one(&state.store, member, terms)).await.map_err(problems::store)?
    };
    let outcome = redact::holder(state, caller, outcome).await?;
    post_request::note(&outcome, post_request::api_request_of(http).as_deref());
    state.start_round(&outcome).await;
    let Accepted { status, location, body } = answer_for(outcome, Action::Grant, None)?;
    answer::json_at(status, &location, &body)
}

/// The admission expects the version of the first read. So the second read cannot give a right for another state.
async fn find(store: &Store, id: &str) -> Result<Option<(GrantInForce, AccessView)>, StoreError> {
    let Ok(id) = OperationId::parse(id) else { return Ok(None) };
    let Some(grant) = grant_in_force(store, &id).await? else { return Ok(None) };

    let filter =
        AccessFilter { subject: Some(grant.subject_id.clone()), target: Some(grant.target_key.clone()), ..AccessFilter::default() };
    let listed = accesses(store, &filter, &Page { after: None, limit: 10 }).await?;
    Ok(listed.items.into_iter().find(|access| access.operation_id == id).map(|access| (grant, access)))
}

fn returning(grant: &GrantInForce, access: &AccessView, caller: &Caller, reason: String) -> Result<Member, Problem> {
    let Some(earlier) = grant.earlier().map_err(problems::store)? else {
        return Err(problems::NOT_FOUND.because("no earlier role returns after this grant; to end the whole access, revoke it"));
    };
    let request = request::Request {
        reason: Some(reason),
        // Only its requester tells it from the request of the expiry.
        ordered_by: [caller.identity.name(), "unknown"].into_iter().find_map(|name| SubjectId::parse(name).ok()),
        ..request::Request::restoring(grant.subject_id.clone(), grant.target_key.clone(), earlier)
    };

    let key = RequestKey::parse(format!("end-{}-{}", access.operation_id, grant.version)).map_err(|why| problems::internal(&why))?;
    Ok(Member {
        principal: Principal::expiry(),
        key,
        operation: OperationId::new(),
        request,
        is_operator: true,
        caller: None,
        read_version: Some(grant.version),
        forbidden_file: None,
    })
}
