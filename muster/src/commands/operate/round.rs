//! `muster round`: starts a round now.

use api::ops::orders;
use api::ops::rounds::Round as RoundView;
use clap::Args;
use model::ids::PartitionKey;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::orders::WhichPartition;
use crate::commands::base::phrases::{counted, partition_option};
use crate::commands::base::send_order::{Done, ask};
use crate::screen::Screen;

#[derive(Debug, Args)]
#[command(mut_arg("partition", |option| option.help("Only this partition [default: all]")))]
pub struct Round {
    #[command(flatten)]
    pub which: WhichPartition,
    /// Take at most this number of requests
    #[arg(long, value_name = "NUMBER")]
    pub max_requests: Option<u32>,
    /// Only show the requests that the round would take
    #[arg(long)]
    pub dry_run: bool,
}

pub async fn round(client: &Client, round: Round, screen: &Screen) -> Done {
    let partition = round.which.given().map(PartitionKey::parse).transpose().map_err(|why| Failure::new(Kind::Usage, why.to_string()))?;
    let order = orders::Round { partition, max_requests: round.max_requests, requested_by: None, dry_run: round.dry_run };
    let answer = ask(client, &order).await?;
    answer.print(screen, |answer, screen| {
        if !screen.is_terminal() {
            screen.table(&["PARTITION", "OUTCOME", "BATCH", "REQUESTS", ""], answer.rounds.iter().map(row));
        } else if answer.rounds.is_empty() {
            screen.say("There is no open partition. `muster partition set` creates one.");
        } else {
            answer.rounds.iter().for_each(|round| screen.say(&sentence(round)));
        }
    });
    for round in &answer.typed.rounds {
        let kind = match round.outcome.as_str() {
            "unknown_partition" => Kind::No,
            "unavailable" => Kind::Unavailable,
            _ => continue,
        };
        return Err(Failure::new(kind, format!("no round has run in `{}`", round.partition)).shown());
    }
    Ok(())
}

fn row(round: &RoundView) -> [String; 5] {
    let url = round.merge_request.as_ref().map(|merge_request| &merge_request.url);
    let note = round.reason.as_ref().or(round.error.as_ref()).or(url).cloned().unwrap_or_default();
    let batch = round.batch_id.map(|id| id.to_string()).unwrap_or_default();
    [round.partition.to_string(), round.outcome.clone(), batch, round.members.len().to_string(), note]
}

fn sentence(round: &RoundView) -> String {
    let partition = &round.partition;
    let batch = round.batch_id.map(|id| id.to_string()).unwrap_or_default();
    let requests = counted(round.members.len(), "request");
    let url = round.merge_request.as_ref().map(|merge_request| format!(" ({})", merge_request.url)).unwrap_or_default();
    let reason = round.reason.as_ref().or(round.error.as_ref()).map(|why| format!(": {why}")).unwrap_or_default();
    match round.outcome.as_str() {
        "claimed" | "already_claimed" if round.error.is_some() => {
            format!("Batch {batch} of `{partition}` has {requests}, but Muster must try again to open it{reason}.")
        }
        "claimed" | "already_claimed" => {
            format!("Started batch {batch} in `{partition}` with {requests}{url}. `muster show {batch}` shows its state.")
        }
        "would_claim" => {
            format!(
                "A round would take {requests} in `{partition}`. `muster plan{}` shows the changes.",
                partition_option(partition.as_str())
            )
        }
        "nothing_to_claim" => format!("No request is ready for a round in `{partition}`."),
        "slot_occupied" => format!("Batch {batch} of `{partition}` has not ended{url}. The next round starts after it{reason}."),
        "paused" => format!("`{partition}` is paused{reason}."),
        "held_back" => format!("The round of `{partition}` waits{reason}."),
        "unknown_partition" => format!("There is no partition `{partition}`. `muster partition list` shows all partitions."),
        _ => format!("The round of `{partition}` could not run{reason}. Try again."),
    }
}
