//! Removes from an answer what the table of rights does not let its caller read.

use adapters::problem::Problem;
use api::batches::BatchAnswer;
use api::deploys::ChangedValue;
use api::proposals::ProposalAnswer;
use api::requests::{Details, Origin, RequestAnswer};
use api::{Behind, FailedJob, Paused, StatusView};
use model::ids::TargetKey;
use model::request::Change;
use model::secrets::{Audience, Patterns, stored};
use model::state::{Action, OperationStatus};
use shared::read::access::access_list::{AccessView, EarlierGrants};
use shared::read::admit::requests::{self, RequestView};
use shared::read::values::Asked;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::settle::fail::FORGE_CODES;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{About, Act, Rights, Sight};
use crate::web::problems;

/// If another request holds the access, the caller gets its id only if it is its requester, its subject or an operator.
pub(crate) async fn holder(state: &AdmitState, caller: &Caller, mut outcome: AdmitOutcome) -> Result<AdmitOutcome, Problem> {
    let refusal = match &mut outcome {
        AdmitOutcome::Kept { refusal, .. } => &mut **refusal,
        other => other,
    };
    if let AdmitOutcome::BindingHeld { operation, .. } = refusal
        && let Some(holder) = operation.as_ref()
        && let Some(first) = requests::request(&state.store, holder).await.map_err(problems::store)?
        && !Rights::without_rules(&caller.identity).sees(&first.about())
    {
        *operation = None;
    }
    Ok(outcome)
}

/// The forge's message about a commit may contain a path, and so the name of a person, of any request in the batch.
pub(crate) fn batch(sight: &Sight<'_>, mut batch: BatchAnswer) -> BatchAnswer {
    let codes = [&batch.code, &batch.fail_code];
    if !sight.reads_all_of(&batch.partition) && codes.into_iter().flatten().any(|code| FORGE_CODES.contains(&code.as_str())) {
        batch.message = batch.message.map(|_| "the forge refused this batch; operators can read the reason".to_owned());
    }
    BatchAnswer { why: batch.why_in_words(), step_in_words: batch.present_step(), ..batch }
}

/// The reason that an operator gave for a pause may also contain the name of a person. Other callers read it only in a request or a
/// proposal that the pause stops.
pub(crate) fn status(sight: &Sight<'_>, mut status: StatusView) -> StatusView {
    let hidden = status.partitions.iter_mut().filter(|partition| !sight.reads_all_of(&partition.partition));
    for Paused { reason, by, cause, .. } in hidden.filter_map(|partition| partition.paused.as_mut()) {
        if *cause == Some(api::PauseCause::PipelineFails) {
            *reason = api::PIPELINE_FAILS.to_owned();
            continue;
        }
        *reason = "an operator paused this partition; operators can read why".to_owned();
        *by = Paused::UNNAMED.to_owned();
        *cause = None;
    }
    for batch in status.partitions.iter_mut().filter_map(|partition| partition.active_batch.as_mut()) {
        batch.step_in_words = Some(batch.present_step());
    }
    status.behind = behind(sight, status.behind);
    status
}

/// A path can contain the name of a person or a target, and an error can contain a path.
pub(crate) fn behind(sight: &Sight<'_>, mut all: Vec<Behind>) -> Vec<Behind> {
    for behind in &mut all {
        if !sight.reads_all_of(&behind.partition) {
            behind.files.clear();
            behind.error = None;
        }
        behind.warning = behind.to_string();
    }
    all
}

/// A grant that changes an access keeps the attributes that it leaves out. A revoke undoes the changes of a grant. So both contain data
/// of the access that their requester did not send.
pub(crate) fn request(sight: &Sight<'_>, mut request: RequestView, mut details: Details) -> RequestAnswer {
    if request.action == Action::Change {
        request.message = request.message.as_deref().map(|message| rejection(sight, &request.partition, message));
    }

    let may_withdraw =
        (!request.status.is_terminal() || request.may_return) && crate::routes::follow::requests::may_withdraw(sight, &request).is_ok();
    if sight.may(Act::ReadAccess, &request.about()) {
        return request.into_answer(details, may_withdraw);
    }

    details.afterwards.clear();
    if request.changes_access || request.action == Action::Revoke {
        details.attributes = None;
        details.changes = None;
        details.failed_job = details.failed_job.map(|job| FailedJob { lines: Vec::new(), ..job });
    }

    let mut answer = request.into_answer(details, may_withdraw);
    if answer.binding.as_ref().is_some_and(|binding| binding.operation_id != answer.operation_id) {
        answer.binding = None;
        // A request that has not merged does not make the access its sender's concern.
        if answer.status != OperationStatus::Merged {
            answer.access_exists = None;
        }
    }
    answer
}

