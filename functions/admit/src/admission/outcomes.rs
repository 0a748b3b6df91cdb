//! The answer to each outcome of an admission.

use adapters::problem::Problem;
use api::admissions::{Admitted, AdmittedRequest, OpenedProposal};
use api::problems::{Conflict, Facts, HeldAccess};
use http::StatusCode;
use model::ids::{OperationId, ProposalId};
use model::input_error::InputError;
use model::state::{AccessStatus, Action, ProposalStatus};
use serde_json::json;
use shared::transactions::admit::{Admission, AdmitOutcome, Proposed};

use crate::web::problems::{self, with_facts};

/// The answer to a request that was not refused.
#[derive(Debug)]
pub(crate) struct Accepted {
    pub status: StatusCode,
    /// The path of the request or the proposal.
    pub location: String,
    pub body: Admitted,
}

impl Accepted {
    pub fn with_warnings(mut self, sentences: Vec<String>) -> Self {
        if let Admitted::Request(AdmittedRequest { warnings, .. }) | Admitted::Proposal(OpenedProposal { warnings, .. }) = &mut self.body {
            *warnings = sentences;
        }
        self
    }
}

const KEY_REUSED: &str =
    "this Idempotency-Key was sent before with another request; nothing was done, send this one with a new key (command line: --key)";
const KEPT: &str = "This is the first answer to this Idempotency-Key; to ask again, use a new key (command line: --key)";

/// `notice` says what happens at the end of a grant.
pub(crate) fn answer_for(outcome: AdmitOutcome, action: Action, notice: Option<&str>) -> Result<Accepted, Problem> {
    let is_duplicate = matches!(outcome, AdmitOutcome::Kept { is_duplicate: true, .. });
    let outcome = match outcome {
        AdmitOutcome::Kept { refusal, .. } if !asks_to_wait(&refusal, action) => *refusal,
        other => other,
    };
    let conflict = outcome.conflict(action).unwrap_or(Conflict::Refused);

    in_words(outcome, action, notice).map_err(|mut problem| {
        if is_duplicate {
            problem.detail = format!("{}. {KEPT}", problem.detail);
            problem = problem.with("duplicate", true);
        }
        if problem.kind.status == StatusCode::CONFLICT.as_u16() { problem.with("conflict", json!(conflict)) } else { problem }
    })
}

/// Whether the refusal asks its caller to send the same request again. An overtaken item would wait for that in vain.
fn asks_to_wait(refusal: &AdmitOutcome, action: Action) -> bool {
    let is_mistake = matches!(
        refusal,
        AdmitOutcome::NotAllowed { .. }
            | AdmitOutcome::ExpiresInThePast
            | AdmitOutcome::PathRefused { .. }
            | AdmitOutcome::FieldRefused { .. }
    );
    !is_mistake && matches!(refusal.conflict(action), None | Some(Conflict::TryLater))
}

