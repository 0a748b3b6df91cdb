//! Removes from an answer what its caller may not read of other callers' requests.

use adapters::problem::Problem;
use shared::answers::deploys::ChangedValue;
use shared::answers::proposals::ProposalAnswer;
use shared::answers::requests::{Details, RequestAnswer};
use shared::answers::{FailedJob, Paused, StatusView};
use shared::ids::{PartitionKey, TargetKey};
use shared::read::access_list::{AccessView, EarlierGrants};
use shared::read::batches::BatchView;
use shared::read::requests::{self, RequestView};
use shared::state::{AccessStatus, Action};
use shared::transactions::admit::{Admission, AdmitOutcome};
use shared::transactions::fail::FORGE_CODES;

use crate::caller::Caller;
use crate::sight::{About, Sight};
use crate::{AdmitState, problems};

/// The answer to a request if another request holds the access. A second revoke gets the state of the first revoke, even if the first one
/// has failed, because Muster tries it again. In other cases the caller gets the id of the other request only if it is its requester, its subject
/// or an operator.
pub(crate) async fn holder(state: &AdmitState, caller: &Caller, action: Action, outcome: AdmitOutcome) -> Result<AdmitOutcome, Problem> {
    let AdmitOutcome::BindingHeld { status, operation: Some(holder) } = &outcome else { return Ok(outcome) };
    let Some(first) = requests::request(&state.store, holder).await.map_err(|error| problems::store(&error))? else { return Ok(outcome) };
    let is_under_way = matches!(status, Some(AccessStatus::Revoking | AccessStatus::Failed));
    if action == Action::Revoke && first.action == Action::Revoke && is_under_way {
        return Ok(AdmitOutcome::Replayed(Admission {
            operation: first.operation_id,
            status: first.status,
            created_at: first.created_at,
            target_is_new: false,
            asks_round: None,
        }));
    }
    let operation = Sight::without_rules(caller).sees(&About::request(&first)).then(|| holder.clone());
    Ok(AdmitOutcome::BindingHeld { status: *status, operation })
}

/// The forge's message about a commit may contain a path, and so the name of a person, of any request in the batch.
pub(crate) fn batch(sight: &Sight<'_>, mut batch: BatchView) -> BatchView {
    let codes = [&batch.code, &batch.fail_code];
    if !sight.reads_all_of(&batch.partition) && codes.into_iter().flatten().any(|code| FORGE_CODES.contains(&code.as_str())) {
        batch.message = batch.message.map(|_| "the forge refused this batch; operators can read the reason".to_owned());
    }
    batch
}

/// The reason that an operator gave for a pause may also contain the name of a person. Other callers read it only in a request or a
/// proposal that the pause stops.
pub(crate) fn pauses(sight: &Sight<'_>, mut status: StatusView) -> StatusView {
    let hidden = status.partitions.iter_mut().filter(|partition| !sight.reads_all_of(&partition.partition));
    for Paused { reason, by, .. } in hidden.filter_map(|partition| partition.paused.as_mut()) {
        *reason = "an operator paused this partition; operators can read why".to_owned();
        *by = Paused::UNNAMED.to_owned();
    }
    status
}

/// A grant that changes an access keeps the attributes that it leaves out. A revoke undoes the changes of a grant. So both contain data
/// of the access that their requester did not send.
pub(crate) fn request(sight: &Sight<'_>, mut request: RequestView, mut details: Details) -> RequestAnswer {
    let may_withdraw = (!request.status.is_terminal() || request.may_return) && sight.may_withdraw_request(&request).is_ok();
    if !sight.sees_access(&About::request(&request)) {
        if request.changes_access || request.action == Action::Revoke {
            details.attributes = None;
            details.changes = None;
            details.failed_job = details.failed_job.map(|job| FailedJob { lines: Vec::new(), ..job });
        }
        request.binding = request.binding.filter(|binding| binding.operation_id == request.operation_id);
    }
    RequestAnswer::of(request, details, may_withdraw)
}

/// Its requester and its approvers read the old values of a request. Others read them only in the files whose history they read.
pub(crate) fn values_of_request(sight: &Sight<'_>, request: &mut RequestAnswer) {
    let is_named = request.requester.iter().chain(&request.approvers).any(|name| sight.identity.is(name));
    if !is_named && !sight.has_sent(&request.requested_by) {
        old_values(sight, &request.partition, &request.target_key, &mut request.values);
    }
}

/// As [`values_of_request`].
pub(crate) fn values_of_proposal(sight: &Sight<'_>, proposal: &mut ProposalAnswer) {
    let is_named = proposal.requester.iter().chain(&proposal.approvers).any(|name| sight.identity.is(name));
    if !is_named && !sight.has_sent(&proposal.requested_by) {
        old_values(sight, &proposal.partition, &proposal.target_key, &mut proposal.values);
    }
}

fn old_values(sight: &Sight<'_>, partition: &str, target: &str, values: &mut [ChangedValue]) {
    let names = PartitionKey::parse(partition).ok().zip(TargetKey::parse(target).ok());
    for value in values {
        if !names.as_ref().is_some_and(|(partition, target)| sight.reads_values(partition, target, &value.path)) {
            value.old = None;
            value.old_since = None;
        }
    }
}

/// As [`request`], for the access that such a grant has changed.
pub(crate) fn access(sight: &Sight<'_>, mut access: AccessView) -> AccessView {
    if access.changes_access && !sight.sees_access(&About::access(&access)) {
        access.attributes = None;
        access.earlier = EarlierGrants::default();
        access.first_since.clone_from(&access.since);
    }
    access
}
