//! Commands that only read: lists and single objects.

use api::batches::{BatchAnswer, Member};
use api::named::Named;
use api::requests::RequestAnswer;
use clap::Args;
use model::decide::route::is_no_target;
use model::state::{Action, BatchStatus, OperationStatus};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use shared::read::values::LISTED_MAX;

use super::ids::{Id, id_or_batch};
use super::proposals::{self, RequestOrProposal};
use super::repository::{Label, Served, label_all};
use super::wording::{self, joined};
use super::{lists, options};
use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};
use crate::moment::{at, since};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct List {
    /// Only requests for this person, or changes of this FILE:KEY
    #[arg(long, visible_alias = "person")]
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
    /// Id of a request or a proposal (its beginning or end is enough), or number of a batch
    id: String,
}

pub async fn list(client: &Client, list: List, screen: &Screen) -> Result<(), Failure> {
    let status = list.status.map(|status| options::state(status, OperationStatus::ALL));
    let filters = [("subject", list.subject), ("target", list.target), ("status", status)];
    let mut found = lists::requests(client, &filters, list.limit).await.map_err(|failure| options::named(&failure, options::OF_LIST))?;
    label_all(client, &mut found).await;
    screen.answer(&Answer::array(&found), |screen| {
        if !screen.is_terminal() {
            let row = |one: &Answer<RequestAnswer>| {
                let subject = one.subject_id.clone();
                let target = one.target_key.clone();
                let mut cells =
                    vec![one.operation_id.clone(), one.status.to_string(), one.action.to_string(), subject, target, since(&one.created_at)];
                cells.extend(Label::of(&one.json).repository);
                cells
            };
            return screen.table(&[], found.iter().map(row));
        }
        let row = |one: &Answer<RequestAnswer>| {
            let status = if one.superseded_by.is_some() { format!("{} (superseded)", one.status) } else { one.status.to_string() };
            let what = Label::of(&one.json).after(&wording::what_with_value(one));
            [screen.id(&one.operation_id).to_owned(), status, what, since(&one.created_at)]
        };
        screen.table(&["ID", "STATUS", "REQUEST", "ASKED"], found.iter().map(row));
        if found.is_empty() {
            screen.say("No requests found. Unless you are an operator, you see only your own requests.");
        }
    });
    Ok(())
}

pub async fn batches(client: &Client, batches: Batches, screen: &Screen) -> Result<(), Failure> {
    let status = batches.status.map(|status| options::state(status, BatchStatus::ALL));
    let filters = [("status", status), ("partition", batches.partition)];
    let mut found = lists::batches(client, &filters, batches.limit).await.map_err(|failure| options::named(&failure, options::OF_LIST))?;
    label_all(client, &mut found).await;
    screen.answer(&Answer::array(&found), |screen| {
        let row = |one: &Answer<BatchAnswer>| {
            let step = if screen.is_terminal() { present_step(one).unwrap_or_default() } else { one.step.clone() };
            let url = one.merge_request_url().unwrap_or_default().to_owned();
            [
                one.batch_id.clone(),
                one.status.to_string(),
                if screen.is_terminal() { Label::of(&one.json).after(&one.partition) } else { one.partition.clone() },
                one.member_count.to_string(),
                step,
                since(&one.created_at),
                url,
            ]
        };
        screen.table(&["BATCH", "STATUS", "PARTITION", "REQUESTS", "STEP", "STARTED", "MERGE REQUEST"], found.iter().map(row));
        if found.is_empty() && screen.is_terminal() {
            screen.say("No batches found.");
        }
    });
    Ok(())
}

pub async fn show(client: &Client, show: &Show, screen: &Screen) -> Result<(), Failure> {
    let id = match id_or_batch(client, &show.id).await? {
        Id::RequestOrProposal(id) => id,
        Id::Batch(number) => {
            let mut batch = batch(client, &number).await?;
            Served::for_labels(client).await.add_label(&mut batch.json);
            screen.answer(&batch.json, |screen| show_batch(&batch, screen));
            return Ok(());
        }
    };
    match proposals::find(client, &id).await? {
        RequestOrProposal::Proposal(mut proposal) => {
            Served::for_labels(client).await.add_label(&mut proposal.json);
            screen.answer(&proposal.json, |screen| proposals::show(&proposal, screen));
        }
        RequestOrProposal::Request(mut request) => {
            Served::for_labels(client).await.add_label(&mut request.json);
            let commit = if screen.is_json() { None } else { merge_commit(client, &request).await };
            screen.answer(&request.json, |screen| show_request(&request, commit, screen));
        }
    }
    Ok(())
}

pub async fn request(client: &Client, id: &str) -> Result<Answer<RequestAnswer>, Failure> {
    client.read(Call::get(format!("/requests/{}", encoded(id)))).await
}

pub async fn batch(client: &Client, number: &str) -> Result<Answer<BatchAnswer>, Failure> {
    client.read(Call::get(format!("/batches/{}", encoded(number)))).await
}

/// The commit that brought a merged request to the target branch. `None` also if its batch needed no commit, or cannot be read now.
pub async fn merge_commit(client: &Client, request: &RequestAnswer) -> Option<String> {
    if request.status != OperationStatus::Merged {
        return None;
    }
    batch(client, request.batch_id.as_ref()?).await.ok()?.typed.merge_sha
}

