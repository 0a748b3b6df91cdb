//! `GET /requests`, `GET` and `DELETE /requests/{operation_id}`.

use std::collections::BTreeMap;

use adapters::Request;
use adapters::problem::Problem;
use api::accesses::ReturningAccess;
use api::lists::Listed;
use api::requests::{Details, ReplacedChange, RequestAnswer, RequestPage, Withdrawn};
use api::sent_promotions::PartOf;
use deploys::summary::summary;
use http::StatusCode;
use model::access_layout::attributes::attributes;
use model::decide::claim::words::asked_from;
use model::decide::values::order::replacing::returning_without;
use model::decide::values::secrets::origin_by_values;
use model::ids::{IdPart, OperationId, PartitionKey, Principal};
use model::request::Change;
use model::secrets::{Audience, depends_on_file};
use model::state::{Action, OperationStatus};
use serde_json::json;
use shared::read::access::access_list::expired_grants;
use shared::read::admit::failed_job::{add_other_pipelines, failed_job};
use shared::read::admit::id_parts;
use shared::read::admit::requests::{self as read, RequestView};
use shared::read::claim::changes::{changes, skipped};
use shared::read::marks;
use shared::read::operate::waits::waits_for;
use shared::read::secrets::AllPatterns;
use shared::read::values::apply;
use shared::read::values::promotions;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};
use shared::{Store, StoreError};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::redact;
use crate::caller::sight::{Act, Sight};
use crate::routes::follow::request_list::ListQuery;
use crate::routes::values::asked::{asked_values, rollbacks_among};
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let query = ListQuery::of(request)?;
    let sight = Sight::of(state, caller).await?;
    if let Some(part) = &query.id_part {
        return page_of(state, &sight, matching(state, &sight, part, query.limit()).await?, None).await;
    }
    let Listed { items, next_cursor } = query.find(&state.store, &sight).await.map_err(problems::store)?;
    page_of(state, &sight, items, next_cursor).await
}

async fn page_of(state: &AdmitState, sight: &Sight<'_>, items: Vec<RequestView>, next_cursor: Option<String>) -> Answered {
    let requests = listed(&state.store, sight, items).await.map_err(problems::store)?;
    answer::ok(&RequestPage { requests, next_cursor })
}

/// Requests that the caller may see, as a list has them.
pub(crate) async fn listed(store: &Store, sight: &Sight<'_>, items: Vec<RequestView>) -> Result<Vec<RequestAnswer>, StoreError> {
    let promotions = promotions_of(store, &items).await?;
    let mut requests: Vec<_> = items.into_iter().map(|request| redact::request(sight, request, Details::default())).collect();
    add_values(store, sight, promotions, &mut requests).await?;
    Ok(requests)
}

async fn promotions_of(store: &Store, requests: &[RequestView]) -> Result<BTreeMap<String, PartOf>, StoreError> {
    let ids: Vec<&str> = requests.iter().filter(|one| one.is_promoted).map(|one| one.operation_id.as_str()).collect();
    promotions::by_ids(store, &ids).await
}

async fn add_values(
    store: &Store,
    sight: &Sight<'_>,
    mut promotions: BTreeMap<String, PartOf>,
    requests: &mut [RequestAnswer],
) -> Result<(), StoreError> {
    let changes = requests.iter().filter(|one| one.action == Action::Change).map(|one| one.operation_id.as_str()).collect();
    let mut found = asked_values(store, sight, &changes).await?;
    let rollbacks = rollbacks_among(store, &found).await?;
    for request in requests {
        request.promotion = promotions.remove(&request.operation_id);
        let asked = found.remove(&request.operation_id).unwrap_or_default();
        redact::values_of_request(sight, request, &asked);
        request.summary = summary(&request.values);
        request.is_rollback = !request.values.is_empty() && rollbacks.contains(&request.operation_id);
    }
    Ok(())
}

async fn is_hold_in_force(store: &Store, request: &RequestView) -> Result<bool, StoreError> {
    Ok(request.action == Action::Change && marks::holds(store).await?.iter().any(|hold| hold.operation_id == request.operation_id))
}

