//! Sends the rows by `POST /requests/batch`. A dry run takes the same way, and the server rolls it back.
//!
//! The idempotency key of a row comes from its content, so a second import finds the request of the first one. If that request has
//! ended, it says nothing about the access today. The row is then sent with a key that comes from that request, and the server decides.
//! A revoke can meet that same request again. Then only a random key gets the present state.
//!
//! A key also keeps a refusal such as "already so". A grant then gets a second key, which it uses only if a dry run has accepted it.
//! So that key stays free for the row's request, and the next import finds that request.

use std::collections::BTreeMap;
use std::time::Duration;

use api::admissions::{Admitted, ItemResult, ItemResults, NewRequest, NewRequests};
use api::problems::ProblemAnswer;
use model::state::{AccessStatus, OperationStatus, ProposalStatus};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::rows::{Action, Outcome, Row};
use crate::client::failure::{Failure, Kind};
use crate::client::{BATCH_PATH, Call, Client};
use crate::commands::base::options;
use crate::commands::base::proposals::who_must_approve;
use crate::screen::Screen;

pub const ROWS_AT_ONCE: usize = 500;
/// The API takes 4 MiB in one call.
const BYTES_AT_ONCE: usize = 2 * 1024 * 1024;
const PAUSE: Duration = Duration::from_secs(2);
/// Time without any progress after which the import stops: if Muster cannot answer, and if the caller has too many waiting requests.
const PATIENCE: Duration = Duration::from_secs(30);
const PATIENCE_FOR_ROUNDS: Duration = Duration::from_secs(900);
/// Marks the part of a key that is random, and comes from no request.
const RANDOM: &str = "random-";
/// Marks the second key of a grant.
const AFTER_REFUSAL: &str = "refused-";

/// What follows from the answer for one row.
enum Next {
    Done,
    /// The key belongs to this request or proposal, which has ended or is being withdrawn.
    KeyAfter(String),
    /// The row can be sent again, for at most this time.
    Later(Duration),
}

/// After an error, the remaining rows stay `NotSent`.
pub async fn all(client: &Client, rows: &mut [Row], dry_run: bool, screen: &Screen) -> Result<(), Failure> {
    let mut open: Vec<(&mut Row, String)> =
        rows.iter_mut().filter(|row| row.result == Outcome::NotSent).map(|row| (row, String::new())).collect();
    // Revokes free seats for the grants, and have no limit of waiting requests.
    open.sort_by_key(|(row, _)| row.action != Some(Action::Revoke));
    let count = open.len();
    let mut progress_at = Instant::now();
    let mut shown = String::new();
    while !open.is_empty() {
        let mut bytes = 0;
        let items = open.iter().take(ROWS_AT_ONCE).map(|(row, after)| item(&row.body, after)).take_while(|item| {
            bytes += item.to_string().len();
            bytes <= BYTES_AT_ONCE
        });
        let results = send(client, items.collect(), |at| !dry_run && open[at].1.starts_with(AFTER_REFUSAL), dry_run).await?;
        let rest = open.split_off(results.len());
        let mut again = Vec::new();
        let mut later = Vec::new();
        let mut patience = None;
        let steps: Vec<Next> = open
            .iter_mut()
            .zip(&results)
            .map(|((row, after), result)| if dry_run { foresee(row, after, result) } else { judge(row, after, result) })
            .collect();
        // Nothing of a dry run is stored. So its rows are sent together again, and compete for the seats in the real order.
        let repeats = steps.iter().any(|next| matches!(next, Next::KeyAfter(_)));
        let mut seated = Vec::new();
        for (((row, after), result), next) in open.into_iter().zip(&results).zip(steps) {
            match next {
                Next::Done if repeats && row.result == Outcome::WouldRequest => seated.push((row, after)),
                Next::Done => {}
                Next::KeyAfter(ended) if ended == after => again.push((row, format!("{RANDOM}{}", Uuid::now_v7()))),
                Next::KeyAfter(ended) => again.push((row, ended)),
                Next::Later(limit) => {
                    patience = patience.max(Some((limit, detail(result))));
                    later.push((row, after));
                }
            }
        }
        let is_stuck = later.len() == results.len();
        open = seated.into_iter().chain(again).chain(later).chain(rest).collect();
        let mut now = format!("{} of {count} rows are {}", count - open.len(), if dry_run { "checked" } else { "sent" });
        match patience {
            Some((limit, why)) if is_stuck && progress_at.elapsed() > limit => return Err(Failure::new(Kind::Unavailable, why)),
            Some((_, why)) if is_stuck => now = format!("{now}. The import waits, because Muster answers: {why}"),
            _ => progress_at = Instant::now(),
        }
        if !open.is_empty() && (is_stuck || count > ROWS_AT_ONCE) && now != shown {
            screen.progress(&now);
            shown = now;
        }
        if is_stuck {
            sleep(PAUSE).await;
        }
    }
    Ok(())
}

type RowAnswer = ItemResult<ProblemAnswer>;

fn item(body: &NewRequest, after: &str) -> Value {
    let key = format!("import-{}", hex::encode(Sha256::digest(format!("{}{after}", json!(body)))));
    json!(NewRequest { idempotency_key: Some(key), ..body.clone() })
}

