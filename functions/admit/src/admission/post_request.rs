//! `POST /requests`: adds a request to the waiting set, or opens a proposal for it, once for each idempotency key.

use std::time::{Duration, Instant};

use adapters::Request;
use adapters::problem::Problem;
use http::header::HeaderName;
use http::{HeaderMap, HeaderValue};
use model::ids::RequestKey;
use model::input_error::InputError;
use model::request::{self, BODY_BYTES_MAX};
use model::state::Action;
use shared::StoreError;
use shared::hot_row::Unanswered;
use shared::transactions::admit::{AdmitOutcome, Member, admit_one};

use crate::AdmitState;
use crate::admission::outcomes::{Accepted, answer_for};
use crate::admission::{offboarded, read_files, unknown_names, unseen_entry};
use crate::caller::Caller;
use crate::caller::redact;
use crate::web::answer::{self, Answered};
use crate::web::body::unpacked;
use crate::web::problems;

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The rest of a group's transaction takes less time than this after one of its callers has stopped waiting.
const REST_LIMIT: Duration = Duration::from_millis(1_500);

const ALL_ENDS: &str = "at expires_at all access of this subject to this target ends, also an access that existed before; to get the earlier \
                        state back instead, send \"temporary\": true. But a later end for a temporary role keeps what returns after it";
const EARLIER_RETURNS: &str = "at expires_at the earlier state of this access returns; if the subject had no access before, it ends";

fn notice(request: &request::Request) -> Option<&'static str> {
    (request.expires_at.is_some() || request.duration_s.is_some()).then_some(if request.is_temporary { EARLIER_RETURNS } else { ALL_ENDS })
}

pub(crate) async fn admit(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let body = unpacked(request, BODY_BYTES_MAX)?;
    let api_request = api_request_of(request);
    let (key, request) = match (key_of(request.headers()), request::Request::parse_body(&body)) {
        (Ok(key), Ok(request)) => (key, request),
        (key, request) => return Err(problems::invalid(key.err().into_iter().chain(request.err().into_iter().flatten()).collect())),
    };

    let action = request.action;
    let notice = notice(&request);
    let subject = request.subject.clone();
    let target = request.target.clone();
    let warnings = request.warnings.clone();
    let mut member = caller.member(key, request);
    Box::pin(read_files::mark(state, caller, std::slice::from_mut(&mut member))).await?;
    let outcome = redact::holder(state, caller, decide(state, member).await?).await?;
    note(&outcome, api_request.as_deref());
    state.start_round(&outcome).await;
    let mut answer = answer_for(outcome, action, notice);
    if let Err(problem) = &mut answer {
        unknown_names::mark(state, vec![(action, &subject, &target, problem)]).await;
    }
    let Accepted { status, location, mut body } = answer?.with_warnings(warnings);
    offboarded::remove_approvers(state, vec![&mut body]).await;
    answer::json_at(status, &location, &body)
}

async fn decide(state: &AdmitState, member: Member) -> Result<AdmitOutcome, Problem> {
    let deadline = Instant::now() + state.call_limit;
    let again = (member.request.action != Action::Change).then(|| member.clone());
    let outcome = admit_in_group(state, member, deadline).await?;
    let Some(member) = again.filter(|member| unseen_entry::may_explain(state, member, &outcome)) else { return Ok(outcome) };

    let unread = unseen_entry::look_for(state, std::slice::from_ref(&member), deadline).await.map_err(problems::store)?;
    if let Some(problem) = unread.problem(&member, &outcome) {
        return Err(problem);
    }
    let admission = admit_one(&state.store, unseen_entry::member_after_read(member), unseen_entry::terms_after_read(state));
    tokio::time::timeout_at(deadline.into(), Box::pin(admission)).await.map_err(|_| problems::cut_off())?.map_err(problems::store)
}

