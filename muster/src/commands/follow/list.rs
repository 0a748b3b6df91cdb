//! `muster list`: lists requests.

use api::requests::RequestAnswer;
use clap::Args;
use model::state::OperationStatus;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::repository::{Label, label_all};
use crate::commands::base::{describe, lists, options};
use crate::moment::since;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct List {
    /// Only requests for this person, or changes of this FILE:KEY
    #[arg(long, visible_alias = "person")]
    subject: Option<String>,
    /// Only requests for this target
    #[arg(long)]
    target: Option<String>,
    /// Only requests in this state: WAITING, IN_BATCH, MERGED, REJECTED, FAILED, WITHDRAWN or CLOSED
    #[arg(long)]
    status: Option<String>,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 20, value_name = "NUMBER")]
    limit: usize,
}

pub async fn list(client: &Client, list: List, screen: &Screen) -> Result<(), Failure> {
    let status = list.status.map(|status| options::state(status, OperationStatus::ALL));
    let filters = [("subject", list.subject), ("target", list.target), ("status", status)];
    let mut found = lists::requests(client, &filters, list.limit).await.map_err(|failure| options::named(&failure, options::OF_LIST))?;
    label_all(client, &mut found).await;
    screen.answer(&Answer::array(&found), |screen| {
        if !screen.is_terminal() {
            let row = |one: &Answer<RequestAnswer>| {
                let subject = one.subject_id.clone();
                let target = one.target_key.clone();
                let mut cells =
                    vec![one.operation_id.clone(), one.status.to_string(), one.action.to_string(), subject, target, since(&one.created_at)];
                cells.extend(Label::of(&one.json).repository);
                cells
            };
            return screen.table(&[], found.iter().map(row));
        }
        let row = |one: &Answer<RequestAnswer>| {
            let status = if one.superseded_by.is_some() { format!("{} (superseded)", one.status) } else { one.status.to_string() };
            let what = Label::of(&one.json).after(&describe::what_with_value(one));
            [screen.id(&one.operation_id).to_owned(), status, what, since(&one.created_at)]
        };
        screen.table(&["ID", "STATUS", "REQUEST", "ASKED"], found.iter().map(row));
        if found.is_empty() {
            screen.say("No requests found. Unless you are an operator, you see only your own requests.");
        }
    });
    Ok(())
}
