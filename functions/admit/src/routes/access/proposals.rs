//! `GET /proposals`, `GET` and `DELETE /proposals/{proposal_id}`.

mod shown;

use adapters::Request;
use adapters::problem::Problem;
use api::accesses::ReturningAccess;
use api::lists::Listed;
use api::proposals::{ProposalAnswer, ProposalPage};
use deploys::summary::summary;
use model::ids::{IdPart, PartitionKey, ProposalId};
use model::moment::Moment;
use model::proposal::Ending;
use model::state::{Action, ProposalStatus};
use shared::StoreError;
use shared::read::access::access_list::{AccessFilter, accesses};
use shared::read::admit::proposal_view::{self, ProposalView};
use shared::read::admit::{id_parts, proposal_list};
use shared::read::operate::waits::proposal_waits_for;
use shared::read::partitions::partition;
use shared::read::secrets::AllPatterns;
use shared::read::values::promotions;
use shared::read::view::Page;
use shared::transactions::admit::proposals::{EndOutcome, EndProposal};

use crate::AdmitState;
use crate::admission::outcomes;
use crate::caller::Caller;
use crate::caller::redact;
use crate::caller::sight::{Act, Sight};
use crate::routes::values::asked::asked_values;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;
pub(crate) use shown::may_decide;
use shown::shown;

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["id", "view", "status", "cursor", "limit"]);
    let view = query.one_of("view", &["mine", "inbox", "all"]).unwrap_or("all");
    let status = query.one_of("status", ProposalStatus::ALL);
    let after = query.optional("cursor", |text| ProposalId::parse(text).map_err(|why| why.to_string()));
    let page = Page { after, limit: query.limit() };
    let part = query.id_part();
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    let ids = match &part {
        Some(part) => matching(state, &sight, part, page.limit).await?,
        None => find(state, &sight, view, status, &page).await.map_err(problems::store)?,
    };
    let Listed { items, next_cursor } = proposal_view::page(&state.store, ids).await.map_err(problems::store)?;
    let proposals = with_values(state, &sight, items).await?;
    answer::ok(&ProposalPage { proposals, next_cursor })
}

/// An approved proposal has the values of its request.
pub(crate) async fn with_values(
    state: &AdmitState,
    sight: &Sight<'_>,
    proposals: Vec<ProposalView>,
) -> Result<Vec<ProposalAnswer>, Problem> {
    fn id(proposal: &ProposalView) -> &str {
        proposal.row.operation_id.as_ref().map_or(proposal.row.proposal_id.as_str(), |operation| operation.as_str())
    }
    let changes = proposals.iter().filter(|one| one.row.action == Action::Change).map(id).collect();
    let mut found = asked_values(&state.store, sight, &changes).await.map_err(problems::store)?;
    let of_changes: Vec<&str> =
        proposals.iter().filter(|one| one.row.action == Action::Change).map(|one| one.row.proposal_id.as_str()).collect();
    let mut promotions = promotions::by_ids(&state.store, &of_changes).await.map_err(problems::store)?;
    let all = AllPatterns::for_rows(&state.store, &proposals).await.map_err(problems::store)?;
    let answer = |proposal: ProposalView| {
        let patterns = all.of(&proposal.row.partition);
        let asked = found.remove(id(&proposal)).unwrap_or_default();
        let values = asked.values.iter().map(|value| value.trusted.clone()).collect();
        let mut answer = shown(sight, proposal, values, patterns);
        answer.promotion = promotions.remove(&answer.proposal_id);
        redact::values_of_proposal(sight, &mut answer, &asked);
        answer.summary = summary(&answer.values);
        answer.is_rollback &= asked.may_be_rollback() && !answer.values.is_empty();
        answer
    };
    Ok(proposals.into_iter().map(answer).collect())
}

async fn one_with_values(state: &AdmitState, sight: &Sight<'_>, id: &str) -> Result<ProposalAnswer, Problem> {
    let proposal = seen(state, sight, id).await?;
    with_values(state, sight, vec![proposal]).await?.pop().ok_or_else(|| missing(id))
}

/// The newest proposals that the caller may see, and whose ids begin or end with `part`.
async fn matching(state: &AdmitState, sight: &Sight<'_>, part: &IdPart, limit: u32) -> Result<Listed<ProposalId>, Problem> {
    let found = id_parts::proposals(&state.store, part).await.map_err(problems::store)?;
    let seen = found.ok_or_else(problems::too_many_ids)?.into_iter().filter(|parties| sight.sees(&parties.about()));
    Ok(Listed { items: seen.take(limit as usize).map(|parties| parties.proposal_id).collect(), next_cursor: None })
}