/// Simultaneous requests for one target are admitted together.
async fn admit_in_group(state: &AdmitState, member: Member, deadline: Instant) -> Result<AdmitOutcome, Problem> {
    let target = member.request.target.clone();
    let answer = state.admissions.admit(member, deadline).await;
    if answer.is_err() {
        // The group's transaction may still be open, and Lambda may freeze this sandbox after the answer.
        let _ = tokio::time::timeout(REST_LIMIT, state.admissions.rest(&target)).await;
    }
    answer.map_err(|why| unanswered(&why))
}

fn unanswered(why: &Unanswered<StoreError>) -> Problem {
    match why {
        Unanswered::Failed(error) => problems::store(&**error),
        Unanswered::Unknown => problems::cut_off(),
        Unanswered::Expelled => problems::internal(why),
        Unanswered::Full => problems::try_again("too many requests for this target wait already"),
        Unanswered::TooLate => {
            problems::try_again("too many requests for this target arrived at once, so this request was not processed in time")
        }
        Unanswered::Lost => problems::try_again("other requests for the same access or target changed the state first"),
    }
}

/// Logs the caller's apigw-requestid together with the request's id, which later log lines use.
pub(crate) fn note(outcome: &AdmitOutcome, api_request: Option<&str>) {
    if let AdmitOutcome::Admitted(admission) | AdmitOutcome::Replayed(admission) = outcome {
        tracing::info!(event = "admitted", operation = %admission.operation, api_request);
    }
}

pub(crate) fn api_request_of(request: &Request) -> Option<String> {
    crate::web::gateway::of(request)?.request_id.clone()
}

fn key_of(headers: &HeaderMap) -> Result<RequestKey, InputError> {
    const FIELD: &str = "Idempotency-Key";
    const HEADER: &str = "the header Idempotency-Key";
    const WHAT: &str = "choose a new one for each request, and send the same one when you repeat a request";
    let mut values = headers.get_all(IDEMPOTENCY_KEY).iter();
    let value = values.next();
    let further = values.next();
    let is_list = |value: &HeaderValue| value.to_str().is_ok_and(is_list_of_quoted);
    if further.is_some() || value.is_some_and(is_list) {
        return Err(InputError::invalid(FIELD, "the header Idempotency-Key appears more than once").called(HEADER));
    }
    let value = value.ok_or_else(|| InputError::missing(FIELD, format!("the header Idempotency-Key is missing; {WHAT}")).called(HEADER))?;
    let text = value
        .to_str()
        .map_err(|_| InputError::invalid(FIELD, "the header Idempotency-Key contains characters outside printable ASCII").called(HEADER))?;
    RequestKey::parse(without_quotes(text.trim())).map_err(InputError::from)
}

/// Detects two headers, which API Gateway joins to one. Two keys without quotes cannot be detected, because a key may contain a comma.
fn is_list_of_quoted(text: &str) -> bool {
    let mut parts = text.split(',').map(str::trim);
    text.contains(',') && parts.all(|part| part.len() > 2 && part.starts_with('"') && part.ends_with('"'))
}

/// In the draft standard of this header the key is a quoted string. Most clients send it without quotes.
fn without_quotes(text: &str) -> &str {
    text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn key(values: &[&str]) -> Result<RequestKey, InputError> {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(IDEMPOTENCY_KEY, HeaderValue::from_bytes(value.as_bytes()).unwrap());
        }
        key_of(&headers)
    }

    #[test]
    fn an_idempotency_key_can_have_one_pair_of_quotes() {
        assert_eq!(key(&["k-1"]).unwrap().as_str(), "k-1");
        assert_eq!(key(&["\"k-1\""]).unwrap().as_str(), "k-1");
        assert_eq!(key(&["\"\"k-1\"\""]).unwrap().as_str(), "\"k-1\"");
        assert_eq!(key(&["\"k-1"]).unwrap().as_str(), "\"k-1");
        assert_eq!(key(&["alice,db"]).unwrap().as_str(), "alice,db");
        for bad in [&[][..], &[""], &["\"\""], &["a", "b"], &["é"], &["\" k\""], &["\""; 2], &["\"a\",\"b\""], &[&"k".repeat(256)]] {
            assert!(key(bad).is_err(), "{bad:?}");
        }
    }
}
