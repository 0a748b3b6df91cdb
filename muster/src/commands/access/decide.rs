//! `muster approve` and `muster deny`. A decision names the hash of what the owner saw, so it counts for no other content.

use std::collections::BTreeSet;

use api::proposals::{NewDecision, ProposalAnswer};
use api::sent_promotions::{SentPromotion, SentService};
use clap::Args;
use model::state::{OwnerVerdict, ProposalStatus};
use reqwest::Method;
use serde_json::json;

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::ids::id_to_change;
use crate::commands::base::phrases::counted;
use crate::commands::base::promotions;
use crate::commands::base::proposals::{approvals, path, request_id, show, who_must_approve};
use crate::commands::base::repository::{Label, Served};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Decide {
    /// Id of the proposal or the promotion; its last 8 characters are enough
    id: String,
    /// A comment for the requester and the audit
    #[arg(long, short = 'm', value_name = "TEXT")]
    comment: Option<String>,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Decide without a question, but only if it has this hash, which `show` prints
    #[arg(long)]
    hash: Option<String>,
}

pub async fn decide(client: &Client, verdict: OwnerVerdict, decide: Decide, screen: &Screen) -> Result<(), Failure> {
    if let Some(promotion) = promotions::find(client, &decide.id).await? {
        return decide_promotion(client, verdict, decide, &promotion, screen).await;
    }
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

/// One decision counts for each service that the person may decide.
async fn decide_promotion(
    client: &Client,
    verdict: OwnerVerdict,
    decide: Decide,
    promotion: &SentPromotion,
    screen: &Screen,
) -> Result<(), Failure> {
    promotions::show(promotion, screen);
    let Some(hash) = promotion.hash.clone() else {
        return Err(Failure::new(Kind::No, "no service of this promotion waits for your decision"));
    };
    let own: Vec<&SentService> = promotion.services.iter().filter(|service| service.may_decide).collect();
    if !decide.yes && decide.hash.is_none() {
        let names: Vec<&str> = own.iter().map(|service| service.service.as_str()).collect();
        let question = format!("\nDo you {verdict} {} ({})", counted(own.len(), "service"), names.join(", "));
        agreed("this decides the promotion", async || Ok(question)).await?;
    }

    let shown: BTreeSet<&Option<String>> = own.iter().map(|service| &service.proposal_id).collect();
    let path = format!("{}/decisions", promotions::path(&promotion.promotion_id));
    let mut hash = decide.hash.map_or(hash, |hash| hash.to_lowercase());
    let decided = loop {
        let body = json!(NewDecision { verdict: verdict.to_string(), hash, comment: decide.comment.clone() });
        let decided: Answer<SentPromotion> =
            client.read(Call { method: Method::POST, body: Some(&body), ..Call::get(path.clone()) }).await?;

        match decided.hash.clone() {
            Some(of_rest) if decided.is_partly_decided => hash = of_rest,
            _ => break decided,
        }
    };

    let mut services: Vec<&SentService> = decided.services.iter().collect();
    services.retain(|service| shown.contains(&service.proposal_id));
    screen.answer(&decided.json, |screen| {
        screen.say("");
        services.iter().for_each(|service| screen.say(&promotions::state(service, screen)));
        if verdict == OwnerVerdict::Approve {
            screen.say(&format!("Follow the promotion: muster watch {}", screen.id(&decided.promotion_id)));
        }
    });
    let is_refused = |service: &SentService| verdict == OwnerVerdict::Approve && service.operation_id.is_none() && !service.is_underway;
    services.retain(|service| service.may_decide || is_refused(service));
    promotions::none_of("your decision does not count for these services", services.into_iter(), screen)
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