/// An item for which `is_rehearsed` is true is sent only if its dry run meets no conflict.
async fn send(client: &Client, items: Vec<Value>, is_rehearsed: impl Fn(usize) -> bool, dry_run: bool) -> Result<Vec<RowAnswer>, Failure> {
    let mut answers = BTreeMap::new();
    let rehearsed: Vec<usize> = (0..items.len()).filter(|at| is_rehearsed(*at)).collect();
    if !rehearsed.is_empty() {
        let results = call(client, rehearsed.iter().map(|at| items[*at].clone()).collect(), true).await?;
        answers.extend(rehearsed.into_iter().zip(results).filter(|(_, result)| result.http_status == StatusCode::CONFLICT.as_u16()));
    }

    let (positions, open): (Vec<usize>, Vec<Value>) = items.into_iter().enumerate().filter(|(at, _)| !answers.contains_key(at)).unzip();
    if !open.is_empty() {
        answers.extend(positions.into_iter().zip(call(client, open, dry_run).await?));
    }
    Ok(answers.into_values().collect())
}

async fn call(client: &Client, requests: Vec<Value>, dry_run: bool) -> Result<Vec<RowAnswer>, Failure> {
    let count = requests.len();
    let body = json!(NewRequests { requests, dry_run });
    let answer = client.read::<ItemResults<RowAnswer>>(Call { method: Method::POST, body: Some(&body), ..Call::get(BATCH_PATH) }).await?;
    if answer.results.len() != count {
        return Err(Failure::new(Kind::Unavailable, "the server's answer does not have one result for each row"));
    }
    Ok(answer.typed.results)
}

fn detail(result: &RowAnswer) -> String {
    let Some(problem) = &result.problem else { return String::new() };
    if problem.errors.is_empty() {
        problem.detail.clone().unwrap_or_default()
    } else {
        options::mistakes(&api::problems::input_errors(&problem.errors, &problem.mistakes), options::OF_ROWS)
    }
}

/// As [`judge`], for a dry run. A new request or proposal was not stored, so it has no id.
fn foresee(row: &mut Row, after: &str, result: &RowAnswer) -> Next {
    let next = judge(row, after, result);
    let is_new_proposal = matches!(&result.request, Some(Admitted::Proposal(proposal)) if !proposal.duplicate);
    if matches!(next, Next::Later(limit) if limit == PATIENCE_FOR_ROUNDS) {
        row.ends(Outcome::WouldRequest, "it is sent when rounds have made room");
        return Next::Done;
    }
    if row.result == Outcome::Requested || is_new_proposal {
        row.result = Outcome::WouldRequest;
        row.operation_id = None;
        row.proposal_id = None;
    }
    next
}

fn judge(row: &mut Row, after: &str, result: &RowAnswer) -> Next {
    let is_present_state = after.starts_with(RANDOM);
    match &result.request {
        Some(Admitted::Request(revoke)) if is_present_state && revoke.status == OperationStatus::Merged => row.result = Outcome::Unchanged,
        Some(Admitted::Request(revoke)) if is_present_state && revoke.status == OperationStatus::Failed => {
            row.operation_id = Some(revoke.operation_id.clone());
            row.ends(Outcome::Failed, "its revoke has failed, so the access still exists; Muster or an operator tries the revoke again");
        }
        Some(Admitted::Request(request)) => {
            let has_ended = !matches!(request.status.known(), Some(OperationStatus::Waiting | OperationStatus::InBatch));
            if request.duplicate && (has_ended || request.withdraw_requested) {
                return Next::KeyAfter(request.operation_id.clone());
            }
            row.result = if request.duplicate { Outcome::UnderWay } else { Outcome::Requested };
            row.operation_id = Some(request.operation_id.clone());
            row.message = request.target_is_new.then(|| "the target is new: check its spelling".to_owned());
        }
        Some(Admitted::Proposal(proposal)) => {
            row.proposal_id = Some(proposal.proposal_id.clone());
            row.ends(Outcome::Proposed, who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers));
        }
        Some(Admitted::EndedProposal { proposal_id, .. }) => {
            row.proposal_id = Some(proposal_id.clone());
            row.ends(Outcome::Unchanged, "there was no access; the revoke ends its open proposal as REFUSED");
        }
        // A stored refusal does not say how the access is now.
        None if result.problem.as_ref().is_some_and(|problem| problem.facts.duplicate) => {
            let is_grant = row.action == Some(Action::Grant);
            return Next::KeyAfter(if is_grant { format!("{AFTER_REFUSAL}{after}") } else { after.to_owned() });
        }
        None => return judge_refusal(row, result),
    }
    Next::Done
}

fn judge_refusal(row: &mut Row, result: &RowAnswer) -> Next {
    let problem = result.problem.clone().unwrap_or_default();
    let facts = &problem.facts;
    let access = facts.binding.clone().flatten();
    let proposal = facts.proposal_id.clone().flatten();
    let is_denied = facts.proposal_status == Some(ProposalStatus::Denied.into());
    match (problem.name(), row.action, access.as_ref().and_then(|access| access.status.known())) {
        // Rounds make room for waiting requests. Only decisions make room for proposals.
        ("too-many-waiting", ..) if !facts.needs_decisions => return Next::Later(PATIENCE_FOR_ROUNDS),
        ("proposal-ended", ..) if is_denied => {
            row.proposal_id = proposal;
            row.ends(Outcome::Failed, "an owner has denied this row before; to ask again, use `muster grant`");
        }
        ("proposal-ended", ..) if proposal.is_some() => return Next::KeyAfter(proposal.unwrap_or_default()),
        ("try-again" | "unavailable", ..) => return Next::Later(PATIENCE),
        ("binding-held", Some(Action::Grant), Some(AccessStatus::Active)) => row.result = Outcome::Unchanged,
        ("binding-held", Some(Action::Revoke), Some(AccessStatus::Closed | AccessStatus::Rejected)) => row.result = Outcome::Unchanged,
        ("binding-held", Some(Action::Revoke), None) if access.is_none() && row.follows_grant => row.result = Outcome::Unchanged,
        _ => row.ends(Outcome::Failed, detail(result)),
    }
    Next::Done
}
