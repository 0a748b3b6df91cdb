//! `muster approve` and `muster deny`. A decision names the hash of what the owner saw, so it counts for no other content.

use api::proposals::{NewDecision, ProposalAnswer};
use clap::Args;
use model::state::{OwnerVerdict, ProposalStatus};
use reqwest::Method;
use serde_json::json;

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::ids::id_to_change;
use crate::commands::base::proposals::{approvals, path, request_id, show, who_must_approve};
use crate::commands::base::repository::{Label, Served};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Decide {
    /// Id of the proposal; its last 8 characters are enough
    id: String,
    /// A comment for the requester and the audit
    #[arg(long, short = 'm', value_name = "TEXT")]
    comment: Option<String>,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Decide without a question, but only if the proposal has this hash, which `show` prints
    #[arg(long)]
    hash: Option<String>,
}

pub async fn decide(client: &Client, verdict: OwnerVerdict, decide: Decide, screen: &Screen) -> Result<(), Failure> {
    let id = &id_to_change(client, &decide.id).await?;
    let mut proposal: Answer<ProposalAnswer> = client.read(Call::get(path(id))).await?;
    Served::for_labels(client).await.add_label(&mut proposal.json);
    show(&proposal, screen);
    if !decide.yes && decide.hash.is_none() {
        check_may_decide(&proposal)?;
        agreed("this decides the proposal", async || Ok(format!("\nDo you {verdict} this proposal"))).await?;
    }
    let hash = decide.hash.map_or(proposal.typed.hash, |hash| hash.to_lowercase());
    let body = json!(NewDecision { verdict: verdict.to_string(), hash, comment: decide.comment });
    let mut decided: Answer<ProposalAnswer> =
        client.read(Call { method: Method::POST, body: Some(&body), ..Call::get(format!("{}/decisions", path(id))) }).await?;
    Label::of(&proposal.json).add_to(&mut decided.json);
    let id = screen.id(id);
    let result = match decided.status.known() {
        Some(ProposalStatus::Open) => format!("Your approval counts. Proposal {id} has {} approvals.", approvals(&decided)),
        Some(ProposalStatus::Denied) => format!("Proposal {id} is DENIED."),
        _ => format!("Proposal {id} is APPROVED.\nFollow its request: muster watch {}", screen.id(&request_id(&decided)?)),
    };
    screen.answer(&decided.json, |screen| screen.say(&format!("\n{result}")));
    Ok(())
}

/// Saves a person a question whose answer the server would refuse.
fn check_may_decide(proposal: &ProposalAnswer) -> Result<(), Failure> {
    let failure = if proposal.status != ProposalStatus::Open {
        Failure::new(Kind::No, format!("the proposal is already {}", proposal.status))
    } else if proposal.approvers.is_empty() {
        let owners = who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers);
        Failure::new(Kind::SignIn, format!("you cannot decide this proposal. {owners}"))
    } else if !proposal.may_decide {
        let approvers = proposal.approvers.join(", ");
        let rule = "Each of them decides once, and never on a request by or for themselves";
        Failure::new(Kind::SignIn, format!("you cannot decide this proposal. Its approvers are {approvers}. {rule}"))
    } else {
        return Ok(());
    };
    Err(failure)
}
