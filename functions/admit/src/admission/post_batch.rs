//! `POST /requests/batch`: up to a thousand requests in one call, each with its own key and its own answer.

use std::collections::BTreeMap;
use std::time::Instant;

use adapters::Request;
use adapters::problem::Problem;
use api::accesses::ReturningAccess;
use api::admissions::{ItemResult, ItemResults, NewRequests};
use api::problems::Conflict;
use model::input_error::InputError;
use model::request::{self, BATCH_BYTES_MAX, BATCH_ITEMS_MAX, BODY_BYTES_MAX, PROMOTION_STEP, other_than_json, text_of};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use shared::transactions::admit::{Member, MemberAnswer, Terms, Topic, admit_or_rehearse, topics_of, with_earlier_refusals};

use crate::AdmitState;
use crate::admission::bounded::bounded;
use crate::admission::outcomes::{Accepted, answer_for};
use crate::admission::{offboarded, post_request, read_files, returning, unknown_names, unseen_entry};
use crate::caller::Caller;
use crate::caller::redact;
use crate::web::answer::{self, Answered};
use crate::web::body::unpacked;
use crate::web::problems;

/// The key of an item, which is part of its answer even if the item is not a valid request.
#[derive(Deserialize)]
struct Keyed {
    idempotency_key: String,
}

#[derive(Deserialize)]
struct Changing {
    change: Promoting,
}

#[derive(Deserialize)]
struct Promoting {
    promotion: Option<IgnoredAny>,
}

/// Result of one item: the status and the body that `POST /requests` would answer.
type ItemAnswer = Result<Accepted, Problem>;

/// Bytes of items that are parsed and admitted together, because parsed JSON can take thirty times the memory of its text.
const PART_BYTES: usize = 1024 * 1024;

const TOO_MANY_REFUSED: &str = "this call repeats the accesses or files of more than 1 MiB of refused items; nothing was done for this item; send it in a smaller call";

pub(crate) async fn admit(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let api_request = post_request::api_request_of(request);
    let until = Instant::now() + state.call_limit;
    let body = unpacked(request, BATCH_BYTES_MAX)?;
    let text = text_of(&body).map_err(|why| problems::invalid(vec![InputError::general(why)]))?;
    let NewRequests { requests: items, dry_run } = read(&text)?;
    let mut results: Vec<Value> = Vec::with_capacity(items.len());
    let mut afterwards = None;
    while results.len() < items.len() {
        let start = results.len();
        let part: Vec<usize> = (start..start + part_of(&items[start..])).collect();
        let positions = with_earlier_refusals(&part, |at| topics_in(items[at]), |at| invites_retry(&results[at]));
        let earlier_bytes: usize = positions.iter().filter(|at| **at < start).map(|at| items[*at].get().len()).sum();
        if earlier_bytes > PART_BYTES {
            let problem = problems::invalid(vec![InputError::general(TOO_MANY_REFUSED)]);
            results.extend(part.iter().map(|at| json!(result(Some(Err(problem.clone())), key_in(items[*at])))));
            continue;
        }

        let sent: Vec<&RawValue> = positions.iter().map(|at| items[*at]).collect();
        let asked = if dry_run && items.len() == 1 { Some(&mut afterwards) } else { None };
        let answers = admit_part(state, caller, until, &sent, api_request.as_deref(), dry_run, asked).await;
        results.resize(start + part.len(), Value::Null);
        for (at, answer) in positions.into_iter().zip(answers) {
            results[at] = json!(result(answer, key_in(items[at])));
        }
    }
    answer::ok(&ItemResults { results: bounded(results), afterwards })
}

/// The key of any other result is stored already.
fn invites_retry(result: &Value) -> bool {
    result.get("problem").is_some_and(|problem| problem.get("conflict").is_none_or(|conflict| *conflict == json!(Conflict::TryLater)))
}

/// Number of items for the next part; at least one.
fn part_of(items: &[&RawValue]) -> usize {
    let mut bytes = 0;
    let mut promoted = 0;
    let fitting = items.iter().take_while(|item| {
        bytes += item.get().len();
        promoted += usize::from(is_promoted(item));
        bytes <= PART_BYTES && promoted <= PROMOTION_STEP
    });
    fitting.count().max(1)
}

fn is_promoted(item: &RawValue) -> bool {
    serde_json::from_str::<Changing>(item.get()).is_ok_and(|item| item.change.promotion.is_some())
}