/// The older changes that Muster sends again if this request is withdrawn now.
async fn brought_back(store: &Store, sight: &Sight<'_>, request: &RequestView) -> Result<Vec<ReplacedChange>, StoreError> {
    if request.action != Action::Change {
        return Ok(Vec::new());
    }
    let ids = returning_without(&request.operation_id, &marks::beside(store, &[&request.operation_id]).await?);
    let older = listed(store, sight, read::with_ids(store, &ids).await?).await?;
    Ok(older.into_iter().map(|older| ReplacedChange { operation_id: older.operation_id, values: older.values }).collect())
}

/// The newest requests that the caller may see, and whose ids begin or end with `part`.
async fn matching(state: &AdmitState, sight: &Sight<'_>, part: &IdPart, limit: u32) -> Result<Vec<RequestView>, Problem> {
    let found = id_parts::requests(&state.store, part).await.map_err(problems::store)?;
    let mut found = found.ok_or_else(problems::too_many_ids)?;
    found.retain(|parties| sight.sees(&parties.about()));
    let mut requests = Vec::new();
    for parties in found.into_iter().take(limit as usize) {
        requests.extend(read::request(&state.store, &parties.operation_id).await.map_err(problems::store)?);
    }
    Ok(requests)
}

pub(crate) async fn show(state: &AdmitState, caller: &Caller, id: &str, http: &Request) -> Answered {
    let mut query = Query::of(http, &["view"]);
    let is_for_withdrawal = query.one_of("view", &["withdrawal"]).is_some();
    query.end()?;
    let request = stored(state, id).await?;
    let sight = Sight::of(state, caller).await?;
    let is_seen = sight.sees(&request.about());
    if !is_seen && !may_follow(state, caller, &request).await? {
        return Err(missing(id));
    }

    let only_follows_end = !is_seen && request.action != Action::Change;
    let mut details = details(state, &sight, &request).await?;
    let mut ends_hold = false;
    if is_for_withdrawal && may_withdraw(&sight, &request).is_ok() {
        ends_hold = is_hold_in_force(&state.store, &request).await.map_err(problems::store)?;
        details.brings_back = brought_back(&state.store, &sight, &request).await.map_err(problems::store)?;
    }
    let promotions = promotions_of(&state.store, std::slice::from_ref(&request)).await.map_err(problems::store)?;
    let mut shown = RequestAnswer { ends_hold, ..redact::request(&sight, request, details) };
    if only_follows_end {
        redact::followed_end(&mut shown);
    }
    add_values(&state.store, &sight, promotions, std::slice::from_mut(&mut shown)).await.map_err(problems::store)?;
    answer::ok(&shown)
}

/// Whether another caller's request may stand for one of this caller: as the successor of its change, as the answer to its revoke,
/// or as the early end of its temporary role.
async fn may_follow(state: &AdmitState, caller: &Caller, request: &RequestView) -> Result<bool, Problem> {
    match request.action {
        Action::Grant if request.requested_by == Principal::expiry().as_str() && request.origin.requester.is_some() => {
            let ended = expired_grants(&state.store, vec![request.operation_id.clone()]).await.map_err(problems::store)?;
            Ok(ended.values().any(|grant| grant.requested_by == caller.principal.as_str()))
        }
        Action::Grant => Ok(false),
        Action::Revoke => {
            // A rule may know the subject under a linked name.
            let sight = Sight::with_subject(state, caller, Some(&request.subject_id)).await?;
            Ok(sight.may(Act::FollowRevoke, &request.about()))
        }
        Action::Change => read::shares_pair(&state.store, &request.operation_id, &caller.principal).await.map_err(problems::store),
    }
}

/// Withdraws a request: at once if it waits, otherwise when its batch has given way or its failure is closed.
pub(crate) async fn withdraw(state: &AdmitState, caller: &Caller, id: &str) -> Answered {
    let request = stored(state, id).await?;
    let sight = Sight::of(state, caller).await?;
    if !sight.sees(&request.about()) {
        return Err(missing(id));
    }
    may_withdraw(&sight, &request).map_err(problems::refused)?;
    let brings_back = brought_back(&state.store, &sight, &request).await.map_err(problems::store)?;
    let ends_hold = is_hold_in_force(&state.store, &request).await.map_err(problems::store)?;
    let operation = request.operation_id;
    let transaction = Withdraw { operation: operation.clone(), actor: caller.principal.clone(), ending: WaitingEnd::Withdrawn };
    let outcome = caller.run(state, &transaction).await?;
    // The round makes the batch again, or sends again a value that the change has replaced.
    let may_have_replaced = request.action == Action::Change && outcome == WithdrawOutcome::Withdrawn;
    if let (Some(rounds), Ok(partition)) = (&state.rounds, PartitionKey::parse(request.partition))
        && (may_have_replaced || outcome == WithdrawOutcome::Noted { status: OperationStatus::InBatch })
    {
        rounds.ask(&partition).await;
    }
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
    if let Ok(request) = stored(state, id).await
        && let Ok(details) = details(state, &sight, &request).await
    {
        let details = Details { brings_back, ..details };
        return answer::json(code, &RequestAnswer { ends_hold, ..redact::request(&sight, request, details) });
    }
    answer::json(code, &Withdrawn { operation_id: operation.to_string(), status })
}

