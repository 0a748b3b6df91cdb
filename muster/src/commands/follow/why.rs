//! `muster why`: says what a request, a proposal or a batch waits for, and what happens next.
//!
//! An operator gets the explanation of the action `why`. Each other caller gets the facts that the API tells it.

mod operator;

use api::batches::BatchAnswer;
use api::proposals::ProposalAnswer;
use api::requests::RequestAnswer;
use api::{WhyAbout, WhyAnswer, WhyQuestion};
use clap::Args;
use model::state::{BatchStatus, ProposalStatus};

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::base::ids::{Id, id_or_batch};
use crate::commands::base::proposals::{self, RequestOrProposal};
use crate::commands::base::repository::Served;
use crate::commands::base::{apply, describe, look};
use crate::moment::at;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Why {
    /// Id of a request or a proposal (its beginning or end is enough), or number of a batch
    id: String,
}

pub async fn why(client: &Client, why: Why, screen: &Screen) -> Result<(), Failure> {
    match id_or_batch(client, &why.id).await? {
        Id::Batch(number) => of_batch(client, &number, screen).await,
        Id::RequestOrProposal(id) => of_request(client, &id, screen).await,
    }
}

async fn name_repository(client: &Client, partition: Option<&str>, document: &mut serde_json::Value, screen: &Screen) {
    let label = Served::for_labels(client).await.label(partition);
    label.add_to(document);
    label.tell(screen);
}

async fn of_batch(client: &Client, number: &str, screen: &Screen) -> Result<(), Failure> {
    match ask_as_operator(client, WhyAbout::Batch(number.to_owned())).await {
        Ok(mut answer) => {
            let partition = answer.typed.why.facts.as_ref().and_then(|facts| facts.partition.as_deref());
            name_repository(client, partition, &mut answer.json, screen).await;
            screen.answer(&answer.json, |screen| operator::tell(&answer.why, number, None, screen));
        }
        Err(failure) if failure.kind() == Kind::SignIn => {
            let mut batch = look::batch(client, number).await?;
            name_repository(client, Some(&batch.typed.partition), &mut batch.json, screen).await;
            screen.answer(&batch.json, |screen| tell_batch(&batch, screen));
        }
        Err(failure) => return Err(failure),
    }
    Ok(())
}

async fn of_request(client: &Client, id: &str, screen: &Screen) -> Result<(), Failure> {
    // On AWS, the API may not know the operator who can invoke the function. So its refusal is not final.
    let request = match proposals::find(client, id).await {
        Ok(RequestOrProposal::Proposal(mut proposal)) => {
            name_repository(client, Some(&proposal.typed.partition), &mut proposal.json, screen).await;
            screen.answer(&proposal.json, |screen| tell_proposal(&proposal, screen));
            return Ok(());
        }
        Ok(RequestOrProposal::Request(request)) => Ok(request),
        Err(failure) => Err(failure),
    };
    let id = request.as_ref().map_or(id, |request| &request.operation_id).to_owned();
    match (ask_as_operator(client, WhyAbout::Request(id.clone())).await, request) {
        (Ok(mut answer), request) => {
            let partition = request.as_ref().ok().map(|request| request.partition.as_str());
            name_repository(client, partition, &mut answer.json, screen).await;
            screen.answer(&answer.json, |screen| {
                operator::tell(&answer.why, screen.id(&id), request.as_ref().ok().map(|request| &request.typed), screen)
            });
        }
        (Err(failure), Ok(_)) if failure.kind() == Kind::Unavailable => return Err(failure),
        (Err(_), Ok(mut request)) => {
            name_repository(client, Some(&request.typed.partition), &mut request.json, screen).await;
            screen.answer(&request.json, |screen| tell_request(&request, screen));
        }
        (Err(of_action), Err(of_api)) => return Err(if of_action.kind() == Kind::SignIn { of_api } else { of_action }),
    }
    Ok(())
}

async fn ask_as_operator(client: &Client, about: WhyAbout) -> Result<Answer<WhyAnswer>, Failure> {
    client.read_order(&WhyQuestion { about }).await
}

fn tell_request(request: &RequestAnswer, screen: &Screen) {
    let status = &request.status;
    if let Some(waits) = &request.details.waits {
        screen.state(&format!("{status}: {}{}", describe::waiting_for(waits, &request.partition), describe::outlook(waits)));
        return screen.say(&format!("Follow it: muster watch {}", screen.id(&request.operation_id)));
    }
    let since = at(request.settled_at.as_ref().unwrap_or(&request.updated_at));
    screen.state(&format!("{status} since {since}{}", after_colon(describe::reason(request))));
    tell_effect(request, screen);
    let details = || format!("See its details: muster show {}", screen.id(&request.operation_id));
    screen.say(&describe::next_step(request, screen).unwrap_or_else(details));
}

/// The check that applies a merged request.
fn tell_effect(request: &RequestAnswer, screen: &Screen) {
    if let Some(state) = &request.details.apply {
        screen.say(&format!("Effect: {}", apply::in_words(state)));
        apply::hints(state, &request.partition).iter().for_each(|hint| screen.say(hint));
    }
}

fn tell_proposal(proposal: &ProposalAnswer, screen: &Screen) {
    if proposal.status != ProposalStatus::Open {
        let since = proposal.ended_at.as_deref().map(|end| format!(" since {}", at(end))).unwrap_or_default();
        screen.state(&format!("{}{since}{}", proposal.status, after_colon(proposals::why_ended(proposal))));
        return screen.say("If you still need it, ask again.");
    }
    let owners = proposals::who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers);
    screen.state(&format!("{}: it has {} approvals. {owners}", proposal.status, proposals::approvals(proposal)));
    if proposal.approvers.is_empty() {
        screen.say(&format!("If the rule {} was renamed or removed, only a rule with that name can still approve it.", proposal.rule));
    }
    if proposals::lacks_owners(proposal) {
        return screen.say(&format!("To withdraw it: muster withdraw {}", screen.id(&proposal.proposal_id)));
    }
    if let Some(pause) = proposal.waits.as_ref().and_then(|waits| describe::pause(waits, &proposal.partition)) {
        screen.say(&format!("After the approval it waits longer, because {pause}"));
    }
    let who = if proposal.may_decide { "You can decide" } else { "Ask an owner to run" };
    screen.say(&format!("{who}: muster approve {}", screen.id(&proposal.proposal_id)));
}

fn tell_batch(batch: &BatchAnswer, screen: &Screen) {
    let step = || describe::step(&batch.step, describe::forge(batch.merge_request_url()));
    let reason = match describe::reason_of_batch(batch) {
        None if batch.status == BatchStatus::Running => Some(step()),
        reason => reason,
    };
    screen.state(&format!("{}{}", batch.status, after_colon(reason)));
    if batch.needs_operator() {
        screen.say("An operator must check it.");
    } else {
        screen.say(&format!("See its details: muster show {}", batch.batch_id));
    }
}

fn after_colon(reason: Option<String>) -> String {
    reason.map(|reason| format!(": {reason}")).unwrap_or_default()
}
