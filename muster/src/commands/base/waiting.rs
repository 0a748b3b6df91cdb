//! Follows a request until it has ended.
//!
//! It follows a proposal to its request, and a superseded request to the newer one. If that one does not land, it waits until Muster
//! has sent the replaced value again.

mod progress;

use std::collections::BTreeSet;
use std::time::Duration;

use api::pace::Awaited;
use api::requests::RequestAnswer;
use model::decide::values::order::{HELD, LANDED_BEFORE, LATE_SEQUENCE};
use model::state::{Action, OperationStatus};
use serde::Serialize;
use serde_json::{Value, json};
use shared::read::admit::rewritten::MERGE_LOST;
use tokio::time::{Instant, sleep};

use super::outage::{read_again, until_ctrl_c};
use super::pace::Pace;
use super::proposals::{self, RequestOrProposal};
use super::{apply, describe, look, repository};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::moment::{ago, between};
use crate::screen::Screen;
use progress::state;

/// What a command waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    Merged,
    Applied,
}

impl Goal {
    /// From the option `--applied`.
    pub fn of(applied: bool) -> Self {
        if applied { Self::Applied } else { Self::Merged }
    }
}

/// The document of `--json`: the server's, and what the command has found out.
#[derive(Serialize)]
struct Watched<'w> {
    #[serde(flatten)]
    request: &'w Value,
    /// The superseded requests that led to this one.
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    followed_from: &'w [String],
    /// Only of a merged change; `null` if it needed no commit.
    #[serde(skip_serializing_if = "Option::is_none")]
    merge_sha: Option<Option<String>>,
}

pub async fn follow(client: &Client, id: &str, goal: Goal, timeout: Option<Duration>, screen: &Screen) -> Result<(), Failure> {
    let stopped = format!("the command has stopped waiting, and Muster continues. Follow it again: muster watch {}", screen.id(id));
    let until = timeout.map(|limit| Instant::now() + limit);
    let document = until_ctrl_c(&stopped, Box::pin(to_its_end(client, id, goal, until, screen))).await?;
    screen.answer(&document, |_| {});
    Ok(())
}

/// Tells a person each step and the result. Returns the document for `--json`.
pub async fn to_its_end(client: &Client, first_id: &str, goal: Goal, until: Option<Instant>, screen: &Screen) -> Result<Value, Failure> {
    let mut id = first_id.to_owned();
    let mut superseded = Vec::new();
    let mut pace = Pace::until(until);
    let mut shown = String::new();
    // Why the batch of the request waits for people. While that stays the same, the batch is not read again.
    let mut last_reason = None;
    let mut announced = BTreeSet::new();
    // Whether the value of a superseded request may return.
    let mut may_return = false;
    loop {
        let mut request = match read_again(client, first_id, until, screen, || proposals::find(client, &id)).await? {
            RequestOrProposal::Request(request) => request,
            RequestOrProposal::Proposal(_) => {
                id = proposals::request_id(&proposals::wait(client, &id, until, screen).await?)?;
                screen.progress(&format!("The proposal is APPROVED. Following its request {}.", screen.id(&id)));
                continue;
            }
        };
        id.clone_from(&request.operation_id);
        if let Some(successor) = request.superseded_by.clone() {
            if announced.insert((id.clone(), successor.clone())) {
                let old = screen.id(&id);
                let new = screen.id(&successor);
                screen.progress(&format!("Request {old} is superseded by the newer request {new}. Following that request."));
                shown.clear();
            }
            may_return |= request.may_return;
            superseded.push(std::mem::replace(&mut id, successor));
            continue;
        }
        if request.status == OperationStatus::Merged {
            let mut request = if goal == Goal::Applied { apply::wait(client, &id, until, screen).await? } else { *request };
            repository::name_in(client, &mut request.json, screen).await;
            return end_merged(client, &request, goal, &superseded, screen).await;
        }
        let returns = may_return && request.has_ended();
        if request.has_ended() && !returns {
            return Err(with_request(client, not_merged(&request, screen), &mut request.json, &superseded, screen).await);
        }
        let awaited = Awaited::of(request.details.waits.as_ref());
        let reason = match (awaited, &request.details.waits) {
            (Awaited::People, Some(waits)) if request.status == OperationStatus::InBatch => Some(waits.reason.clone()),
            _ => None,
        };
        let is_unchanged = reason.is_some() && reason == last_reason && !shown.is_empty();
        last_reason = reason;
        let now = if is_unchanged {
            shown.clone()
        } else if returns {
            format!("Request {} is {}. The next round sends the value that it replaced.", screen.id(&id), request.status)
        } else {
            state(client, &request).await
        };
        if now != shown {
            let outlook = match &request.details.waits {
                Some(waits) if !returns => describe::outlook(waits),
                _ => String::new(),
            };
            screen.state(&format!("{now}{outlook}"));
            shown = now;
        }
        let Some(pause) = pace.pause(awaited) else {
            let first = screen.id(superseded.first().unwrap_or(&id));
            let state = if returns { OperationStatus::Waiting.into() } else { request.status.clone() };
            let message = format!("the request is still {state}, and Muster continues with it. Watch it again: muster watch {first}");
            return Err(with_request(client, Failure::new(Kind::TimeOver, message), &mut request.json, &superseded, screen).await);
        };
        if returns {
            id = superseded.remove(0);
            superseded.clear();
            may_return = false;
        }
        sleep(pause).await;
    }
}