/// The reason for the end of an access or a role can be confidential. A caller who only follows the request needs its state.
pub(crate) fn followed_end(end: &mut RequestAnswer) {
    end.origin = Origin::default();
    end.approval_ref = None;
    end.expires_at = None;
}

/// Whether the change sets values in a file that the caller may not read. After the merge, they are the file's values.
pub(crate) fn hides_change(sight: &Sight<'_>, about: About<'_>, change: &Change) -> bool {
    let mut paths = change.files().iter().map(|file| &file.path).chain(change.edits().iter().map(|file| &file.path));
    change.sets_values() && paths.any(|path| !sight.may(Act::ReadSentValue, &about.in_file(path)))
}

/// The cause of a rejection can quote the file's value.
pub(crate) fn rejection(sight: &Sight<'_>, partition: &str, message: &str) -> String {
    stored::rejection_for(message, Patterns::NONE, |path| sight.audience(partition, path))
}

/// A job can print any value of the files that it checks.
pub(crate) fn job_errors(sight: &Sight<'_>, partition: &str, change: &Change, job: &mut FailedJob) {
    let may_read = |path: &str| sight.may(Act::ReadJobErrors, &About::partition(partition).in_file(path));
    if change.sets_values() && !change.writes().paths().into_iter().all(may_read) {
        job.lines.clear();
    }
}

pub(crate) fn values_of_request(sight: &Sight<'_>, request: &mut RequestAnswer, asked: &Asked) {
    let about = About { requested_by: Some(&request.requested_by), ..About::partition(&request.partition) };
    request.values = values(sight, about, &request.target_key, asked);
    if request.values.len() < asked.values.len() {
        request.message = None;
        request.add_words();
    }
}

pub(crate) fn values_of_proposal(sight: &Sight<'_>, proposal: &mut ProposalAnswer, asked: &Asked) {
    let about = About { requested_by: Some(&proposal.requested_by), rule: Some(&proposal.rule), ..About::partition(&proposal.partition) };
    proposal.values = values(sight, about, &proposal.target_key, asked);
    if proposal.values.len() < asked.values.len() {
        proposal.message = None;
    }
    proposal.why = proposal.why_in_words();
}

/// The values of a change, as far as the caller may read them.
pub(crate) fn values(sight: &Sight<'_>, about: About<'_>, target: &str, asked: &Asked) -> Vec<ChangedValue> {
    let target = TargetKey::parse(target).ok();
    let about = About { target: target.as_ref(), ..about };

    let mut values = Vec::new();
    for value in &asked.values {
        let path = value.trusted.path.as_str();
        let reads_sent = sight.may(Act::ReadSentValue, &about.in_file(path));
        let reads_file = sight.may(Act::ReadValue, &about.in_file(path));
        if !reads_sent && !reads_file {
            continue;
        }

        let mut shown = match sight.audience(about.partition.unwrap_or_default(), path) {
            Audience::Trusted => value.trusted.clone(),
            Audience::Wide if reads_sent && !asked.is_rendered => ChangedValue { new: value.trusted.new.clone(), ..value.wide.clone() },
            Audience::Wide => value.wide.clone(),
        };
        if !reads_file {
            shown.old = None;
            shown.old_since = None;
            shown.old_inherited = None;
            shown.new_inherited = None;
        }
        values.push(shown);
    }
    values
}

/// As [`request`], for the access that such a grant has changed.
pub(crate) fn access(sight: &Sight<'_>, mut access: AccessView) -> AccessView {
    if sight.may(Act::ReadAccess, &access.about()) {
        return access;
    }

    access.afterwards.clear();
    if access.changes_access {
        access.attributes = None;
        access.earlier = EarlierGrants::default();
        access.first_since.clone_from(&access.since);
    }
    access
}
