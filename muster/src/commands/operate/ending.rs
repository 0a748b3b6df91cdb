//! Ends a batch after a confirmation.

use api::ops::batches::BatchAnswer;
use api::ops::orders;
use clap::Args;
use model::state::BatchStatus;
use serde::Deserialize;

use crate::client::{Call, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::look::encoded;
use crate::commands::base::orders::Signed;
use crate::commands::base::send::{Done, order};
use crate::commands::base::words::{counted, result};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Ending {
    /// Number of the batch
    #[arg(value_name = "BATCH")]
    pub batch_id: String,
    #[command(flatten)]
    pub signed: Signed,
    /// Confirm that the batch's change is not on the target branch; also ends a batch on which forge and Git disagree
    #[arg(long)]
    pub confirm_not_merged: bool,
    /// Do not ask for confirmation
    #[arg(long, short)]
    pub yes: bool,
}

/// `abort` and `requeue`.
pub async fn end(client: &Client, action: &str, ending: Ending, screen: &Screen) -> Done {
    let Ending { batch_id: id, signed, confirm_not_merged, yes } = ending;
    let aborts = action == "abort";
    let question = if aborts { "Reject all requests, and end" } else { "Let all requests wait again, and end" };
    confirm(client, &id, question, yes || signed.dry_run).await?;
    let answered = if aborts {
        order(client, &orders::Abort { batch_id: id.clone(), confirm_not_merged }, &signed).await?
    } else {
        order(client, &orders::Requeue { batch_id: id.clone(), confirm_not_merged }, &signed).await?
    };
    answered.print(screen, |answer, screen| screen.say(&ended(answer, &id, aborts)));
    Ok(())
}

fn ended(answer: &BatchAnswer, id: &str, aborts: bool) -> String {
    let done = match answer.after.as_ref().and_then(|after| BatchStatus::from_name(&after.status)) {
        Some(BatchStatus::Failed) if aborts => {
            format!("Ended batch {id}, and rejected its requests. `muster reopen {id}` lets them wait again.")
        }
        Some(BatchStatus::Failed) => format!("Ended batch {id}. Its requests wait for the next round."),
        Some(BatchStatus::Succeeded) => {
            format!("Batch {id} was merged before Muster could stop it. `muster show {id}` shows its requests.")
        }
        _ => format!("Muster has begun to end batch {id}. `muster why {id}` says what it still waits for."),
    };
    let (would, already) = if aborts { ("reject its requests", "aborted") } else { ("let its requests wait again", "requeued") };
    result(answer.outcome, done, format!("end batch {id}, and {would}."), format!("Batch {id} is already {already}."))
}

/// The members of `GET /batches/{id}` that a confirmation shows.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Summary {
    status: String,
    member_count: usize,
    merge_request: Option<Address>,
}

#[derive(Deserialize)]
struct Address {
    url: Option<String>,
}

/// Shows the batch that would end, and waits for a yes.
pub async fn confirm(client: &Client, batch_id: &str, question: &str, is_sure: bool) -> Done {
    if is_sure {
        return Ok(());
    }
    agreed(&format!("this ends batch {batch_id}"), async || {
        let batch = Summary::deserialize(client.call(Call::get(format!("/batches/{}", encoded(batch_id)))).await?).unwrap_or_default();
        let url = batch.merge_request.and_then(|address| address.url).unwrap_or_else(|| "not yet open on the forge".to_owned());
        Ok(format!("{question} batch {batch_id} ({}, {}, {url})", batch.status, counted(batch.member_count, "request")))
    })
    .await
}
