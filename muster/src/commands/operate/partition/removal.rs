//! `muster partition remove`.

use std::collections::BTreeSet;
use std::time::Duration;

use api::ops::partitions::{LostEnd, PartitionView, Removal};
use api::ops::{Outcome, orders};

use super::arguments::RemovePartition;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::confirm::agreed;
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::counted;
use crate::commands::base::send_order::{Done, order};
use crate::moment::at;
use crate::screen::Screen;

/// One call ends as much as its time allows. It cannot end a batch while the forge may be merging it.
const CALLS_MAX: usize = 150;
const BETWEEN_CALLS: Duration = Duration::from_secs(2);

pub async fn remove(client: &Client, RemovePartition { named, signed, yes }: RemovePartition, screen: &Screen) -> Done {
    let name = named.name();
    let wish = orders::RemovePartition { partition: name.clone() };
    let plan = order(client, &wish, &Signed { reason: signed.reason.clone(), dry_run: true }).await?;
    let Some(partition) = plan.before.as_ref().filter(|_| plan.outcome == Outcome::DryRun) else {
        plan.print(screen, |_, screen| screen.say(&format!("The partition `{name}` is already removed.")));
        return Ok(());
    };
    let text = in_words(partition, &plan.more);
    if signed.dry_run {
        plan.print(screen, |_, screen| screen.say(&format!("{text}\nNothing was changed.")));
        return Ok(());
    }
    if yes {
        screen.say(&text);
    } else {
        screen.progress(&text);
        agreed(&format!("this removes the partition {name}"), async || Ok(format!("Remove the partition {name}"))).await?;
    }
    let mut ends: BTreeSet<LostEnd> = plan.more.lost_ends.iter().cloned().collect();
    for _ in 0..CALLS_MAX {
        let mut answered = order(client, &wish, &signed).await?;
        for end in &answered.more.lost_ends {
            if ends.insert(end.clone()) {
                screen.say(&format!("This end will no longer happen either: {}", end_in_words(end)));
            }
        }
        if answered.more.is_unfinished {
            screen.progress("The removal goes on.");
            tokio::time::sleep(BETWEEN_CALLS).await;
            continue;
        }
        // The last call knows only what the earlier ones have left.
        let left_open = answered.more.left_open.clone();
        let is_complete = left_open.is_empty();
        answered.update(|answer| answer.more = Removal { lost_ends: Vec::from_iter(ends), left_open, ..plan.typed.more });
        answered.print(screen, |answer, screen| {
            screen.say(&format!("Removed the partition `{name}`. `muster log` still has its records."));
            for address in &answer.more.left_open {
                screen.say(&format!("Muster could not confirm that {address} is closed. If it is open, close it: it can still merge."));
            }
        });
        if is_complete {
            return Ok(());
        }
        return Err(Failure::new(Kind::No, format!("a merge request of the partition {name} may still be open")).shown());
    }
    Err(Failure::new(Kind::No, format!("the partition {name} is closed, but not removed yet")).then("Run the command again."))
}

fn in_words(partition: &PartitionView, plan: &Removal) -> String {
    let PartitionView { partition: name, project, target_branch, .. } = partition;
    let mut lines = vec![format!("Removing `{name}` ({project}, branch {target_branch}) changes no file.")];
    for (count, noun, start, rest) in [
        (plan.accesses, "access", "Muster no longer manages", ". The entries stay, and `offboard` no longer removes them."),
        (plan.requests, "open request", "It gives up", "."),
        (plan.proposals, "open proposal", "It ends", "."),
        (plan.holds, "hold", "It no longer lists", "."),
    ] {
        if count > 0 {
            lines.push(format!("{start} {}{rest}", counted(count, noun)));
        }
    }
    if plan.lost_ends.is_empty() {
        lines.push("No access has an end.".to_owned());
    } else {
        lines.push("These ends will no longer happen, so revoke the accesses first, or edit their entries by hand:".to_owned());
        lines.extend(plan.lost_ends.iter().map(|end| format!("  {}", end_in_words(end))));
    }
    if plan.more_lost_ends > 0 {
        lines.push(format!("  and {} more, which `muster accesses` lists until the removal", plan.more_lost_ends));
    }
    lines.join("\n")
}

fn end_in_words(end: &LostEnd) -> String {
    let when = end.expires_at.as_deref().map_or_else(|| "its revoke has not merged".to_owned(), at);
    format!("{} on {}: {when}", end.subject_id, end.target_key)
}
