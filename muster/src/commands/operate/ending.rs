//! Ends a batch after a confirmation.

use api::ops::batches::BatchAnswer;
use api::ops::orders::Order;
use clap::Args;
use model::state::BatchStatus;
use serde::Deserialize;

use crate::client::{Call, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::look::encoded;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::{counted, result};
use crate::commands::base::send_order::{Done, order};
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

/// What a command does with the requests of the batch, in the words of its sentences.
pub struct Fate {
    /// The start of the question before the order.
    pub question: &'static str,
    /// The sentence for a batch that has ended.
    pub done: String,
    /// For a dry run: what the command would do.
    pub would: &'static str,
    /// What the batch is after an earlier order.
    pub already: &'static str,
}

/// Asks for a confirmation, sends the order, and says how the batch has ended.
pub async fn end(client: &Client, ending: &Ending, wish: &impl Order<Answer = BatchAnswer>, fate: &Fate, screen: &Screen) -> Done {
    let Ending { batch_id, signed, yes, .. } = ending;
    confirm(client, batch_id, fate.question, *yes || signed.dry_run).await?;

    let answered = order(client, wish, signed).await?;
    answered.print(screen, |answer, screen| screen.say(&ended(answer, batch_id, fate)));
    Ok(())
}

fn ended(answer: &BatchAnswer, id: &str, Fate { done, would, already, .. }: &Fate) -> String {
    let done = match answer.after.as_ref().and_then(|after| BatchStatus::from_name(&after.status)) {
        Some(BatchStatus::Failed) => done.clone(),
        Some(BatchStatus::Succeeded) => {
            format!("Batch {id} was merged before Muster could stop it. `muster show {id}` shows its requests.")
        }
        _ => format!("Muster has begun to end batch {id}. `muster why {id}` says what it still waits for."),
    };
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
