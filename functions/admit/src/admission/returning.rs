//! Tells the sender of a dry run what would return after its grant. So a form shows what the admission decides, and predicts nothing.

use adapters::problem::Problem;
use api::accesses::ReturningAccess;
use model::request::Request;
use model::state::Action;
use shared::read::access::access_list::{AccessFilter, accesses};
use shared::read::view::Page;
use shared::transactions::admit::{Admission, AdmitOutcome, Proposed};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{Act, Sight};
use crate::web::problems;

/// `None`: the request is no accepted grant, or the caller may read no access that it changes.
pub(super) async fn after(
    state: &AdmitState,
    caller: &Caller,
    request: &Request,
    outcome: &AdmitOutcome,
) -> Result<Option<Vec<ReturningAccess>>, Problem> {
    let (
        Action::Grant,
        AdmitOutcome::Admitted(Admission { afterwards, .. }) | AdmitOutcome::Proposed(Proposed { afterwards, is_duplicate: false, .. }),
    ) = (request.action, outcome)
    else {
        return Ok(None);
    };

    let filter = AccessFilter { subject: Some(request.subject.clone()), target: Some(request.target.clone()), ..AccessFilter::default() };
    let mut found = accesses(&state.store, &filter, &Page { after: None, limit: 1 }).await.map_err(problems::store)?;
    let Some(access) = found.items.pop() else { return Ok(None) };

    let sight = Sight::with_subject(state, caller, Some(&request.subject)).await?;
    Ok(sight.may(Act::ReadAccess, &access.about()).then(|| afterwards.to_vec()))
}
