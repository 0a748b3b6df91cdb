//! `muster inbox`: lists the proposals that wait for a decision.

use std::collections::BTreeSet;

use api::deploys::ChangedValue;
use api::proposals::ProposalAnswer;
use api::sent_promotions::PartOf;
use clap::Args;
use model::state::{Action, ProposalStatus};

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::proposals::{approvals, requester};
use crate::commands::base::repository::{Label, label_all};
use crate::commands::base::{describe, lists};
use crate::moment::since;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Inbox {
    /// List the proposals that you sent, or that ask for an access for you
    #[arg(long)]
    mine: bool,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 100, value_name = "NUMBER")]
    limit: usize,
}

pub async fn inbox(client: &Client, inbox: &Inbox, screen: &Screen) -> Result<(), Failure> {
    let view = if inbox.mine { "mine" } else { "inbox" };
    let mut found = lists::proposals(client, &[("view", Some(view.to_owned()))], inbox.limit).await?;
    label_all(client, &mut found).await;
    screen.answer(&Answer::array(&found), |screen| {
        screen.table(&["ID", "STATUS", "PROPOSAL", "ASKED BY", "APPROVALS", "ASKED"], rows(&found, screen));
        match (screen.is_terminal(), found.is_empty(), inbox.mine) {
            (true, true, true) => screen.say("You have no proposals."),
            (true, true, false) => screen.say("No proposal waits for your decision."),
            (true, false, false) => screen.say("\nRead a proposal and decide: muster approve ID, or muster deny ID"),
            _ => {}
        }
    });
    if found.len() == inbox.limit && screen.is_terminal() {
        screen.progress(&format!("The list ends after {} proposals. For older ones, add --limit.", inbox.limit));
    }
    if !inbox.mine && !screen.is_json() && super::due::is_any_due(client).await {
        screen.progress("Accesses wait for your review. List them: muster review");
    }
    Ok(())
}

/// On a terminal, the open proposals of a promotion share one row.
fn rows(found: &[Answer<ProposalAnswer>], screen: &Screen) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    let mut shown = BTreeSet::new();
    for one in found {
        match open_promotion(one) {
            Some(promotion) if screen.is_terminal() => {
                if shown.insert(&promotion.id) {
                    rows.push(promotion_row(promotion, one, found, screen));
                }
            }
            _ => rows.push(row(one, screen)),
        }
    }
    rows
}

fn open_promotion(proposal: &ProposalAnswer) -> Option<&PartOf> {
    if proposal.status == ProposalStatus::Open { proposal.promotion.as_ref() } else { None }
}

fn promotion_row(promotion: &PartOf, first: &Answer<ProposalAnswer>, all: &[Answer<ProposalAnswer>], screen: &Screen) -> Vec<String> {
    let mut services = Vec::new();
    for one in all.iter().rev() {
        let Some(part) = open_promotion(one).filter(|part| part.id == promotion.id) else { continue };
        let versions: Vec<String> = one.values.iter().filter(|value| value.old != value.new).map(ChangedValue::arrow).collect();
        services.push(format!("{} {}", part.service, versions.join(" and ")));
    }
    let what = format!("promote {} to {}: {}", promotion.from, promotion.to, services.join(", "));
    let id = screen.id(&promotion.id).to_owned();
    vec![
        id,
        first.status.to_string(),
        Label::of(&first.json).after(&what),
        requester(first).to_owned(),
        approvals(first),
        since(&first.created_at),
    ]
}

fn row(one: &Answer<ProposalAnswer>, screen: &Screen) -> Vec<String> {
    let attributes = describe::attributes(&one.attributes);
    let mut row = vec![screen.id(&one.proposal_id).to_owned(), one.status.to_string()];
    if !screen.is_terminal() {
        row.extend([one.action.to_string(), one.subject_id.clone(), one.target_key.clone(), attributes.unwrap_or_default()]);
    } else if one.action == Action::Change && !one.changes.is_empty() {
        row.push(Label::of(&one.json).after(&one.changes.join("; ")));
    } else {
        let attributes = attributes.map(|words| format!(" ({words})")).unwrap_or_default();
        row.push(Label::of(&one.json).after(&(describe::what(&one.action, &one.subject_id, &one.target_key) + &attributes)));
    }
    row.extend([requester(one).to_owned(), approvals(one), since(&one.created_at)]);
    if !screen.is_terminal() {
        row.extend(one.promotion.as_ref().map(|promotion| promotion.id.clone()));
    }
    row
}
