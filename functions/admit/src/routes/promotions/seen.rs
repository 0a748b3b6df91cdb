//! A promotion as one caller sees it.

use std::collections::{BTreeMap, BTreeSet};

use adapters::problem::Problem;
use api::proposals::{Decision, ProposalAnswer};
use api::requests::RequestAnswer;
use api::sent_promotions::{Approvals, PartOf, SentPromotion, SentService};
use model::decide::values::changed::Landed;
use model::decide::values::order::Mark;
use model::ids::{OperationId, PartitionKey, ProposalId, TargetKey};
use model::request::canonical;
use model::state::{OperationStatus, OwnerVerdict, ProposalStatus};
use serde_json::json;
use shared::read::admit::proposal_view::{self, ProposalView};
use shared::read::admit::requests as stored_requests;
use shared::read::marks;
use shared::read::values::promotions::{self, StoredPart};
use shared::read::values::{self, Followed, LISTED_MAX};
use shared::{Store, StoreError};

use super::rolled_back;
use crate::AdmitState;
use crate::caller::sight::{About, Act, Sight};
use crate::routes::access::proposals;
use crate::routes::follow::requests;
use crate::web::problems;

/// The hash of each proposal, by its id.
pub(super) type Hashes = BTreeMap<String, String>;

pub(super) struct Seen {
    pub answer: SentPromotion,
    /// The proposals that the caller may decide now.
    pub to_decide: Hashes,
}

/// What a decision must name. `None`: there is nothing to decide.
pub(super) fn hash_of(to_decide: &Hashes) -> Option<String> {
    (!to_decide.is_empty()).then(|| hex::encode(canonical::hash(&json!(to_decide))))
}

pub(super) async fn parts_of(state: &AdmitState, id: &str) -> Result<Vec<StoredPart>, Problem> {
    promotions::of_promotion(&state.store, &id.to_lowercase()).await.map_err(problems::store)
}

/// The proposals that the caller may decide now. This reads no values, so it is much faster than [`seen`].
pub(super) async fn undecided(state: &AdmitState, sight: &Sight<'_>, parts: &[StoredPart]) -> Result<Hashes, Problem> {
    Ok(hashes_to_decide(sight, &seen_proposals(&state.store, sight, parts).await.map_err(problems::store)?))
}

fn hashes_to_decide(sight: &Sight<'_>, views: &[ProposalView]) -> Hashes {
    let own = views.iter().filter(|view| proposals::may_decide(sight, view));
    own.map(|view| (view.row.proposal_id.to_string(), view.row.hash.clone())).collect()
}

/// A promotion of which the caller sees none of these parts is answered as not found.
pub(super) async fn seen(state: &AdmitState, sight: &Sight<'_>, id: &str, parts: &[StoredPart]) -> Result<Seen, Problem> {
    let missing = || problems::not_found(&format!("promotion {:?}", id.chars().take(80).collect::<String>()));
    let requests = seen_requests(&state.store, sight, parts).await.map_err(problems::store)?;
    let views = seen_proposals(&state.store, sight, parts).await.map_err(problems::store)?;
    let to_decide = hashes_to_decide(sight, &views);
    let mut proposals = if views.is_empty() { Vec::new() } else { proposals::with_values(state, sight, views).await? };

    // A request stands for its proposal, and a value that was sent again for the replaced request.
    let shown: BTreeSet<&String> = requests.iter().map(|request| &request.operation_id).collect();
    let is_continued = |by: &Option<String>| by.as_ref().is_some_and(|id| shown.contains(id));
    let created_at = proposals.iter().map(|one| &one.created_at).chain(requests.iter().map(|one| &one.created_at)).min().cloned();
    proposals.retain(|proposal| !is_continued(&proposal.operation_id));
    let requests: Vec<&RequestAnswer> = requests.iter().filter(|request| !is_continued(&request.superseded_by)).collect();

    let mut sent: Vec<(&PartOf, &String)> = Vec::new();
    for one in &requests {
        sent.extend(one.promotion.as_ref().zip(one.origin.requester.as_ref().or(Some(&one.requested_by))));
    }
    for one in &proposals {
        sent.extend(one.promotion.as_ref().zip(one.requester.as_ref().or(Some(&one.requested_by))));
    }
    let &(first, requester) = sent.first().ok_or_else(missing)?;
    if sent.iter().any(|(part, _)| part.id != first.id) {
        return Err(problems::too_many_ids());
    }

    let mut holds = later_holds(&state.store, sight, &requests).await.map_err(problems::store)?;
    let mut services: Vec<SentService> = proposals.iter().map(of_proposal).collect();
    let mut undone = rolled_back::among(&state.store, sight, &requests).await.map_err(problems::store)?;
    for request in &requests {
        let holds = holds.remove(&request.operation_id).unwrap_or_default();
        services.push(SentService { holds, rolled_back: undone.remove(&request.operation_id), ..of_request(request) });
    }
    services.sort_by(|a, b| (&a.service, a.id()).cmp(&(&b.service, b.id())));

    let shown: BTreeSet<&str> = services.iter().map(SentService::id).collect();
    let is_hidden = |stored: &&StoredPart| stored.promotion_id == first.id && !shown.contains(stored.id.as_str());
    let answer = SentPromotion {
        others_underway: parts.iter().filter(is_hidden).filter(|stored| stored.is_underway).count(),
        promotion_id: first.id.clone(),
        from: first.from.clone(),
        to: first.to.clone(),
        requester: requester.clone(),
        created_at: created_at.unwrap_or_default(),
        hash: hash_of(&to_decide),
        is_partly_decided: false,
        services,
    };
    Ok(Seen { answer, to_decide })
}

