//! Commands that only read: lists and single objects.

use clap::Args;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use shared::answers::{Reasons, Waits};
use shared::forge_words::ForgeWords;

use super::proposals::{self, Found};
use crate::client::failure::Failure;
use crate::client::{Call, Client};
use crate::moment::{age, ago};
use crate::near::nearest;
use crate::screen::Screen;

/// The API's largest page.
const PAGE: usize = 100;

#[derive(Debug, Args)]
pub struct List {
    /// Only requests for this subject, such as a person
    #[arg(long)]
    subject: Option<String>,
    /// Only requests for this target
    #[arg(long)]
    target: Option<String>,
    /// Only requests in this state: WAITING, IN_BATCH, MERGED, REJECTED, FAILED, WITHDRAWN or CLOSED
    #[arg(long)]
    status: Option<String>,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 20, value_name = "NUMBER")]
    limit: usize,
}

#[derive(Debug, Args)]
pub struct Batches {
    /// Only batches in this state: RUNNING, BLOCKED, SUCCEEDED or FAILED
    #[arg(long)]
    status: Option<String>,
    /// Only batches of this partition
    #[arg(long)]
    partition: Option<String>,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 20, value_name = "NUMBER")]
    limit: usize,
}

#[derive(Debug, Args)]
pub struct Show {
    /// Id of a request or a proposal, or number of a batch
    id: String,
}

pub async fn list(client: &Client, list: List, screen: &Screen) -> Result<(), Failure> {
    let status = list.status.map(|status| status.to_uppercase());
    let filters = [("subject", list.subject), ("target", list.target), ("status", status)];
    let found = pages(client, "/requests", "requests", &filters, list.limit).await?;
    screen.answer(&Value::Array(found.clone()), |screen| {
        let row = |one: &Value| {
            let mut row = cells(one, &["operation_id", "status", "action", "subject_id", "target_key", "created_at"]);
            if screen.is_terminal() && !one["superseded_by"].is_null() {
                row[1].push_str(" (superseded)");
            }
            row
        };
        screen.table(&["REQUEST", "STATUS", "ACTION", "SUBJECT", "TARGET", "ASKED"], found.iter().map(row));
        if found.is_empty() && screen.is_terminal() {
            screen.say("No requests found. Unless you are an operator, you see only your own requests.");
        }
    });
    Ok(())
}

pub async fn batches(client: &Client, batches: Batches, screen: &Screen) -> Result<(), Failure> {
    let status = batches.status.map(|status| status.to_uppercase());
    let found = pages(client, "/batches", "batches", &[("status", status), ("partition", batches.partition)], batches.limit).await?;
    screen.answer(&Value::Array(found.clone()), |screen| {
        let row = |one: &Value| {
            let mut row = cells(one, &["batch_id", "status", "partition", "member_count", "step", "created_at"]);
            row.push(text(&one["merge_request"]["url"]));
            row
        };
        screen.table(&["BATCH", "STATUS", "PARTITION", "REQUESTS", "STEP", "STARTED", "MERGE REQUEST"], found.iter().map(row));
    });
    Ok(())
}

pub async fn show(client: &Client, show: &Show, screen: &Screen) -> Result<(), Failure> {
    if show.id.bytes().all(|b| b.is_ascii_digit()) {
        let batch = client.call(Call::get(format!("/batches/{}", show.id))).await?;
        screen.answer(&batch, |screen| show_batch(&batch, screen));
        return Ok(());
    }
    match proposals::find(client, &show.id).await? {
        Found::Proposal(proposal) => screen.answer(&proposal, |screen| proposals::show(&proposal, screen)),
        Found::Request(request) => {
            let commit = if screen.is_json() { None } else { merge_commit(client, &request).await };
            screen.answer(&request, |screen| show_request(&request, commit, screen));
        }
    }
    Ok(())
}

/// The commit that brought a merged request to the target branch. `None` also if its batch needed no commit, or cannot be read now.
pub async fn merge_commit(client: &Client, request: &Value) -> Option<String> {
    let batch = given(&request["batch_id"]).filter(|_| request["status"] == "MERGED")?;
    given(&client.call(Call::get(format!("/batches/{batch}"))).await.ok()?["merge_sha"])
}

fn show_request(one: &Value, commit: Option<String>, screen: &Screen) {
    let fact = |name: &str| given(&one[name]);
    screen.facts(&[
        ("request", fact("operation_id")),
        ("status", fact("status")),
        ("why", reason(one)),
        ("failed job", Reasons::of(one).failed_job.map(|job| [vec![job.title()], job.lines].concat().join("; "))),
        ("superseded by", fact("superseded_by")),
        ("waits", Reasons::of(one).waits.map(|waits| format!("{}{}", waits.reason, time_left(&waits)))),
        ("next", fact("next")),
        ("action", fact("action")),
        ("subject", fact("subject_id")),
        ("target", fact("target_key")),
        ("sequence", fact("sequence")),
        ("attributes", Some(admit::csv::words(&one["attributes"])).filter(|words| !words.is_empty())),
        ("changes", lines(&one["changes"])),
        ("kept a later value", lines(&one["skipped"])),
        ("access", given(&one["binding"]["status"])),
        ("expires", fact("expires_at")),
        ("asked by", requester(one)),
        ("reason", fact("reason")),
        ("rule", fact("rule").map(|rule| if one["break_glass"] == true { format!("{rule} (break-glass)") } else { rule })),
        ("approved by", names(&one["approvers"])),
        ("proposal", fact("proposal_id")),
        ("approval", fact("approval_ref")),
        ("partition", fact("partition")),
        ("batch", fact("batch_id")),
        (forge_words(one).merge_request, given(&one["merge_request"]["url"])),
        ("merge commit", commit),
        ("asked", fact("created_at")),
        ("ended", fact("settled_at")),
    ]);
}

