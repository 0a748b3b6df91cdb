//! Proposals: requests that wait for the approval of owners. Commands that take the id of a request also take that of a proposal.

mod decide;
mod show;

use std::time::Duration;

use clap::Args;
use serde_json::Value;
use shared::decide::order::HELD;
use tokio::time::{Instant, sleep};

use super::look::{cells, encoded, given, names, pages, reason, requester, text};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::screen::Screen;
pub use decide::{Decide, decide};
pub use show::show;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// People take minutes or hours to decide, so later reads are less frequent.
const LOOK_EVERY_MAX: Duration = Duration::from_secs(15);

#[derive(Debug, Args)]
pub struct Inbox {
    /// List the proposals that you sent, or whose subject you are
    #[arg(long)]
    mine: bool,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 100, value_name = "NUMBER")]
    limit: usize,
}

/// What an id names. An approved proposal stands for its request.
pub enum Found {
    Request(Value),
    Proposal(Value),
}

pub async fn inbox(client: &Client, inbox: &Inbox, screen: &Screen) -> Result<(), Failure> {
    let view = if inbox.mine { "mine" } else { "inbox" };
    let found = pages(client, "/proposals", "proposals", &[("view", Some(view.to_owned()))], inbox.limit).await?;
    screen.answer(&Value::Array(found.clone()), |screen| {
        let row = |one: &Value| {
            let more = vec![admit::csv::words(&one["attributes"]), requester(one).unwrap_or_default(), approvals(one)];
            [cells(one, &["proposal_id", "status", "action", "subject_id", "target_key"]), more, cells(one, &["created_at"])].concat()
        };
        let headings = ["PROPOSAL", "STATUS", "ACTION", "SUBJECT", "TARGET", "ATTRIBUTES", "ASKED BY", "APPROVALS", "ASKED"];
        screen.table(&headings, found.iter().map(row));
        match (screen.is_terminal(), found.is_empty(), inbox.mine) {
            (true, true, true) => screen.say("You have no proposals."),
            (true, true, false) => screen.say("No proposal waits for your decision."),
            (true, false, false) => screen.say("\nRead a proposal and decide: muster approve PROPOSAL, or muster deny PROPOSAL"),
            _ => {}
        }
    });
    Ok(())
}

pub fn path(id: &str) -> String {
    format!("/proposals/{}", encoded(id))
}

pub async fn find(client: &Client, id: &str) -> Result<Found, Failure> {
    let request = async |id: &str| client.call(Call::get(format!("/requests/{}", encoded(id)))).await.map(Found::Request);
    let proposal = match request(id).await {
        Ok(found) => return Ok(found),
        Err(failure) => instead_of_request(client, id, failure).await?,
    };
    match given(&proposal["operation_id"]) {
        Some(id) => request(&id).await,
        None => Ok(Found::Proposal(proposal)),
    }
}

/// The proposal with this id, if `failure` says that no request has it. An older server has no proposals, and `failure` then stays.
pub async fn instead_of_request(client: &Client, id: &str, failure: Failure) -> Result<Value, Failure> {
    if failure.kind() != Kind::NotFound {
        return Err(failure);
    }
    client.call(Call::get(path(id))).await.map_err(|other| if other.kind() == Kind::Unavailable { other } else { failure })
}

/// Waits until the proposal has ended, and returns it.
pub async fn wait(client: &Client, id: &str, until: Option<Instant>, screen: &Screen) -> Result<Value, Failure> {
    let (mut shown, mut pause) = (String::new(), LOOK_EVERY);
    loop {
        let proposal = super::outage::read_again(client, id, until, screen, || client.call(Call::get(path(id)))).await?;
        if proposal["status"] != "OPEN" {
            return Ok(proposal);
        }
        let now = format!("Proposal {id} has {} approvals. {}", approvals(&proposal), who_must_approve(&proposal));
        if now != shown {
            screen.progress(&now);
            (shown, pause) = (now, LOOK_EVERY);
        }
        if until.is_some_and(|until| Instant::now() + pause > until) {
            let message = format!("the proposal is still OPEN, and the owners can still approve it. Watch it again: muster watch {id}");
            return Err(Failure::new(Kind::TimeOver, message).with(proposal));
        }
        sleep(pause).await;
        pause = (pause + LOOK_EVERY / 4).min(LOOK_EVERY_MAX);
    }
}

/// The id of the request that an ended proposal became. The error says why it became none.
pub fn request_id(proposal: &Value) -> Result<String, Failure> {
    given(&proposal["operation_id"]).ok_or_else(|| {
        let denial = proposal["decisions"].as_array().into_iter().flatten().find(|one| one["verdict"] == "deny");
        let why = match denial {
            Some(denial) => Some(show::decision(denial)),
            None => reason(proposal),
        };
        let message = format!("the proposal is {}{}", text(&proposal["status"]), why.map(|why| format!(": {why}")).unwrap_or_default());
        let kind = if proposal["code"] == HELD { Kind::Held } else { Kind::No };
        Failure::new(kind, message).with(proposal.clone())
    })
}

/// A sentence about a proposal, or about the answer that opened it.
pub fn who_must_approve(proposal: &Value) -> String {
    let approvers = names(&proposal["approvers"]).unwrap_or_default();
    let deadline = text(&proposal["deadline"]).chars().take(16).collect::<String>().replace('T', " ");
    format!("{} of these owners must approve before {deadline} UTC: {approvers}", proposal["needed"])
}

fn approvals(proposal: &Value) -> String {
    format!("{} of {}", proposal["given"], proposal["needed"])
}
