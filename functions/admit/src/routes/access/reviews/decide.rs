//! `POST /reviews/decisions`.

use std::collections::{BTreeMap, BTreeSet};

use adapters::Request;
use adapters::problem::Problem;
use api::reviews::{DECIDED_MAX, Decided, DecidedAccess, NewDecisions};
use model::ids::{OperationId, SubjectId, TargetKey};
use model::input_error::InputError;
use model::request::{BODY_BYTES_MAX, check_reason, text_of};
use model::state::ReviewVerdict;
use shared::read::access::reviews::decisions::kept;
use shared::read::standing::LOCKED_OUT;
use shared::transactions::access::review::{Review, ReviewOutcome, Seen};
use shared::transactions::admit::AdmitOutcome;

use crate::AdmitState;
use crate::admission::post_request;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::answer::{self, Answered};
use crate::web::body::unpacked;
use crate::web::problems;

const FORM: &str =
    "send a JSON object with verdict (keep or remove), accesses (each with subject_id, target_key and version), and optionally a comment";

pub(crate) async fn decide(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let (verdict, accesses, comment) = parse(&unpacked(request, BODY_BYTES_MAX)?).map_err(problems::invalid)?;
    let Some(reviewer) = super::reviewer(caller) else {
        return Err(problems::refused("only a signed-in person can review, and Muster knows no person behind this caller"));
    };
    let review = Review { accesses, verdict, reviewer, actor: caller.principal.clone(), comment, terms: state.admissions.terms() };
    let outcomes = state.store.run(&review).await.map_err(problems::store)?;
    let not_due = review.accesses.iter().zip(&outcomes).filter(|(_, outcome)| matches!(outcome, ReviewOutcome::NotDue));
    let not_due: BTreeSet<&TargetKey> = not_due.map(|(seen, _)| &seen.target).collect();
    // The other decisions are stored, so their answer must not fail.
    let keepers = keepers(state, caller, not_due).await.unwrap_or_default();

    let mut results = Vec::new();
    for (seen, outcome) in review.accesses.iter().zip(outcomes) {
        let mut result = DecidedAccess {
            subject_id: seen.subject.to_string(),
            target_key: seen.target.to_string(),
            result: outcome.name().to_owned(),
            refusal: refusal(&outcome).map(str::to_owned),
            kept_by: None,
            operation_id: None,
        };
        if matches!(outcome, ReviewOutcome::NotDue)
            && let Some(keeper) = keepers.get(&(&seen.target, seen.subject.folded()))
        {
            result.refusal = Some(format!("{keeper} has kept this access already"));
            result.kept_by = Some(keeper.clone());
        }
        if let ReviewOutcome::Removed(admission) = outcome {
            result.operation_id = Some(admission.operation.to_string());
            let admitted = AdmitOutcome::Admitted(admission);
            post_request::note(&admitted, post_request::api_request_of(request).as_deref());
            state.start_round(&admitted).await;
        }
        results.push(result);
    }
    answer::ok(&Decided { results })
}

/// Who has kept each access of these targets last, by its target and its folded subject.
async fn keepers<'t>(
    state: &AdmitState,
    caller: &Caller,
    targets: BTreeSet<&'t TargetKey>,
) -> Result<BTreeMap<(&'t TargetKey, String), String>, Problem> {
    let mut keepers = BTreeMap::new();
    if targets.is_empty() {
        return Ok(keepers);
    }

    let sight = Sight::of(state, caller).await?;
    for target in targets {
        for access in kept(&state.store, target).await.map_err(problems::store)? {
            if super::is_seen(&sight, &access.partition_key, target) {
                keepers.entry((target, access.folded_subject)).or_insert(access.reviewer);
            }
        }
    }
    Ok(keepers)
}

fn refusal(outcome: &ReviewOutcome) -> Option<&str> {
    Some(match outcome {
        ReviewOutcome::Kept | ReviewOutcome::Removed(_) => return None,
        ReviewOutcome::Changed => "the access has changed since you saw it; look at it again",
        ReviewOutcome::NotDue => "its review is not due: it was decided, has ended, or is being changed",
        ReviewOutcome::OwnAccess => "you cannot review your own access",
        ReviewOutcome::NotAReviewer => "only its owners can review it, or an operator if it has no other owner",
        ReviewOutcome::LockedOut => LOCKED_OUT,
        ReviewOutcome::RulesStale => "Muster cannot confirm the rules now, so you can only remove; tell an operator",
        ReviewOutcome::NotRemoved { reason } => reason,
        ReviewOutcome::Preempted => "other requests changed the state first; try again",
    })
}

/// The verdict, the accesses and the comment.
fn parse(body: &[u8]) -> Result<(ReviewVerdict, Vec<Seen>, Option<String>), Vec<InputError>> {
    let text = text_of(body).map_err(|why| vec![InputError::general(why)])?;
    // serde would also read a list as the members in their order.
    if !text.trim_start().starts_with('{') {
        return Err(vec![InputError::general(format!("the body is not a JSON object; {FORM}"))]);
    }
    let sent: NewDecisions =
        serde_json::from_str(&text).map_err(|why| vec![InputError::general(format!("the body is not a decision: {why}; {FORM}"))])?;
    let comment = sent.comment.as_deref().unwrap_or_default().trim();
    let mut errors = Vec::from_iter(check_reason("comment", comment).err().map(|why| InputError::invalid("comment", why)));
    if !(1..=DECIDED_MAX).contains(&sent.accesses.len()) {
        errors
            .push(InputError::invalid("accesses", format!("accesses has {} items, and must have 1 to {DECIDED_MAX}", sent.accesses.len())));
    }
    let mut accesses = Vec::new();
    let mut named = BTreeSet::new();
    for one in sent.accesses {
        match (SubjectId::parse(one.subject_id), TargetKey::parse(one.target_key)) {
            (Ok(subject), Ok(target)) if !named.insert((subject.clone(), target.clone())) => {
                errors.push(InputError::invalid("accesses", format!("the access of {subject} to {target} appears more than once")));
            }
            (Ok(subject), Ok(target)) => accesses.push(Seen { subject, target, version: one.version, id: OperationId::new() }),
            (Err(why), _) | (_, Err(why)) => errors.push(why.into()),
        }
    }
    if !errors.is_empty() {
        return Err(errors);
    }
    Ok((sent.verdict, accesses, (!comment.is_empty()).then(|| comment.to_owned())))
}