async fn find(
    state: &AdmitState,
    sight: &Sight<'_>,
    view: &str,
    status: Option<ProposalStatus>,
    page: &Page<ProposalId>,
) -> Result<Listed<ProposalId>, StoreError> {
    let store = &state.store;
    let caller = sight.identity;
    match (view, &caller.person) {
        ("all", _) if sight.may_somewhere(Act::ReadTarget) => {
            proposal_list::scan(store, status, page, |parties| sight.sees(&parties.about())).await
        }
        ("inbox", Some(_)) if status.is_none_or(|status| status == ProposalStatus::Open) => {
            proposal_list::to_decide(store, caller, page).await
        }
        ("inbox", _) => Ok(Listed { items: Vec::new(), next_cursor: None }),
        _ => proposal_list::own(store, caller, status, page).await,
    }
}

pub(crate) async fn show(state: &AdmitState, caller: &Caller, id: &str) -> Answered {
    let sight = Sight::of(state, caller).await?;
    let view = seen(state, &sight, id).await?;
    let access =
        AccessFilter { subject: Some(view.row.subject_id.clone()), target: Some(view.row.target_key.clone()), ..AccessFilter::default() };
    let end = Moment::parse(&view.row.now).ok().and_then(|now| view.content.request.end(now));

    let mut proposal = with_values(state, &sight, vec![view]).await?.pop().ok_or_else(|| missing(id))?;
    if proposal.status == ProposalStatus::Open {
        add_what_returns(state, &access, end, &mut proposal).await.map_err(problems::store)?;
    }
    proposal.default_role = default_role(state, &proposal).await.map_err(problems::store)?;
    proposal.waits = proposal_waits_for(&state.store, &proposal).await.map_err(problems::store)?;
    answer::ok(&proposal)
}

/// An approver must know which role follows a temporary one, and which one the grant would take away. Any other request for the access
/// ends an open proposal, so the access is still as `current` has it.
async fn add_what_returns(
    state: &AdmitState,
    access: &AccessFilter,
    end: Option<Moment>,
    proposal: &mut ProposalAnswer,
) -> Result<(), StoreError> {
    let Some(current) = &mut proposal.current else { return Ok(()) };
    let Some(access) = accesses(&state.store, access, &Page { after: None, limit: 1 }).await?.items.pop() else { return Ok(()) };
    current.afterwards = access.afterwards;

    if proposal.temporary
        && let Some(end) = end
    {
        let present = ReturningAccess { attributes: current.attributes.clone(), expires_at: current.expires_at.clone() };
        let states = std::iter::once(present).chain(current.afterwards.iter().cloned());
        proposal.afterwards = states.filter(|state| state.lasts_beyond(end)).collect();
    }
    Ok(())
}

/// An approver must know the role, also if the requester has left it to the places.
async fn default_role(state: &AdmitState, proposal: &ProposalAnswer) -> Result<Option<String>, StoreError> {
    let is_new_entry = proposal.action == Action::Grant && proposal.current.is_none() && proposal.change.is_none();
    if proposal.status != ProposalStatus::Open || !is_new_entry || proposal.attributes.contains_key("role") {
        return Ok(None);
    }
    let Ok(key) = PartitionKey::parse(proposal.partition.as_str()) else { return Ok(None) };
    let found = partition(&state.store, &key).await?;
    Ok(found.and_then(|found| found.settings.access_layout().default_role(&proposal.subject_id, &proposal.target_key)))
}

pub(crate) async fn withdraw(state: &AdmitState, caller: &Caller, id: &str) -> Answered {
    let sight = Sight::of(state, caller).await?;
    let proposal = seen(state, &sight, id).await?.row;
    if !sight.may(Act::WithdrawProposal, &proposal.about()) {
        return Err(problems::refused("only the caller who sent a proposal, its subject and operators can withdraw it"));
    }
    let transaction = EndProposal { proposal: proposal.proposal_id, actor: caller.principal.clone(), ending: Ending::Withdrawn };
    match caller.run(state, &transaction).await? {
        EndOutcome::Ended => current(state, &sight, id).await,
        EndOutcome::AlreadyEnded { status } => Err(ended(&transaction.proposal, status)),
        EndOutcome::NotLate | EndOutcome::Unknown => Err(missing(id)),
    }
}

/// The answer with the proposal as it is now.
pub(crate) async fn current(state: &AdmitState, sight: &Sight<'_>, id: &str) -> Answered {
    answer::ok(&one_with_values(state, sight, id).await?)
}

/// A proposal that this caller may see. Any other proposal is answered as not found.
pub(crate) async fn seen(state: &AdmitState, sight: &Sight<'_>, id: &str) -> Result<ProposalView, Problem> {
    let parsed = ProposalId::parse(id).map_err(|_| missing(id))?;
    let proposal = proposal_view::proposal(&state.store, &parsed).await.map_err(problems::store)?;
    proposal.filter(|proposal| sight.sees(&proposal.row.about())).ok_or_else(|| missing(id))
}

pub(crate) fn missing(id: &str) -> Problem {
    problems::not_found(&format!("proposal {:?}", id.chars().take(80).collect::<String>()))
}

pub(crate) fn ended(proposal: &ProposalId, status: ProposalStatus) -> Problem {
    outcomes::proposal_ended(format!("the proposal is {status}, which is final; nothing was done"), proposal, status)
}
