//! `muster watch`: follows a request until it has ended, with an estimate from earlier batches of the partition.
//!
//! It follows a proposal to its request, and a superseded request to the newer one. If that one does not land, it waits until Muster
//! has sent the replaced value again.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use shared::answers::Reasons;
use shared::decide::order::{HELD, LANDED_BEFORE, LATE_SEQUENCE};
use shared::decide::waits::FORGE_AWAY;
use tokio::time::{Instant, sleep};

use super::look::{encoded, forge_words, given, merge_commit, pages, reason, text, time_left};
use super::outage::read_again;
use super::proposals::{self, Found};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::moment::{ago, between, duration, seconds_since};
use crate::screen::Screen;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// With most pipelines a batch takes minutes, so later reads are less frequent.
const LOOK_EVERY_MAX: Duration = Duration::from_secs(5);
/// Number of earlier requests and batches for an estimate.
const EARLIER: usize = 20;

#[derive(Debug, Args)]
pub struct Watch {
    /// Id of the request or the proposal
    operation_id: String,
    /// Stop watching after this time: 90s, 30m or 8h
    #[arg(long, value_parser = duration, value_name = "DURATION")]
    timeout: Option<Duration>,
}

impl Watch {
    pub fn of(operation_id: String, timeout: Option<Duration>) -> Self {
        Self { operation_id, timeout }
    }
}

pub async fn watch(client: &Client, watch: &Watch, screen: &Screen) -> Result<(), Failure> {
    let until = watch.timeout.map(|limit| Instant::now() + limit);
    let (mut id, mut superseded) = (watch.operation_id.clone(), Vec::new());
    let (mut shown, mut pause) = (String::new(), LOOK_EVERY);
    let mut announced = BTreeSet::new();
    // Whether the value of a superseded request may return.
    let mut may_return = false;
    loop {
        let mut request = match read_again(client, &watch.operation_id, until, screen, || proposals::find(client, &id)).await? {
            Found::Request(request) => request,
            Found::Proposal(_) => {
                id = proposals::request_id(&proposals::wait(client, &id, until, screen).await?)?;
                screen.progress(&format!("The proposal is APPROVED. Following its request {id}."));
                continue;
            }
        };
        id = given(&request["operation_id"]).unwrap_or(id);
        if let Some(successor) = given(&request["superseded_by"]) {
            if announced.insert((id.clone(), successor.clone())) {
                screen.progress(&format!("Request {id} is superseded by the newer request {successor}. Following that request."));
                shown.clear();
            }
            may_return |= request["may_return"] == true;
            superseded.push(std::mem::replace(&mut id, successor));
            continue;
        }
        if !superseded.is_empty() {
            request["followed_from"] = json!(superseded);
        }
        let status = text(&request["status"]);
        if status == "MERGED" && request["action"] == "change" {
            request["merge_sha"] = json!(merge_commit(client, &request).await);
        }
        let returns = may_return && is_ended(&status) && status != "MERGED";
        if is_ended(&status) && !returns {
            return end(&request, &status, screen);
        }
        let now = if returns {
            format!("Request {id} is {status}. The next round sends the value that it replaced.")
        } else {
            state(client, &request).await
        };
        if now != shown {
            let estimate = match Reasons::of(&request).waits {
                _ if returns => String::new(),
                Some(waits) => time_left(&waits),
                // An older server reports neither the reason nor the time.
                None if !screen.is_json() => estimate(client, &request).await,
                None => String::new(),
            };
            screen.state(&format!("{now}{estimate}"));
            (shown, pause) = (now, LOOK_EVERY);
        }
        if until.is_some_and(|until| Instant::now() + pause > until) {
            let (first, state) = (superseded.first().unwrap_or(&id), if returns { "WAITING" } else { &status });
            let message = format!("the request is still {state}, and Muster continues with it. Watch it again: muster watch {first}");
            return Err(Failure::new(Kind::TimeOver, message).with(request));
        }
        if returns {
            id = superseded.remove(0);
            superseded.clear();
            may_return = false;
        }
        sleep(pause).await;
        pause = (pause + LOOK_EVERY / 4).min(LOOK_EVERY_MAX);
    }
}