/// The answer to each item, in their order. `afterwards` gets what would return after the first item.
async fn admit_part(
    state: &AdmitState,
    caller: &Caller,
    until: Instant,
    items: &[&RawValue],
    api_request: Option<&str>,
    dry_run: bool,
    afterwards: Option<&mut Option<Vec<ReturningAccess>>>,
) -> Vec<Option<ItemAnswer>> {
    let mut answers: Vec<Option<ItemAnswer>> = Vec::with_capacity(items.len());
    let mut members: Vec<(usize, Member)> = Vec::new();
    for (at, item) in items.iter().enumerate() {
        answers.push(match member(caller, item) {
            Ok(member) => {
                members.push((at, member));
                None
            }
            Err(problem) => Some(Err(problem)),
        });
    }

    let (positions, mut members): (Vec<usize>, Vec<Member>) = members.into_iter().unzip();
    let marked = Box::pin(read_files::mark(state, caller, &mut members)).await;
    let mut outcomes = match marked {
        Ok(()) => admit_within(state, until, &members, state.admissions.terms(), dry_run).await,
        // No item may succeed, because it could not overtake the unchecked ones.
        Err(problem) => vec![Err(problem); members.len()],
    };
    repeat_after_read(state, until, &members, dry_run, &mut outcomes).await;
    if !dry_run {
        for outcome in outcomes.iter().flatten().flatten() {
            post_request::note(outcome, api_request);
            state.start_round(outcome).await;
        }
    }
    if let (Some(afterwards), Some(member), Some(Ok(Ok(outcome)))) = (afterwards, members.first(), outcomes.first()) {
        match Box::pin(returning::after(state, caller, &member.request, outcome)).await {
            Ok(states) => *afterwards = states,
            Err(problem) => outcomes[0] = Err(problem),
        }
    }

    let mut decided = Vec::with_capacity(members.len());
    for (member, outcome) in members.iter().zip(outcomes) {
        decided.push(match outcome {
            Ok(outcome) => of_outcome(state, caller, outcome, &member.request)
                .await
                .map_err(|problem| crate::caller::identity::explained(problem, caller.warnings())),
            Err(problem) => Err(problem),
        });
    }
    let accepted = decided.iter_mut().flatten().map(|answer| &mut answer.body).collect();
    offboarded::remove_approvers(state, accepted).await;
    let refused = members
        .iter()
        .zip(&mut decided)
        .filter_map(|(member, answer)| {
            Some((member.request.action, &member.request.subject, &member.request.target, answer.as_mut().err()?))
        })
        .collect();
    unknown_names::mark(state, refused).await;
    for (at, answer) in positions.into_iter().zip(decided) {
        answers[at] = Some(answer);
    }
    answers
}

/// Reads the branch for the requests whose refusals it may change, and admits them again.
async fn repeat_after_read(
    state: &AdmitState,
    until: Instant,
    members: &[Member],
    dry_run: bool,
    outcomes: &mut [Result<MemberAnswer, Problem>],
) {
    let is_repeated = |at: &usize| matches!(&outcomes[*at], Ok(Ok(outcome)) if unseen_entry::may_explain(state, &members[*at], outcome));
    let positions: Vec<usize> = (0..members.len()).filter(is_repeated).collect();
    if positions.is_empty() {
        return;
    }
    let repeated: Vec<Member> = positions.iter().map(|at| members[*at].clone()).collect();
    let unread = unseen_entry::look_for(state, &repeated, until).await;

    // The later items for an access get the problem of an earlier one, so that they stay in their order.
    let mut unread_accesses: BTreeMap<Vec<Topic>, Problem> = BTreeMap::new();
    let mut read = Vec::new();
    for at in positions {
        let access = topics_of(&members[at].request);
        let problem = match (&unread, &outcomes[at]) {
            (Err(error), _) => Some(problems::store(error)),
            (Ok(unread), Ok(Ok(first))) => unread.problem(&members[at], first),
            (Ok(_), Ok(Err(_)) | Err(_)) => None,
        };
        match problem.or_else(|| unread_accesses.get(&access).cloned()) {
            Some(problem) => {
                outcomes[at] = Err(problem.clone());
                unread_accesses.insert(access, problem);
            }
            None => read.push(at),
        }
    }
    if read.is_empty() {
        return;
    }

    let is_refused = |at: usize| !matches!(&outcomes[at], Ok(Ok(outcome)) if outcome.is_recorded());
    let read = with_earlier_refusals(&read, |at| topics_of(&members[at].request), is_refused);
    let repeated: Vec<Member> = read.iter().map(|at| unseen_entry::member_after_read(members[*at].clone())).collect();
    let again = admit_within(state, until, &repeated, unseen_entry::terms_after_read(state), dry_run).await;
    for (at, outcome) in read.into_iter().zip(again) {
        outcomes[at] = outcome;
    }
}

