//! `muster round` and `plan`.

use api::ops::orders;
use api::ops::rounds::{PlanView, PlannedChanges, PlannedFiles, PlannedRequest, Round as RoundView};
use model::ids::PartitionKey;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::confirm::Done;
use crate::commands::base::orders::{Plan, Round};
use crate::commands::base::repository;
use crate::commands::base::send::ask;
use crate::commands::base::words::{counted, form, partition_option};
use crate::moment::ago;
use crate::screen::Screen;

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

pub async fn plan(client: &Client, plan: Plan, screen: &Screen) -> Done {
    let partition = repository::partition(client, plan.which.given()).await?;
    ask(client, &orders::Plan { partition }).await?.print(screen, |answer, screen| show_plan(&answer.plan, screen));
    Ok(())
}

fn show_plan(plan: &PlanView, screen: &Screen) {
    screen.say(&prospect(plan));
    let files = |one: &PlannedRequest| one.files.map(|count| count.to_string()).unwrap_or_default();
    if !screen.is_terminal() {
        let row = |one: &PlannedRequest| [one.operation_id.clone(), files(one), one.bytes.to_string(), one.waited_s.to_string()];
        screen.table(&["REQUEST", "FILES", "BYTES", "WAITED (S)"], plan.members.iter().map(row));
    } else if !plan.members.is_empty() {
        let row = |one: &PlannedRequest| {
            [screen.id(&one.operation_id).to_owned(), ago(one.waited_s.max(0).unsigned_abs()), one.changes.join("; ")]
        };
        screen.table(&["REQUEST", "WAITED", "ASKS FOR"], plan.members.iter().map(row));
    }
    match &plan.changes {
        Some(PlannedChanges::Unknown { unknown }) => screen.say(&format!("The changes on the branch are not known: {unknown}")),
        Some(PlannedChanges::Rendered(files)) => show_files(files, screen),
        None => {}
    }
}

/// How many requests wait, and what the next round does.
fn prospect(plan: &PlanView) -> String {
    let partition = &plan.partition;
    if plan.waiting == 0 {
        return format!("No request waits in `{partition}`.");
    }
    let waiting = format!("{} {} in `{partition}`", counted(plan.waiting, "request"), form(plan.waiting, "waits", "wait"));
    let taken = match plan.members.len() {
        all if all == plan.waiting => form(all, "it", "all of them").to_owned(),
        0 => "none of them".to_owned(),
        some => format!("{some} of them"),
    };
    let when = match (plan.outcome.as_str(), &plan.frozen, plan.batch_id) {
        ("paused", Some(frozen), _) => format!("A freeze lasts until {}. After it, a round", frozen.until_local),
        ("paused", None, _) => format!("The partition is paused. After `muster resume{}`, a round", partition_option(partition)),
        ("slot_occupied", _, Some(batch)) => format!("After batch {batch} has ended, a round"),
        ("held_back", ..) => "Muster waits for more requests. `muster round`".to_owned(),
        _ => "The next round".to_owned(),
    };
    format!("{waiting}. {when} would take {taken}.")
}

fn show_files(files: &PlannedFiles, screen: &Screen) {
    for (paths, sign) in [(&files.created, "+"), (&files.updated, "~"), (&files.deleted, "-")] {
        for path in paths {
            let edited = files.words.iter().filter_map(|line| line.strip_prefix(path.as_str())?.strip_prefix(": "));
            let edited = edited.filter(|done| !matches!(*done, "created" | "replaced" | "deleted")).map(|done| format!(": {done}"));
            screen.say(&format!("{sign} {path}{}", edited.collect::<String>()));
        }
    }
    for one in &files.rejected {
        screen.say(&format!("The round would reject {}: {}", screen.id(&one.operation_id), one.reason));
    }
}
