//! `muster target list` and `set`.

use api::ops::orders;
use api::ops::partitions::TargetView;
use clap::{Args, Subcommand};

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::{counted, ended_proposals, result};
use crate::commands::base::repository;
use crate::commands::base::send_order::{Done, ask, order};
use crate::screen::Screen;

#[derive(Debug, Subcommand)]
pub enum Target {
    /// Show targets and their settings
    List {
        /// Only targets of this partition
        #[arg(long, value_name = "NAME")]
        partition: Option<String>,
    },
    /// Create or change a target; omitted settings do not change
    Set(SetTarget),
}

#[derive(Debug, Args)]
pub struct SetTarget {
    /// Name of the target
    pub target: String,
    /// Partition of the target
    #[arg(long, value_name = "NAME")]
    pub partition: Option<String>,
    /// Largest number of accesses, or `none` for no limit
    #[arg(long, value_name = "NUMBER")]
    pub capacity: Option<String>,
    /// Accept no new grants (true), or accept them again (false)
    #[arg(long)]
    pub closed: Option<bool>,
    #[command(flatten)]
    pub signed: Signed,
}

pub async fn target(client: &Client, target: Target, screen: &Screen) -> Done {
    match target {
        Target::List { partition } => list(client, partition, screen).await,
        Target::Set(wanted) => set(client, wanted, screen).await,
    }
}

async fn list(client: &Client, partition: Option<String>, screen: &Screen) -> Done {
    let mut wanted = orders::ListTargets { partition, after: None, limit: None };
    let mut targets = Vec::new();
    let mut last = loop {
        let page = ask(client, &wanted).await?;
        targets.extend_from_slice(&page.typed.targets);
        if page.typed.next_after.is_none() {
            break page;
        }
        wanted.after = page.typed.next_after;
    };
    last.update(|list| list.targets = targets);
    last.print(screen, |list, screen| {
        if list.targets.is_empty() && screen.is_terminal() {
            return screen.say("There is no target. `muster adopt` records those on the branch, and `muster target set` creates one.");
        }
        screen.table(&["TARGET", "PARTITION", "CAPACITY", ""], list.targets.iter().map(row));
    });
    Ok(())
}

fn row(target: &TargetView) -> [String; 4] {
    let capacity =
        target.capacity.map_or_else(|| "any".to_owned(), |capacity| format!("{} of {capacity}", target.used.unwrap_or_default()));
    let closed = if target.closed_at.is_some() { "closed" } else { "" };
    [target.target_key.clone(), target.partition.clone(), capacity, closed.to_owned()]
}

async fn set(client: &Client, SetTarget { target, partition, capacity, closed, signed }: SetTarget, screen: &Screen) -> Done {
    let capacity = capacity.as_deref().map(limit).transpose()?;
    let partition = if partition.is_some() { partition } else { repository::of_new_target(client, &target).await? };
    order(client, &orders::SetTarget { target_key: target, partition, capacity, closed }, &signed).await?.print(
        screen,
        |answer, screen| {
            let Some(after) = &answer.after else { return };
            let name = &after.target_key;
            let state = described(after);
            let (done, would) = if answer.before.is_some() { ("Changed", "change") } else { ("Created", "create") };
            screen.say(&result(
                answer.outcome,
                format!("{done} the target `{name}`: {state}."),
                format!("{would} the target `{name}`: {state}."),
                format!("The target `{name}` already has these settings: {state}."),
            ));
            ended_proposals(&answer.more.ended_proposals, answer.outcome, screen);
        },
    );
    Ok(())
}

fn limit(capacity: &str) -> Result<Option<u64>, Failure> {
    if capacity == "none" {
        return Ok(None);
    }
    capacity.parse().map(Some).map_err(|_| Failure::new(Kind::Usage, format!("--capacity {capacity} is neither a number nor none")))
}

fn described(target: &TargetView) -> String {
    let takes = match target.capacity {
        _ if target.closed_at.is_some() => "takes no new grants".to_owned(),
        Some(capacity) => format!("takes at most {} (it has {})", counted(capacity as usize, "access"), target.used.unwrap_or_default()),
        None => "takes any number of accesses".to_owned(),
    };
    format!("it is in the partition `{}`, and {takes}", target.partition)
}
