//! `muster plan`: shows what the next round would change.

use api::ops::orders;
use api::ops::rounds::{PlanView, PlannedChanges, PlannedFiles, PlannedRequest};
use clap::Args;

use crate::client::Client;
use crate::commands::base::orders::WhichPartition;
use crate::commands::base::phrases::{counted, form, partition_option};
use crate::commands::base::repository;
use crate::commands::base::send_order::{Done, ask};
use crate::moment::ago;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Plan {
    #[command(flatten)]
    pub which: WhichPartition,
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
        ("paused", None, _) => format!("The partition is paused. After `muster resume{} -m REASON`, a round", partition_option(partition)),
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