/// The person who sent a request or a proposal, or else its caller.
pub fn requester(one: &Value) -> Option<String> {
    given(&one["requester"]).or_else(|| given(&one["requested_by"]))
}

/// The names of a list, separated by commas.
pub fn names(list: &Value) -> Option<String> {
    list.as_array()?.iter().map(text).reduce(|all, one| format!("{all}, {one}"))
}

/// The words of the forge that has the merge request of this request or batch.
pub fn forge_words(one: &Value) -> ForgeWords {
    ForgeWords::of_url(one["merge_request"]["url"].as_str().unwrap_or_default())
}

/// Why a request, a proposal or a batch is in its state.
pub fn reason(one: &Value) -> Option<String> {
    Reasons::of(one).explained().map(|reason| if one["action"] == "change" { super::options::of_edits(&reason) } else { reason })
}

/// The server's estimate, to follow a sentence; empty if there is none.
pub fn time_left(waits: &Waits) -> String {
    waits.about_s.map(|seconds| format!(" (merged in about {})", ago(seconds))).unwrap_or_default()
}

/// Joins several texts to one, such as the changes of a request in each file.
pub fn lines(texts: &Value) -> Option<String> {
    let texts: Vec<&str> = texts.as_array()?.iter().filter_map(Value::as_str).collect();
    (!texts.is_empty()).then(|| texts.join("; "))
}

fn show_batch(one: &Value, screen: &Screen) {
    let fact = |name: &str| given(&one[name]);
    screen.facts(&[
        ("batch", fact("batch_id")),
        ("status", fact("status")),
        ("why", reason(one)),
        ("partition", fact("partition")),
        ("step", fact("step")),
        (forge_words(one).merge_request, given(&one["merge_request"]["url"])),
        ("branch", fact("branch")),
        ("started", fact("created_at")),
        ("ended", fact("settled_at")),
        ("requests", fact("member_count")),
    ]);
    let members = one["members"].as_array().cloned().unwrap_or_default();
    if !members.is_empty() {
        screen.say("");
        let rows = members.iter().map(|one| cells(one, &["operation_id", "status", "action", "subject_id", "target_key", "evidence"]));
        screen.table(&["REQUEST", "STATUS", "ACTION", "SUBJECT", "TARGET", "EVIDENCE"], rows);
    }
}

/// Entries from as many pages as `limit` needs.
pub async fn pages(
    client: &Client,
    path: &str,
    list: &str,
    filters: &[(&'static str, Option<String>)],
    limit: usize,
) -> Result<Vec<Value>, Failure> {
    let mut found = Vec::new();
    let mut cursor: Option<String> = None;
    while found.len() < limit {
        let mut query: Vec<(&str, String)> = filters.iter().filter_map(|(name, value)| Some((*name, value.clone()?))).collect();
        query.push(("limit", (limit - found.len()).min(PAGE).to_string()));
        query.extend(cursor.take().map(|cursor| ("cursor", cursor)));
        let page = client.call(Call { query, ..Call::get(path) }).await?;
        found.extend(page[list].as_array().cloned().unwrap_or_default());
        match page["next_cursor"].as_str() {
            Some(next) => cursor = Some(next.to_owned()),
            None => break,
        }
    }
    Ok(found)
}

/// A similar target for which the caller has requested an access before.
pub async fn known_target(client: &Client, typed: &str) -> Option<String> {
    let requests = pages(client, "/requests", "requests", &[], PAGE).await.ok()?;
    nearest(typed, requests.iter().filter_map(|one| one["target_key"].as_str())).map(str::to_owned)
}

/// For the first request for the target `typed`: an earlier target that the caller may have meant.
pub async fn likely_target(client: &Client, typed: &str, asked_now: &str) -> Option<String> {
    let requests = pages(client, "/requests", "requests", &[], PAGE).await.ok()?;
    let earlier = requests.iter().filter(|one| one["operation_id"] != asked_now);
    let targets: Vec<&str> = earlier.filter_map(|one| one["target_key"].as_str()).collect();
    if targets.iter().any(|one| one.to_lowercase() == typed.to_lowercase()) {
        return None;
    }
    // Names that differ only in their numbers, such as db-1 and db-2, are not typing errors.
    let without_digits = |name: &str| name.chars().filter(|one| !one.is_ascii_digit()).collect::<String>();
    nearest(typed, targets.into_iter().filter(|one| without_digits(one) != without_digits(typed))).map(str::to_owned)
}

/// One part of a path.
pub fn encoded(part: &str) -> String {
    utf8_percent_encode(part, NON_ALPHANUMERIC).to_string()
}

pub fn cells(one: &Value, names: &[&str]) -> Vec<String> {
    let cell = |name: &str| if name.ends_with("_at") { age(&one[name]) } else { text(&one[name]) };
    names.iter().map(|name| cell(name)).collect()
}

pub fn text(value: &Value) -> String {
    given(value).unwrap_or_default()
}

pub fn given(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}
