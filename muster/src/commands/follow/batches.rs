//! `muster batches`: lists batches.

use api::batches::BatchAnswer;
use clap::Args;
use model::state::BatchStatus;

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::repository::{Label, label_all};
use crate::commands::base::{lists, options};
use crate::moment::since;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Batches {
    /// Only batches in this state: RUNNING, BLOCKED, SUCCEEDED or FAILED
    #[arg(long)]
    status: Option<String>,
    /// Only batches of this partition
    #[arg(long)]
    partition: Option<String>,
    /// Show at most this number
    #[arg(long, short = 'n', default_value_t = 20, value_name = "NUMBER")]
    limit: usize,
}

pub async fn batches(client: &Client, batches: Batches, screen: &Screen) -> Result<(), Failure> {
    let status = batches.status.map(|status| options::state(status, BatchStatus::ALL));
    let filters = [("status", status), ("partition", batches.partition)];
    let mut found = lists::batches(client, &filters, batches.limit).await.map_err(|failure| options::named(&failure, options::OF_LIST))?;
    label_all(client, &mut found).await;
    screen.answer(&Answer::array(&found), |screen| {
        let row = |one: &Answer<BatchAnswer>| {
            let step = if screen.is_terminal() { one.present_step().unwrap_or_default() } else { one.step.to_string() };
            let url = one.merge_request_url().unwrap_or_default().to_owned();
            [
                one.batch_id.clone(),
                one.status.to_string(),
                if screen.is_terminal() { Label::of(&one.json).after(&one.partition) } else { one.partition.clone() },
                one.member_count.to_string(),
                step,
                since(&one.created_at),
                url,
            ]
        };
        screen.table(&["BATCH", "STATUS", "PARTITION", "REQUESTS", "STEP", "STARTED", "MERGE REQUEST"], found.iter().map(row));
        if found.is_empty() && screen.is_terminal() {
            screen.say("No batches found.");
        }
    });
    Ok(())
}
