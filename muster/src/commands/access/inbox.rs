//! `muster inbox`: lists the proposals that wait for a decision.

use api::proposals::ProposalAnswer;
use clap::Args;
use model::state::Action;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::proposals::{approvals, changes, requester};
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
        screen.table(&["ID", "STATUS", "PROPOSAL", "ASKED BY", "APPROVALS", "ASKED"], found.iter().map(|one| row(one, screen)));
        match (screen.is_terminal(), found.is_empty(), inbox.mine) {
            (true, true, true) => screen.say("You have no proposals."),
            (true, true, false) => screen.say("No proposal waits for your decision."),
            (true, false, false) => screen.say("\nRead a proposal and decide: muster approve ID, or muster deny ID"),
            _ => {}
        }
    });
    if !inbox.mine && !screen.is_json() && super::due::is_any_due(client).await {
        screen.progress("Accesses wait for your review. List them: muster review");
    }
    Ok(())
}

fn row(one: &Answer<ProposalAnswer>, screen: &Screen) -> Vec<String> {
    let attributes = describe::attributes(&one.attributes);
    let mut row = vec![screen.id(&one.proposal_id).to_owned(), one.status.to_string()];
    if !screen.is_terminal() {
        row.extend([one.action.to_string(), one.subject_id.clone(), one.target_key.clone(), attributes.unwrap_or_default()]);
    } else if one.action == Action::Change && !one.changes.is_empty() {
        row.push(Label::of(&one.json).after(&changes(one).join("; ")));
    } else {
        let attributes = attributes.map(|words| format!(" ({words})")).unwrap_or_default();
        row.push(Label::of(&one.json).after(&(describe::what(&one.action, &one.subject_id, &one.target_key) + &attributes)));
    }
    row.extend([requester(one).to_owned(), approvals(one), since(&one.created_at)]);
    row
}