/// Waits until `until` at most, so that the caller gets all answers before the invocation times out.
async fn admit_within(
    state: &AdmitState,
    until: Instant,
    members: &[Member],
    terms: Terms,
    dry_run: bool,
) -> Vec<Result<MemberAnswer, Problem>> {
    if Instant::now() >= until {
        return members
            .iter()
            .map(|_| Err(problems::try_again("the call reached its time limit before this item was processed")))
            .collect();
    }

    let terms = Terms { is_one_call: true, ..terms };
    // If the time is over, the connection of the transaction is closed. The server then rolls back, unless it has received the COMMIT.
    match tokio::time::timeout_at(until.into(), admit_or_rehearse(&state.store, members, terms, dry_run)).await {
        Ok(answers) => answers.into_iter().map(Ok).collect(),
        Err(_) => members.iter().map(|_| Err(problems::cut_off())).collect(),
    }
}

/// Parses one item at a time, so it needs little memory.
fn topics_in(item: &RawValue) -> Vec<Topic> {
    let text = item.get().as_bytes();
    if text.len() > BODY_BYTES_MAX {
        return Vec::new();
    }
    request::Request::parse_item(text).map(|(_, request)| topics_of(&request)).unwrap_or_default()
}

fn key_in(item: &RawValue) -> Option<String> {
    serde_json::from_str::<Keyed>(item.get()).ok().map(|keyed| keyed.idempotency_key)
}

fn read(text: &str) -> Result<NewRequests<&RawValue>, Problem> {
    const FORM: &str = r#"send {"requests": […]}"#;
    let unread = |why| match other_than_json(text) {
        _ if text.trim_start().starts_with('[') => format!("the body is a list; {FORM}"),
        Some(other_format) => other_format.to_owned(),
        None => format!("the body is not a batch of requests: {why}; {FORM}"),
    };
    let batch: NewRequests<&RawValue> =
        serde_json::from_str(text).map_err(|why| problems::invalid(vec![InputError::general(unread(why))]))?;
    match batch.requests.len() {
        1..=BATCH_ITEMS_MAX => Ok(batch),
        0 => Err(problems::invalid(vec![InputError::invalid("requests", "requests is empty; name at least one")])),
        many => Err(problems::invalid(vec![InputError::invalid(
            "requests",
            format!("requests has {many} items, and the limit is {BATCH_ITEMS_MAX}; split it into several calls"),
        )])),
    }
}

fn member(caller: &Caller, item: &RawValue) -> Result<Member, Problem> {
    let text = item.get().as_bytes();
    if text.len() > BODY_BYTES_MAX {
        return Err(problems::too_large(Some(text.len()), BODY_BYTES_MAX));
    }
    let (key, request) = request::Request::parse_item(text).map_err(problems::invalid)?;
    Ok(caller.member(key, request))
}

async fn of_outcome(state: &AdmitState, caller: &Caller, outcome: MemberAnswer, request: &request::Request) -> ItemAnswer {
    let outcome = outcome.map_err(problems::store)?;
    let outcome = redact::holder(state, caller, outcome).await?;
    Ok(answer_for(outcome, request.action, None)?.with_warnings(request.warnings.clone()))
}

fn result(answer: Option<ItemAnswer>, idempotency_key: Option<String>) -> ItemResult<Value> {
    // Each item has an answer, because it was either refused or admitted.
    let answer = answer.unwrap_or_else(|| Err(problems::internal(&"an item of a batch without an answer")));
    match answer {
        Ok(Accepted { status, body, .. }) => {
            ItemResult { idempotency_key, http_status: status.as_u16(), request: Some(body), problem: None, retry_after_s: None }
        }
        Err(problem) => {
            problems::note(&problem);
            let http_status = problem.kind.status;
            ItemResult {
                idempotency_key,
                http_status,
                request: None,
                problem: Some(problem.to_json()),
                retry_after_s: problem.retry_after_s,
            }
        }
    }
}