fn in_words(outcome: AdmitOutcome, action: Action, notice: Option<&str>) -> Result<Accepted, Problem> {
    let of_proposal = |status, proposal: &ProposalId, body| Ok(Accepted { status, location: format!("/proposals/{proposal}"), body });
    match outcome {
        AdmitOutcome::Admitted(admission) => Ok(of_request(StatusCode::CREATED, &admission, notice)),
        AdmitOutcome::Replayed(admission) => Ok(of_request(StatusCode::OK, &admission, notice)),
        AdmitOutcome::Proposed(Proposed { proposal, is_duplicate, rule, approvers, needed, deadline, .. }) => {
            let opened = OpenedProposal {
                proposal_id: proposal.to_string(),
                status: ProposalStatus::Open.into(),
                duplicate: is_duplicate,
                rule: rule.into(),
                approvers: approvers.into_vec(),
                needed,
                deadline: deadline.into(),
                warnings: Vec::new(),
            };
            of_proposal(StatusCode::ACCEPTED, &proposal, Admitted::Proposal(opened))
        }
        AdmitOutcome::RevokedProposal { proposal } => {
            of_proposal(StatusCode::OK, &proposal, Admitted::EndedProposal { proposal_id: proposal.to_string(), status: ProposalStatus::Refused })
        }
        AdmitOutcome::KeyReused { operation } => Err(with_facts(problems::KEY_REUSED.because(KEY_REUSED), about_request(&operation))),
        AdmitOutcome::KeyOfProposal { proposal } => Err(with_facts(problems::KEY_REUSED.because(KEY_REUSED), about_proposal(Some(&proposal)))),
        AdmitOutcome::NotAllowed { reason, code } => Err(with_facts(problems::refused(&reason), Facts { code, ..Facts::default() })),
        AdmitOutcome::KeyOfRefusal => Err(problems::KEY_REUSED.because(KEY_REUSED)),
        AdmitOutcome::Kept { .. } => Err(problems::OVERTAKEN.because(
            "Muster could not accept this item, and a later item of the same call has decided about the same access or keys; nothing was \
             done for this one; if you still want it, use a new key",
        )),
        AdmitOutcome::RulesStale => Err(problems::rules_unconfirmed()),
        AdmitOutcome::ProposalOpen { proposal: Some(proposal) } if action == Action::Change => {
            let why = format!("the later change {proposal} waits for approval; nothing was done; if that change is denied, send this one again");
            Err(with_facts(problems::PROPOSAL_OPEN.because(why), about_proposal(Some(&proposal))))
        }
        AdmitOutcome::ProposalOpen { proposal } => {
            let why = "another request for this access waits for approval; nothing was done; wait for its decision, or withdraw it";
            Err(with_facts(problems::PROPOSAL_OPEN.because(why), about_proposal(proposal.as_ref())))
        }
        AdmitOutcome::ProposalEnded { proposal, status } => {
            let why = format!("the proposal with this Idempotency-Key is {status}; nothing was done; to ask again, use a new key (command line: --key)");
            Err(proposal_ended(why, &proposal, status))
        }
        AdmitOutcome::TooManyProposals { open_max } => {
            let why = format!(
                "you already have {open_max} open proposals, which is the limit; nothing was done; withdraw one, or wait for a decision"
            );
            let problem = problems::TOO_MANY_WAITING.because(why).with("waiting_max", open_max).retry_after(problems::RETRY_ROUND_S);
            Err(with_facts(problem, Facts { needs_decisions: true, ..Facts::default() }))
        }
        AdmitOutcome::Preempted | AdmitOutcome::AccessChanged => {
            Err(problems::try_again("other requests for the same access or target changed the state first"))
        }
        AdmitOutcome::Unknown => Err(problems::unanswered()),
        AdmitOutcome::BindingHeld { status, operation } => Err(held(action, status, operation.as_ref())),
        AdmitOutcome::SeatsExhausted { capacity, used } => Err(problems::SEATS_EXHAUSTED
            .because(format!(
                "the target has {capacity} seats and {used} are used; nothing was done; wait until an access is revoked, or ask an \
                 operator for more seats"
            ))
            .with("capacity", capacity)
            .with("used", used)),
        AdmitOutcome::StaleSequence { sequence, operation, is_merged } => {
            let why = format!("the later change {operation} sets the same keys; nothing was done, so its values stay");
            let facts = Facts { sequence: Some(sequence), merged: Some(is_merged), ..about_request(&operation) };
            Err(with_facts(problems::STALE_SEQUENCE.because(why), facts))
        }
        AdmitOutcome::PartlyLate { sequence, operation, is_merged, without_value, doubt } => {
            let cause = match doubt {
                Some(doubt) => format!("may have set the same keys: {doubt}"),
                None => "has the same subject or a part of the same keys, and the rest of this change cannot land alone".to_owned(),
            };
            let keys = without_value.join(", ");
            let why = format!("the later change {operation} {cause}; nothing was done, so these keys have no value of either change: {keys}");
            let without_value = Some(without_value.to_vec());
            let facts = Facts { sequence: Some(sequence), merged: Some(is_merged), without_value, ..about_request(&operation) };
            Err(with_facts(problems::STALE_SEQUENCE.because(why), facts))
        }
        AdmitOutcome::PlaceHeld { operation, hold } => {
            let why = format!("{hold}; nothing was done; send the change again after the hold is released");
            Err(with_facts(problems::PLACE_HELD.because(why), about_request(&operation)))
        }
        AdmitOutcome::TooManyWaiting { waiting_max } => Err(problems::TOO_MANY_WAITING
            .because(format!(
                "you already have {waiting_max} waiting requests in this partition, which is the limit for one caller; nothing was done, send the same \
                 request again when a round has taken some of them"
            ))
            .with("waiting_max", waiting_max)
            .retry_after(problems::RETRY_ROUND_S)),
        AdmitOutcome::TargetClosed => Err(problems::TARGET_CLOSED
            .because("an operator has closed the target for new grants and changes; nothing was done, its accesses can still be revoked")),
        AdmitOutcome::PartitionClosed { partition } => Err(problems::PARTITION_CLOSED
            .because(format!("an operator has closed or removed the partition {partition} of this target; nothing was done, ask an operator"))
            .with("partition", partition.as_str())),
        AdmitOutcome::UnknownTarget => Err(problems::UNKNOWN_TARGET
            .because("no operator has set up this target, and Muster accepts only targets that are set up; nothing was done; check its name, or ask an operator")),
        AdmitOutcome::TargetInNoFile => Err(problems::UNKNOWN_TARGET.because(
            "no file of the repository has this target; nothing was done; check its spelling, or wait a minute if the target is new",
        )),
        AdmitOutcome::PartitionNotConfigured => Err(problems::partition_not_configured()),
        AdmitOutcome::ExpiresInThePast => Err(problems::invalid(vec![InputError::invalid("expires_at", "expires_at has passed already")])),
        AdmitOutcome::PathRefused { problems } => Err(problems::invalid(problems.into_iter().map(InputError::general).collect())),
        AdmitOutcome::FieldRefused { code, field, sentence } => Err(problems::invalid(vec![InputError::new(code, &field, sentence)])),
    }
}

