//! Proposals: requests that wait for the approval of owners. Commands that take the id of a request also take that of a proposal.

mod show;

use api::pace::Awaited;
use api::proposals::ProposalAnswer;
use api::requests::RequestAnswer;
use model::decide::values::order::HELD;
use model::rules::{are_enough, group_name};
use model::state::{OwnerVerdict, ProposalStatus};
use tokio::time::{Instant, sleep};

use super::look;
use super::pace::Pace;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::moment::at;
use crate::screen::Screen;
pub use show::show;

const WITHOUT_OWNERS: &str = "Withdraw it, or add an owner to the approvers of its rule.";

/// What an id names. An approved proposal stands for its request.
pub enum RequestOrProposal {
    Request(Box<Answer<RequestAnswer>>),
    Proposal(Box<Answer<ProposalAnswer>>),
}

pub fn path(id: &str) -> String {
    format!("/proposals/{}", look::encoded(id))
}

pub async fn find(client: &Client, id: &str) -> Result<RequestOrProposal, Failure> {
    let proposal = match look::request(client, id).await {
        Ok(request) => return Ok(RequestOrProposal::Request(Box::new(request))),
        Err(failure) => instead_of_request(client, id, failure).await?,
    };
    match &proposal.operation_id {
        Some(id) => Ok(RequestOrProposal::Request(Box::new(look::request(client, id).await?))),
        None => Ok(RequestOrProposal::Proposal(Box::new(proposal))),
    }
}

/// The proposal with this id, if `failure` says that no request has it.
pub async fn instead_of_request(client: &Client, id: &str, failure: Failure) -> Result<Answer<ProposalAnswer>, Failure> {
    if failure.kind() != Kind::NotFound {
        return Err(failure);
    }
    client.read(Call::get(path(id))).await.map_err(|other| if other.kind() == Kind::Unavailable { other } else { failure })
}

/// Waits until the proposal has ended, and returns it.
pub async fn wait(client: &Client, id: &str, until: Option<Instant>, screen: &Screen) -> Result<Answer<ProposalAnswer>, Failure> {
    let mut shown = String::new();
    let mut pace = Pace::until(until);
    loop {
        let read = || client.read::<ProposalAnswer>(Call::get(path(id)));
        let proposal = super::outage::read_again(client, id, until, screen, read).await?;
        if proposal.status != ProposalStatus::Open {
            return Ok(proposal);
        }
        let id = screen.id(id);
        let owners = who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers);
        let now = format!("Proposal {id} has {} approvals. {owners}", approvals(&proposal));
        if now != shown {
            screen.progress(&now);
            shown = now;
            pace = Pace::until(until);
        }
        let Some(pause) = pace.pause(Awaited::People) else {
            let outlook = if lacks_owners(&proposal) { "but too few owners can approve it" } else { "and the owners can still approve it" };
            let message = format!("the proposal is still OPEN, {outlook}. Watch it again: muster watch {id}");
            return Err(Failure::new(Kind::TimeOver, message).with(proposal.json));
        };
        sleep(pause).await;
    }
}

/// The id of the request that an ended proposal became. The error says why it became none.
pub fn request_id(proposal: &Answer<ProposalAnswer>) -> Result<String, Failure> {
    proposal.operation_id.clone().ok_or_else(|| {
        let why = why_ended(proposal).map(|why| format!(": {why}")).unwrap_or_default();
        let kind = if proposal.code.as_deref() == Some(HELD) { Kind::Held } else { Kind::No };
        Failure::new(kind, format!("the proposal is {}{why}", proposal.status)).with(proposal.json.clone())
    })
}

/// The denial, or the reason for which Muster has ended the proposal.
pub fn why_ended(proposal: &ProposalAnswer) -> Option<String> {
    let denial = proposal.decisions.iter().find(|one| one.verdict == OwnerVerdict::Deny);
    denial.map(show::decision).or_else(|| reason(proposal))
}

/// A link of names or a change of the rule can leave an open proposal with fewer owners than it needs.
pub fn lacks_owners(proposal: &ProposalAnswer) -> bool {
    proposal.status == ProposalStatus::Open && !are_enough(&proposal.approvers, proposal.needed)
}

pub fn who_must_approve(needed: u8, deadline: &str, approvers: &[String]) -> String {
    match approvers {
        [] => format!("No owner can approve it. {WITHOUT_OWNERS}"),
        _ if !are_enough(approvers, needed) => {
            format!("It needs {needed} approvals, but only {} can approve it. {WITHOUT_OWNERS}", approvers.join(", "))
        }
        [owner] => {
            let who = match group_name(owner) {
                Some(group) if needed > 1 => format!("{needed} members of {group}"),
                Some(group) => format!("A member of {group}"),
                None => owner.clone(),
            };
            format!("{who} must approve it before {}.", at(deadline))
        }
        _ => format!("{needed} of these owners must approve before {}: {}", at(deadline), approvers.join(", ")),
    }
}

pub fn approvals(proposal: &ProposalAnswer) -> String {
    format!("{} of {}", proposal.given, proposal.needed)
}

fn reason(proposal: &ProposalAnswer) -> Option<String> {
    proposal.why_in_words().as_deref().map(crate::moment::plain_times)
}

/// The person who sent it, or else its caller.
pub fn requester(proposal: &ProposalAnswer) -> &str {
    proposal.requester.as_ref().unwrap_or(&proposal.requested_by)
}