async fn with_request(client: &Client, failure: Failure, request: &mut Value, from: &[String], screen: &Screen) -> Failure {
    repository::name_in(client, request, screen).await;
    failure.with(json!(Watched { request, followed_from: from, merge_sha: None }))
}

async fn end_merged(
    client: &Client,
    request: &Answer<RequestAnswer>,
    goal: Goal,
    from: &[String],
    screen: &Screen,
) -> Result<Value, Failure> {
    let mut watched = Watched { request: &request.json, followed_from: from, merge_sha: None };
    if request.action == Action::Change {
        watched.merge_sha = Some(look::merge_commit(client, request).await);
    }
    if request.code.as_deref() == Some(MERGE_LOST) {
        return Err(not_merged(request, screen).with(json!(watched)));
    }
    let effect = match goal {
        Goal::Applied => Some(apply::verdict(request, screen).map_err(|failure| failure.with(json!(watched)))?),
        Goal::Merged => request.details.apply.as_ref().map(apply::in_words),
    };
    show_merged(request, &watched, screen);
    if let Some(effect) = effect {
        screen.say(&format!("Effect: {effect}"));
    }
    Ok(json!(watched))
}

/// Waits until all these requests have ended, and returns their documents in the same order.
pub async fn all(client: &Client, ids: &[String], timeout: Option<Duration>, screen: &Screen) -> Result<Vec<Value>, Failure> {
    let until = timeout.map(|limit| Instant::now() + limit);
    let mut pace = Pace::until(until);
    let mut ended = Vec::new();
    let mut shown = String::new();
    while let Some(id) = ids.get(ended.len()) {
        let request = read_again(client, id, until, screen, || look::request(client, id)).await?;
        if request.has_ended() {
            ended.push(request.json);
            continue;
        }
        let now = format!(
            "Ended: {} of {}. The next one is {}",
            ended.len(),
            describe::counted(ids.len(), "request"),
            state(client, &request).await
        );
        if now != shown {
            screen.progress(&now);
            shown = now;
        }
        let Some(pause) = pace.pause(Awaited::of(request.details.waits.as_ref())) else {
            let id = screen.id(id);
            let message = format!("request {id} has not ended, and Muster continues with it. Run the command again to see the result");
            return Err(Failure::new(Kind::TimeOver, message).with(request.json));
        };
        sleep(pause).await;
    }
    Ok(ended)
}

fn show_merged(request: &RequestAnswer, watched: &Watched<'_>, screen: &Screen) {
    let took = between(&request.created_at, request.settled_at.as_deref()).map(|s| format!(" after {}", ago(s))).unwrap_or_default();
    let url = request.merge_request_url().map(|url| format!(" by {url}")).unwrap_or_default();
    // For example, a revoke that found nothing to remove.
    let note = describe::reason(request).map(|note| format!(": {note}")).unwrap_or_default();
    let commit = watched.merge_sha.clone().flatten().map(|commit| format!("\nMerge commit: {commit}")).unwrap_or_default();
    for key in &request.details.added {
        screen.progress(&format!("This key was missing, and has been added: {key}"));
    }
    for item in &request.details.left_out {
        screen.progress(&format!("The list already had this item, so it was left out: {item}"));
    }
    for key in &request.details.skipped {
        screen.progress(&format!("This key has a later value, and keeps it: {key}"));
    }
    screen.state(&format!("{}{took}{url}{note}{commit}", request.status));
}

fn not_merged(request: &RequestAnswer, screen: &Screen) -> Failure {
    let why = describe::reason(request).map(|why| format!(": {why}")).unwrap_or_default();
    let mut lines = vec![format!("the request is {}{why}", request.status)];
    lines.extend(request.merge_request_url().map(|url| format!("Its {}: {url}", describe::forge(Some(url)).merge_request)));
    if let Some(job) = &request.details.failed_job {
        lines.push(format!("Failed job: {}", job.title()));
        lines.extend(job.lines.iter().map(|line| format!("  | {line}")));
    }
    if request.status == OperationStatus::Failed {
        lines.extend(describe::next_step(request, screen));
    }
    let kind = match (request.status.known(), request.code.as_deref()) {
        (Some(OperationStatus::Rejected), Some(HELD)) => Kind::Held,
        (Some(OperationStatus::Rejected), Some(LANDED_BEFORE | LATE_SEQUENCE)) => Kind::Late,
        _ => Kind::No,
    };
    Failure::new(kind, lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Screen, not_merged};

    #[test]
    fn a_failed_request_ends_with_the_job_and_its_lines() {
        let job = json!({ "name": "lint", "url": "http://ci/7", "lines": ["a.yaml", "4:3 error"] });
        let request = serde_json::from_value(json!({ "status": "FAILED", "action": "change", "failed_job": job })).expect("a request");
        let failure = not_merged(&request, &Screen::new(crate::screen::Output::Text));
        assert!(failure.message().contains("\nFailed job: lint (http://ci/7)\n  | a.yaml\n  | 4:3 error\n"), "{}", failure.message());
    }
}