/// Waits until all these requests have ended, and returns them in the same order.
pub async fn all(client: &Client, ids: &[String], timeout: Option<Duration>, screen: &Screen) -> Result<Vec<Value>, Failure> {
    let until = timeout.map(|limit| Instant::now() + limit);
    let (mut ended, mut shown, mut pause) = (Vec::new(), String::new(), LOOK_EVERY);
    while let Some(id) = ids.get(ended.len()) {
        let request = read_again(client, id, until, screen, || client.call(Call::get(format!("/requests/{}", encoded(id))))).await?;
        if is_ended(&text(&request["status"])) {
            ended.push(request);
            continue;
        }
        let now = format!("{} of {} requests have ended. The next one is {}", ended.len(), ids.len(), state(client, &request).await);
        if now != shown {
            screen.progress(&now);
            (shown, pause) = (now, LOOK_EVERY);
        }
        if until.is_some_and(|until| Instant::now() + pause > until) {
            let message = format!("request {id} has not ended, and Muster continues with it. Run the command again to see the result");
            return Err(Failure::new(Kind::TimeOver, message).with(request));
        }
        sleep(pause).await;
        pause = (pause + LOOK_EVERY / 4).min(LOOK_EVERY_MAX);
    }
    Ok(ended)
}

/// The status of a request that has not ended, and what it waits for.
async fn state(client: &Client, request: &Value) -> String {
    let status = text(&request["status"]);
    match Reasons::of(request).waits {
        Some(waits) if status == "WAITING" || waits.code == FORGE_AWAY => format!("{status}: {}", waits.reason),
        _ => format!("{status}{}", step(client, request).await),
    }
}

/// FAILED counts as ended, because the request waits for a person and watching longer shows nothing new.
pub fn is_ended(status: &str) -> bool {
    !matches!(status, "WAITING" | "IN_BATCH")
}

fn end(request: &Value, status: &str, screen: &Screen) -> Result<(), Failure> {
    let url = given(&request["merge_request"]["url"]).map(|url| format!(" by {url}")).unwrap_or_default();
    if status == "MERGED" {
        let took = between(&request["created_at"], &request["settled_at"]).map(|s| format!(" after {}", ago(s))).unwrap_or_default();
        // For example, a revoke that found nothing to remove.
        let note = reason(request).filter(|_| Reasons::of(request).code.is_some()).map(|note| format!(": {note}")).unwrap_or_default();
        let commit = given(&request["merge_sha"]).map(|commit| format!("\nMerge commit: {commit}")).unwrap_or_default();
        for key in super::paged::items(&request["added"]) {
            screen.progress(&format!("This key was missing, and has been added: {}", text(key)));
        }
        for place in super::paged::items(&request["skipped"]) {
            screen.progress(&format!("This place has a later value, and keeps it: {}", text(place)));
        }
        screen.answer(request, |screen| screen.state(&format!("{status}{took}{url}{note}{commit}")));
        return Ok(());
    }
    let why = reason(request).map(|why| format!(": {why}")).unwrap_or_default();
    let url =
        given(&request["merge_request"]["url"]).filter(|url| !why.contains(&**url)).map(|url| format!(" ({url})")).unwrap_or_default();
    let next = match status {
        "FAILED" if request["action"] == "grant" => format!(
            "\nCorrect the problem and request the access again: muster grant {} {} …\nOr withdraw the request: muster withdraw {}",
            text(&request["subject_id"]),
            text(&request["target_key"]),
            text(&request["operation_id"])
        ),
        "FAILED" if request["action"] == "change" => "\nCorrect the problem and send the change again.".to_owned(),
        "FAILED" => format!(
            "\nMuster tries the revoke again. To keep the access, withdraw the revoke: muster withdraw {}",
            text(&request["operation_id"])
        ),
        _ => String::new(),
    };
    let kind = match request["code"].as_str().filter(|_| status == "REJECTED") {
        Some(HELD) => Kind::Held,
        Some(LANDED_BEFORE | LATE_SEQUENCE) => Kind::Late,
        _ => Kind::No,
    };
    let job =
        Reasons::of(request).failed_job.map(|job| [vec![format!("\nFailed job: {}", job.title())], job.lines].concat().join("\n  | "));
    Err(Failure::new(kind, format!("the request is {status}{why}{url}{}{next}", job.unwrap_or_default())).with(request.clone()))
}

