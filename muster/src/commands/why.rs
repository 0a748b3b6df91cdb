//! `muster why`: says what a request, a proposal or a batch waits for, and what happens next.
//!
//! An operator gets the explanation of the action `why`. Each other caller gets the facts that the API tells it.

use clap::Args;
use shared::answers::batches::BatchAnswer;
use shared::answers::proposals::ProposalAnswer;
use shared::answers::requests::RequestAnswer;
use shared::answers::{PendingEffect, Waits, WhyAbout, WhyAnswer, WhyQuestion};
use shared::forge_words::ForgeWords;
use shared::ids::OperationId;
use shared::outbox::kind;
use shared::state::{BatchStatus, ProposalStatus};

use super::ids::{Id, id_or_batch};
use super::proposals::{self, Found};
use super::{look, options, wording};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::moment::{at, plain_times};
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

async fn of_batch(client: &Client, number: &str, screen: &Screen) -> Result<(), Failure> {
    match ask_as_operator(client, WhyAbout::Batch(number.to_owned())).await {
        Ok(answer) => screen.answer(&answer.json, |screen| tell_operator(&answer, None, screen)),
        Err(failure) if failure.kind() == Kind::SignIn => {
            let batch = look::batch(client, number).await?;
            screen.answer(&batch.json, |screen| tell_batch(&batch, screen));
        }
        Err(failure) => return Err(failure),
    }
    Ok(())
}

async fn of_request(client: &Client, id: &str, screen: &Screen) -> Result<(), Failure> {
    // On AWS, the API may not know the operator who can invoke the function. So its refusal is not final.
    let request = match proposals::find(client, id).await {
        Ok(Found::Proposal(proposal)) => {
            screen.answer(&proposal.json, |screen| tell_proposal(&proposal, screen));
            return Ok(());
        }
        Ok(Found::Request(request)) => Ok(request),
        Err(failure) => Err(failure),
    };
    let id = request.as_ref().map_or(id, |request| &request.operation_id).to_owned();
    match (ask_as_operator(client, WhyAbout::Request(id)).await, request) {
        (Ok(answer), request) => {
            let waits = request.ok().and_then(|request| request.typed.details.waits);
            screen.answer(&answer.json, |screen| tell_operator(&answer, waits.as_ref(), screen));
        }
        (Err(failure), Ok(_)) if failure.kind() == Kind::Unavailable => return Err(failure),
        (Err(_), Ok(request)) => screen.answer(&request.json, |screen| tell_request(&request, screen)),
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
        screen.state(&format!("{status}: {}{}", wording::waiting_for(waits, &request.partition), wording::outlook(waits)));
        return screen.say(&format!("Follow it: muster watch {}", screen.id(&request.operation_id)));
    }
    let since = at(request.settled_at.as_ref().unwrap_or(&request.updated_at));
    screen.state(&format!("{status} since {since}{}", after_colon(wording::reason(request))));
    let details = || format!("See its details: muster show {}", screen.id(&request.operation_id));
    screen.say(&wording::next_step(request, screen).unwrap_or_else(details));
}

fn tell_proposal(proposal: &ProposalAnswer, screen: &Screen) {
    if proposal.status != ProposalStatus::Open {
        let since = proposal.ended_at.as_deref().map(|end| format!(" since {}", at(end))).unwrap_or_default();
        screen.state(&format!("{}{since}{}", proposal.status, after_colon(proposals::why_ended(proposal))));
        return screen.say("If you still need it, ask again.");
    }
    let owners = proposals::who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers);
    screen.state(&format!("{}: it has {} approvals. {owners}", proposal.status, proposals::approvals(proposal)));
    if let Some(pause) = proposal.waits.as_ref().and_then(|waits| wording::pause(waits, &proposal.partition)) {
        screen.say(&format!("After the approval it waits longer, because {pause}"));
    }
    let who = if proposal.may_decide { "You can decide" } else { "Ask an owner to run" };
    screen.say(&format!("{who}: muster approve {}", screen.id(&proposal.proposal_id)));
}

fn tell_batch(batch: &BatchAnswer, screen: &Screen) {
    let step = || wording::step(&batch.step, wording::forge(batch.merge_request_url()));
    let reason = match wording::reason_of_batch(batch) {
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

fn tell_operator(WhyAnswer { why }: &WhyAnswer, waits: Option<&Waits>, screen: &Screen) {
    let since = why.since.as_deref().map(|since| format!(" since {}", at(since))).unwrap_or_default();
    let outlook = waits.map(wording::outlook).unwrap_or_default();
    screen.state(&format!("{}{since}: {}{outlook}", why.status, plain(&with_step_in_words(&why.reason), screen)));
    if let Some(changes) = wording::joined(&why.changes, "; ") {
        screen.say(&format!("It changes {changes}"));
    }
    if why.code != "ended" {
        screen.say(&format!("Next: {}", plain(&why.next, screen)));
    }
    why.pending.iter().for_each(|effect| screen.say(&still_to_do(effect)));
}

/// A sentence of the action `why`, with the ids, the times and the commands that the user knows.
fn plain(sentence: &str, screen: &Screen) -> String {
    let words: Vec<&str> = sentence.split(' ').map(|word| if OperationId::parse(word).is_ok() { screen.id(word) } else { word }).collect();
    options::of_edits(&options::replaced(&plain_times(&words.join(" ")), options::OF_WHY))
}

/// The server writes `batch 7 is in step armed of merge request !1`.
fn with_step_in_words(reason: &str) -> String {
    let Some((before, rest)) = reason.split_once(" is in step ") else { return reason.to_owned() };
    let Some((step, after)) = rest.split_once(" of ") else { return reason.to_owned() };
    format!("{before} is under way, and {}: {after}", wording::step(step, ForgeWords::of_url(after)))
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
        None => format!("Muster will {what} at {}.{error}", at(&effect.due_at)),
    }
}

fn after_colon(reason: Option<String>) -> String {
    reason.map(|reason| format!(": {reason}")).unwrap_or_default()
}
