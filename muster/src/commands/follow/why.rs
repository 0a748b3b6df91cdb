//! `muster why`: says what a request, a proposal or a batch waits for, and what happens next.
//!
//! An operator gets the explanation of the action `why`. Each other caller gets the facts that the API tells it.

use api::batches::BatchAnswer;
use api::proposals::ProposalAnswer;
use api::requests::RequestAnswer;
use api::{PendingEffect, WhyAbout, WhyAnswer, WhyQuestion};
use clap::Args;
use model::ids::OperationId;
use model::state::ProposalStatus;
use shared::outbox::kind;

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::base::ids::{Id, id_or_batch};
use crate::commands::base::promotions;
use crate::commands::base::proposals::{self, RequestOrProposal};
use crate::commands::base::repository::Served;
use crate::commands::base::{apply, describe, look};
use crate::moment::{at, plain_times, seconds_until};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Why {
    /// Id of a request or a proposal (its beginning or end is enough), or number of a batch
    id: String,
}

pub async fn why(client: &Client, why: Why, screen: &Screen) -> Result<(), Failure> {
    if let Some(promotion) = promotions::find(client, &why.id).await? {
        screen.answer(&promotion.json, |screen| promotions::show(&promotion, screen));
        return Ok(());
    }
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
            screen.answer(&answer.json, |screen| tell_operator(&answer.why, None, screen));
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
    match (ask_as_operator(client, WhyAbout::Request(id)).await, request) {
        (Ok(mut answer), request) => {
            let partition = request.as_ref().ok().map(|request| request.partition.as_str());
            name_repository(client, partition, &mut answer.json, screen).await;
            screen.answer(&answer.json, |screen| tell_operator(&answer.why, request.as_ref().ok().map(|request| &request.typed), screen));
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

/// `request` is `None` for a batch, and if the API does not know the operator.
fn tell_operator(why: &api::Why, request: Option<&RequestAnswer>, screen: &Screen) {
    // A pause, a freeze or another batch can be older than the request that waits for it.
    let since = why.since.as_deref().map(|since| request.map_or(since, |request| since.max(&request.created_at)));
    let since = since.map(|since| format!(" since {}", at(since))).unwrap_or_default();
    let outlook = request.and_then(|request| request.details.waits.as_ref()).map(describe::outlook).unwrap_or_default();
    screen.state(&format!("{}{since}: {}{outlook}", why.status, plain(&why.reason, screen)));

    if let Some(changes) = describe::joined(&why.changes, "; ") {
        screen.say(&format!("It changes {changes}"));
    }
    if let Some(request) = request {
        tell_effect(request, screen);
    }
    if let Some(job) = request.and_then(|request| request.details.failed_job.as_ref()) {
        screen.say(&format!("Failed job: {}", job.title()));
        job.lines.iter().for_each(|line| screen.say(&format!("  | {line}")));
    }
    if why.code != "ended" {
        screen.say(&format!("Next: {}", plain(&why.next, screen)));
    }
    why.pending.iter().for_each(|effect| screen.say(&still_to_do(effect)));
}

/// A sentence of the server, with the ids and the times that the user knows.
fn plain(sentence: &str, screen: &Screen) -> String {
    let words: Vec<&str> = sentence.split(' ').map(|word| if OperationId::parse(word).is_ok() { screen.id(word) } else { word }).collect();
    plain_times(&words.join(" "))
}

fn still_to_do(effect: &PendingEffect) -> String {
    let what = match effect.kind.as_str() {
        kind::OPEN_MERGE_REQUEST => "open the batch on the forge".to_owned(),
        kind::ARM_MERGE => "let the forge merge the batch".to_owned(),
        kind::DISARM_MERGE => "stop the forge from merging the batch".to_owned(),
        kind::WITHDRAW_MERGE_REQUEST => "close the batch on the forge".to_owned(),
        kind::DELETE_BRANCH => "delete the branch of the batch".to_owned(),
        kind::START_ROUND => "start the next round".to_owned(),
        other => other.replace('_', " "),
    };
    let error = effect.last_error.as_ref().map(|error| format!(" Attempt {} failed: {error}", effect.attempts)).unwrap_or_default();
    match &effect.given_up_at {
        Some(time) => format!("At {}, Muster gave up trying to {what}.{error}", at(time)),
        None if seconds_until(&effect.due_at).is_some_and(|seconds| seconds > 0) => {
            format!("Muster will {what} at {}.{error}", at(&effect.due_at))
        }
        None => format!("Muster will {what} as soon as it can.{error}"),
    }
}

fn tell_request(request: &RequestAnswer, screen: &Screen) {
    let status = &request.status;
    if let Some(waits) = &request.details.waits {
        screen.state(&format!("{status}: {}{}", describe::waiting_for(waits), describe::outlook(waits)));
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
    if let Some(warning) = proposal.waits.as_ref().and_then(|waits| waits.warning.as_ref()) {
        screen.say(&format!("Note: {}", plain_times(warning)));
    }
    let who = if proposal.may_decide { "You can decide" } else { "Ask an owner to run" };
    screen.say(&format!("{who}: muster approve {}", screen.id(&proposal.proposal_id)));
}

fn tell_batch(batch: &BatchAnswer, screen: &Screen) {
    let reason = batch.why_in_words().or_else(|| batch.present_step());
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