/// The step of the request's batch, which every caller may see.
async fn step(client: &Client, request: &Value) -> String {
    let Some(id) = given(&request["batch_id"]).filter(|_| request["status"] == "IN_BATCH") else { return String::new() };
    let url = given(&request["merge_request"]["url"]).map(|url| format!(", {url}")).unwrap_or_default();
    match client.call(Call::get(format!("/batches/{id}"))).await {
        Ok(batch) if batch["status"] == "BLOCKED" => {
            let why = reason(&batch).map(|why| format!(": {why}")).unwrap_or_default();
            format!(" {id}, which is BLOCKED: an operator must check it{url}{why}")
        }
        Ok(batch) => format!(" {id}: {}{url}", in_words(&batch)),
        Err(_) => format!(" {id}{url}"),
    }
}

/// Explains the step of a batch to a requester, in the words of the page.
fn in_words(batch: &Value) -> String {
    let forge = forge_words(batch);
    let words = match text(&batch["step"]).as_str() {
        "claimed" => "its changes are being prepared",
        "rendered" => "its commit is being made",
        "merge_request_opened" => &format!("its {} is open", forge.merge_request),
        "armed" => "it merges when its pipeline passes",
        "branch_outdated" | "updating_branch" => "its branch is being brought up to date",
        "head_accepted" => "its branch has a new commit, which needs a pipeline",
        "failing" => "it is being withdrawn",
        "unblocked" => "an operator has unblocked it",
        "merging" => &format!("Muster waits for the result of a merge on {}", forge.name),
        "held_by_forge" => "its checks have passed, but the forge does not allow the merge",
        "conflict_suspected" => "it may conflict with the target branch",
        "merged" => "it is merged",
        "closed" => &format!("its {} is closed", forge.merge_request),
        "pipeline_absent" => "its pipeline has not started",
        "pipeline_underway" => "its pipeline is running",
        "pipeline_passed" => "its pipeline passed",
        "pipeline_failed" => "its pipeline failed",
        "pipeline_canceled" => "its pipeline was cancelled",
        "pipeline_skipped" => "its pipeline was skipped",
        "pipeline_manual" => "its pipeline waits for a manual job",
        other => return other.replace('_', " "),
    };
    words.to_owned()
}

/// The usual duration, and the remaining time.
async fn estimate(client: &Client, request: &Value) -> String {
    let is_in_batch = request["status"] == "IN_BATCH";
    let partition = given(&request["partition"]);
    let earlier = if is_in_batch {
        pages(client, "/batches", "batches", &[("status", Some("SUCCEEDED".into())), ("partition", partition)], EARLIER).await
    } else {
        let merged = pages(client, "/requests", "requests", &[("status", Some("MERGED".into()))], EARLIER).await;
        merged.map(|all| all.into_iter().filter(|one| given(&one["partition"]) == partition).collect())
    };
    let mut took: Vec<u64> = earlier.unwrap_or_default().iter().filter_map(|one| between(&one["created_at"], &one["settled_at"])).collect();
    took.sort_unstable();
    let Some(usual) = took.get(took.len() / 2) else { return String::new() };
    let begun = if is_in_batch { Value::Null } else { request["created_at"].clone() };
    let left = usual.saturating_sub(seconds_since(&begun).unwrap_or(0));
    let of = took.len();
    match left {
        0 => format!(" (longer than usual: the last {of} took about {})", ago(*usual)),
        left => format!(" (about {} left, estimated from the last {of})", ago(left)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Screen, end, in_words};

    #[test]
    fn a_failed_request_ends_with_the_job_and_its_lines() {
        let job = json!({ "name": "lint", "url": "http://ci/7", "lines": ["a.yaml", "4:3 error"] });
        let failure = end(&json!({ "action": "change", "failed_job": job }), "FAILED", &Screen::new(false)).expect_err("a failure");
        assert!(failure.message().contains("\nFailed job: lint (http://ci/7)\n  | a.yaml\n  | 4:3 error\n"), "{}", failure.message());
    }

    #[test]
    fn a_step_is_explained_in_the_words_of_its_forge() {
        let said = |step: &str, url: &str| in_words(&json!({ "step": step, "merge_request": { "url": url } }));
        assert_eq!(said("closed", "http://forge/a/b/-/merge_requests/1"), "its merge request is closed");
        assert_eq!(said("closed", "http://forge/a/b/pulls/1"), "its pull request is closed");
        assert_eq!(said("merging", "http://forge/a/b/pulls/1"), "Muster waits for the result of a merge on Gitea");
    }
}