/// The facts `action`, `subject` and `target`. The lines of a change name its files and keys, so it has only those that add something.
pub fn asked_for(action: &Named<Action>, subject: &str, target: &str, changes: &[String]) -> [(&'static str, Option<String>); 3] {
    let is_change = *action == Action::Change;
    let file = subject.split([':', '#', ',']).next().unwrap_or_default();
    let is_named_by_changes = is_change && changes.iter().any(|line| line.starts_with(&format!("{file}:")));
    [
        ("action", Some(action.to_string())),
        ("subject", (!is_named_by_changes).then(|| subject.to_owned())),
        ("target", (!is_change || !is_no_target(target)).then(|| target.to_owned())),
    ]
}

fn show_request(one: &Answer<RequestAnswer>, commit: Option<String>, screen: &Screen) {
    let details = &one.details;
    let changes = details.changes.as_deref().unwrap_or_default();
    let mut facts = vec![
        ("request", Some(one.operation_id.clone())),
        ("status", Some(one.status.to_string())),
        ("effect", details.apply.as_ref().map(super::apply::in_words)),
        ("why", wording::reason(one)),
        ("failed job", details.failed_job.as_ref().map(|job| [&[job.title()][..], &job.lines].concat().join("; "))),
        ("superseded by", one.superseded_by.clone()),
        ("waits", details.waits.as_ref().map(|waits| wording::waiting_for(waits, &one.partition) + &wording::outlook(waits))),
        ("next", wording::next_step(one, screen)),
    ];
    facts.extend(asked_for(&one.action, &one.subject_id, &one.target_key, changes));
    facts.extend([
        ("sequence", one.sequence.map(|sequence| sequence.to_string())),
        ("attributes", details.attributes.as_ref().and_then(wording::attributes)),
    ]);
    let has_all_values = (1..LISTED_MAX).contains(&one.values.len()) && one.values.iter().all(|value| value.new.is_some());
    if !has_all_values || !screen.is_terminal() {
        facts.push(("changes", joined(changes, "; ")));
    }
    facts.extend(one.values.iter().filter(|value| value.new.is_some()).map(|value| ("value", Some(wording::changed_value(value)))));
    facts.extend([
        ("kept a later value", joined(&details.skipped, "; ")),
        ("access", one.binding.as_ref().map(|access| access.status.to_string())),
        ("expires", one.expires_at.as_deref().map(at)),
        ("asked by", Some(one.origin.requester.as_ref().unwrap_or(&one.requested_by).clone())),
        ("reason", one.origin.reason.clone()),
        ("rule", one.origin.rule.clone().map(|rule| if one.origin.break_glass { format!("{rule} (break-glass)") } else { rule })),
        ("approved by", joined(&one.origin.approvers, ", ")),
        ("proposal", one.origin.proposal_id.clone()),
        ("approval", one.approval_ref.clone()),
        ("repository", Label::of(&one.json).words()),
        ("partition", Some(one.partition.clone())),
        ("batch", one.batch_id.clone()),
        (wording::forge(one.merge_request_url()).merge_request, one.merge_request_url().map(str::to_owned)),
        ("merge commit", commit),
        ("asked", Some(at(&one.created_at))),
        ("ended", one.settled_at.as_deref().map(at)),
    ]);
    screen.facts(&facts);
}

/// `None`: the batch has ended, so its status says all.
fn present_step(batch: &BatchAnswer) -> Option<String> {
    batch.settled_at.is_none().then(|| wording::step(&batch.step, wording::forge(batch.merge_request_url())))
}

fn show_batch(one: &Answer<BatchAnswer>, screen: &Screen) {
    screen.facts(&[
        ("batch", Some(one.batch_id.clone())),
        ("status", Some(one.status.to_string())),
        ("why", wording::reason_of_batch(one)),
        ("repository", Label::of(&one.json).words()),
        ("partition", Some(one.partition.clone())),
        ("step", present_step(one)),
        (wording::forge(one.merge_request_url()).merge_request, one.merge_request_url().map(str::to_owned)),
        ("branch", Some(one.branch.clone())),
        ("started", Some(at(&one.created_at))),
        ("ended", one.settled_at.as_deref().map(at)),
        ("requests", Some(one.member_count.to_string())),
    ]);
    let members = one.members.as_deref().unwrap_or_default();
    if !members.is_empty() {
        screen.say("");
        screen.table(&["ID", "STATUS", "REQUEST", ""], members.iter().map(|member| member_row(member, one, screen)));
    }
}

fn member_row(one: &Member, batch: &BatchAnswer, screen: &Screen) -> Vec<String> {
    let evidence = one.evidence.clone().unwrap_or_default();
    if !screen.is_terminal() {
        let subject = one.subject_id.clone();
        let target = one.target_key.clone();
        return vec![one.operation_id.clone(), one.status.to_string(), one.action.to_string(), subject, target, evidence];
    }
    let repeats_batch = [batch.message.as_deref(), batch.merge_request_url()].contains(&Some(&evidence));
    let note = if repeats_batch || one.status == OperationStatus::Withdrawn { String::new() } else { evidence };
    vec![
        screen.id(&one.operation_id).to_owned(),
        one.status.to_string(),
        wording::what(&one.action, &one.subject_id, &one.target_key),
        note,
    ]
}

/// One part of a path.
pub fn encoded(part: &str) -> String {
    utf8_percent_encode(part, NON_ALPHANUMERIC).to_string()
}