/// The error says why not.
pub(crate) fn may_withdraw(sight: &Sight<'_>, request: &RequestView) -> Result<(), &'static str> {
    let about = request.about();
    if !sight.may(Act::WithdrawRequest, &about) {
        return Err("only the caller who sent a request and operators can withdraw it");
    }
    if request.action == Action::Revoke && sight.rule_set(&request.partition).is_some() && !sight.may(Act::WithdrawRevoke, &about) {
        return Err("in a partition with rules, only operators can withdraw a revoke; ask for the access again after the revoke is merged");
    }
    Ok(())
}

/// The answer for a request that does not exist, and for one that the caller may not see.
fn missing(id: &str) -> Problem {
    problems::not_found(&format!("request {:?}", id.chars().take(80).collect::<String>()))
}

async fn stored(state: &AdmitState, id: &str) -> Result<RequestView, Problem> {
    let operation = OperationId::parse(id).map_err(|_| missing(id))?;
    read::request(&state.store, &operation).await.map_err(problems::store)?.ok_or_else(|| missing(id))
}

async fn details(state: &AdmitState, sight: &Sight<'_>, request: &RequestView) -> Result<Details, Problem> {
    let operation = &request.operation_id;
    let change = changes(&state.store, &[operation]).await.map_err(problems::store)?.pop().map(|(_, change)| change);
    let mut kept = Vec::new();
    if change.iter().flat_map(Change::edits).any(|file| depends_on_file(&file.edit)) {
        let found = pipeline::service_layouts::asked_values(&state.store, &[operation.as_str()].into()).await.map_err(problems::store)?;
        kept.extend(found.into_values().flat_map(|asked| asked.values).map(|value| value.trusted));
    }
    let edits: Vec<_> = change.iter().flat_map(Change::all_edits).collect();
    let all = AllPatterns::for_rows(&state.store, &edits).await.map_err(problems::store)?;
    let patterns = all.of(&request.partition);
    let lines = asked_from(&change, |change, file| origin_by_values(change, file, &kept, patterns), patterns, Audience::Trusted);
    let has_only_entries = change.as_ref().is_some_and(Change::has_entries);
    let mut details = Details { changes: Some(lines), has_only_entries, ..Details::default() };
    if let Some(change) = &change
        && request.action == Action::Change
        && request.status == OperationStatus::Merged
    {
        details.added = model::decide::claim::words::added(change);
        details.left_out = model::decide::claim::words::left_out(change, patterns);
        details.skipped = skipped(&state.store, operation, change).await.map_err(problems::store)?;
    }
    let granted = change.as_ref().and_then(Change::as_grant);
    if let Some(grant) = granted {
        let [subject, target] = [request.subject_id.as_str(), request.target_key.as_str()];
        details.attributes = attributes(grant, subject, target);
        details.afterwards = ReturningAccess::all_after(grant, request.expires_at.as_deref(), subject, target);
    }
    details.failed_job = failed_job(&state.store, request).await.map_err(problems::store)?;
    if let Some((change, job)) = change.as_ref().zip(details.failed_job.as_mut()) {
        redact::job_errors(sight, &request.partition, change, job);
    }
    if request.status == OperationStatus::Merged {
        details.apply = apply::of_requests(&state.store, &[operation]).await.map_err(problems::store)?.remove(operation);
    }
    if change.as_ref().is_some_and(|change| redact::hides_change(sight, request.about(), change)) {
        details = Details { apply: details.apply, ..Details::default() };
    }
    add_other_pipelines(&state.store, request, &mut details).await.map_err(problems::store)?;
    details.waits = waits_for(&state.store, request).await.map_err(problems::store)?;
    Ok(details)
}
