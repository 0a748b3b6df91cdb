//! Commands on a batch, and `muster recover`. Those that end a batch ask for confirmation first.

use api::ops::batches::{BatchAnswer, Reopened, ReopenedRequest, WAITS_AGAIN};
use api::ops::{Outcome, orders};
use clap::ValueEnum;
use model::state::{BatchStatus, OperationStatus};
use serde::Deserialize;

use crate::client::{Call, Client};
use crate::commands::base::confirm::{Done, agreed};
use crate::commands::base::ids::id_to_change;
use crate::commands::base::look::encoded;
use crate::commands::base::orders::{Accept, Ending, OnBatch, Recover, To};
use crate::commands::base::send::order;
use crate::commands::base::words::{beside_list, counted, form, result};
use crate::screen::Screen;

pub async fn unblock(client: &Client, on: OnBatch, screen: &Screen) -> Done {
    let id = &on.batch_id;
    order(client, &orders::Unblock { batch_id: id.clone() }, &on.signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("Batch {id} continues. `muster show {id}` shows its state."),
            format!("let batch {id} continue."),
            format!("Batch {id} is not blocked. `muster why {id}` says what it waits for."),
        ));
    });
    Ok(())
}

pub async fn accept(client: &Client, Accept { on, yes }: Accept, screen: &Screen) -> Done {
    let id = &on.batch_id;
    confirm(client, id, "Accept the target branch as it is, and end", yes || on.signed.dry_run).await?;
    order(client, &orders::Accept { batch_id: id.clone() }, &on.signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("Accepted batch {id} as it is on the target branch. `muster show {id}` shows which of its requests are merged."),
            format!("accept batch {id} as it is on the target branch."),
            format!("Batch {id} is already accepted."),
        ));
    });
    Ok(())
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
async fn confirm(client: &Client, batch_id: &str, question: &str, is_sure: bool) -> Done {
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

pub async fn reopen(client: &Client, on: OnBatch, screen: &Screen) -> Done {
    let answered = order(client, &orders::Reopen { batch_id: on.batch_id.clone() }, &on.signed).await?;
    answered.print(screen, |answer, screen| show_reopened(answer, &on.batch_id, screen));
    Ok(())
}

fn show_reopened(Reopened { outcome, requests }: &Reopened, batch: &str, screen: &Screen) {
    let counts = |one: &&ReopenedRequest| match one {
        ReopenedRequest::Tried { outcome, .. } | ReopenedRequest::Rehearsed { outcome, .. } => outcome == WAITS_AGAIN,
        ReopenedRequest::Listed(request) => request.status == OperationStatus::Rejected.name(),
    };
    let count = requests.iter().filter(counts).count();
    let which = format!("{} of batch {batch}", counted(count, "request"));
    let done = format!("{which} {} for the next round.", form(count, "waits", "wait"));
    beside_list(&result(*outcome, done, format!("reopen {which}."), format!("No request of batch {batch} was reopened.")), screen);
    if screen.is_terminal() {
        let row = |one: &ReopenedRequest| match one {
            ReopenedRequest::Tried { rejected, outcome, .. } => [screen.id(rejected).to_owned(), outcome.clone()],
            ReopenedRequest::Rehearsed { operation_id, outcome, .. } => [screen.id(operation_id).to_owned(), outcome.clone()],
            ReopenedRequest::Listed(request) => [screen.id(&request.operation_id).to_owned(), request.status.clone()],
        };
        return screen.table(&["REQUEST", "STATE"], requests.iter().map(row));
    }
    let row = |one: &ReopenedRequest| match one {
        ReopenedRequest::Tried { rejected, operation_id, outcome } => {
            [operation_id.clone().unwrap_or_default(), String::new(), outcome.clone(), rejected.clone()]
        }
        ReopenedRequest::Rehearsed { operation_id, status, outcome } => {
            [operation_id.clone(), status.clone(), outcome.clone(), String::new()]
        }
        ReopenedRequest::Listed(request) => [request.operation_id.clone(), request.status.clone(), String::new(), String::new()],
    };
    screen.table(&["REQUEST", "", "", "REJECTED AS"], requests.iter().map(row));
}

pub async fn recover(client: &Client, recover: Recover, screen: &Screen) -> Done {
    let to = recover.to.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default();
    let answered =
        order(client, &orders::Recover { operation_id: id_to_change(client, &recover.operation_id).await?, to }, &recover.signed).await?;
    answered.print(screen, |answer, screen| {
        let id = screen.id(answer.after.as_ref().map_or(&recover.operation_id, |after| &after.operation_id));
        let (state, would) = match recover.to {
            To::Waiting => ("waits for the next round", format!("let request {id} wait again.")),
            To::Closed => ("is closed", format!("close request {id}.")),
            To::Merged => ("counts as merged", format!("count request {id} as merged.")),
        };
        let waits = matches!(recover.to, To::Waiting) && answer.outcome != Outcome::DryRun;
        let next = if waits { format!(" `muster watch {id}` follows it.") } else { String::new() };
        let result = result(answer.outcome, format!("Request {id} {state}."), would, format!("Nothing to do: request {id} {state}."));
        screen.say(&(result + &next));
    });
    Ok(())
}