/// A merged request is in the history of its files. So each caller who may read that history sees it here, and can roll it back.
async fn seen_requests(store: &Store, sight: &Sight<'_>, parts: &[StoredPart]) -> Result<Vec<RequestAnswer>, StoreError> {
    let ids: Vec<OperationId> = parts.iter().filter(|stored| stored.status.is_some()).map(|stored| stored.id.clone()).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let views = stored_requests::with_ids(store, &ids).await?;
    let own: BTreeSet<String> = views.iter().filter(|view| sight.sees(&view.about())).map(|view| view.operation_id.to_string()).collect();

    let mut requests = requests::listed(store, sight, views).await?;
    requests.retain(|request| own.contains(&request.operation_id) || is_in_readable_history(sight, request));
    Ok(requests)
}

fn is_in_readable_history(sight: &Sight<'_>, request: &RequestAnswer) -> bool {
    let (Ok(partition), Ok(target)) = (PartitionKey::parse(request.partition.as_str()), TargetKey::parse(request.target_key.as_str()))
    else {
        return false;
    };
    let has_merged_values = request.status == OperationStatus::Merged && !request.values.is_empty();
    has_merged_values && request.values.iter().all(|value| sight.reads_values(&partition, &target, &value.path))
}

async fn seen_proposals(store: &Store, sight: &Sight<'_>, parts: &[StoredPart]) -> Result<Vec<ProposalView>, StoreError> {
    let ids: Vec<ProposalId> = parts.iter().filter(|stored| stored.status.is_none()).map(|stored| ProposalId::from(&stored.id)).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let mut views = proposal_view::read(store, &Vec::from_iter(&ids)).await?;
    views.retain(|view| sight.sees(&view.row.about()));
    Ok(views)
}

/// By the id of each request: the requests that hold one of its keys.
async fn later_holds(store: &Store, sight: &Sight<'_>, requests: &[&RequestAnswer]) -> Result<BTreeMap<String, Vec<String>>, StoreError> {
    let all = marks::holds(store).await?;
    let mut by_path: BTreeMap<&str, Vec<&Mark>> = BTreeMap::new();
    for hold in all.iter().filter(|hold| sight.may(Act::ReadHold, &About::hold(hold))) {
        by_path.entry(&hold.path).or_default().push(hold);
    }
    let with_holds = requests.iter().filter(|request| request.values.iter().any(|value| by_path.contains_key(value.path.as_str())));
    let ids: BTreeSet<&str> = with_holds.map(|request| request.operation_id.as_str()).collect();

    let mut found = BTreeMap::new();
    for (id, values) in values::since_requests(store, &ids).await? {
        let mut holds = BTreeSet::new();
        for value in &values {
            let in_file = by_path.get(value.own.path.as_str()).into_iter().flatten();
            holds.extend(in_file.filter(|hold| follows(hold, value)).map(|hold| hold.operation_id.to_string()));
        }
        found.insert(id, Vec::from_iter(holds));
    }
    Ok(found)
}

/// Whether no other change has come between the value and its hold. So an old id ends no hold of a later incident.
fn follows(hold: &Mark, Followed { own, later }: &Followed) -> bool {
    let is_between = |change: &Landed| !change.is_hold && change.merged_at < hold.created_at;
    own.partition_key == hold.partition_key && own.merged_at < hold.created_at && hold.touches_value(own) && !later.iter().any(is_between)
}

fn name(part: Option<&PartOf>) -> String {
    part.map(|part| part.service.clone()).unwrap_or_default()
}

fn of_request(request: &RequestAnswer) -> SentService {
    SentService {
        service: name(request.promotion.as_ref()),
        status: request.status.to_string(),
        why: if request.has_ended() && request.status != OperationStatus::Merged { request.why.clone() } else { None },
        is_underway: !request.has_ended(),
        proposal_id: request.origin.proposal_id.clone(),
        operation_id: Some(request.operation_id.clone()),
        reason: request.origin.reason.clone(),
        values: request.values.clone(),
        approved_by: request.origin.approvers.clone(),
        may_withdraw: request.may_withdraw,
        ..SentService::default()
    }
}

fn of_proposal(proposal: &ProposalAnswer) -> SentService {
    let is_open = proposal.status == ProposalStatus::Open;
    let denial = proposal.decisions.iter().find(|one| one.verdict == OwnerVerdict::Deny);
    let denied =
        |one: &Decision| format!("{} has denied it: {}", one.person, if one.comment.is_empty() { "no comment" } else { &one.comment });
    let has_all_values = (1..LISTED_MAX).contains(&proposal.values.len()) && proposal.values.iter().all(|value| value.new.is_some());
    SentService {
        service: name(proposal.promotion.as_ref()),
        status: proposal.status.to_string(),
        why: denial.map(denied).or_else(|| proposal.why.clone()),
        is_underway: is_open,
        proposal_id: Some(proposal.proposal_id.clone()),
        operation_id: proposal.operation_id.clone(),
        reason: proposal.reason.clone(),
        values: proposal.values.clone(),
        changes: if is_open && !has_all_values { proposal.changes.clone() } else { Vec::new() },
        approvals: is_open.then(|| Approvals { given: proposal.given, needed: proposal.needed, approvers: proposal.approvers.clone() }),
        approved_by: Vec::new(),
        may_decide: proposal.may_decide,
        may_withdraw: proposal.may_withdraw,
        holds: Vec::new(),
        rolled_back: None,
    }
}