fn of_request(status: StatusCode, admission: &Admission, notice: Option<&str>) -> Accepted {
    let request = AdmittedRequest {
        operation_id: admission.operation.to_string(),
        status: admission.status.into(),
        duplicate: status == StatusCode::OK,
        created_at: admission.created_at.clone(),
        target_is_new: admission.target_is_new,
        withdraw_requested: admission.withdraw_requested,
        notice: notice.map(str::to_owned),
        warnings: Vec::new(),
    };
    Accepted { status, location: format!("/requests/{}", admission.operation), body: Admitted::Request(request) }
}

fn about_request(operation: &OperationId) -> Facts {
    Facts { operation_id: Some(operation.to_string()), ..Facts::default() }
}

fn about_proposal(proposal: Option<&ProposalId>) -> Facts {
    Facts { proposal_id: Some(proposal.map(ProposalId::to_string)), ..Facts::default() }
}

pub(crate) fn proposal_ended(why: String, proposal: &ProposalId, status: ProposalStatus) -> Problem {
    with_facts(problems::PROPOSAL_ENDED.because(why), Facts { proposal_status: Some(status.into()), ..about_proposal(Some(proposal)) })
}

fn held(action: Action, status: Option<AccessStatus>, operation: Option<&OperationId>) -> Problem {
    let meaning = match (action, status) {
        (_, None) => {
            "Muster has never granted this subject an access to this target, and has seen no entry of it, so there is nothing to revoke: \
             check both names; if the entry is outside the places, send \"change\" (command line: --change) with the changes that remove it"
                .to_owned()
        }
        (Action::Revoke, Some(status)) if status.is_reappliable() => format!("the access is {status}, so there is nothing to revoke"),
        (_, Some(AccessStatus::Active)) => {
            "the access is already ACTIVE with the same content and end; to change or extend it, send the new content or the new end"
                .to_owned()
        }
        (Action::Grant, Some(AccessStatus::Revoking)) => {
            "the access is being revoked, or its end has passed; send the grant again when Muster has revoked it or restored its earlier \
             state; to keep a merged access, withdraw a waiting revoke, or send a new end"
                .to_owned()
        }
        (Action::Grant, Some(AccessStatus::Failed)) => {
            "its last request, a revoke, is FAILED, so the access still exists; Muster or an operator tries the revoke again; to keep \
             the access, withdraw the revoke"
                .to_owned()
        }
        // A caller's revoke meets any other revoke.
        (Action::Revoke, Some(AccessStatus::Revoking | AccessStatus::Failed)) => {
            "an earlier revoke of this access is being withdrawn, so the access may stay; send this revoke again in a minute".to_owned()
        }
        (_, Some(status)) => format!("the access is {status}: another request for it has not ended; wait for that request, or withdraw it"),
    };
    let access = status.map(|status| HeldAccess { status: status.into(), operation_id: operation.map(OperationId::to_string) });
    with_facts(problems::BINDING_HELD.because(format!("{meaning}. Nothing was done")), Facts { binding: Some(access), ..Facts::default() })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn a_conflict_says_what_its_caller_should_do() {
        let held = |status| AdmitOutcome::BindingHeld { status, operation: None };
        let overtaken = |refusal| AdmitOutcome::Kept { refusal: Box::new(refusal), is_duplicate: false };
        let stale = |is_merged| AdmitOutcome::StaleSequence { sequence: 2, operation: OperationId::new(), is_merged };
        for (action, outcome, expected) in [
            (Action::Grant, held(Some(AccessStatus::Active)), json!("already_so")),
            (Action::Grant, held(Some(AccessStatus::Applying)), json!("try_later")),
            (Action::Grant, held(Some(AccessStatus::Revoking)), json!("try_later")),
            (Action::Grant, held(Some(AccessStatus::Failed)), json!("try_later")),
            (Action::Revoke, held(None), json!("already_so")),
            (Action::Revoke, held(Some(AccessStatus::Closed)), json!("already_so")),
            (Action::Revoke, held(Some(AccessStatus::Rejected)), json!("already_so")),
            (Action::Revoke, held(Some(AccessStatus::Failed)), json!("try_later")),
            (Action::Grant, AdmitOutcome::SeatsExhausted { capacity: 1, used: 1 }, json!("try_later")),
            (Action::Grant, AdmitOutcome::ProposalOpen { proposal: None }, json!("try_later")),
            (Action::Grant, AdmitOutcome::TargetClosed, json!("refused")),
            (Action::Change, stale(false), json!("try_later")),
            (Action::Change, stale(true), json!("refused")),
            (Action::Grant, AdmitOutcome::UnknownTarget, json!(null)),
            (Action::Grant, overtaken(held(Some(AccessStatus::Active))), json!("already_so")),
            (Action::Grant, overtaken(held(Some(AccessStatus::Applying))), json!("refused")),
            (Action::Grant, overtaken(AdmitOutcome::RulesStale), json!("refused")),
            (Action::Grant, overtaken(AdmitOutcome::ExpiresInThePast), json!(null)),
        ] {
            let case = format!("{action:?}: {outcome:?}");
            assert_eq!(answer_for(outcome, action, None).unwrap_err().to_json()["conflict"], expected, "{case}");
        }
    }

    #[test]
    fn every_refusal_has_its_problem_type_and_the_current_state() {
        let operation = OperationId::new();
        let held =
            |action, status| answer_for(AdmitOutcome::BindingHeld { status, operation: status.map(|_| operation.clone()) }, action, None);
        let problem = held(Action::Grant, Some(AccessStatus::Applying)).unwrap_err();
        assert_eq!((problem.kind.status, problem.kind.name), (409, "binding-held"));
        assert_eq!(problem.to_json()["binding"], serde_json::json!({"status": "APPLYING", "operation_id": operation}));
        let problem = held(Action::Revoke, None).unwrap_err();
        assert_eq!((problem.kind.name, &problem.to_json()["binding"]), ("binding-held", &serde_json::Value::Null));
        let problem = answer_for(AdmitOutcome::SeatsExhausted { capacity: 3, used: 4 }, Action::Grant, None).unwrap_err();
        assert_eq!((&problem.to_json()["capacity"], &problem.to_json()["used"]), (&3.into(), &4.into()));
        for (outcome, status, name, retry_after_s) in [
            (AdmitOutcome::KeyReused { operation: operation.clone() }, 422, "idempotency-key-reused", None),
            (AdmitOutcome::Unknown, 503, "unavailable", Some(5)),
            (AdmitOutcome::Preempted, 503, "try-again", Some(1)),
            (AdmitOutcome::TargetClosed, 409, "target-closed", None),
            (AdmitOutcome::UnknownTarget, 422, "unknown-target", None),
            (AdmitOutcome::PartitionNotConfigured, 503, "partition-not-configured", Some(60)),
            (
                AdmitOutcome::FieldRefused { code: api::problems::MistakeCode::Invalid, field: "f".into(), sentence: "p".into() },
                400,
                "invalid-request",
                None,
            ),
            (AdmitOutcome::ExpiresInThePast, 400, "invalid-request", None),
            (AdmitOutcome::PathRefused { problems: vec!["p".into()] }, 400, "invalid-request", None),
        ] {
            let problem = answer_for(outcome, Action::Grant, None).unwrap_err();
            assert_eq!((problem.kind.status, problem.kind.name, problem.retry_after_s), (status, name, retry_after_s));
        }
    }
}
