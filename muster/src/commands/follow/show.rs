//! `muster show`: shows a request, a proposal, a promotion or a batch.

use api::batches::{BatchAnswer, Member};
use api::requests::RequestAnswer;
use clap::Args;
use shared::read::values::LISTED_MAX;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::access_list::with_afterwards;
use crate::commands::base::apply;
use crate::commands::base::describe::{self, joined};
use crate::commands::base::ids::{Id, id_or_batch};
use crate::commands::base::look::{asked_for, batch, merge_commit};
use crate::commands::base::promotions;
use crate::commands::base::proposals::{self, RequestOrProposal};
use crate::commands::base::repository::{Label, Served};
use crate::moment::at;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Show {
    /// Id of a request or a proposal (its beginning or end is enough), id of a promotion, or number of a batch
    id: String,
}

pub async fn show(client: &Client, show: &Show, screen: &Screen) -> Result<(), Failure> {
    if let Some(promotion) = promotions::find(client, &show.id).await? {
        screen.answer(&promotion.json, |screen| promotions::show(&promotion, screen));
        return Ok(());
    }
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

fn show_request(one: &Answer<RequestAnswer>, commit: Option<String>, screen: &Screen) {
    let details = &one.details;
    let changes = details.changes.as_deref().unwrap_or_default();
    let mut facts = vec![
        ("request", Some(one.operation_id.clone())),
        ("status", Some(one.status.to_string())),
        ("effect", details.apply.as_ref().map(apply::in_words)),
        ("why", describe::reason(one)),
        ("failed job", details.failed_job.as_ref().map(|job| [&[job.title()][..], &job.lines].concat().join("; "))),
        ("superseded by", one.superseded_by.clone()),
        ("waits", details.waits.as_ref().map(|waits| describe::waiting_for(waits) + &describe::outlook(waits))),
        ("next", describe::next_step(one, screen)),
    ];
    facts.extend(asked_for(&one.action, &one.subject_id, &one.target_key, changes));
    facts.extend([
        ("sequence", one.sequence.map(|sequence| sequence.to_string())),
        ("attributes", details.attributes.as_ref().and_then(describe::attributes)),
    ]);
    let has_all_values = (1..LISTED_MAX).contains(&one.values.len()) && one.values.iter().all(|value| value.new.is_some());
    if !has_all_values || !screen.is_terminal() {
        facts.push(("changes", joined(changes, "; ")));
    }
    facts.extend(one.values.iter().filter(|value| value.new.is_some()).map(|value| ("value", Some(describe::changed_value(value)))));
    facts.extend([
        ("kept a later value", joined(&details.skipped, "; ")),
        ("access", one.binding.as_ref().map(|access| access.status.to_string())),
        ("expires", one.expires_at.as_deref().map(|end| with_afterwards(at(end), &details.afterwards))),
        ("asked by", Some(one.origin.requester.as_ref().unwrap_or(&one.requested_by).clone())),
        ("reason", one.origin.reason.clone()),
        ("rule", one.origin.rule.clone().map(|rule| if one.origin.break_glass { format!("{rule} (break-glass)") } else { rule })),
        ("approved by", joined(&one.origin.approvers, ", ")),
        ("proposal", one.origin.proposal_id.clone()),
        ("approval", one.approval_ref.clone()),
        ("repository", Label::of(&one.json).words()),
        ("partition", Some(one.partition.clone())),
        ("batch", one.batch_id.clone()),
        (describe::forge(one.merge_request_url()).merge_request, one.merge_request_url().map(str::to_owned)),
        ("merge commit", commit),
        ("asked", Some(at(&one.created_at))),
        ("ended", one.settled_at.as_deref().map(at)),
    ]);
    screen.facts(&facts);
}

fn show_batch(one: &Answer<BatchAnswer>, screen: &Screen) {
    screen.facts(&[
        ("batch", Some(one.batch_id.clone())),
        ("status", Some(one.status.to_string())),
        ("why", one.why_in_words()),
        ("repository", Label::of(&one.json).words()),
        ("partition", Some(one.partition.clone())),
        ("step", one.present_step()),
        (describe::forge(one.merge_request_url()).merge_request, one.merge_request_url().map(str::to_owned)),
        ("branch", Some(one.branch.clone())),
        ("started", Some(at(&one.created_at))),
        ("ended", one.settled_at.as_deref().map(at)),
        ("requests", Some(one.member_count.to_string())),
    ]);
    let members = one.members.as_deref().unwrap_or_default();
    if !members.is_empty() {
        screen.say("");
        screen.table(&["ID", "STATUS", "REQUEST", ""], members.iter().map(|member| member_row(member, screen)));
    }
}

fn member_row(one: &Member, screen: &Screen) -> Vec<String> {
    let evidence = one.evidence.clone().unwrap_or_default();
    if !screen.is_terminal() {
        let subject = one.subject_id.clone();
        let target = one.target_key.clone();
        return vec![one.operation_id.clone(), one.status.to_string(), one.action.to_string(), subject, target, evidence];
    }
    let note = if one.has_own_evidence { evidence } else { String::new() };
    vec![
        screen.id(&one.operation_id).to_owned(),
        one.status.to_string(),
        describe::what(&one.action, &one.subject_id, &one.target_key),
        note,
    ]
}
